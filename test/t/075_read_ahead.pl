# A search in a new session requests its pages from the operating system before it reads them, and
# adjacent pages with one request. strace shows the system calls of a single-user backend.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use IPC::Run;
use List::Util qw(max);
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

# The rows of a document are adjacent, and about a dozen fit on a page. Document 2 has no vectors.
my $chunks = $node->safe_psql(
	'postgres', q{
	CREATE TABLE chunks WITH (fillfactor = 10) AS SELECT i AS id, i / 1500 AS document,
		(CASE WHEN i / 1500 <> 2 THEN test_vector(i, 4) END)::vector(4) AS v
		FROM generate_series(1, 48000) i;
	CREATE INDEX ON chunks (document);
	CREATE INDEX ON chunks USING ivfflat (v vector_l2_ops);
	CREATE TABLE documents AS SELECT i AS id, i AS owner FROM generate_series(0, 32) i;
	CREATE UNIQUE INDEX ON documents (id);
	CREATE INDEX ON documents (owner);
	VACUUM ANALYZE chunks, documents;
	SELECT 'chunks'::regclass::oid});
$node->stop;

my (%requests, %requested, %reads, %requested_reads, %reads_far_behind);

# Runs a query in a new backend, and counts for each file: the requests, the pages that they cover,
# the reads, the reads of requested pages, and those with at least six more requested pages ahead.
sub trace_query
{
	my ($sql, @options) = @_;
	my %pending;

	%requests = %requested = %reads = %requested_reads = %reads_far_behind = ();
	IPC::Run::run(
		[
			qw(strace -y -s0 -o),
			$trace, qw(postgres --single -f s -c enable_sort=off),
			@options, '-D', $node->data_dir, 'postgres'
		],
		\"EXPLAIN ANALYZE $sql\n",
		\my $output) or die 'strace failed';
	note $output;
	foreach (split /\n/, slurp_file($trace))
	{
		if (my ($file, $start, $size) =
			m{^fadvise64\w*\(.*/(\d+)>, (\d+), (\d+), POSIX_FADV_WILLNEED})
		{
			$requests{$file}++;
			$requested{$file} += $size / 8192;
			$pending{$file}{ $start + 8192 * $_ } = 1 foreach 0 .. $size / 8192 - 1;
		}
		elsif (m{^pread\w*\(.*/(\d+)>, .*, (\d+)\)})
		{
			$reads{$1}++;
			next unless delete $pending{$1}{$2};
			$requested_reads{$1}++;
			$reads_far_behind{$1}++ if keys %{ $pending{$1} } >= 6;
		}
	}
}

trace_query("SELECT 1 FROM t ORDER BY v <-> '$query' LIMIT 20");
my %files = (index => $index, table => $table, TOAST => $toast, 'TOAST index' => $toast_index);
foreach my $name (sort keys %files)
{
	my ($early, $all) = ($requested_reads{ $files{$name} }, $reads{ $files{$name} });
	cmp_ok($early, '>', 0.6 * $all, "$name: $early of $all pages were requested before");
}
cmp_ok($requests{$index}, '<', $reads{$index} / 3, "index: $requests{$index} requests");

# Each loop that reads a TID set from the table stays many pages ahead, however many rows they have.
my $nearest = "ORDER BY v <-> '[0,0,0,0]' LIMIT";
my %loops = (
	'pre-filter' => "document = 1 $nearest 1000",
	'rest of the filter' => "document = 1 AND id % 1000 = 0 $nearest 300",
	'null query vector' => 'document = 1 ORDER BY v <-> (SELECT NULL::vector) LIMIT 1000',
	'null vectors' => "document = 2 $nearest 10");
foreach my $name (sort keys %loops)
{
	trace_query("SELECT id FROM chunks WHERE $loops{$name}", qw(-B 2048));
	my ($early, $all) = ($reads_far_behind{$chunks} // 0, $reads{$chunks});
	cmp_ok($early, '>', max(0.7 * $all, 50), "$name: $early of $all pages were requested early");
	cmp_ok($requests{$chunks}, '<', $all / 3, "$name: $requests{$chunks} requests");
}

# With few shared buffers, a join reads its rows from the file several times: in the pre-filter
# subplan, to find their HOT chain roots, and in the scan. Only the subplan requests no pages.
trace_query(
	"SELECT c.id FROM chunks c JOIN documents d ON d.id = document "
		. "WHERE owner = 2 AND c.id + owner > 0 $nearest 10",
	qw(-B 32));
cmp_ok(
	$reads_far_behind{$chunks},
	'>',
	$reads{$chunks} / 2,
	"join: $reads_far_behind{$chunks} of $reads{$chunks} pages were requested early");

trace_query(
	'SELECT id FROM chunks WHERE document = 1 ORDER BY v <-> (SELECT NULL::vector) LIMIT 1');
cmp_ok($requested{$chunks}, '<=', 16, 'a scan that ends early requests few pages');
done_testing();
