# An index knows its number of rows without VACUUM or ANALYZE, wherever inserts have put them. The
# default ef_search follows that number without a limit, and no other limit takes its growth back.
# The beam width for a target recall follows it, too, and so does that of inserts.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswPages;
use HnswTest;
use Test::More;

my $node = hnsw_node(
	'rows',
	'shared_buffers = 64MB',
	'enable_seqscan = off',
	'ignore_checksum_failure = on');
my $rows = 6000;

sub sql { return $node->safe_psql('postgres', $_[0]); }

sub file_of
{
	my $path = sql("CHECKPOINT; SELECT pg_relation_filepath('$_[0]')");
	return HnswPages->new($node->data_dir . "/$path");
}

# Returns the number of rows by the meta page.
sub estimate
{
	my $file = file_of(@_);
	return $file->meta('tuples') + $file->meta('inserted');
}

# Compares the rows by the meta pages with a number, within a fraction of it.
sub check_rows
{
	my ($expected, $tolerance, $name) = @_;
	cmp_ok(abs(estimate($_) - $expected), '<=', $tolerance * $expected, "$_: $name")
		foreach qw(graph lists);
	return;
}

sub insert
{
	return "INSERT INTO t SELECT i, ARRAY(SELECT random() FROM generate_series(i, i + 23))
		FROM generate_series($_[0], $_[1]) i";
}

sql(qq{CREATE TABLE t (id int PRIMARY KEY, v vector(24));
	CREATE INDEX graph ON t USING hnsw (v vector_l2_ops) WITH (m = 8, ef_construction = 16);
	CREATE INDEX lists ON t USING ivfflat (v vector_cosine_ops); ${\insert(1, 500)}});
check_rows(500, 0, 'the first rows are counted exactly');
sql('UPDATE t SET id = -id');
is( estimate('graph'),
	sql(q{SELECT details['elements'] FROM hnswc_stats('graph', true)}),
	'graph: new versions that share an element do not count');
is(estimate('lists'), 1000, 'lists: each version has an entry, and counts');
sql('VACUUM t');
# The tolerance is more than six standard deviations.
sql(insert(501, $rows));
check_rows($rows, 0.15, 'further rows are estimated');
sql('DELETE FROM t WHERE id % 100 <> 0; VACUUM t');
check_rows($rows / 100, 0, 'VACUUM replaces the estimate by its count');
sql(insert($rows + 1, 2 * $rows - $rows / 100));
check_rows($rows, 0.15, 'rows in reused space count');

sql('INSERT INTO t SELECT generate_series(100001, 160000); ANALYZE t');
is(sql(q{SELECT beam_width FROM hnswc_stats('graph')}), 80, 'rows without a vector do not count');

# PostgreSQL tells the indexes that this UPDATE leaves their columns unchanged.
sql(q{CREATE TABLE late AS SELECT i AS id, false AS ready, test_vector(i, 8)::vector(8) AS given,
		NULL::vector(8) AS made FROM generate_series(1, 300) i;
	CREATE FUNCTION embed() RETURNS trigger LANGUAGE plpgsql
		AS 'BEGIN NEW.made := NEW.given; RETURN NEW; END';
	CREATE TRIGGER embed BEFORE UPDATE ON late FOR EACH ROW EXECUTE FUNCTION embed();
	CREATE INDEX partial_graph ON late USING hnsw (given vector_l2_ops) WHERE ready;
	CREATE INDEX partial_lists ON late USING ivfflat (given) WHERE ready;
	CREATE INDEX triggered_graph ON late USING hnsw (made vector_l2_ops);
	CREATE INDEX triggered_lists ON late USING ivfflat (made);
	UPDATE late SET ready = true});
is(estimate($_), 300, "$_: rows that enter by an UPDATE count")
	foreach qw(partial_graph partial_lists triggered_graph triggered_lists);

# Returns counters of a search.
sub search
{
	my ($counters, $limit, $settings) = (@_, '');
	return sql(
		qq{$settings; SELECT count(*) FROM (SELECT FROM t
			ORDER BY v <-> array_fill(0.4, '{24}')::vector LIMIT $limit) s \\gset
		SELECT $counters FROM hnswc_last_scan(), jsonb_to_record(details) d (nodes int, ef int)});
}

