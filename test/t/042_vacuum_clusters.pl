# Clustered rows are found as well as in a new index after many deletes and inserts. VACUUM removes
# links and upper nodes, but searches still reach every cluster, and inserts link rows within the
# right one.
#
# An exhaustive run has all combinations of metric and bits. The names of the tests contain the
# results.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);

my $dims = 48;
my $node = hnsw_node('clusters', 'shared_buffers = 64MB', 'max_parallel_maintenance_workers = 0');
my $directory = PostgreSQL::Test::Utils::tempdir();
chmod 0755, $directory;

# gone: number of queries that found none of their ten nearest rows; recall: share of the ten
# nearest rows that all queries found.
$node->safe_psql(
	'postgres', qq{
	CREATE TABLE query (id int, v vector($dims));
	CREATE FUNCTION nearest(tbl text, op text, by_index bool) RETURNS TABLE (query int, ids int[])
		LANGUAGE plpgsql AS \$\$
	BEGIN
		PERFORM set_config('enable_indexscan', by_index::text, true),
			set_config('enable_seqscan', (NOT by_index)::text, true),
			set_config('enable_sort', (NOT by_index)::text, true);
		RETURN QUERY EXECUTE format('SELECT q.id,
			array(SELECT t.id FROM %I t ORDER BY t.v %s q.v LIMIT 10) FROM query q', tbl, op);
	END \$\$;
	CREATE FUNCTION found(tbl text, op text, OUT gone int, OUT recall numeric) LANGUAGE sql AS \$\$
		SELECT count(*) FILTER (WHERE n = 0), round(avg(n) / 10, 4)
		FROM (SELECT (SELECT count(*) FROM unnest(i.ids) AS id WHERE id = ANY (e.ids)) AS n
			FROM nearest(tbl, op, true) i JOIN nearest(tbl, op, false) e USING (query)) s
	\$\$});

sub gauss
{
	return sqrt(-2 * log(1 - rand)) * cos(6.283185307179586 * rand);
}

sub centres
{
	my ($n) = @_;
	return map {
		[ map { gauss() } 1 .. $dims ]
	} 1 .. $n;
}

# Writes n rows for COPY, from the clusters around these centres in turn. Returns the file.
sub rows_file
{
	my ($first, $n, @centres) = @_;
	my $file = "$directory/rows";
	my $rows = '';
	foreach my $i (0 .. $n - 1)
	{
		my $centre = $centres[ $i % @centres ];
		$rows .= ($first + $i) . "\t["
			. join(',', map { sprintf '%.5f', $_ + 0.5 * gauss() } @$centre) . "]\n";
	}
	open my $handle, '>', $file or die "$file: $!";
	print $handle $rows;
	close $handle;
	chmod 0644, $file;
	return $file;
}

sub set_queries
{
	my ($n, @centres) = @_;
	$node->safe_psql('postgres',
		"TRUNCATE query; COPY query FROM '" . rows_file(0, $n, @centres) . "'");
}

# Returns the results of the index of t and of a new index with the same rows: (gone, recall, gone,
# recall). If t's index finds all rows, a new one cannot be better, and is not built.
sub compare
{
	my ($metric, $operator, $with) = @_;
	my @own = split /\|/,
		$node->safe_psql('postgres',
		"SET hnsw.ef_search = 40; SELECT * FROM found('t', '$operator')");
	return (@own, @own) if $own[1] == 1;
	my $fresh = $node->safe_psql(
		'postgres', qq{
		CREATE UNLOGGED TABLE fresh AS TABLE t;
		CREATE INDEX ON fresh USING hnsw (v vector_${metric}_ops) $with;
		SET hnsw.ef_search = 40;
		SELECT * FROM found('fresh', '$operator');
		DROP TABLE fresh});
	return (@own, split /\|/, $fresh);
}

my %operators = (l2 => '<->', cosine => '<=>', ip => '<#>');
my ($searches, $gone, $gone_fresh, $steps_done, $recall, $recall_fresh) = (0, 0, 0, 0, 0, 0);

sub create_table
{
	my ($metric, $with, $file) = @_;
	$node->safe_psql(
		'postgres', qq{
		DROP TABLE IF EXISTS t;
		CREATE UNLOGGED TABLE t (id int, v vector($dims));
		COPY t FROM '$file';
		CREATE INDEX t_idx ON t USING hnsw (v vector_${metric}_ops) $with});
}

# Steps that delete the oldest quarter of the rows and insert the same number of new ones from the
# same clusters.
sub churn
{
	my ($metric, $with, $clusters, $per, $seed, $steps) = @_;
	my $name = "$metric $with, $clusters clusters of $per, seed $seed";
	my $rows = $clusters * $per;
	my $nqueries = $clusters * ($clusters > 50 ? 2 : 5);
	my ($sum, $sum_fresh, $gone_here) = (0, 0, 0);

	srand($seed);
	my @centres = centres($clusters);
	set_queries($nqueries, @centres);
	create_table($metric, $with, rows_file(0, $rows, @centres));
	foreach my $step (1 .. $steps)
	{
		my $next = $rows + ($step - 1) * $rows / 4;
		my $oldest = $step * $rows / 4;
		my $file = rows_file($next, $rows / 4, @centres);
		$node->safe_psql('postgres',
			"DELETE FROM t WHERE id < $oldest; VACUUM t; COPY t FROM '$file'");
		my @found = compare($metric, $operators{$metric}, $with);
		$gone_here += $found[0];
		$sum += $found[1];
		$gone_fresh += $found[2];
		$sum_fresh += $found[3];
	}
	$searches += $steps * $nqueries;
	$steps_done += $steps;
	$gone += $gone_here;
	my $mean = $sum / $steps;
	my $mean_fresh = $sum_fresh / $steps;
	$recall += $sum;
	$recall_fresh += $sum_fresh;
	# the random error of the mean of a few hundred searches with one bit per dimension
	cmp_ok(
		$mean, '>=',
		$mean_fresh - 0.02,
		sprintf(
			'%s: after %d steps recall %.4f, of new indexes %.4f, %d queries found nothing',
			$name, $steps, $mean, $mean_fresh, $gone_here));
	my ($unreachable, $uppers, $expected) = split /\|/, $node->safe_psql(
		'postgres', q{
		DELETE FROM t WHERE id % 4 = 0;
		VACUUM t;
		SELECT unreachable, details['upper_nodes'], round(details['upper_nodes_expected']::float)
			FROM hnswc_check('t_idx', heapallindexed => true, searches => 0)}
	);
	# if all nodes around an element have a full list of links, one element may be unreachable
	cmp_ok($unreachable, '<=', 1, "$name: after one more vacuum links lead to all elements");
	cmp_ok($uppers, '>=', $expected / 2, "$name: $uppers upper nodes, of a new index $expected");
	cmp_ok($uppers, '<=', 2 * $expected, "$name: not many more upper nodes");
}

my @cases;
if (is_exhaustive())
{
	foreach my $seed (1 .. 2)
	{
		foreach my $metric ('l2', 'cosine', 'ip')
		{
			foreach my $with ('', 'WITH (bits = 4)', 'WITH (bits = 8)')
			{
				push @cases, [ $metric, $with, 20, 150, $seed, 6 ],
					[ $metric, $with, 200, 50, $seed, 4 ];
			}
		}
	}
}
else
{
	@cases = (
		[ 'l2', '', 20, 150, 1, 6 ],
		[ 'cosine', 'WITH (bits = 8)', 20, 150, 2, 4 ],
		[ 'ip', 'WITH (bits = 4)', 20, 150, 3, 4 ],
		[ 'l2', 'WITH (bits = 4)', 20, 150, 4, 4 ],
		[ 'l2', 'WITH (layers = 1)', 20, 150, 5, 4 ]);
}
churn(@$_) foreach @cases;
cmp_ok(
	$recall, '>=',
	$recall_fresh - 0.01 * $steps_done,
	sprintf(
		'in %d steps recall %.4f, of new indexes %.4f',
		$steps_done,
		$recall / $steps_done,
		$recall_fresh / $steps_done));
# Layers are random: one failed search in 2,000 is chance, a lost cluster would cause many.
cmp_ok($gone, '<=', $gone_fresh + $searches / 2000,
		  "in $steps_done steps $gone of $searches queries found none of their ten nearest, "
		. "$gone_fresh in new indexes");

# Clusters are replaced by new ones; also with an index that was created on an empty table.
my $drift_steps = is_exhaustive() ? 20 : 5;
foreach my $case (
	[ 'l2', '' ],
	[ 'l2', 'WITH (layers = 1)' ],
	is_exhaustive() ? ([ 'cosine', '' ], [ 'ip', '' ]) : ())
{
	my ($metric, $with) = @$case;
	srand(7);
	my @centres = centres(20);
	my $next = 0;
	my ($rows, $quarter) = (3000, 750);

	$node->safe_psql(
		'postgres', "DROP TABLE IF EXISTS t; CREATE UNLOGGED TABLE t (id int, v vector($dims));
		CREATE INDEX t_idx ON t USING hnsw (v vector_${metric}_ops) $with; COPY t FROM '"
			. rows_file(0, $rows, @centres) . "'");
	set_queries(100, @centres);
	my @found = compare($metric, $operators{$metric}, '');
	cmp_ok($found[1], '>=', $found[3] - 0.02,
			  "$metric $with, filled when empty: recall $found[1], of a new index $found[3], "
			. "$found[0] found nothing");
	foreach my $step (1 .. $drift_steps)
	{
		@centres = (@centres[ 5 .. 19 ], centres(5));
		my $file = rows_file($rows + ($step - 1) * $quarter, $quarter, @centres[ 15 .. 19 ]);
		my $oldest = $step * $quarter;
		$node->safe_psql('postgres',
			"DELETE FROM t WHERE id < $oldest; VACUUM t; COPY t FROM '$file'");
	}
	# after four steps all rows of the first table are deleted, and only these clusters are left
	set_queries(100, @centres);
	@found = compare($metric, $operators{$metric}, '');
	cmp_ok($found[1], '>=', $found[3] - 0.02,
			  "$metric $with, drifting: recall $found[1], of a new index $found[3], "
			. "$found[0] found nothing");
}

# A queue: the oldest rows are deleted and new ones inserted. Neither the size of the index nor the
# work of an insert grows.
my $turnovers = is_exhaustive() ? 20 : 3;
my $batches = 5;
my ($rows, $next) = (3000, 3000);
srand(9);
my @centres = centres(20);
my (@pages, @reads, @rates);
create_table('l2', '', rows_file(0, $rows, @centres));
set_queries(100, @centres);
foreach my $turnover (1 .. $turnovers)
{
	my ($reads, $seconds) = (0, 0);
	foreach my $batch (1 .. $batches)
	{
		my $file = rows_file($next, $rows / $batches, @centres);
		$next += $rows / $batches;
		my $oldest = $next - $rows;
		$node->safe_psql(
			'postgres', "CREATE TABLE batch (id int, v vector($dims)); COPY batch FROM '$file';
			DELETE FROM t WHERE id < $oldest; VACUUM t");
		my $start = time;
		my $plan =
			$node->safe_psql('postgres', 'EXPLAIN (ANALYZE, BUFFERS) INSERT INTO t TABLE batch');
		$seconds += time - $start;
		$reads += $1 if $plan =~ /Buffers: shared hit=(\d+)/;
		$node->safe_psql('postgres', 'DROP TABLE batch');
	}
	push @pages, $node->safe_psql('postgres', q{SELECT pg_relation_size('t_idx') / 8192});
	push @reads, $reads / $rows;
	push @rates, $rows / $seconds;
}
my @found = compare('l2', '<->', '');
note(
	sprintf 'turnovers: pages %s; buffers an insert %s; inserts a second %s',
	join(' ', @pages),
	join(' ', map { sprintf '%.0f', $_ } @reads),
	join(' ', map { sprintf '%.0f', $_ } @rates));
cmp_ok($found[1], '>=', $found[3] - 0.02,
		  "after $turnovers turnovers: recall $found[1], of a new index $found[3], "
		. "$found[0] found nothing");
cmp_ok(
	$pages[-1], '<=',
	1.2 * $pages[0],
	"after $turnovers turnovers: $pages[-1] pages, after one $pages[0]");
cmp_ok(
	$reads[-1], '<=',
	1.2 * $reads[0],
	"after $turnovers turnovers an insert reads no more buffers than after one");

done_testing();
