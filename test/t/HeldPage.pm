# Provokes races: statements wait for the lock of an index page, and then continue together.
# Set bgwriter_lru_maxpages = 0, so that they wait for no other page.
package HeldPage;

use strict;
use warnings;
use HnswTest;
use IPC::Run;
use Time::HiRes qw(sleep);
use Exporter 'import';
our @EXPORT = qw(create_hold_page while_held);

sub create_hold_page
{
	my ($node) = @_;
	my $in_module = "AS '${\HnswTest::build_module('hold_page')}' LANGUAGE C";
	return $node->safe_psql(
		'postgres', "CREATE FUNCTION hold_page(regclass, int, bool) RETURNS void $in_module;
			CREATE FUNCTION page_pins(regclass, int) RETURNS int $in_module");
}

# Calls hold_page() with `arguments`. Starts each statement after the previous one has begun to wait
# or has ended, and then releases the page. Returns the number that have waited, and their errors.
sub while_held
{
	my ($node, $arguments, @statements) = @_;
	my $control = $node->background_psql('postgres');
	my $waiting = q{SELECT count(*) FROM pg_stat_activity
		WHERE backend_type = 'client backend'
			AND (wait_event_type = 'Lock'
				OR wait_event IN ('BufferContent', 'BufferShared', 'BufferExclusive'))};
	my ($nwaiting, $errors, @runs) = (0, '');

	$control->query_safe('SELECT pg_advisory_lock(1)');
	foreach my $statement ("SELECT hold_page($arguments)", @statements)
	{
		my $before = $nwaiting;
		push @runs,
			IPC::Run::start([ 'psql', '-X', '-c', $statement, $node->connstr('postgres') ],
			'>', \my $output, '2>', sub { $errors .= shift });
		while (($nwaiting = $control->query_safe($waiting)) == $before && $runs[-1]->pumpable)
		{
			$runs[-1]->pump_nb;
			sleep 0.01;
		}
	}
	$control->quit;
	$_->finish foreach @runs;
	return $nwaiting - 1 . " waited$errors";
}

1;
