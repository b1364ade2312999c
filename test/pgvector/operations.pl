# The extension hnswc_pgvector: installing, loading, standbys, dumps, and the README's comparison.
use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../t";
use HnswTest;
use Lookalikes;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $root = "$FindBin::RealBin/../..";
my $node = hnsw_node('main', 'shared_buffers = 32MB', 'log_min_messages = debug1');

sub sql { return $node->safe_psql($_[1] // 'postgres', $_[0]); }
sub messages { return ($node->psql($_[1] // 'postgres', $_[0]))[2]; }

sql(q{DROP EXTENSION hnswc_pgvector;
	CREATE TABLE items (id serial PRIMARY KEY, embedding vector(16));
	INSERT INTO items (embedding) SELECT test_vector(i, 16) FROM generate_series(1, 3000) i;
	CREATE INDEX items_embedding_idx ON items USING "hnsw" (embedding vector_cosine_ops);
	ANALYZE items});
my $q = sql('SELECT quote_literal(test_vector(7, 16))');

# Plans of tables without our indexes are the same with and without the library.
sql(qq{CREATE EXTENSION postgres_fdw;
	CREATE SERVER other FOREIGN DATA WRAPPER postgres_fdw OPTIONS (extensions 'vector');
	CREATE TABLE spread (LIKE items) PARTITION BY RANGE (id);
	CREATE TABLE near PARTITION OF spread FOR VALUES FROM (0) TO (10);
	CREATE FOREIGN TABLE far PARTITION OF spread DEFAULT SERVER other});
my $plans = join '', map { "EXPLAIN (VERBOSE) $_;" } map {
	(   "SELECT id FROM $_ ORDER BY embedding <=> $q LIMIT 5",
		"SELECT id FROM $_ ORDER BY embedding <=> $q",
		"SELECT id FROM $_ WHERE id < 900 ORDER BY embedding <=> $q LIMIT 5",
		"SELECT id FROM $_ ORDER BY 1 - (embedding <=> $q) DESC LIMIT 5",
		"SELECT min(embedding <=> $q) FROM $_ GROUP BY id / 2 ORDER BY 1 LIMIT 5",
		"SELECT row_number() OVER (ORDER BY embedding <=> $q) FROM $_ ORDER BY 1 LIMIT 5",
		"SELECT a.id FROM $_ a, items b WHERE b.id = 1 ORDER BY a.embedding <=> b.embedding LIMIT 5"
	)
} qw(items far spread);
is(sql("LOAD 'hnswc_pgvector'; $plans"), sql($plans), 'plans of other tables do not change');

is( sql(qq{LOAD 'hnswc_pgvector'; BEGIN;
		CREATE TABLE parted (LIKE items INCLUDING INDEXES) PARTITION BY RANGE (id);
		CREATE TABLE part PARTITION OF parted DEFAULT;
		SELECT id FROM parted p JOIN items USING (id) WHERE id > 1
		ORDER BY p.embedding <=> $q LIMIT 1}),
	'',
	'the indexes of a partitioned table itself get no paths');

# Runs the README's statements while another session writes.
my ($section) = slurp_file("$root/README.md") =~ /^(## Try it on your pgvector.*?)^## /ms;
my ($comparison) = $section =~ /^```sql pgvector\n(.*?)^```/ms;
sql('CREATE TABLE stop ()');
my $writer = IPC::Run::start(
	[
		'psql', '-Xq', $node->connstr('postgres'), '-c', q{DO $$ BEGIN
		WHILE NOT EXISTS (TABLE stop) LOOP
			INSERT INTO items (embedding) SELECT test_vector(max(id) + 1, 16) FROM items;
			UPDATE items SET embedding = embedding WHERE id = (SELECT lastval() - 3000);
			COMMIT;
			PERFORM pg_sleep(0.005);
		END LOOP; END $$}
	]);
$node->poll_query_until('postgres', 'SELECT count(*) > 3000 FROM items') or die;
my $output = sql($comparison);
sql('INSERT INTO stop DEFAULT VALUES');
ok($writer->finish, 'the writer gets no error');
is(scalar(grep { $_ > 0.9 } $output =~ /^([\d.]+)$/gm), 2, 'the comparison prints two recalls');
like($output, qr/^items_hnswc_idx$/m, 'the second is that of the new index');

# Checks both kinds of index in a new session, and that a setting applies.
sub works
{
	my ($name, $server, $database, $first) = @_;
	my @result = $server->psql(
		$database, qq{SET hnsw.ef_search = 55; SET enable_seqscan = off; ${\($first // '')};
		SELECT id FROM items ORDER BY embedding <=> (SELECT embedding FROM items WHERE id = 7)
			LIMIT 1;
		SELECT index, beam_width FROM hnswc_last_scan();
		SELECT id FROM items ORDER BY embedding <-> $q LIMIT 1;
		SELECT index FROM hnswc_last_scan();
		SELECT count(hnswc_check(i, true)) FROM unnest('{items_hnswc_idx,lists}'::regclass[]) i});
	is_deeply(\@result, [ 0, "7\nitems_hnswc_idx|55\n7\nlists\n2", '' ], $name);
	return;
}

$node->backup('backup');
my $standby = PostgreSQL::Test::Cluster->new('standby');
$standby->init_from_backup($node, 'backup', has_streaming => 1);
$standby->start;
sql('CREATE INDEX lists ON items USING hnswc_ivf (embedding)');
works('the planner loads the library', $node, 'postgres');

sql('ALTER TABLE items SET (parallel_workers = 1)');
foreach my $order ([qw(vector hnswc_pgvector)], [qw(hnswc_pgvector vector)])
{
	my $load = join '', map { "LOAD '$_';" } @$order;
	foreach my $index (qw(items_hnswc_idx lists))
	{
		my $offset = -s $node->logfile;
		sql("$load REINDEX INDEX $index");
		like(
			slurp_file($node->logfile, $offset),
			qr/starting.*parallel worker/,
			"parallel build of $index after $load");
	}
	works($load, $node, 'postgres', "$load REINDEX INDEX items_embedding_idx");
}
sql(q{DELETE FROM items WHERE id % 10 = 0; VACUUM items;
	INSERT INTO items (embedding) SELECT test_vector(-i, 16) FROM generate_series(1, 100) i});
$node->wait_for_catchup($standby);
works('standby', $standby, 'postgres');
foreach my $preload ('hnswc_pgvector', 'vector,hnswc_pgvector')
{
	$standby->append_conf('postgresql.conf', "shared_preload_libraries = '$preload'");
	$standby->restart;
	works("shared_preload_libraries = '$preload'", $standby, 'postgres');
}
$standby->stop;

like(
	messages("LOAD '$_->[0]'; LOAD '$_->[1]'"),
	qr/cannot load library "$_->[1]" because "$_->[0]" is loaded/,
	"@$_ exclude each other") foreach [qw(hnswc hnswc_pgvector)], [qw(hnswc_pgvector hnswc)];

my %libraries = map { $_ => 1 } sql(
	q{LOAD 'hnswc_pgvector';
	SELECT pg_read_file('/proc/self/maps')}) =~ /(\S+vector\.so)$/gm;
my %exported;
$exported{$_}++ foreach map { `nm -D --defined-only $_` =~ / ([a-z]\w+)$/gmi } keys %libraries;
is(join(' ', grep { $exported{$_} > 1 } keys %exported),
	'Pg_magic_func', 'no function of ours can take the place of one of pgvector');

# The guides' statements choose our indexes, although pgvector's have the usual access methods.
sql('CREATE DATABASE guides');
sql(q{CREATE EXTENSION hnswc_pgvector CASCADE; CREATE TABLE other (v vector(2));
	CREATE INDEX theirs ON other USING "hnsw" (v vector_l2_ops);
	CREATE INDEX ours ON other USING hnswc (v vector_l2_ops)}, 'guides');
foreach my $guide (qw(MONITORING UPGRADING))
{
	my $statements = join '', slurp_file("$root/docs/$guide.md") =~ /^ *```sql\n(.*?)^ *```/gms;
	$statements =~ s/CREATE EXTENSION hnswc;//;
	$statements =~ s/method => 'ivfflat'/method => 'hnswc_ivf'/;
	$statements =~ s/^.*method => 'inverted'.*//m;    # not for pgvector's sparsevec
	unlike(messages($statements =~ s/EXTENSION hnswc\b/$&_pgvector/gr, 'guides'),
		qr/ERROR/, "the statements of $guide.md run");
}
is(sql(q{SELECT index FROM index_log WHERE index::text IN ('ours', 'theirs')}, 'guides'),
	'ours', 'they log only our index');

# The keyword guide works, too, including its hybrid search.
sql('CREATE DATABASE keywords');
sql('CREATE EXTENSION hnswc_pgvector CASCADE', 'keywords');
my $keywords = join '', slurp_file("$root/docs/KEYWORDS.md") =~ /^```sql\n(.*?)^```/gms;
like(
	sql("$keywords EXPLAIN EXECUTE hybrid ('[3,1,2]', 'item 17')", 'keywords'),
	qr/Index Scan using items_embedding_idx.*Index Scan using items_words_idx/s,
	'a hybrid search uses both indexes');

# 0.8.0 has the same objects as the later versions of 0.8.
sql(q{UPDATE pg_extension SET extversion = '0.8.0' WHERE extname = 'vector' AND extversion ~ '^0.8';
	ALTER EXTENSION vector UPDATE});
works('after an update of pgvector', $node, 'postgres');

my $dump = $node->basedir . '/dump';
sql('CREATE SCHEMA "Other one"; ALTER EXTENSION vector SET SCHEMA "Other one"');
sql("CREATE DATABASE $_") foreach qw(restored planted own);
system_or_bail('pg_dump', '-Fc', '-f', $dump, $node->connstr('postgres'));
system_or_bail('pg_restore', '-e', '-d', $node->connstr('restored'), $dump);
works('restored, with pgvector in another schema',
	$node, 'restored', 'SET search_path = public, "Other one"');
cmp_ok(sql(q{SELECT max(recall) FROM hnswc_recall('items_hnswc_idx', sample => 5)}),
	'>', 0.9, 'hnswc_recall() does not need that schema in search_path');
is( sql(q{SET search_path = ''; SELECT index, kind, index_rows > 0 FROM public.hnswc_indexes()
		ORDER BY index::text}),
	"public.items_hnswc_idx|hnswc|t\npublic.lists|hnswc_ivf|t",
	'neither does hnswc_indexes(), which has only our indexes');

# the README's two endings
my ($keep, $undo) = $section =~ /`(DROP INDEX [^`]*)`/g;
works('without the old index', $node, 'restored', qq{SET search_path = public, "Other one"; $keep});
like(
	sql(qq{$undo; DROP INDEX lists; DROP EXTENSION hnswc_pgvector;
		EXPLAIN SELECT id FROM items ORDER BY embedding OPERATOR("Other one".<=>) $q LIMIT 5}),
	qr/Index Scan using items_embedding_idx/,
	'without the new index, the old one is used again');

my %is_supported = ('0.7.4' => 0, '0.10.0' => 1, '1.0.0' => 1, '2.0' => 0, '10.0.0' => 0, dev => 0);
like(
	messages(
		"BEGIN; UPDATE pg_extension SET extversion = '$_' WHERE extname = 'vector';
		CREATE EXTENSION hnswc_pgvector"),
	$is_supported{$_} ? qr/^$/ : qr/does not support version $_ of pgvector/,
	"pgvector $_") foreach sort keys %is_supported;
like(
	messages('CREATE EXTENSION hnswc; CREATE EXTENSION hnswc_pgvector', 'own'),
	qr/required extension "vector" is not installed/,
	'a database with hnswc is refused');
like(
	messages(
		q{UPDATE pg_extension SET extname = 'vector', extversion = '0.8.1'
			WHERE extname = 'hnswc';
		CREATE EXTENSION hnswc_pgvector}, 'own'),
	qr/this database has the types of hnswc/,
	'also under the name "vector"');

# The script runs as superuser. Other users may have created objects in either schema.
sql(q{CREATE EXTENSION vector; CREATE SCHEMA ours; CREATE DOMAIN ours.halfvec AS text;
	CREATE FUNCTION ours.f(vector, vector) RETURNS float8 LANGUAGE sql
		AS 'SELECT 0 -- a look-alike runs';
	CREATE OPERATOR ours.<=> (LEFTARG = vector, RIGHTARG = vector, FUNCTION = ours.f);
	CREATE ROLE ordinary; ALTER DATABASE planted OWNER TO ordinary}, 'planted');
plant_lookalikes($node, 'planted',
	glob "$root/sql/{pgvector,key_columns,max_sim,index_functions}.sql");
like(
	messages('SET ROLE ordinary; CREATE EXTENSION hnswc_pgvector', 'planted'),
	qr/Must be superuser/,
	'the owner of a database cannot create the extension');
sql('CREATE SCHEMA "{type}"', 'planted');
foreach my $schema (qw(public ours "{type}"))
{
	is( sql(qq{SET search_path = pg_catalog; BEGIN;
			CREATE EXTENSION hnswc_pgvector SCHEMA $schema; SHOW search_path; COMMIT;
			SELECT string_agg(DISTINCT (pg_identify_object(classid, objid, 0)).schema, ' ')
			FROM pg_depend JOIN pg_extension e ON e.oid = refobjid
			WHERE extname = 'hnswc_pgvector'},
			'planted'),
		"pg_catalog\n$schema",
		"the script creates all objects in $schema, and calls nothing that was planted");
	is(lookalikes_in_use($node, 'planted'), '', 'they refer to no planted function or operator');
	is(messages('BEGIN; DROP DOMAIN ours.halfvec', 'planted'), '', 'nor to a planted type');
	sql('DROP EXTENSION hnswc_pgvector', 'planted');
}
$node->stop;

done_testing();
