# migrate/pgvector_to_hnswc.sql, on a database with the objects of pgvector. A copy of this library
# under pgvector's name provides their types, and pgvector/vector.c their access methods. Tables
# keep their files and all rows, and the indexes work afterwards. A dry run or a refusal changes
# nothing. Also the extension's other name: make install-vector and migrate/rename_extension.sql.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Lookalikes;
use File::Copy;
use File::Path qw(make_path);
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $root = "$FindBin::RealBin/../..";
my $script = "$root/migrate/pgvector_to_hnswc.sql";
my $pg_config = $ENV{PG_CONFIG} // 'pg_config';
my %config = map { $_ => `$pg_config --$_` } qw(cc includedir-server pkglibdir sharedir);
chomp %config;
my $libraries = PostgreSQL::Test::Utils::tempdir();
make_path("$libraries/types", "$libraries/am", "$libraries/settings");
chmod 0755, $libraries, "$libraries/types", "$libraries/am", "$libraries/settings";
copy("$config{pkglibdir}/hnswc.so", "$libraries/types/vector.so") or die "hnswc.so: $!";
chmod 0755, "$libraries/types/vector.so";
my $compile = "$config{cc} -O1 -fPIC -shared -I'$config{'includedir-server'}' "
	. "'$FindBin::RealBin/pgvector/vector.c'";
system_or_bail("$compile -o '$libraries/am/vector.so'");
system_or_bail("$compile -DSTANDIN_SETTINGS -o '$libraries/settings/vector.so'");

