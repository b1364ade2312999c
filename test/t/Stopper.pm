# Stops the process of a statement just before it locks a page of an index. It does not have the
# lock then, so other sessions can change that page. Needs create_hold_page() of HeldPage.pm.
package Stopper;

use strict;
use warnings;
use PostgreSQL::Test::Utils;
use Time::HiRes qw(sleep time);

# A server does not shut down while one of its processes is stopped.
my @pids;
END { kill 'CONT', @pids; }

sub new
{
	my ($class, $node, $index) = @_;
	my $self = bless { index => $index }, $class;
	$self->{$_} = $node->background_psql('postgres', on_error_stop => 0)
		foreach qw(control holder session);
	$self->{$_}->set_query_timer_restart foreach qw(control holder session);
	$self->{pid} = $self->{session}->query_safe('SELECT pg_backend_pid()');
	push @pids, $self->{pid};
	return $self;
}

# Waits until an SQL condition is true.
sub wait_until
{
	my ($self, $condition) = @_;
	my $end = time + $PostgreSQL::Test::Utils::timeout_default;
	until ($self->{control}->query_safe("SELECT $condition") eq 't')
	{
		die "timed out waiting until $condition" if time > $end;
		sleep 0.01;
	}
	return;
}

sub send_to
{
	my ($self, $name, $statement) = @_;
	return $self->{$name}->query_until(qr/sent\r?\n/, "\\echo sent\n$statement;\n");
}

# Starts a statement. Returns when it has reached the blocks in this order, and is stopped at the
# last one.
sub start
{
	my ($self, $statement, @blocks) = @_;
	foreach my $i (keys @blocks)
	{
		my $page = "'$self->{index}', $blocks[$i]";
		$self->{control}->query_safe('SELECT pg_advisory_lock(1)');
		$self->send_to('holder', "SELECT hold_page($page, true)");
		$self->wait_until(q{EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'advisory')});
		if ($i == 0) { $self->send_to('session', $statement); }
		else { kill 'CONT', $self->{pid}; }
		$self->wait_until("page_pins($page) = 2");
		$self->wait_until(
			"(SELECT wait_event ~ '^Buffer(Content|Shared|Exclusive)'
			FROM pg_stat_get_activity($self->{pid}))");
		kill 'STOP', $self->{pid};
		$self->{control}->query_safe('SELECT pg_advisory_unlock(1)');
		$self->{holder}->query_safe('SELECT');
	}
	return;
}

# Lets the statement continue. Returns its output and its errors.
sub finish
{
	my ($self) = @_;
	kill 'CONT', $self->{pid};
	my ($output) = $self->{session}->query('');
	$output .= $self->{session}{stderr};
	$self->{session}{stderr} = '';
	return $output;
}

sub quit
{
	my ($self) = @_;
	$self->{$_}->quit foreach qw(control holder session);
	return;
}

1;
