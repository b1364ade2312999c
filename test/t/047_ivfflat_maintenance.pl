# Splits of ivfflat need only the index. VACUUM renews their requantized codes from the table, but
# calls no code of users. Neither keeps inserts from working.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswPages;
use HnswTest;
use IvfflatTest;
use Test::More;

my $node = ivfflat_node('maintenance', 'shared_buffers = 128MB', 'client_min_messages = warning');

sub sql { return $node->safe_psql('postgres', $_[0]); }
sub messages { return ($node->psql('postgres', $_[0], on_error_stop => 0))[2]; }

sub stats
{
	return sql(
		"SELECT $_[0] FROM hnswc_stats('t_idx', true),
		jsonb_to_record(details) d (nodes int[], requantized float8, free int)");
}

# Creates the empty table t, and an index if there is a definition.
sub create
{
	my ($dims, $index) = @_;
	sql("DROP TABLE IF EXISTS t; CREATE TABLE t (id int, v vector($dims))");
	sql("CREATE INDEX t_idx ON t USING ivfflat $index") if $index;
	return;
}

# Returns the number of pages of the table that an insert reads.
sub table_pages_read
{
	return sql("BEGIN; $_[0]; SELECT pg_stat_get_xact_blocks_fetched('t'::regclass); COMMIT");
}

sql(q{CREATE TABLE source AS SELECT i AS id, test_vector(i, 64) AS v
		FROM generate_series(1, 2000) i;
	CREATE SEQUENCE calls;
	CREATE FUNCTION counted(v vector) RETURNS vector LANGUAGE plpgsql IMMUTABLE AS $$
	BEGIN
		PERFORM nextval('public.calls');
		RETURN v;
	END $$;
	CREATE FUNCTION inlined(v vector) RETURNS vector LANGUAGE sql IMMUTABLE
		AS 'SELECT public.subvector(v, 1, 64)';
	CREATE DOMAIN checked AS vector(64) CHECK (counted(VALUE) IS NOT NULL)});
my $fill = 'INSERT INTO t TABLE source';

### Inserts read no other row, and VACUUM only if the expression is built in

create(64);
my $without_index = table_pages_read($fill);
foreach my $case (
	[ 'v', 'built in' ],
	[ 'l2_normalize(v)::halfvec(64)', 'built in', 'halfvec_l2_ops' ],
	[ 'ARRAY[v, v * v]::vector(64)[]', 'built in' ],
	['counted(v)::vector(64)'],
	['inlined(v)::vector(64)'],
	['v::checked::vector::vector(64)'])
{
	my ($element, $is_built_in, $opclass) = @$case;
	create(64, "(($element) ${\($opclass // '')})");
	is(table_pages_read($fill), $without_index, "$element: inserts read no other rows");
	is(stats('nodes[2] >= 4, requantized > 0.5'), 't|t', "$element: they split leaves");
	sql(q{SELECT hnswc_check('t_idx', true), setval('calls', 1)});

	# autovacuum has this search_path
	is(messages(q{SET search_path = ''; VACUUM FREEZE public.t}), '', "$element: VACUUM ends");
	is(sql(q{SELECT age(relfrozenxid), last_value FROM pg_class, calls WHERE relname = 't'}),
		'0|1', "$element: it freezes the table, and calls no function of a user");
	my $advised = q{requantized > 0.5 AND reindex AND advice ~ 'user-defined code'};
	is(stats($is_built_in ? 'requantized = 0' : $advised),
		't', "$element: it renews the codes, or hnswc_stats() advises a REINDEX");
	is( stats('free'),
		sql(q{SELECT details['free'] FROM hnswc_check('t_idx', true)}),
		"$element: both functions count the same free slots");
}

create(64, '(v) WITH (bits = 1, rerank = index)');
sql($fill);
is(stats('nodes[2] >= 4, requantized'), 't|0', 'a split uses the exact vectors in the index');

### Requantized codes

# The bounds hold, so a search of all leaves is exact. The rows are tight groups, which are far from
# the centroids of their first codes.
foreach
	my $case ([ 4, 'l2', '<->' ], [ 1, 'l2', '<->' ], [ 0.5, 'cosine', '<=>' ], [ 2, 'ip', '<#>' ])
{
	my ($bits, $metric, $op) = @$case;
	create(64, "(v vector_${metric}_ops) WITH (bits = $bits)");
	sql(q{INSERT INTO t SELECT a.id, b.v + a.v * array_fill(0.02, '{64}')::vector
		FROM source a JOIN source b ON b.id = a.id % 8 + 1 ORDER BY a.id});
	is_sound(
		$node, 't', "$bits bits, $metric: bounds of requantized codes",
		op => $op,
		recall => 0.99,
		queries => 30,
		set => 'SET ivfflat.probes = 100');
}

create(64, '((inlined(v)::vector(64)))');
sql("$fill LIMIT 513");
is(stats('nodes[2] > 1, requantized > 0.99'), 't|t', 'the codes of a leaf that was just split');
my $seventh = sql('SELECT v FROM t WHERE id = 7');
sql(qq{CREATE OR REPLACE FUNCTION inlined(v vector) RETURNS vector LANGUAGE sql IMMUTABLE
	RETURN CASE WHEN v = '$seventh' THEN v + v ELSE v END});
like(
	messages(q{SELECT hnswc_check('t_idx', true)}),
	qr/The code in slot \d+ differs from that of row \(0,7\)/,
	'hnswc_check() finds a requantized code of another vector');

# max_sim() has no bounds, so its default codes have to be fine enough for splits.
sql(q{CREATE TABLE texts (v vector(64)[]); CREATE INDEX texts_idx ON texts USING ivfflat (v);
	INSERT INTO texts SELECT array_agg(l2_normalize(v + ARRAY(SELECT hashint4(i * 64 + j) / 2 ^ 32
		FROM generate_series(1, 64) j)::vector))
	FROM generate_series(0, 7999) i JOIN source ON id = i / 2000 + 1
	GROUP BY i / 4 ORDER BY i / 4});
cmp_ok(sql(q{SELECT recall FROM hnswc_recall('texts_idx', sample => 20, beam_widths => '{20}')}),
	'>=', 0.95, 'arrays: the recall of an index that inserts have filled');

### Segments that are still pending

# The first row of a tree and a split have to free the pending chain, which they overwrite. A cancel
# leaves one only by chance, so a free list takes its place.
my %histories = (
	emptied => 'LIMIT 1; DELETE FROM emptied; VACUUM emptied',
	was_split => 'LIMIT 513');
my @paths = map {
	sql("CREATE TABLE $_ (id int, v vector(64)); CREATE INDEX ${_}_idx ON $_ USING ivfflat (v);
		INSERT INTO $_ TABLE source $histories{$_}; SELECT pg_relation_filepath('${_}_idx')")
} sort keys %histories;
$node->stop;
foreach my $file (map { HnswPages->new($node->data_dir . "/$_") } @paths)
{
	my ($class) = grep { $file->meta_of_kind('free', $_) } 0 .. 47 or die 'no free segment';
	$file->meta('pending', $file->meta_of_kind('free', $class));
	$file->meta_of_kind('free', $class, 0);
	$file->write;
}
$node->start;
is( messages(
		"SET ignore_checksum_failure = on; SET client_min_messages = error;
		INSERT INTO $_ TABLE source LIMIT 600; SELECT hnswc_check('${_}_idx', true)"),
	'',
	"$_: no pending segment is lost") foreach sort keys %histories;

### A split that is canceled

# With these vectors a split takes much longer than the timeout.
create(16000, '(v)');
sql(q{CREATE TABLE wide AS SELECT id, v || array_fill(0, '{15936}')::vector AS v
		FROM source LIMIT 512;
	INSERT INTO t TABLE wide});
messages('SET statement_timeout = 20; INSERT INTO t TABLE wide LIMIT 1')
	while stats('index_rows') == 512;
is(leaves_of($node, 't'), 1, 'a timeout cancels a split');
sql('INSERT INTO t TABLE wide LIMIT 100');
is(leaves_of($node, 't'), 1, 'the following inserts do not begin it again');

# The leaf is short enough after this, but the next insert would split it.
sql('DELETE FROM t WHERE ctid IN (SELECT ctid FROM t LIMIT 100)');
my $size = stats('bytes');
my $timeout = 50;
$timeout *= 1.3 while messages("SET statement_timeout = $timeout; VACUUM t") =~ /timeout/;
cmp_ok(leaves_of($node, 't'), '>', 1, 'VACUUM splits the leaf');
cmp_ok(stats('bytes'), '<', 2.3 * $size, 'each try reuses the segments of the canceled ones');
sql(q{SELECT hnswc_check('t_idx', true)});

### Inserts during a renewal

# VACUUM sleeps while it reads the table. Meanwhile all leaves get rows, and some are split.
create(64, '(v)');
sql("$fill; VACUUM (INDEX_CLEANUP off) t");
my $vacuum = slow_vacuum($node, 'postgres', 't', 10);
is( messages(
		q{DO $$ BEGIN
		FOR i IN 1 .. 200 LOOP
			INSERT INTO t SELECT 10000 * i + id, v + array_fill(i / 1e4, '{64}')::vector
				FROM source WHERE id IN (1, 2, 3, i + 3);
			COMMIT;
			PERFORM pg_sleep(0.01);
		END LOOP;
	END $$}),
	'',
	'inserts during a slow VACUUM');
IPC::Run::finish($vacuum);
is_sound($node, 't', 'the new leaves have these rows');

### Equal rows that do not fit into memory

create(128);
sql(q{INSERT INTO t SELECT i, array_fill(1, '{128}') FROM generate_series(1, 20000) i;
	SET maintenance_work_mem = '1MB'; CREATE INDEX t_idx ON t USING ivfflat (v)});
my $bytes = stats('bytes');
my $start = sql('VACUUM (FREEZE, INDEX_CLEANUP off) t; SELECT pg_current_wal_insert_lsn()');
cmp_ok(
	sql(qq{SET maintenance_work_mem = '1MB'; VACUUM t;
		SELECT pg_current_wal_insert_lsn() - '$start'}
	),
	'<',
	$bytes / 10,
	'a build divides equal rows, so VACUUM has little to do');
cmp_ok(leaves_of($node, 't'), '>=', 20000 / 512, 'their leaves are not too long');
sql(q{SELECT hnswc_check('t_idx', true)});

done_testing();
