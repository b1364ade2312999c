# Index files that earlier code has written: see test/formats/README.md. Those of release 0.4.0 and
# later can be checked, searched, changed and vacuumed. Older ones give a message, and REINDEX
# CONCURRENTLY rebuilds them.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use Config;
use Digest::SHA qw(sha256);
use HnswTest;
use IO::Uncompress::Gunzip qw(gunzip $GunzipError);
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $formats = "$FindBin::RealBin/../formats";
my $block_size = 8192;
# Checksums are the default only since PostgreSQL 18. They are switched off below.
my $node = hnsw_node('upgrade', '--data-checksums', '--encoding=UTF8', 'shared_buffers = 16MB');
plan skip_all => 'the files are for little-endian 64-bit machines and blocks of 8 kB'
	if $Config{byteorder} ne '12345678'
	|| $node->safe_psql('postgres', 'SHOW block_size') != $block_size;

sub sql { return $node->safe_psql('postgres', shift); }

# Returns the errors and warnings of statements, without psql's line numbers.
sub messages
{
	my ($statements) = @_;
	my $stderr = '';
	$node->psql('postgres', $statements, stderr => \$stderr);
	return $stderr =~ s/^psql:<stdin>:\d+: //mgr;
}

sub path_of { return $node->data_dir . '/' . sql("SELECT pg_relation_filepath('$_[0]')"); }

# Returns the pages of a compressed file, without their LSNs and checksums from another cluster.
sub pages_in
{
	my ($file) = @_;
	gunzip("$formats/$file.gz" => \my $pages) or die "$file.gz: $GunzipError";
	substr($pages, $_ * $block_size, 10) = "\0" x 10 foreach 0 .. length($pages) / $block_size - 1;
	return $pages;
}

sql(slurp_file("$formats/fixtures.sql")
		. 'SELECT fixture_create_table(f), fixture_create_index(f) FROM fixtures f');
my @fixtures = split /\n/, sql('SELECT name FROM fixtures ORDER BY name COLLATE "C"');
my @stored = map { m{(\d+/\w+)\.table\.gz$} } glob "$formats/*/*";
is_deeply([ sort map { s{.*/}{}r } @stored ], \@fixtures, 'each stored table has one fixture');
my %contents; # by the path of a relation's file
my %versions; # by the name of a fixture
foreach my $file (@stored)
{
	my ($version, $name) = split m{/}, $file;
	$versions{$name} = $version;
	$contents{ path_of($name) } = pages_in("$file.table");
	$contents{ path_of("${name}_idx") } = pages_in("$file.index");
}

# A table KIND_VERSION for the last format that is not supported, and for a future one.
my @older = qw(hnsw_6 ivfflat_6);
my @newer = qw(hnsw_999 ivfflat_999);
foreach my $table (@older, @newer)
{
	my ($kind, $version) = split /_/, $table;
	sql(qq{CREATE TABLE $table (id int, v vector(3));
		INSERT INTO $table SELECT i, array[i, i * 7 % 13, 1]::vector FROM generate_series(1, 50) i;
		CREATE INDEX ${table}_idx ON $table USING $kind (v vector_l2_ops)});
	my $pages = pages_in(($version == 999 ? 7 : $version) . "/$kind.index");
	# the version follows the page header and the magic number
	substr($pages, 28, 4) = pack('L', $version);
	$contents{ path_of("${table}_idx") } = $pages;
}

# Format 10 has the same layout for this key as format 11, but its hashes may include the padding.
my $has_icu = sql(q{SELECT count(*) FROM pg_collation WHERE collname = 'en-x-icu'});
if ($has_icu)
{
	sql(q{CREATE COLLATION ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
		CREATE TABLE padded (id int, org char(8) COLLATE ci, v vector(1));
		INSERT INTO padded SELECT i, 'org' || i % 5, ARRAY[i] FROM generate_series(1, 50) i;
		CREATE INDEX padded_idx ON padded USING ivfflat (org, v); CHECKPOINT});
	my $path = path_of('padded_idx');
	$contents{$path} = slurp_file($path);
	substr($contents{$path}, 28, 4) = pack('L', 10);
}

