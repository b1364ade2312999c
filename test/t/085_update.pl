# ALTER EXTENSION UPDATE from the declarations of each earlier release, under each name of the
# extension. Those of 0.6.0 are the same as those of 1.0.0.
# test/tools/update tests the same with these releases' own libraries and files, and pg_upgrade.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Lookalikes;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $root = "$FindBin::RealBin/../..";
my $node = hnsw_node('update', 'max_prepared_transactions = 1');
my $database;
sub sql { return $node->safe_psql($database, shift); }
sub errors { return ($node->psql($database, shift))[2]; }

# Returns the version and all objects of an extension, with all their properties.
sub objects
{
	my ($name) = @_;
	my $objects = sql(
			  "BEGIN; SET search_path = public;"
			. slurp_file("$root/test/include/extension_objects.sql")
			. "SELECT extversion, string_agg(o, chr(1) ORDER BY o)
				FROM pg_extension, test_objects(extname) o WHERE extname = '$name' GROUP BY 1");
	return [ split /\x01/, $objects ];
}

# Returns a script that turns a new extension into one that an earlier release has created with this
# version number. Up to 1.2.0, hnswc_pgvector has only the objects of 1.0.0.
sub old_release
{
	my ($release, $name, $version) = @_;
	my $library = $name eq 'vector' ? 'hnswc' : $name;
	my @steps = grep { (beside_pgvector() && $release lt '1.3.0') || $_ ge $release }
		qw(1.3.0 1.2.0 1.1.0 1.0.0);
	push @steps, $release if $release lt '0.6.0';
	return
		  "\\set extension $name\n\\set library '\$libdir/$library'\n"
		. join('', map { slurp_file("$root/test/include/release_$_.sql") } @steps)
		. "UPDATE pg_extension SET extversion = '$version' WHERE extname = '$name';";
}

sub make_old { return sql(old_release('0.4.0', @_)); }

# Creates a database in which the extension has a schema of its own, and an index.
sub create
{
	my ($name, $new_database) = @_;
	$node->safe_psql(
		'postgres', qq{CREATE DATABASE $new_database;
		ALTER DATABASE $new_database SET search_path = "A b", public});
	$database = $new_database;
	sql('CREATE EXTENSION vector') if beside_pgvector();
	sql(qq{CREATE SCHEMA "A b"; CREATE EXTENSION $name;
		CREATE TABLE t AS SELECT ARRAY[i, 1]::vector(2) AS v FROM generate_series(1, 300) i;
		CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops)});
	return;
}

my @calls = (
	"check('t_idx')", 'last_scan()', "recall('t_idx')",
	"recall('t_idx', ARRAY['[1,2]'::vector])",
	"calibrate('t_idx', sample => 20)",
	"stats('t_idx')", 'estimate(1, 1)',
	"prewarm('t_idx')");
my $has_alias = $node->safe_psql('postgres',
	q{SELECT count(*) FROM pg_available_extensions WHERE name = 'vector' AND comment ~ '^hnswc '});
my @vector_numbers = split /\n/, $node->safe_psql(
	'postgres', q{SELECT version FROM pg_available_extension_versions v
	JOIN pg_available_extensions USING (name) WHERE name = 'vector' AND version <> default_version}
);
my @cases =
	beside_pgvector()
	? [qw(hnswc_pgvector 0.4.0)]
	: ([qw(hnswc 0.4.0)], $has_alias ? map { [ 'vector', $_ ] } qw(0.8.400 1.0.400 0.8.0) : ());