# Lets the meta pages of indexes claim more rows than a test could insert.
sub claim_rows
{
	my ($tuples, @indexes) = @_;
	my @files = map { file_of($_) } @indexes;
	$node->stop;
	foreach my $file (@files)
	{
		$file->meta('tuples', $tuples);
		$file->meta('inserted', 0);
		$file->write;
	}
	$node->start;
	return;
}

# Does the same for the first key of an index.
sub claim_key_rows
{
	my ($count, $index) = @_;
	my $file = file_of($index);
	my ($key) = $file->nodes(HnswPages::KEY, HnswPages::LIVE);
	$file->at($file->slot_offset($key) + 16, 'L', $count); # KeySlot.count
	$node->stop;
	$file->write;
	$node->start;
	return;
}

foreach my $case ([ 1e5, 170 ], [ 1e6, 320 ], [ 1e7, 590 ], [ 1e8, 1570 ])
{
	my ($tuples, $ef_search) = @$case;
	claim_rows($tuples, 'graph');
	is(search('beam_width', 10), $ef_search, "$tuples rows: ef_search");
	foreach my $value ('DEFAULT', $ef_search + 1)
	{
		my $set = "SET hnsw.ef_search = $value";
		is( search('nodes', 10, "$set; SET $_"),
			search('nodes', 10, $set),
			"$tuples rows: $_ does not cut a search with ef_search = $value")
			foreach "work_mem = '64kB'", 'hnsw.max_scan_tuples = 1000';
	}
}
cmp_ok(search('ef', 100, 'SET hnswc.adaptive_search = off'),
	'>', 2900, 'the candidate list has room for the growth with the LIMIT');
is(sql(q{SELECT max(beam_width) FROM hnswc_recall('graph', sample => 5)}),
	1570, 'hnswc_recall() measures the default');
is(sql(q{BEGIN; SELECT max(beam_width) FROM hnswc_calibrate('graph', sample => 20)}),
	2500, 'a calibration goes beyond it');

# With 10 million rows and a narrower search, some filters cost more than 0.01 of recall.
claim_rows(1e7, 'graph');
my $filtered = sql(q{SET hnswc.adaptive_search = off;
	SELECT FROM t WHERE random() < 2 ORDER BY v <-> array_fill(0.4, '{24}')::vector LIMIT 1;
	SELECT details['ef'] FROM hnswc_last_scan()}) =~ s/^\n//r;
cmp_ok($filtered, '>=', 970, "a filter that a third of the rows may pass: ef_search $filtered");

claim_rows(2**40, 'graph');
my $largest = search('beam_width', 10);
is(search('beam_width', 10, "SET hnsw.ef_search = $largest"),
	$largest, "the largest default, $largest, can be set");

# Returns the beam widths of both indexes for a target recall, given the end of their calibration.
sub calibrated
{
	my ($end) = @_;
	sql("ALTER INDEX $_ SET (recall = 0.9, calibration = '10:0.5,60:0.9,200:0.99$end')")
		foreach qw(graph lists);
	return join ' ', map { sql("SELECT beam_width FROM hnswc_stats('$_')") } qw(graph lists);
}

# From 100,000 rows to a million, the base ef_search grows from 70 to 190, and the default leaves
# from 78 to 276. Without the option, no more leaves are reported than the index has.
claim_rows(1e6, 'graph', 'lists');
sql('ALTER INDEX lists SET (leaves = 1)');
is(calibrated(''), '60 60', 'a calibration without rows does not grow');
is(calibrated(',rows:1000000'), '60 60', 'nor does one with as many rows');
is(calibrated(',rows:9000000'), '60 60', 'nor does it shrink');
is(calibrated(',rows:100000'), '162 212', 'it grows as these do');
is(search('beam_width', 10), 162, 'a search of the graph uses that');
is(search('beam_width', 10, 'SET hnsw.ef_search = 100'), 162, 'also if a lower value is set');
is(search('beam_width', 10, 'SET hnsw.ef_search = 300'), 300, 'but not if a higher one is');

# Returns the number of leaves that a search reads after a statement.
sub leaves_read
{
	return sql(
		qq{BEGIN; ALTER INDEX lists SET (calibration = '2:0.9,rows:100000'); $_[0];
		SELECT id FROM t ORDER BY v <=> array_fill(0.4, '{24}')::vector LIMIT 1 \\gset
		SELECT details['leaves_read'] FROM hnswc_last_scan()});
}
is( leaves_read(''),
	leaves_read('SET hnswc.recall = 0; SET hnswc.leaves = 7'),
	'a search of ivfflat uses it, too');