# The transaction ids in the files, those of free slots, must be in the past.
sql('DO $$ BEGIN WHILE txid_current() < 5000 LOOP COMMIT; END LOOP; END $$');
$node->stop;
system_or_bail('pg_checksums', '--disable', '--no-sync', $node->data_dir);
foreach my $path (keys %contents)
{
	open(my $file, '>:raw', $path) or die "$path: $!";
	print $file $contents{$path};
	close $file;
}
$node->start;

like(
	sql(q{SELECT reindex, advice FROM hnswc_stats('hnsw_untrained_idx')}),
	qr/^t\|Run REINDEX .* too few rows to train/,
	'a REINDEX is advised for an untrained index');
like(
	sql(q{SELECT reindex, advice FROM hnswc_stats('hnsw_keys_idx')}),
	qr/^t\|Run REINDEX .* does not fill its LIMIT/,
	'and for an earlier index with keys that has left out a null');

is( sql("SELECT details['segments']::int, details['pending']::int, details['removed']::int
		FROM hnswc_stats('${_}_idx', true)"),
	'2|50|9',
	"$_: the file has segments, pending rows and removed rows"
) foreach qw(inverted inverted_cosine);

# The index on a tsvector of format 7 has only the hashes of its words.
my $hashed = "FROM fixtures f WHERE name = 'inverted_bm25'";
my $weights = q{'k1=1.2 b=0.75 mean_length=50 mean_weight=1 ''w10'':1 ''w21'':2'};
my $ranking = "SELECT sum(v <#> $weights) FROM (SELECT v FROM inverted_bm25
	ORDER BY v <#> $weights LIMIT 20) s";
is(stats('inverted_bm25'), '0|t|t|Run', 'hashed words: hnswc_stats() recommends REINDEX');
like(
	messages("SET enable_seqscan = off; $ranking"),
	qr/^WARNING:  index "inverted_bm25_idx" is not in use .*\nHINT:  REINDEX the index\.$/,
	'hashed words: a search warns');
is(messages("SELECT fixture_insert(f, 1001, 1010) $hashed"), '', 'hashed words: inserts work');
my $ranked = sql($ranking);
is(messages("REINDEX INDEX CONCURRENTLY inverted_bm25_idx; SELECT fixture_verify(f) $hashed"),
	'', 'hashed words: REINDEX CONCURRENTLY rebuilds the index');
is(sql("SET enable_seqscan = off; $ranking; SELECT index FROM hnswc_last_scan()"),
	"$ranked\ninverted_bm25_idx", 'hashed words: the new index has the results of the table');
$versions{inverted_bm25} = 10;

foreach my $name (@fixtures)
{
	my $fixture = "FROM fixtures f WHERE name = '$name'";
	my $verify = "SELECT fixture_verify(f) $fixture";
	is(sql("SELECT format_version FROM hnswc_stats('${name}_idx')"),
		$versions{$name}, "$name: the file has its format");
	is(messages("ANALYZE $name; $verify"), '', "$name: the file is checked and searched");
	is( messages(
			"SELECT fixture_insert(f, nrows + 1, nrows * 3 / 2) $fixture; $verify;
			DELETE FROM $name WHERE id % 4 = 0; VACUUM (INDEX_CLEANUP on) $name; $verify"),
		'',
		"$name: inserts and VACUUM");
	is(sql("SELECT format_version FROM hnswc_stats('${name}_idx')"),
		$versions{$name}, "$name: they keep the format");
}

SKIP:
{
	skip 'the server has no ICU', 3 unless $has_icu;
	my $search = q{SET enable_seqscan = off;
		SELECT id FROM padded WHERE org = 'ORG2' ORDER BY v <-> '[0]' LIMIT 1};
	is(stats('padded'), '0|t|t|Run', 'padded keys: hnswc_stats() recommends REINDEX');
	like(messages($search), qr/"padded_idx" is not in use/, 'padded keys: a search warns');
	is(sql("REINDEX INDEX padded_idx; $search; SELECT index FROM hnswc_last_scan()"),
		"2\npadded_idx", 'padded keys: the new index is searched');
}

# Anyone can find a string with the hash of another tenant's, but not one with its digest.
sql(q{CREATE ROLE tenant; GRANT SELECT ON inverted_hashes TO tenant;
	ALTER TABLE inverted_hashes ENABLE ROW LEVEL SECURITY;
	CREATE POLICY own ON inverted_hashes USING (tag = 'b' AND tenant::char(3) = '1')});
my $as_tenant = q{SET ROLE tenant; SET enable_seqscan = off; EXPLAIN SELECT id FROM inverted_hashes
	ORDER BY v <#> bm25_query('inverted_hashes', 'simple', 'w10') LIMIT 1};
my $advice = q{SELECT format_version, reindex, advice FROM hnswc_indexes()
	WHERE index = 'inverted_hashes_idx'::regclass};
unlike(sql($as_tenant), qr/hashes_idx/, 'hashed keys: a tenant does not get the index');
like(sql($advice), qr/^10\|t\|Run REINDEX .* row-level security/, 'hashed keys: there is advice');
is(sql("REINDEX INDEX inverted_hashes_idx; $advice"), '11|f|', 'hashed keys: a REINDEX ends it');
like(sql($as_tenant), qr/hashes_idx/, 'hashed keys: a tenant gets the new index');
ok(index(pages_in("11/${_}_digests.index"), "\0" . substr(sha256('b'), 0, 16)) > 0,
	"$_: a string key is the beginning of its SHA-256") foreach qw(ivfflat inverted);

# Earlier formats keep their one centroid, so rows of another model need a REINDEX.
foreach my $name (qw(hnsw_8_bits hnsw_untrained))
{
	my $state =
		"SELECT format_version, details['centroids'], reindex FROM hnswc_stats('${name}_idx')";
	sql(qq{SELECT max(vector_dims(v)) AS dims FROM $name \\gset
		DELETE FROM $name; VACUUM $name;
		INSERT INTO $name (v) SELECT test_vector(i, :dims) + array_fill(20, ARRAY[:dims])::vector
			FROM generate_series(1, 500) i;
		INSERT INTO $name (v) SELECT array_fill(1e6, ARRAY[:dims])});
	is(sql($state), "$versions{$name}|1|t", "$name: a REINDEX is advised, in spite of an outlier");
	is(sql("REINDEX TABLE $name; $state"), '10|2|f', "$name: it gives the new format");
}

sub search { return "SELECT id FROM $_[0] ORDER BY v <-> '[19.9,10,1]' LIMIT 3"; }
sub plan_of { return sql('SET enable_seqscan = off; EXPLAIN ' . search($_[0])); }

# Returns what hnswc_stats() and hnswc_indexes() say about an index, or more lines if they differ.
sub stats
{
	my $columns = 'format_version, index_rows IS NULL, reindex, split_part(advice, $$ $$, 1)';
	return sql(
		"SELECT $columns FROM hnswc_stats('$_[0]_idx')
		UNION SELECT $columns FROM (SELECT) one
			LEFT JOIN hnswc_indexes() ON index = '$_[0]_idx'::regclass");
}

# the query of UPGRADING.md
my $upgrading = slurp_file("$formats/../../docs/UPGRADING.md");
my ($outdated) = $upgrading =~ /^(SELECT format\('REINDEX.*?;)$/ms;
is( sql($outdated),
	join("\n", sort map { "REINDEX INDEX CONCURRENTLY ${_}_idx;" } @older),
	'the documented query lists the indexes of older formats');

foreach my $table (@older)
{
	my (undef, $version) = split /_/, $table;
	my $hint = 'HINT:  REINDEX the index.';
	my $unused = qq{WARNING:  index "${table}_idx" is not in use because it has the format of }
		. "another release\n$hint";

	is(stats($table), "$version|t|t|Run", "$table: hnswc_stats() recommends REINDEX");
	unlike(plan_of($table), qr/${table}_idx/, "$table: searches do not use the index");
	is(sql(search($table)), "20\n18\n22", "$table: searches return the nearest rows");
	is(messages(search($table) . ';' . search($table)), $unused, "$table: a session warns once");
	like(
		messages("SELECT $_('${table}_idx')"),
		qr/^ERROR:  index "${table}_idx" has format version $version, but .*\n$hint$/,
		"$table: $_() raises an error") foreach qw(hnswc_check hnswc_recall);
	is(messages("INSERT INTO $table VALUES (51, '[20,10,1]')"), '', "$table: inserts work");
	is(stats($table), '0|t|t|Run', "$table: after an insert, the file is marked as abandoned");
	sql("DELETE FROM $table WHERE id = 20");
	is(messages("VACUUM (INDEX_CLEANUP on) $table"), $unused, "$table: VACUUM works, and warns");
}
$node->stop('immediate');
$node->start;
foreach my $table (@older)
{
	is(stats($table), '0|t|t|Run', "$table: the mark is still there after a crash");
	is(substr(slurp_file(path_of("${table}_idx")), 24, 4),
		'HNWX', "$table: it changes the magic number");
	is( messages(
			"REINDEX INDEX CONCURRENTLY ${table}_idx; SELECT hnswc_check('${table}_idx', true)"),
		'',
		"$table: REINDEX CONCURRENTLY rebuilds the index");
	like(plan_of($table), qr/${table}_idx/, "$table: searches use the new index");
	is(sql('SET enable_seqscan = off;' . search($table)), "51\n18\n22", "$table: their rows");
}

# A session that still has an old library must not disable an index that newer ones use.
foreach my $table (@newer)
{
	like(messages($_), qr/ERROR:  .* has format version 999.*HINT:  Reconnect/s, $_)
		foreach "INSERT INTO $table VALUES (52, '[1,1,1]')", "VACUUM $table";
	like(messages(search($table)), qr/^WARNING: .*HINT:  Reconnect/s, "$table: searches warn");
	is(stats($table), '999|t||Reconnect', "$table: an index of a newer format is not changed");
}

# A session has used an index before a later release abandons it. The index is temporary, so that
# reading a larger table evicts its meta page.
my $mark = $node->basedir . '/mark';
append_to_file($mark, 'HNWX' . "\0" x 12);
my $insert = "INSERT INTO used VALUES (51, '[21,10,1]')";
foreach my $kind (qw(hnsw ivfflat))
{
	foreach my $statement (search('used'), 'EXECUTE prepared', $insert, 'VACUUM used')
	{
		my (undef, $rows, $messages) = $node->psql(
			'postgres', qq{SET temp_buffers = 100; SET enable_seqscan = off;
			CREATE TEMP TABLE used AS SELECT * FROM ${kind}_999;
			CREATE INDEX used_idx ON used USING $kind (v vector_l2_ops);
			PREPARE prepared AS ${\search('used')}; EXECUTE prepared;
			CREATE TEMP TABLE filler WITH (fillfactor = 10) AS SELECT generate_series(1, 20000);
			SELECT 'dd if=$mark bs=1 seek=24 conv=notrunc of='
				|| pg_relation_filepath('used_idx') AS command \\gset
			COPY (SELECT WHERE false) TO PROGRAM :'command';
			$statement; $insert; ${\search('used')}}, on_error_stop => 0);
		like(
			"$messages\n$rows",
			qr/ERROR: .* by another release.*WARNING: .* not in use.*\n22\n20\n51\n18$/s,
			"$kind: $statement raises an error, and then the index is ignored");
	}
}
$node->stop;

done_testing();