while (my ($number, $case) = each @cases)
{
	my ($name, $version) = @$case;
	my $update = "ALTER EXTENSION $name UPDATE";
	create($name, "updated_$number");
	my $wanted = objects($name);
	cmp_ok(scalar @$wanted, '>', 100, "@$case: there are objects to compare");
	make_old($name, $version);

	like(
		errors("BEGIN; CREATE VIEW old AS SELECT nodes FROM hnsw_last_scan(); $update"),
		qr/view .*old depends on function .*hnsw_last_scan/,
		"@$case: the update does not drop a view");

	is(errors("BEGIN; $update; PREPARE TRANSACTION 'update'"), '', "@$case: it can be prepared");
	is(sql('SELECT count(*) FROM (SELECT FROM t ORDER BY v <-> $$[1,1]$$ LIMIT 3) s'),
		3, "@$case: searches go on meanwhile");
	sql("COMMIT PREPARED 'update'");
	is_deeply(objects($name), $wanted, "@$case: it gives the objects of a new installation");
	is(errors("SELECT * FROM hnswc_$_"), '', "@$case: hnswc_$_ works") foreach @calls;
	is(sql('SELECT index, index_rows FROM hnswc_indexes()'), 't_idx|300', "@$case: all indexes");
	is(scalar(grep { /"relkind"/ } @$wanted), 0, "@$case: no relation could stop schema tools");

	$version =~ tr/4/5/;
	sql(old_release('0.5.0', $name, $version));
	like(
		errors("BEGIN; CREATE VIEW old AS TABLE hnswc_indexes; $update"),
		qr/view .*old depends on view .*hnswc_indexes/,
		"$name $version: the update does not drop a user's view");
	is( errors(
			"BEGIN; ALTER EXTENSION $name DROP VIEW hnswc_indexes; DROP VIEW hnswc_indexes; $update"
		),
		'',
		"$name $version: it works if the view is gone already");
	sql("BEGIN; $update; PREPARE TRANSACTION 'update'; COMMIT PREPARED 'update'");
	is_deeply(objects($name), $wanted, "$name $version: it gives the objects of a new one");
}

# Inverted indexes with both operator classes, and searches that also print the index that they use.
my $create_inverted = q{
	CREATE TABLE s AS SELECT format('{%s:1}/999', i)::sparsevec(999) AS v
		FROM generate_series(1, 300) i;
	CREATE INDEX ip ON s USING inverted (v);
	CREATE INDEX cosine ON s USING inverted (v sparsevec_cosine_ops);};
my $search_inverted = join '', 'SET enable_seqscan = off;', map {
	"SELECT v FROM s ORDER BY v $_ '{7:2}/999' LIMIT 1; SELECT index FROM hnswc_last_scan();"
} '<#>', '<=>';
my $found_inverted = "{7:1}/999\nip\n{7:1}/999\ncosine";

# The update from 1.0.0 adds the access method "inverted". Beside pgvector, it has no sparsevec.
foreach my $case ([ $cases[0][0], '1.0.0' ], @cases > 1 ? [qw(vector 0.8.10000)] : ())
{
	my ($name, $version) = @$case;
	my $update = "ALTER EXTENSION $name UPDATE";
	my $has_inverted = q{SELECT count(*) FROM pg_am WHERE amname = 'inverted'};
	create($name, "from_1_0_$name");
	my $wanted = objects($name);
	is(sql(old_release('1.0.0', @$case) . $has_inverted), 0, "@$case: there is no inverted yet");
	is(errors("BEGIN; $update; PREPARE TRANSACTION 'update'"), '', "@$case: it can be prepared");
	is( sql(q{SET lock_timeout = '1min'; SET enable_seqscan = off; INSERT INTO t VALUES ('[0,0]');
			SELECT v FROM t ORDER BY v <-> '[0,0]' LIMIT 1}),
		'[0,0]',
		"@$case: inserts and searches go on meanwhile");
	sql("COMMIT PREPARED 'update'");
	is_deeply(objects($name), $wanted, "@$case: it gives the objects of a new installation");
	is(sql($has_inverted), 1, "@$case: there is inverted");
	next if beside_pgvector();
	is(sql("BEGIN; $create_inverted $search_inverted"), $found_inverted, "@$case: inverted works");

	# Other numbers may stand for the objects of 1.0.0, too.
	foreach my $other ($name eq 'hnswc' ? '0.6.0' : @vector_numbers)
	{
		my $old = old_release('1.0.0', $name, $other);
		is(sql("BEGIN; $old $update; $create_inverted $search_inverted"),
			$found_inverted, "$name $other: the update adds inverted");
	}
}