# An UPDATE of another column searches for the old element with the base ef_search. Otherwise
# about 70 of these 1,000 would get a second one, instead of about 6.
my $elements = q{SELECT details['elements'] FROM hnswc_stats('graph', true)};
my $before = sql($elements);
sql(qq{UPDATE t SET id = id + 1000000 WHERE id BETWEEN $rows + 1 AND $rows + 1000});
my $added = sql($elements) - $before;
cmp_ok($added, '<=', 25, "updates in a large graph find their elements, and add $added");

# The graphs of small keys need no more candidates, however much the index has grown.
sql(q{DROP INDEX graph; CREATE INDEX keyed ON t USING hnsw ((id % 2), v vector_l2_ops)
	WITH (recall = 0.9, calibration = '60:0.9,rows:100000')});
claim_rows(1e6, 'keyed');
is( sql(q{SELECT id FROM t WHERE id % 2 = 0 ORDER BY v <-> array_fill(0.4, '{24}')::vector
		LIMIT 1 \gset
		SELECT index, beam_width FROM hnswc_last_scan()}),
	'keyed|60',
	'a small key');

# Returns ef_search by hnswc_last_scan() and by hnswc_stats().
sub widths
{
	my ($settings, $rest, $index) = @_;
	return sql(
		qq{$settings; SELECT FROM large $rest '[1,2]' LIMIT 1;
		SELECT (hnswc_last_scan()).beam_width, (hnswc_stats('$index')).beam_width}) =~ s/^\n//r;
}

# ef_search becomes 150 at 50,000 rows. The indexes and their first key claim a few less.
my $add = 'INSERT INTO large SELECT %d, ARRAY[random(), random()] FROM generate_series(1, %d)';
my $small = 'WITH (m = 4, ef_construction = 8)';
sql(qq{CREATE TABLE large (tenant int, v vector(2)); ${\sprintf($add, 1, 500)};
	CREATE INDEX whole ON large USING hnsw (v vector_l2_ops) $small;
	CREATE INDEX tenants ON large USING hnsw (tenant, v vector_l1_ops) $small});
claim_rows(49700, 'whole', 'tenants');
claim_key_rows(49700, 'tenants');

