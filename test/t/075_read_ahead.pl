# A search in a new session requests its pages from the operating system before it reads them, and
# adjacent pages with one request. strace shows the system calls of a single-user backend.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use IPC::Run;
use PostgreSQL::Test::Utils;
use Test::More;

my $trace = PostgreSQL::Test::Utils::tempdir() . '/trace';
plan skip_all => 'strace does not work' if system("strace -o $trace true 2>/dev/null");

my $node = hnsw_node('read_ahead', 'autovacuum = off');
my ($index, $table, $toast, $toast_index) = split /\|/, $node->safe_psql(
	'postgres', q{
	CREATE TABLE t AS SELECT (v || v || v || v)::vector(1024) AS v FROM
		(SELECT v || v || v || v AS v FROM generate_series(1, 3000) i, test_vector(i, 64) v) s;
	CREATE INDEX t_v ON t USING ivfflat (v vector_l2_ops);
	SELECT 't_v'::regclass::oid, oid, reltoastrelid, indexrelid
		FROM pg_class JOIN pg_index ON indrelid = reltoastrelid WHERE relname = 't'});
my $query = $node->safe_psql('postgres', 'TABLE t LIMIT 1');
$node->stop;
IPC::Run::run(
	[ qw(strace -y -s0 -o), $trace, qw(postgres --single -f s -D), $node->data_dir, 'postgres' ],
	\"SELECT 1 FROM t ORDER BY v <-> '$query' LIMIT 20\n",
	\my $output) or die 'strace failed';

my (%requested, %requests, %reads, %requested_reads);
foreach (split /\n/, slurp_file($trace))
{
	if (my ($file, $start, $size) = m{^fadvise64\w*\(.*/(\d+)>, (\d+), (\d+), POSIX_FADV_WILLNEED})
	{
		$requests{$file}++;
		$requested{$file}{ $start + 8192 * $_ } = 1 foreach 0 .. $size / 8192 - 1;
	}
	elsif (m{^pread\w*\(.*/(\d+)>, .*, (\d+)\)})
	{
		$reads{$1}++;
		$requested_reads{$1} += $requested{$1}{$2} // 0;
	}
}

my %files = (index => $index, table => $table, TOAST => $toast, 'TOAST index' => $toast_index);
foreach my $name (sort keys %files)
{
	my ($early, $all) = ($requested_reads{ $files{$name} }, $reads{ $files{$name} });
	cmp_ok($early, '>', 0.6 * $all, "$name: $early of $all pages were requested before");
}
cmp_ok($requests{$index}, '<', $reads{$index} / 3, "index: $requests{$index} requests");
done_testing();