# The recipe for BM25 of release 1.1.0, and searches with it and with bm25_query() on a tsvector.
my $create_recipe = q{
	CREATE TABLE items AS SELECT id, 'item ' || id AS body FROM generate_series(1, 300) id;}
	. slurp_file("$root/test/include/bm25_recipe_1.1.0.sql") . q{
	ALTER TABLE items ADD terms sparsevec(1000000000)
		GENERATED ALWAYS AS (bm25_terms(to_tsvector('english', body), 2)) STORED;
	CREATE INDEX recipe ON items USING inverted (terms);};
my $search_recipe = q{SET enable_seqscan = off;
	SELECT id, terms <#> (SELECT bm25_query('item 17')) FROM items ORDER BY 2 LIMIT 1;
	SELECT index, pg_relation_filenode(index) FROM hnswc_last_scan();};
my $create_words = q{CREATE INDEX words ON items USING inverted (to_tsvector('english', body));};
my $search_words = q{SET enable_seqscan = off; SELECT id FROM items
	ORDER BY to_tsvector('english', body) <#> bm25_query('items', 'english', 'item 17') LIMIT 1;
	SELECT index FROM hnswc_last_scan();};

# The update from 1.1.0 adds BM25 for tsvector.
foreach my $case ([ $cases[0][0], '1.1.0' ], @cases > 1 ? [qw(vector 0.8.10100)] : ())
{
	my ($name, $version) = @$case;
	my $update = "ALTER EXTENSION $name UPDATE";
	create($name, "from_1_1_$name");
	my $wanted = objects($name);
	sql(old_release('1.1.0', @$case));
	is(scalar(grep { /bm25_/ } @{ objects($name) }), 0, "@$case: there is no BM25 yet");
	my $found = beside_pgvector() ? '' : sql($create_recipe . $search_recipe);
	is(errors("BEGIN; $update; PREPARE TRANSACTION 'update'; COMMIT PREPARED 'update'"),
		'', "@$case: it can be prepared");
	is_deeply(objects($name), $wanted, "@$case: it gives the objects of a new installation");
	if (beside_pgvector())
	{
		is( sql(q{CREATE TABLE items AS SELECT id, 'item ' || id AS body
					FROM generate_series(1, 300) id;} . $create_words . $search_words),
			"17\nwords",
			"@$case: BM25 works");
		next;
	}
	like($found, qr/^17\|-[\d.]+\nrecipe\|\d+$/, "@$case: the recipe has used its index");
	is(sql($search_recipe), $found, "@$case: it still does, with the same score and the same file");
	is( sql(q{INSERT INTO items VALUES (301, 'new'); REFRESH MATERIALIZED VIEW bm25_words;
			SELECT index_rows FROM hnswc_check('recipe', true)}),
		301,
		"@$case: it accepts new rows");
	is(sql($create_words . $search_words), "17\nwords", "@$case: the new search works beside it");
}

# The update from 1.2.0 keeps users' views and the indexes of each type.
foreach my $case ([ $cases[0][0], '1.2.0' ], @cases > 1 ? [qw(vector 0.8.10200)] : ())
{
	my ($name, $version) = @$case;
	my $update = "ALTER EXTENSION $name UPDATE";
	my $files = q{SELECT index, pg_relation_filenode(index), c.index_rows
		FROM hnswc_indexes(), hnswc_check(index, true) c ORDER BY 1};
	create($name, "from_1_2_$name");
	my $wanted = objects($name);
	sql(old_release('1.2.0', @$case));
	sql($create_inverted . $create_recipe . $create_words) if !beside_pgvector();
	my $before = sql("CREATE VIEW files AS $files; TABLE files");
	is(errors("BEGIN; $update; PREPARE TRANSACTION 'update'; COMMIT PREPARED 'update'"),
		'', "@$case: it can be prepared");
	is_deeply(objects($name), $wanted, "@$case: it gives the objects of a new installation");
	like($before, qr/^t_idx\|\d+\|300$/m, "@$case: the view has listed the indexes");
	is(sql('TABLE files'), $before, "@$case: they have the same files and rows");
}