is(widths('', 'ORDER BY v <->', 'whole'), '140|140', 'ef_search is rounded down');
sql(sprintf($add, $_, 1200)) foreach 1, 2;
is(widths('', 'ORDER BY v <->', 'whole'), '150|150', 'it grows without VACUUM or ANALYZE');
is(widths('SET hnsw.ef_search = 40', 'ORDER BY v <->', 'whole'), '40|40', 'unless it is set');
is(widths('', 'WHERE tenant = 2 ORDER BY v <+>', 'tenants'), '80|80', 'a small tenant has 80');
is(widths('', 'WHERE tenant = 1 ORDER BY v <+>', 'tenants'), '150|80', 'a large one has more');
my ($default, $lower, $same) = map {
	sql("$_; SELECT FROM large WHERE random() < 2 ORDER BY v <-> '[1,2]' LIMIT 1;
		SELECT details['ef'] FROM hnswc_last_scan()") =~ /(\d+)/
} '', map { "SET hnsw.ef_search = $_" } 149, 150;
cmp_ok($default, '>', $lower + 1, "a filter widens the default further: $default, not $lower");
cmp_ok($same, '>=', $default, 'and a value that is set, unless it is lower');
sql(sprintf($add, 2, 16000));
like(widths('', 'WHERE tenant IN (1, 2) ORDER BY v <+>', 'tenants'),
	qr/^150\|/, 'several tenants have that of the largest');
sql('DELETE FROM large WHERE tenant = 2; VACUUM large');
is(widths('', 'ORDER BY v <->', 'whole'), '80|80', 'VACUUM lowers ef_search');

# Indexes of one table: their ef_construction, its later value, and the rows that they claim.
my %indexes = (
	small => [ 64, 64, 3000 ],
	medium => [ 64, 64, 45000 ],
	million => [ 64, 64, 1e6 ],
	huge => [ 64, 64, 1e9 ],
	ten_million => [ 64, 64, 1e7 ],
	wide => [ 300, 300, 3000 ],
	wide_huge => [ 300, 300, 1e9 ],
	raised => [ 64, 200, 3000 ],
	lowered => [ 64, 32, 3000 ],
	lowered_million => [ 64, 32, 1e6 ],
	too_low => [ 64, 4, 3000 ],
	small_key => [ 64, 64, 1e6 ],
	large_key => [ 64, 64, 1e6 ]);
my @names = sort keys %indexes;
sql(qq{DROP TABLE t; CREATE TABLE t (id int, v vector(24), tenant int DEFAULT 1);
	${\insert(1, 3000)}});
foreach my $name (@names)
{
	my ($built, $later) = @{ $indexes{$name} };
	my $key = $name =~ /key/ ? 'tenant,' : '';
	# m has no effect without a REINDEX
	sql(qq{CREATE INDEX $name ON t USING hnsw ($key v vector_l2_ops)
		WITH (ef_construction = $built); ALTER INDEX $name SET (m = 2, ef_construction = $later)});
}
foreach my $claimed (45000, 1e6, 1e7, 1e9)
{
	claim_rows($claimed, grep { $indexes{$_}[2] == $claimed } @names);
}
claim_key_rows(1e6, 'large_key');
my %buffers = split /[|\n]/, sql(
	qq{SET hnswc.optimistic_reads = off; BEGIN; ${\insert(3001, 3200)};
	SELECT indexrelid::regclass, pg_stat_get_xact_blocks_fetched(indexrelid)
	FROM pg_index WHERE indrelid = 't'::regclass; COMMIT});

# Checks the buffers that the inserts have read in one index, relative to those in another.
sub check_work
{
	my ($index, $other, $min, $max, $name) = @_;
	my $ratio = sprintf '%.2f', $buffers{$index} / $buffers{$other};
	ok($ratio >= $min && $ratio <= $max, "$name: $ratio times the buffers");
	return;
}
check_work('medium', 'small', 0.95, 1.05, 'inserts into a small graph use ef_construction');
check_work('million', 'small', 1.4, 2.5, 'their beam grows with the rows');
check_work('ten_million', 'million', 1.1, 1.35, 'from 143 to 200');
check_work('huge', 'ten_million', 0.95, 1.05, 'and no further');
check_work('wide_huge', 'wide', 0.95, 1.05, 'a greater option does not grow');
check_work('wide_huge', 'huge', 1.15, 1.6, 'nor is it limited');
check_work('small_key', 'small', 0.95, 1.05, 'a small key of a large index');
check_work('large_key', 'million', 0.95, 1.05, 'a large key');
check_work('lowered', 'small', 0.5, 0.8, 'a lower option applies at once');
check_work('lowered_million', 'lowered', 1.4, 2.5, 'and grows, too');
check_work('too_low', 'lowered', 0.95, 1.05, 'but not below 2 * m');
check_work('raised', 'small', 0.95, 1.05, 'a higher option needs a REINDEX');

# A wide insert still gives a small, new cluster a node on layer 1, as in 013_hard_recall.pl.
my $member = 'point(abs(i) / 20) + point(i * 7, 0.05)';
sql(qq{CREATE FUNCTION point(i int, length float8 DEFAULT 1) RETURNS vector LANGUAGE sql IMMUTABLE
	RETURN ARRAY(SELECT length * hashint4(i * 1013 + j) / 2 ^ 31 FROM generate_series(1, 24) j);
	CREATE TABLE clusters AS SELECT ($member)::vector(24) AS v FROM generate_series(0, 1999) i;
	CREATE INDEX widened ON clusters USING hnsw (v vector_l2_ops)});
claim_rows(1e7, 'widened');
my $upper_nodes = q{SELECT details['nodes'][1] FROM hnswc_stats('widened', true)};
my $earlier = sql($upper_nodes);
my $recall = sql(
	qq{INSERT INTO clusters SELECT $member FROM generate_series(2000, 7999) i;
	SELECT round(recall::numeric, 3) FROM hnswc_recall('widened',
		ARRAY(SELECT $member FROM generate_series(-7999, -2000, 20) i), 10, '{15}')});
cmp_ok($recall, '>=', 0.99, "small clusters that arrive late: recall $recall");
my $raised = sql($upper_nodes) - $earlier;
cmp_ok($raised, '>', 350, "they have $raised upper nodes; random layers give them 250");

done_testing();