# The objects that pgvector 0.8 creates: types, functions, operators and casts as in this extension,
# and its own operator classes.
sub standin_script
{
	my $sql = join '', map { slurp_file("$root/sql/$_.sql") } qw(vector halfvec sparsevec bit);
	my %support = (
		vector => {
			l2 => ['vector_l2_squared_distance'],
			ip => ['vector_negative_inner_product'],
			cosine => [ 'vector_negative_inner_product', 'vector_norm' ],
			l1 => ['l1_distance']
		},
		halfvec => {
			l2 => ['halfvec_l2_squared_distance'],
			ip => ['halfvec_negative_inner_product'],
			cosine => [ 'halfvec_negative_inner_product', 'l2_norm' ],
			l1 => ['l1_distance']
		},
		sparsevec => {
			l2 => ['sparsevec_l2_squared_distance'],
			ip => ['sparsevec_negative_inner_product'],
			cosine => [ 'sparsevec_negative_inner_product', 'l2_norm' ],
			l1 => ['l1_distance']
		},
		bit => { hamming => ['hamming_distance'], jaccard => ['jaccard_distance'] });
	my %operator = (
		l2 => '<->',
		ip => '<#>',
		cosine => '<=>',
		l1 => '<+>',
		hamming => '<~>',
		jaccard => '<%>');

	# without our comments and our estimates for <>, and with sum(halfvec) as it was before 1.0
	$sql =~ s/^COMMENT ON .*?;\n//msg;
	$sql =~ s/= neq/= eq/g;
	$sql =~ s/CREATE FUNCTION (vector_dims\(sparsevec\)|halfvec_sum).*?;\n//sg;
	$sql =~ s/(?<=CREATE AGGREGATE sum\(halfvec\) )\(.*?;/(SFUNC = halfvec_add, STYPE = halfvec,
		COMBINEFUNC = halfvec_add, PARALLEL = SAFE);/s;
	$sql =~ s/MODULE_PATHNAME/$libraries\/types\/vector/g;
	$sql .=
		  "CREATE FUNCTION $_(internal) RETURNS internal AS '$libraries/am/vector', "
		. "'standin_support' LANGUAGE C;\n"
		foreach qw(hnsw_halfvec_support hnsw_sparsevec_support hnsw_bit_support
		ivfflat_halfvec_support ivfflat_bit_support);
	foreach my $am (qw(hnsw ivfflat))
	{
		$sql .= "CREATE FUNCTION ${am}handler(internal) RETURNS index_am_handler
				AS '$libraries/am/vector' LANGUAGE C;
			CREATE ACCESS METHOD $am TYPE INDEX HANDLER ${am}handler;\n";
		foreach my $type (sort keys %support)
		{
			foreach my $metric (sort keys %{ $support{$type} })
			{
				my ($distance, $norm) = @{ $support{$type}{$metric} };
				next
					if $am eq 'ivfflat'
					&& ($type eq 'sparsevec' || $metric eq 'l1' || $metric eq 'jaccard');
				my $default =
					$am eq 'ivfflat' && $type eq 'vector' && $metric eq 'l2' ? 'DEFAULT' : '';
				$sql .= "CREATE OPERATOR CLASS ${type}_${metric}_ops $default
						FOR TYPE $type USING $am AS
					OPERATOR 1 $operator{$metric} ($type, $type) FOR ORDER BY float_ops,
						FUNCTION 1 $distance($type, $type)"
					. ($norm ? ", FUNCTION 2 $norm($type)" : '')
					. (
					$type ne 'vector'
					? ', FUNCTION ' . ($am eq 'hnsw' ? 3 : 5) . " ${am}_${type}_support(internal)"
					: '') . ";\n";
			}
		}
	}
	return $sql;
}

my $standin = standin_script();
# The objects that 1.0 adds. hnswc has no final function with this name.
my $standin_1_0 = qq{
	CREATE FUNCTION vector_dims(sparsevec) RETURNS int
		AS '$libraries/types/vector', 'sparsevec_dims' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;
	CREATE FUNCTION halfvec_total(float8[]) RETURNS halfvec
		AS '$libraries/types/vector', 'halfvec_sum' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;
	CREATE OR REPLACE AGGREGATE sum(halfvec) (SFUNC = halfvec_accum, STYPE = float8[],
		FINALFUNC = halfvec_total, COMBINEFUNC = halfvec_combine,
		INITCOND = '{0}', PARALLEL = SAFE);
};
my $node = PostgreSQL::Test::Cluster->new('migration');
$node->init;
$node->append_conf('postgresql.conf', "autovacuum = off\nfsync = off");
$node->start;

# Creates a database with the substitute as extension vector, in a given version and schema.
sub standin_database
{
	my ($name, $schema, $version) = @_;
	$node->safe_psql('postgres', "CREATE DATABASE $name");
	extension_from_script($node, $name, $schema, $version,
		$version =~ /^0/ ? $standin : $standin . $standin_1_0);
	return;
}

# Returns everything that the script may change in a database. A refusal must not change any of it.
sub state
{
	my ($name) = @_;
	return $node->safe_psql(
		$name, q{
		SELECT extname, extversion, extnamespace::regnamespace FROM pg_extension;
		SELECT md5(string_agg(p::text, ',' ORDER BY oid)) FROM pg_proc p;
		SELECT md5(string_agg(p::text, ',' ORDER BY oid)) FROM pg_amproc p;
		SELECT md5(string_agg(p::text, ',' ORDER BY oid)) FROM pg_am p;
		SELECT md5(string_agg(p::text, ',' ORDER BY oid)) FROM pg_opclass p;
		SELECT md5(string_agg(d::text, ',' ORDER BY d::text)) FROM pg_depend d;
		SELECT md5(string_agg(c::text, ',' ORDER BY oid)) FROM pg_class c WHERE oid >= 16384;
		SELECT md5(string_agg(n::text, ',' ORDER BY oid)) FROM pg_namespace n
			WHERE nspname !~ '^pg_(toast_)?temp';
	});
}

sub migrate
{
	my ($name, @options) = @_;
	my ($stdout, $stderr);
	my $status = $node->psql(
		$name, '',
		extra_params => [ '-X', @options, '-f', $script ],
		stdout => \$stdout,
		stderr => \$stderr);
	return ($status, $stdout, $stderr);
}

# Checks that the script fails with this message and changes nothing.
sub refused
{
	my ($what, $name, $pattern, @options) = @_;
	my $before = state($name);
	my ($status, $stdout, $stderr) = migrate($name, @options);
	isnt($status, 0, "$what: the script fails");
	like($stderr, $pattern, "$what: the error message");
	is(state($name), $before, "$what: the database has not changed");
	return;
}

# Objects through which a row, a plan or a definition may refer to vectors.
sub objects
{
	my ($name) = @_;
	return $node->safe_psql(
		$name, q{
		SELECT md5(string_agg(i::text, ',' ORDER BY id)) FROM items i;
		SELECT md5(string_agg(i::text, ',' ORDER BY id)) FROM items i
			WHERE h > '[0,0,0]' AND v <> '[1,1,1]';
		SELECT pg_relation_filepath('items'), pg_relation_filepath('items_btree'),
			'items_idx'::regclass::oid;
		SELECT 'vector'::regtype::oid, '<->(vector,vector)'::regoperator::oid,
			'l2_distance(vector,vector)'::regprocedure::oid;
		TABLE nearest;
		TABLE means;
		SELECT pg_get_viewdef('nearest'), pg_get_indexdef('items_idx'::regclass),
			pg_get_indexdef('items_bits'::regclass);
	});
}

my $data = q{
	CREATE TABLE items (id int PRIMARY KEY, v vector(3), h halfvec(3), s sparsevec(3),
		b bit(3), n vector(3) GENERATED ALWAYS AS (l2_normalize(v)) STORED);
	INSERT INTO items SELECT i, a::vector, a::halfvec, a::sparsevec, (i % 8)::bit(3)
		FROM generate_series(1, 500) i,
			LATERAL (SELECT ARRAY[i % 50, i * 7 % 113, 1.5]::real[] AS a) s;
	CREATE INDEX items_btree ON items (h);
	CREATE INDEX items_idx ON items USING hnsw (v vector_l2_ops) WITH (m = 8, ef_construction = 40);
	CREATE INDEX items_cosine ON items USING hnsw (v vector_cosine_ops) WHERE id > 3;
	CREATE INDEX items_h ON items USING hnsw ((v::halfvec(3)) halfvec_l1_ops);
	CREATE INDEX items_s ON items USING hnsw (s sparsevec_ip_ops);
	CREATE INDEX items_lists ON items USING ivfflat (h halfvec_cosine_ops);
	CREATE INDEX items_bits ON items USING hnsw (b bit_jaccard_ops);
	CREATE UNLOGGED TABLE unlogged AS SELECT id, v FROM items;
	CREATE INDEX ON unlogged USING hnsw (v vector_l1_ops);
	CREATE TABLE parts (id int, v vector(2)) PARTITION BY RANGE (id);
	CREATE TABLE parts_1 PARTITION OF parts FOR VALUES FROM (0) TO (10);
	CREATE INDEX ON parts USING hnsw (v vector_ip_ops);
	CREATE VIEW nearest AS SELECT id, v <-> '[3,3,3]' AS far FROM items ORDER BY far, id LIMIT 5;
	CREATE MATERIALIZED VIEW means AS SELECT id % 3 AS class, avg(v) AS mean, sum(h) AS total
		FROM items GROUP BY 1 ORDER BY 1;
	GRANT EXECUTE ON FUNCTION l2_distance(vector, vector) TO PUBLIC;
};

standin_database('d', 'public', '0.8.1');
$node->safe_psql('d', $data);
my $before = objects('d');

# refusals
my $supported = qr/but this script supports only 0\.8 and 1\.0/;
$node->safe_psql('d', q{UPDATE pg_extension SET extversion = '0.7.4' WHERE extname = 'vector'});
refused('an older version',
	'd', qr/version 0\.7\.4, $supported.*HINT: .*ALTER EXTENSION vector UPDATE/s);
$node->safe_psql('d', q{UPDATE pg_extension SET extversion = '1.1.0' WHERE extname = 'vector'});
refused('a newer version', 'd', qr/version 1\.1\.0, $supported.*HINT: .*newer release of hnswc/s);
$node->safe_psql('d', q{UPDATE pg_extension SET extversion = '0.8.1' WHERE extname = 'vector'});

$node->safe_psql('d', 'CREATE ACCESS METHOD inverted TYPE INDEX HANDLER ginhandler');
refused('another access method "inverted"', 'd', qr/access method "inverted" already exists/);
$node->safe_psql('d', 'DROP ACCESS METHOD inverted');

$node->safe_psql('d',
	q{UPDATE pg_index SET indisvalid = false WHERE indexrelid = 'items_idx'::regclass});
refused(
	'an invalid index, in a dry run', 'd',
	qr/invalid indexes: public\.items_idx\b/, '-v',
	'dry_run=1');
$node->safe_psql('d',
	q{UPDATE pg_index SET indisvalid = true WHERE indexrelid = 'items_idx'::regclass});

$node->safe_psql(
	'd', 'CREATE FUNCTION stranger(vector) RETURNS int LANGUAGE sql AS $$ SELECT 1 $$;
	ALTER EXTENSION vector ADD FUNCTION stranger(vector)');
refused('a function of another language in the extension',
	'd', qr/functions that are not in pgvector's library: function (public\.)?stranger/);
$node->safe_psql(
	'd', 'ALTER EXTENSION vector DROP FUNCTION stranger(vector); DROP FUNCTION stranger(vector);
	CREATE TABLE stranger (a int); ALTER EXTENSION vector ADD TABLE stranger');
refused('a table in the extension', 'd',
	qr/has objects that hnswc does not have: .*table stranger/);
$node->safe_psql(
	'd',
	'ALTER EXTENSION vector DROP TABLE stranger;
		ALTER EXTENSION vector DROP FUNCTION subvector(vector, int, int)'
);
refused('a missing function',
	'd', qr/is missing these objects of pgvector: function subvector\(vector,integer,integer\)/);
$node->safe_psql(
	'd',
	'ALTER EXTENSION vector ADD FUNCTION subvector(vector, int, int);
		ALTER FUNCTION subvector(vector, int, int) VOLATILE'
);
refused('a function with other properties',
	'd', qr/defined differently in hnswc:\s+function subvector\(vector,integer,integer\)/);
$node->safe_psql(
	'd', 'ALTER FUNCTION subvector(vector, int, int) IMMUTABLE;
	CREATE OPERATOR CLASS mine FOR TYPE vector USING hnsw AS OPERATOR 1 <-> (vector, vector)
		FOR ORDER BY float_ops, FUNCTION 1 l2_distance(vector, vector)'
);
refused('a user\'s operator class',
	'd', qr/operator classes for hnsw or ivfflat that do not belong to pgvector: .*mine/);
$node->safe_psql(
	'd',
	'DROP OPERATOR FAMILY mine USING hnsw CASCADE; CREATE ROLE ordinary LOGIN;
		ALTER DATABASE d OWNER TO ordinary'
);
refused('an ordinary role', 'd', qr/must be superuser/, '-U', 'ordinary');
my $other = $node->background_psql('d');
$other->query_safe('SELECT 1') if $other->can('query_safe');
refused('another connection', 'd', qr/other connections/);
$other->can('quit') ? $other->quit : $other->{run}->finish;
$node->safe_psql('postgres', 'CREATE DATABASE without');
refused('a database without pgvector', 'without', qr/nothing to do/);
is(objects('d'), $before, 'after all errors, the database is the same as before');

# a dry run
my $untouched = state('d');
my ($status, $stdout, $stderr) = migrate('d', '-v', 'dry_run=1');
is($status, 0, 'dry run') or diag $stderr;
like($stderr, qr/index to be rebuilt: public\.items_idx/, 'the dry run lists the indexes');
like($stderr, qr/to be dropped: none/, 'all objects of 0.8 stay');
like($stdout, qr/dry run/, 'the output says that it was a dry run');
is(state('d'), $untouched, 'the dry run does not change the database');

# the real migration
($status, $stdout, $stderr) = migrate('d');
is($status, 0, 'migration') or diag $stderr;
like($stdout, qr/now uses hnswc/, 'the output names the new extension');
is(objects('d'), $before, 'files, rows, OIDs and definitions are the same as before');
is( $node->safe_psql('d', q{SELECT string_agg(extname, ' ' ORDER BY extname) FROM pg_extension}),
	'hnswc plpgsql',
	'the extension is called hnswc');
is($node->safe_psql('d', q{SELECT count(*) FROM pg_proc WHERE probin ~ 'vector'}),
	'0', 'no function uses pgvector\'s library');
is($node->safe_psql('d', q{SELECT count(*) FROM pg_am WHERE amname ~ 'pgvector'}),
	'0', 'the temporary access methods have been removed');
is($node->safe_psql('d', q{SELECT count(*) FROM pg_index WHERE NOT indisvalid}),
	'0', 'all indexes are valid');

# The catalogs are the same as after CREATE EXTENSION hnswc, except for OIDs.
my $helpers = slurp_file("$FindBin::RealBin/../include/extension_objects.sql");
$node->safe_psql('postgres', 'CREATE DATABASE fresh');
# with the privilege that allows changes of the system catalogs
$node->safe_psql(
	'fresh',
	"CREATE EXTENSION hnswc; GRANT EXECUTE ON FUNCTION l2_distance(vector, vector) TO PUBLIC;
		$helpers"
);

sub same_catalog
{
	my ($name, $extension) = @_;
	my $objects = q{SELECT string_agg(o, chr(1)) FROM test_objects('%s') o};
	my %there = map { $_ => 1 } split /\x01/,
		$node->safe_psql($name, "$helpers; " . sprintf($objects, $extension));
	my %wanted = map { $_ => 1 } split /\x01/,
		$node->safe_psql('fresh', sprintf($objects, 'hnswc'));
	cmp_ok(scalar keys %wanted, '>', 200, 'there are objects to compare');
	is(join("\n", grep { !$wanted{$_} } sort keys %there),
		'', "$name: the catalogs contain nothing that a new database does not have");
	is(join("\n", grep { !$there{$_} } sort keys %wanted),
		'', "$name: the catalogs contain all that a new database has");
	$node->safe_psql($name, 'DROP FUNCTION test_objects, test_rows, test_named');
	like(
		$node->safe_psql(
			$name, q{SELECT bool_and(index_rows IS NOT NULL AND NOT reindex),
				string_agg(index || ': ' || advice, ', ') FROM hnswc_indexes()}),
		qr/^t\|items_s: Replace this index with an inverted index[^:]*$/,
		"$name: hnswc_indexes() has the rebuilt indexes, and advice only for the sparse graph");
	return;
}

my $create_inverted = q{CREATE INDEX inverted_ip ON items USING inverted (s);
	CREATE INDEX inverted_cosine ON items USING inverted (s sparsevec_cosine_ops);
	CREATE INDEX inverted_bm25 ON items USING inverted (to_tsvector('simple', s::text))};

# Checks that searches with pgvector's operators and with BM25 use these indexes, and are exact.
sub inverted_indexes_work
{
	my ($name, $schema, $when) = @_;
	my %distances = (
		inverted_ip => "s <#> '{1:3,2:-1}/3'",
		inverted_cosine => "s <=> '{1:3,2:-1}/3'",
		inverted_bm25 => "to_tsvector('simple', s::text) <#> bm25_query('items', 'simple', '7 21')"
	);
	foreach my $index (sort keys %distances)
	{
		my $path = "SET search_path = $schema";
		my $search = "SELECT $distances{$index} FROM items ORDER BY 1 LIMIT 5";
		is( $node->safe_psql(
				$name, "$path; SET enable_seqscan = off; $search;
				SELECT index FROM hnswc_last_scan();
				SELECT index_rows FROM hnswc_check('$index', true)"),
			$node->safe_psql($name, "$path; SET enable_indexscan = off; $search") . "\n$index\n500",
			"$index works $when");
	}
	return;
}
same_catalog('d', 'hnswc');
is( $node->safe_psql(
		'd',
		q{SELECT obj_description(oid, 'pg_extension') FROM pg_extension WHERE extname = 'hnswc'}),
	$node->safe_psql(
		'fresh',
		q{SELECT obj_description(oid, 'pg_extension') FROM pg_extension WHERE extname = 'hnswc'}),
	'the extension\'s comment');

# Indexes can be searched, extended and built, and a dump contains the extension hnswc.
foreach my $query (
	q{v <-> '[3,3,3]'},
	q{v <=> '[3,3,3]'},
	q{v::halfvec(3) <+> '[3,3,3]'},
	q{s <#> '{1:3,2:3,3:3}/3'},
	q{b <%> B'101'})
{
	my $search = "SELECT array_agg(d) FROM (SELECT ($query)::numeric(10,3) AS d FROM items
			WHERE id > 3 ORDER BY $query LIMIT 5) s";
	my $by_index = 'SET enable_seqscan = off; SET enable_sort = off';
	like(
		$node->safe_psql('d', "$by_index; EXPLAIN $search"),
		qr/(Index Scan using|Index Name:) items_(idx|cosine|h|s|bits)/,
		"$query uses its index");
	is( $node->safe_psql('d', "$by_index; $search"),
		$node->safe_psql('d', "SET enable_indexscan = off; $search"),
		"$query: the index returns the right rows");
}
$node->safe_psql(
	'd',
	q{INSERT INTO items (id, v) VALUES (1000, '[3,3,3]');
		INSERT INTO parts VALUES (1, '[1,2]'); VACUUM items;
	CREATE INDEX ON items USING hnsw (n vector_l2_ops)});
is( $node->safe_psql(
		'd', q{SET enable_seqscan = off; SELECT id FROM items ORDER BY v <-> '[3,3,3]' LIMIT 1}),
	'1000',
	'a new row is found');
command_like(
	[ 'pg_dump', '-s', '-d', $node->connstr('d') ],
	qr/CREATE EXTENSION IF NOT EXISTS hnswc/,
	'pg_dump dumps the extension hnswc');
$node->safe_psql('d', $create_inverted);
inverted_indexes_work('d', 'public', 'after the migration');
refused('a second time', 'd', qr/already has extension "hnswc"/);
$node->safe_psql('d', 'DROP EXTENSION hnswc CASCADE');
is($node->safe_psql('d', q{SELECT count(*) FROM pg_proc WHERE probin ~ 'hnswc'}),
	'0', 'DROP EXTENSION removes all objects');

# in another schema, whose name needs quotes
standin_database('q', '"Ext.1 x"', '1.0.0');
$node->safe_psql('q', 'SET search_path = "Ext.1 x"; ' . $data);
($status, $stdout, $stderr) = migrate('q');
is($status, 0, 'migration in another schema') or diag $stderr;
like($stderr, qr/to be dropped: function halfvec_total/, 'it lists objects to be dropped');
is( $node->safe_psql(
		'q', q{SELECT extnamespace::regnamespace FROM pg_extension WHERE extname = 'hnswc'}),
	'"Ext.1 x"',
	'the schema does not change');
is( $node->safe_psql(
		'q',
		q{SET search_path = "Ext.1 x"; SET enable_seqscan = off;
			SELECT id % 50 FROM items ORDER BY v <-> '[3,21,1.5]' LIMIT 1}
	),
	'3',
	'a search in another schema');
$node->safe_psql('q', qq{SET search_path = "Ext.1 x"; $create_inverted});
inverted_indexes_work('q', '"Ext.1 x"', 'in another schema');

# Whatever stores results of the replaced functions. Here the old L2 distance is squared.
standin_database('stored', 'public', '0.8.1');
$node->safe_psql(
	'stored', qq{
	CREATE OR REPLACE FUNCTION l2_distance(vector, vector) RETURNS float8
		AS '$libraries/types/vector', 'vector_l2_squared_distance'
		LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;
	CREATE EXTENSION amcheck;
	CREATE ROLE tenant; GRANT CREATE ON SCHEMA public TO tenant;} . q{
	CREATE FUNCTION atomic(v vector) RETURNS float8 IMMUTABLE
		BEGIN ATOMIC SELECT v <-> '[0]'; END;
	CREATE FUNCTION string(a real[]) RETURNS float8 IMMUTABLE LANGUAGE sql
		AS $$ SELECT public.atomic(a::public.vector) $$;
	CREATE FUNCTION nested(a real[]) RETURNS float8 IMMUTABLE RETURN string(a);
	CREATE OPERATOR @@@ (RIGHTARG = real[], FUNCTION = nested);
	CREATE FUNCTION compare(a real[], b real[]) RETURNS int IMMUTABLE
		RETURN btfloat8cmp(abs(nested(a) - 9), abs(nested(b) - 9));
	CREATE OPERATOR CLASS own_ops FOR TYPE real[] USING btree AS FUNCTION 1 compare;

	CREATE TABLE t (id int PRIMARY KEY, v vector(1), a real[],
		CONSTRAINT by_exclusion EXCLUDE ((v <-> '[0]') WITH =), CHECK (v <-> '[0]' > 0));
	INSERT INTO t SELECT i, ARRAY[i], ARRAY[i] FROM generate_series(1, 20) i;
	CREATE INDEX by_function ON t (l2_distance(v, '[0]'));
	CREATE UNIQUE INDEX by_operator ON t ((v <-> '[0]'));
	CREATE INDEX by_predicate ON t (id) WHERE v <-> '[0]' < 10;
	CREATE INDEX by_atomic_body ON t (atomic(v));
	CREATE INDEX by_string_body ON t (string(a));
	CREATE INDEX by_nested_call ON t (nested(a));
	CREATE INDEX by_own_operator ON t ((@@@ a));
	CREATE INDEX by_own_class ON t (a own_ops);
	CREATE INDEX unrelated ON t (abs(id)) WHERE v IS NOT NULL;
	CREATE MATERIALIZED VIEW copy AS TABLE t;
	CREATE INDEX by_view ON copy ((v <-> '[0]'));

	CREATE TABLE parts (LIKE t) PARTITION BY RANGE ((v <-> '[0]'));
	CREATE TABLE parts_low PARTITION OF parts FOR VALUES FROM (0) TO (10) PARTITION BY LIST (id);
	CREATE TABLE parts_leaf PARTITION OF parts_low DEFAULT;
	CREATE TABLE parts_high PARTITION OF parts DEFAULT;
	CREATE INDEX ON parts ((v <-> '[0]'));
	ALTER INDEX parts_leaf_expr_idx RENAME TO by_partition;
	INSERT INTO parts TABLE t;

	CREATE DOMAIN far AS vector CHECK (VALUE <-> '[0]' > 3);
	CREATE DOMAIN element AS vector CHECK (vector_dims(VALUE) = 1);
	CREATE TABLE arrays (a element[]);
	SET ROLE tenant;
	CREATE FUNCTION unqualified(v vector) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN
		ASSERT current_user = 'tenant';
		RETURN v <-> '[0]' > 3;
	END $$;
	CREATE TABLE checked (d far, v vector CHECK (unqualified(v)));
	ALTER TABLE checked ENABLE ROW LEVEL SECURITY;
	INSERT INTO checked VALUES ('[2]', '[2]'), ('[5]', '[5]');
	ALTER TABLE checked FORCE ROW LEVEL SECURITY});
# Since PostgreSQL 17, index expressions cannot rely on search_path.
my $has_usual_path = $node->safe_psql('stored', 'SHOW server_version_num') < 170000;
$node->safe_psql('stored', 'SET ROLE tenant; CREATE INDEX needs_path ON checked (unqualified(v))')
	if $has_usual_path;

my $violated = join ', ', 'bounds of partition public.parts_high',
	'constraint checked_v_check of public.checked', 'constraint far_check of public.far';
refused(
	"rows that would violate constraints, dry_run=$_", 'stored',
	qr/would violate: \Q$violated\E\n/, '-v',
	"dry_run=$_") foreach 0, 1;
$node->safe_psql(
	'stored', q{DELETE FROM checked WHERE v = '[2]'; DELETE FROM parts WHERE id BETWEEN 4 AND 9;
	CREATE UNIQUE INDEX collides ON t (floor((v <-> '[0]') / 2)); VACUUM ANALYZE});
refused(
	'a unique index that would have duplicates',
	'stored',
	qr/could not create unique index "collides"/);
$node->safe_psql('stored', 'DROP INDEX collides');

my $kept = q{SELECT relname, relfilenode FROM pg_class WHERE relname IN ('t', 't_pkey', 'unrelated')
	ORDER BY 1; SELECT conname FROM pg_constraint WHERE contype = 'c' ORDER BY oid};
$before = $node->safe_psql('stored', $kept);
($status, $stdout, $stderr) = migrate('stored');
is($status, 0, 'migration with stored results') or diag $stderr;
like($stderr, qr/WARNING: +could not check constraint element_check/, 'a domain in an array');
like($stderr, qr/to be rebuilt: public\.needs_path/, 'a function may rely on search_path')
	if $has_usual_path;
is($node->safe_psql('stored', $kept), $before, 'other indexes and the constraints are unchanged');
my @btrees = split /\n/,
	$node->safe_psql('stored', q{SELECT relname FROM pg_class WHERE relname ~ '^by_' ORDER BY 1});
cmp_ok(scalar @btrees, '>=', 11, 'there are B-trees to check');
is(($node->psql('stored', "SELECT bt_index_check('$_', heapallindexed => true)"))[2],
	'', "index $_ has every row, in order")
	foreach @btrees;

# CREATE EXTENSION hnswc gives a hint if the database has pgvector, or this extension under its
# other name.
standin_database('p', 'public', '0.8.0');
my $stderr2 = '';
$node->psql('p', 'CREATE EXTENSION hnswc', stderr => \$stderr2);
my $has_pgvector = qr/has pgvector, as the extension "vector", version 0\.8\.0/;
like(
	$stderr2,
	qr/type "vector" already exists.*$has_pgvector.*HINT: .*MIGRATION\.md/s,
	'CREATE EXTENSION hnswc gives a hint if the database has pgvector');
$node->psql('p', 'CREATE SCHEMA other; CREATE EXTENSION hnswc SCHEMA other', stderr => \$stderr2);
like($stderr2, qr/HINT: .*hnswc_pgvector.*MIGRATION\.md/s, 'also in another schema');

# Both libraries in one session: the settings belong to the library that was loaded first, and the
# other one works, too.
my $load = "LOAD '$libraries/settings/vector'";
$node->psql(
	'fresh',
	"$load; SET hnsw.ef_search = 7; SELECT '[1,2]'::vector <-> '[1,2]';
		SELECT l2_distance('[1]'::vector, '[1]')",
	stdout => \$stdout,
	stderr => \$stderr2);
is($stdout, "0\n0", 'hnswc works after pgvector was loaded');
is(() = $stderr2 =~ /WARNING: .*hnsw\.\* settings have no effect/g,
	1, 'there is one warning about the settings');
unlike($stderr2, qr/ERROR/, 'there is no error');
$node->safe_psql(
	'postgres',
	"ALTER DATABASE p SET session_preload_libraries = 'hnswc';
		ALTER DATABASE fresh SET session_preload_libraries = 'hnswc'"
);
$node->psql(
	'p',
	"SHOW hnswc.simd_level; $load; SHOW hnsw.ef_search; SHOW hnsw.scan_mem_multiplier",
	stderr => \$stderr2);
like(
	$stderr2,
	qr/\A[^\n]*ERROR: +unrecognized configuration parameter "hnsw.scan_mem_multiplier"/,
	'if hnswc is preloaded, a database with pgvector has pgvector\'s settings');
is($node->safe_psql('fresh', 'SHOW hnsw.scan_mem_multiplier'),
	1, 'and a database with hnswc has those of hnswc');
$node->safe_psql(
	'postgres',
	"ALTER DATABASE p RESET session_preload_libraries;
		ALTER DATABASE fresh RESET session_preload_libraries"
);

# The extension's other name, if it is installed.
my $ours = $node->safe_psql('postgres',
	q{SELECT count(*) FROM pg_available_extensions WHERE name = 'vector' AND comment LIKE 'hnswc %'}
);

sub rename_extension
{
	my ($database, $name) = @_;
	my $stderr = '';
	$node->psql(
		$database, '',
		extra_params => [ '-X', '-v', "name=$name", '-f', "$root/migrate/rename_extension.sql" ],
		stderr => \$stderr);
	return $stderr;
}
like(
	rename_extension('p', 'hnswc'),
	qr/extension "vector" in this database is not hnswc/,
	'the script does not rename pgvector');
like(
	rename_extension('fresh', 'pgvector'),
	qr/name must be "hnswc" or "vector", not "pgvector"/,
	'the script rejects other names');
isnt($node->psql('fresh', '', extra_params => [ '-f', "$root/migrate/rename_extension.sql" ]),
	0, 'the script fails without a name');
if (!$ours)
{
	refused(
		'a name that is not installed', 'p',
		qr/not installed on this server under the name "vector"/, '-v',
		'name=vector');
	like(
		rename_extension('fresh', 'vector'),
		qr/not installed on this server under the name "vector"/,
		'the script rejects a name that is not installed');
}
SKIP:
{
	skip 'the extension "vector" is not installed or not ours', 1 if !$ours;
	$node->safe_psql('p', $data);
	my $replaced = qr/this database has pgvector, but .*HINT: .*pgvector_to_hnswc\.sql/s;
	$node->psql('p', 'ALTER EXTENSION vector UPDATE', stderr => \$stderr);
	like($stderr, qr/ERROR: +$replaced/, 'an update does not take pgvector for hnswc');
	$node->psql(
		'p', q{CREATE FUNCTION f(vector) RETURNS int
			AS '$libdir/vector', 'vector_dims' LANGUAGE C}, stderr => \$stderr);
	like(
		$stderr,
		qr/WARNING: +$replaced.*ERROR: +could not find function "vector_dims"/s,
		'the library "vector" has no function of pgvector, and names the script');
	($status, $stdout, $stderr) = migrate('p', '-v', 'name=vector');
	is($status, 0, 'migration without changing the name') or diag $stderr;
	same_catalog('p', 'vector');
	is( $node->safe_psql(
			'p',
			q{SET enable_seqscan = off;
				SELECT id % 50 FROM items ORDER BY v <-> '[3,21,1.5]' LIMIT 1}
		),
		'3',
		'a search after this migration');
	$node->safe_psql('p', $create_inverted);
	refused('hnswc by the name vector', 'p', qr/"vector" in this database is already hnswc/);
	$node->psql('p', 'CREATE EXTENSION hnswc', stderr => \$stderr2);
	like(
		$stderr2,
		qr/already has hnswc, as the extension "vector".*two names for the same extension/s,
		'CREATE EXTENSION hnswc gives a hint if the extension exists as vector');
	like(
		rename_extension('p', 'hnswc'),
		qr/extension "vector" is now called "hnswc"/,
		'rename vector to hnswc');
	same_catalog('p', 'hnswc');
	inverted_indexes_work('p', 'public', 'after the extension was renamed to hnswc');
	like(
		rename_extension('p', 'vector'),
		qr/extension "hnswc" is now called "vector", version 0\.8\.\d{3}/,
		'rename hnswc to vector');
	same_catalog('p', 'vector');
	inverted_indexes_work('p', 'public', 'after the extension was renamed to vector');
	like(
		rename_extension('p', 'vector'),
		qr/already has extension "vector"/,
		'renaming it again fails');
	$node->safe_psql('p', 'ALTER EXTENSION vector UPDATE; DROP EXTENSION vector CASCADE');
	is($node->safe_psql('p', q{SELECT count(*) FROM pg_proc WHERE probin ~ 'hnswc'}),
		'0', 'DROP EXTENSION vector removes all objects');
}

# The scripts run as superuser, in a database where other users may have created objects.
standin_database('planted', 'public', '0.8.0');
$node->safe_psql('planted', $data);
plant_lookalikes($node, 'planted', glob "$root/{migrate,sql}/*.sql");
($status, $stdout, $stderr) = migrate('planted');
is($status, 0, 'the migration calls no planted function or operator') or diag $stderr;
like(
	rename_extension('planted', 'vector'),
	$ours ? qr/is now called/ : qr/not installed/,
	'nor does the script that renames the extension');
is(lookalikes_in_use($node, 'planted'), '', 'no object refers to one');
$node->stop;

# make install-vector never overwrites pgvector's files, and make uninstall removes all files.
SKIP:
{
	my $there = PostgreSQL::Test::Utils::tempdir();
	my $make = "make -s -C '$root' PG_CONFIG='$pg_config' DESTDIR='$there'";
	my $extensions = "$there$config{sharedir}/extension";
	my $files = sub { my $found = `find '$there' -type f ! -name log`; return $found; };
	skip 'no make', 1 if system("make --version >$there/log 2>&1") != 0;
	is(system("$make install-vector >$there/log 2>&1"), 0, 'make install-vector')
		or diag slurp_file("$there/log");
	like($files->(), qr{vector\.control}, 'it installs the control file');
	like($files->(), qr{hnswc\.so}, 'it installs the library');
	like($files->(), qr{/vector\.so}, 'and the library "vector"');
	is(system("$make install-vector >$there/log 2>&1"), 0, 'make install-vector can be repeated');
	is(system("$make uninstall-vector >$there/log 2>&1"), 0, 'make uninstall-vector');
	unlike($files->(), qr/\bvector[.-]/, 'it removes the files of the extension vector');
	like($files->(), qr{hnswc\.control}, 'it does not remove the extension hnswc');
	system("$make install-vector >$there/log 2>&1");
	append_to_file("$extensions/hnswc--0.0.9.sql", '-- of another version');
	is(system("$make uninstall >$there/log 2>&1"), 0, 'make uninstall');
	is($files->(), '', 'it removes all files');
	append_to_file("$extensions/vector--0.7.0.sql", 'SELECT 1');
	isnt(system("$make install-vector >$there/log 2>&1"),
		0, 'make install-vector fails if pgvector\'s scripts exist');
	like(
		slurp_file("$there/log"),
		qr/pgvector is installed in this server.*MIGRATION\.md/s,
		'the error names the document');
	ok(!-f "$extensions/vector.control", 'it installs nothing after this error');
	unlink "$extensions/vector--0.7.0.sql";
	append_to_file("$extensions/vector.control", "default_version = '0.8.0'\n");
	isnt(system("$make install-vector >$there/log 2>&1"),
		0, 'make install-vector fails if pgvector\'s control file exists');
	is(system("$make uninstall >$there/log 2>&1"), 0, 'make uninstall if pgvector is installed');
	is($files->(), "$extensions/vector.control\n", 'it does not remove pgvector\'s files');
	unlink "$extensions/vector.control";
	append_to_file("$there$config{pkglibdir}/vector.so", 'x');
	isnt(system("$make install-vector >$there/log 2>&1"),
		0, 'make install-vector fails if pgvector\'s library exists');
	ok(!-f "$extensions/vector.control", 'it installs nothing after this error, either');
	system("$make uninstall >$there/log 2>&1");
	is(slurp_file("$there$config{pkglibdir}/vector.so"), 'x', 'pgvector\'s library stays');
}

done_testing();