# The update from 1.3.0 lets existing indexes answer @@.
foreach my $case ([ $cases[0][0], '1.3.0' ], @cases > 1 ? [qw(vector 0.8.10300)] : ())
{
	my ($name) = @$case;
	my $plan = q{SET enable_seqscan = off; EXPLAIN SELECT FROM notes WHERE words @@ 'a';};
	create($name, "from_1_3_$name");
	my $wanted = objects($name);
	sql(old_release('1.3.0', @$case));
	sql('CREATE TABLE notes (words tsvector); CREATE INDEX ON notes USING inverted (words)');
	like(sql($plan), qr/Seq Scan/, "@$case: the plans stay until the update");
	like(sql("ALTER EXTENSION $name UPDATE; $plan"), qr/Bitmap/, "@$case: then it is used");
	is_deeply(objects($name), $wanted, "@$case: it gives the objects of a new installation");
}

# The update runs as superuser, in a schema where other users may have created objects.
foreach my $case (@cases[ 0, $#cases || () ])
{
	my ($name, $version) = @$case;
	$database = "planted_$name";
	$node->safe_psql('postgres', "CREATE DATABASE $database");
	sql("CREATE EXTENSION $name CASCADE");
	make_old($name, $version);
	plant_lookalikes($node, $database, glob "$root/sql/{*--*,*vector*}.sql");
	is(errors("ALTER EXTENSION $name UPDATE"), '', "$name: the update calls nothing planted");
	is(lookalikes_in_use($node, $database), '', "$name: its objects refer to nothing planted");
}

# Users' views on each function. Their names are view_0, view_1 and so on.
my @sources = map { "hnswc_$_" } @calls, 'indexes()', "calibrate('t_idx', ARRAY(TABLE t LIMIT 20))";
my $views = join '', map { "CREATE VIEW view_$_ AS SELECT * FROM $sources[$_];" } keys @sources;

# A version number of "vector" may also stand for the current objects.
if ($has_alias)
{
	cmp_ok(scalar @vector_numbers, '>=', 23, 'the other numbers were found');
	create('vector', 'current');
	sql(qq{$create_inverted $create_recipe $create_words $views
		REVOKE ALL ON FUNCTION hnswc_stats FROM PUBLIC;
		CREATE FUNCTION hnsw_prewarm(regclass, text) RETURNS bigint
			RETURN hnswc_prewarm(\$1, \$2)});
	my $before = objects('vector');
	sql("ALTER EXTENSION vector UPDATE TO '$_'; ALTER EXTENSION vector UPDATE")
		foreach qw(0.8.0 0.8.400 0.8.500 0.8.600 0.8.10000 0.8.10100 0.8.10200 1.0.0 1.0.600);
	is_deeply(objects('vector'), $before, 'an update keeps current objects and their privileges');
	is(sql($search_inverted), $found_inverted, 'it keeps inverted indexes');
	is(sql($search_words), "17\nwords", 'also those with BM25');
	is(errors(q{TABLE view_0; SELECT hnsw_prewarm('t_idx', 'all')}),
		'', "it keeps users' views, and their own function with an old name");
}

# A later release adds a key to `details`. Its library is simulated by SQL functions that call the
# C functions, and replace them as an update script could.
create($cases[0][0], 'later');
sql($views);
sql(q{SELECT replace(pg_get_functiondef(oid), '"A b".hnswc_', 'public.earlier_'),
		regexp_replace(pg_get_functiondef(oid), 'LANGUAGE c.*', '') || format(
			'LANGUAGE sql AS $$SELECT %s || ''{"added_later": 1}'' FROM earlier_%s(%s) s$$',
			(SELECT string_agg('s.' || n, ', ') FROM unnest(proargnames[pronargs + 1:]) n),
			substr(proname, 7), array_to_string(proargnames[:pronargs], ', '))
	FROM pg_proc WHERE proname ~ '^hnswc_' AND 'details' = ANY (proargnames) \gexec});
is( sql(qq{SET enable_seqscan = off; SELECT v FROM t ORDER BY v <-> '[1,1]' LIMIT 1 \\gset
		SELECT bool_and(details ? 'added_later') FROM view_$_}),
	't',
	"a view on $sources[$_] shows a new key"
) foreach grep { $sources[$_] !~ /prewarm/ } keys @sources;
$node->stop;

done_testing();
