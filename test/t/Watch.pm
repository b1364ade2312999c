# Measures the memory of a cluster's processes while a statement runs, from /proc, if the system has
# it.
package Watch;

use strict;
use warnings;
use Exporter 'import';
use POSIX qw(WNOHANG);
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(usleep);
our @EXPORT = qw(has_proc watch_sql private_memory_is shared_memory_is);

sub has_proc
{
	return -r '/proc/self/status' ? 1 : 0;
}

# Returns the contents of a file, or an empty string if it does not exist any more because the
# process has ended.
sub content
{
	my ($name) = @_;
	open(my $file, '<', $name) or return '';
	local $/;
	return <$file> // '';
}

# Returns the private memory of a process, in bytes.
sub private_memory
{
	my ($pid) = @_;
	return content("/proc/$pid/status") =~ /^RssAnon:\s+(\d+) kB/m ? $1 * 1024 : 0;
}

# Returns the dynamic shared memory that a process has mapped, in bytes.
sub shared_memory
{
	my ($pid) = @_;
	my ($maps, $mapped) = (content("/proc/$pid/maps"), 0);
	no warnings 'portable'; # addresses of 64 bits
	$mapped += hex($2) - hex($1) while $maps =~ m{^([0-9a-f]+)-([0-9a-f]+) .*/dev/shm/PostgreSQL}mg;
	return $mapped;
}

# Returns the ids of the children of a process. Not all kernels have a list of them.
sub children
{
	my ($pid) = @_;
	my $list = "/proc/$pid/task/$pid/children";
	return split(' ', content($list)) if -r $list;
	return grep { content("/proc/$_/status") =~ /^PPid:\s+$pid$/m }
		map { /(\d+)$/ } glob('/proc/[0-9]*');
}

# Returns the greatest private memory and the greatest shared memory of those of a cluster's
# processes whose title matches a pattern.
sub look
{
	my ($node, $title) = @_;
	my ($postmaster) = content($node->data_dir . '/postmaster.pid') =~ /^(\d+)/;
	my @most = (0, 0);
	foreach my $pid (children($postmaster))
	{
		next unless content("/proc/$pid/cmdline") =~ $title;
		@most = most(\@most, [ private_memory($pid), shared_memory($pid) ]);
	}
	return @most;
}

sub most
{
	my ($a, $b) = @_;
	return map { $a->[$_] > $b->[$_] ? $a->[$_] : $b->[$_] } 0 .. $#$a;
}

# Runs statements in one session. Returns the exit status and output of psql, and the greatest
# private and shared memory of a backend or a worker during that time. A further argument is a
# pattern for the titles of the processes that count.
sub watch_sql
{
	my ($node, $sql, $title) = (@_, qr/\[local\]|parallel worker/);
	my @most = (0, 0);
	my $output = "${PostgreSQL::Test::Utils::tmp_check}/watched.out";
	my $psql = fork // die "fork: $!";
	if ($psql == 0)
	{
		open(STDOUT, '>', $output) && open(STDERR, '>&', \*STDOUT) or die "$output: $!";
		exec(
			'psql', '-XAtq', '-v', 'ON_ERROR_STOP=1', '-d',
			$node->connstr('postgres'),
			map { ('-c', $_) } split(/;\s*/, $sql));
	}
	while (waitpid($psql, WNOHANG) == 0)
	{
		@most = most(\@most, [ look($node, $title) ]) if has_proc();
		usleep(20_000);
	}
	return ($?, content($output), @most);
}

# Checks that a result of watch_sql() is between two numbers of megabytes. The lower one shows that
# the right process was measured, and that it had a use for the memory.
sub memory_is
{
	my ($unmeasured, $bytes, $least, $most, $name) = @_;
	my $megabytes = $bytes / 2**20;
	local $Test::Builder::Level = $Test::Builder::Level + 2;
	return Test::More->builder->skip($unmeasured) if $unmeasured;
	return ok($megabytes >= $least && $megabytes <= $most,
		sprintf('%s: %.1f MB, between %.1f and %.1f', $name, $megabytes, $least, $most));
}

sub shared_memory_is
{
	return memory_is(has_proc() ? '' : 'there is no /proc', @_);
}

sub private_memory_is
{
	return shared_memory_is(@_) unless $ENV{ASAN_OPTIONS};
	return memory_is('private memory includes that of ASan', @_);
}

1;
