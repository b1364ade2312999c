# After VACUUM, the file of an index has no code, copy, centroid or ordered key of a deleted row:
# also while older scans run, after a crash, on a standby, and if free space still has such bytes.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HeldPage;
use HnswPages;
use HnswTest;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Stopper;
use Test::More;

my $DIMS = 256; # the least with 1-bit codes
my $STREAM = HnswPages::STREAM;
my $primary = hnsw_node(
	'primary',
	'enable_seqscan = off',
	'shared_buffers = 32MB',
	'bgwriter_lru_maxpages = 0',
	'ignore_checksum_failure = on');

sub sql
{
	my ($statements) = @_;
	return $primary->safe_psql('postgres', $statements);
}

sql(qq{CREATE FUNCTION point_of(i int) RETURNS vector LANGUAGE sql IMMUTABLE
	RETURN ARRAY(SELECT hashint4(i * 1009 + j) % 1000 FROM generate_series(1, $DIMS) j)::vector;
	CREATE TABLE source AS SELECT i AS id, point_of(i) AS v FROM generate_series(0, 1200) i});
$primary->backup('start');
my $standby = PostgreSQL::Test::Cluster->new('standby');
$standby->init_from_backup($primary, 'start', has_streaming => 1);
$standby->start;

# Creates the table t and the index t_idx, and then inserts the rows from 0 to `last`.
sub create
{
	my ($definition, $last) = @_;
	return sql(
		qq{DROP TABLE IF EXISTS t; CREATE TABLE t (id int, v vector($DIMS));
		CREATE INDEX t_idx ON t USING $definition; INSERT INTO t TABLE source LIMIT $last + 1});
}

sub vacuum
{
	return sql(q{VACUUM (INDEX_CLEANUP on) t; SELECT hnswc_check('t_idx', true)});
}

# Returns the present file of t_idx on a server.
sub file_on
{
	my ($node) = @_;
	if ($node == $standby)
	{
		# A standby writes its pages only if the primary has had a checkpoint.
		sql('CHECKPOINT');
		$primary->wait_for_catchup($standby, 'replay', $primary->lsn('insert'));
	}
	my $path = $node->safe_psql('postgres', q{CHECKPOINT; SELECT pg_relation_filepath('t_idx')});
	return HnswPages->new($node->data_dir . "/$path");
}

# Returns the data of some pages without their headers and tails, which may interrupt a value.
sub stream_of
{
	my ($file, @blocks) = @_;
	return join '',
		map { substr($file->{bytes}, $_ * HnswPages::BLOCK + HnswPages::HEADER, $STREAM) } @blocks;
}

# Returns the number of byte strings that a file contains.
sub found_in
{
	my ($file, @strings) = @_;
	my $data = stream_of($file, 0 .. $file->blocks - 1);
	return scalar grep { index($data, $_) >= 0 } @strings;
}

# Returns the vectors of the rows that pass a condition, as float32.
sub vectors_where
{
	my ($condition) = @_;
	return map { pack('f*', /-?\d+/g) } split /\n/, sql("SELECT v FROM t WHERE $condition");
}

# Returns a hash of the TIDs of the rows that pass a condition, as an index stores them.
sub tids_where
{
	my ($condition) = @_;
	return map { pack('SSS', 0, /\d+/g) => 1 } split /\n/,
		sql("SELECT ctid FROM t WHERE $condition");
}

# Returns the codes and 1-bit codes of the rows that pass a condition. Upper nodes have the same.
sub graph_codes
{
	my ($file, $condition) = @_;
	my %wanted = tids_where($condition);
	my @nodes =
		$file->nodes(HnswPages::ELEMENT, HnswPages::LIVE,
		sub { $wanted{ $file->slot(@_, 'tid') } });
	my @codes = map { substr($file->{bytes}, $file->code_offset($_), $file->{code_size}) } @nodes;
	return @codes if $file->meta('bits') == 32;
	return @codes,
		map { substr($file->{bytes}, $file->one_bit_offset($_), $file->one_bit_size) } @nodes;
}

# Returns the segments of an ivfflat index with 4 bits: their block, their stream, and for each slot
# a hash of its parts. See docs/FORMAT.md. With a key column, which is a uuid, they are only leaves.
sub segments
{
	my ($file) = @_;
	my ($key, $bound) = $file->meta('version') == 10 ? (18, 24) : (0, 0);
	my ($code, $further, $start) = ($DIMS / 8, 8 + $DIMS / 8 * 3, 224 + 4 * $DIMS + $bound);
	my @segments;
	foreach my $block ($file->pages_of(HnswPages::SEGMENT))
	{
		next if $key > 0 && $file->segment($block, 'level') > 0;
		my $class = $file->segment($block, 'size_class');
		my $pages = $class < 3 ? $class + 1 : (4 + ($class - 3) % 4) << int(($class - 3) / 4);
		my $stream = stream_of($file, $block .. $block + $pages - 1);
		my ($target, $vector) =
			$file->segment($block, 'level') > 0 ? (8, 0) : (6, $file->{vector_size});
		my ($nslots, $targets) = (769);
		do
		{
			$nslots--;
			my $keys = $start + int(($nslots + 31) / 32) * 32 * ($code + 8);
			$targets = 24 * int(($keys + $nslots * $key + 23) / 24);
		} while ($targets + $nslots * ($target + $further + $vector) > length $stream);
		my @slots;
		foreach my $slot (0 .. $nslots - 1)
		{
			my $i = $slot % 32;
			my $at = $start + ($slot - $i) * ($code + 8) + int($i / 16) * 64 + $i % 8 * 2;
			$at += int($i % 16 / 8);
			push @slots,
				{
				is_live => vec($file->segment($block, 'live'), $slot, 1),
				target => substr($stream, $targets + $slot * $target, $target),
				signs => join('',
					map { substr($stream, $at + int($_ / 4) * 128 + $_ % 4 * 16, 1) }
						0 .. $code - 1),
				further =>
					substr($stream, $targets + $nslots * $target + $slot * $further, $further)
				};
		}
		push @segments, { block => $block, stream => $stream, slots => \@slots };
	}
	return @segments;
}

# Returns the further bits of all codes that were ever made of the rows that pass a condition.
sub list_codes
{
	my ($file, $condition) = @_;
	my %wanted = tids_where($condition);
	return grep { /[^\0]/ } map { $_->{further} }
		grep { $wanted{ $_->{target} } } map { @{ $_->{slots} } } segments($file);
}

# Returns the keys of the rows that pass a condition, except those that are also bounds of lists.
sub keys_where
{
	my ($file, $condition) = @_;
	my $data = stream_of($file, 0 .. $file->blocks - 1);
	return grep { index($data, $_) == rindex($data, $_) }
		map { pack('H*', $_) } split /\n/, sql("SELECT md5(id::text) FROM t WHERE $condition");
}

# Returns the number of slots that have signs but no entry. Signs are not adjacent bytes.
sub stale_signs
{
	my ($file) = @_;
	return scalar grep { !$_->{is_live} && $_->{signs} =~ /[^\0]/ }
		map { @{ $_->{slots} } } segments($file);
}

sub centroid_of
{
	my ($segment) = @_;
	return substr($segment->{stream}, 224, 4 * $DIMS);
}

### Codes and copies

my $doomed = 'id % 10 = 0';
my $key = '(md5(id::text)::uuid)';
foreach my $definition (
	'hnsw (v vector_l2_ops) WITH (m = 4, ef_construction = 16, rerank = index)',
	'hnsw (v vector_l2_ops) WITH (m = 4, ef_construction = 16, bits = 32)',
	'ivfflat (v vector_l2_ops) WITH (rerank = index)',
	'ivfflat (v vector_ip_ops)',
	"ivfflat ($key, v vector_l2_ops) WITH (rerank = index)")
{
	my $is_graph = $definition =~ /hnsw/;
	my $where = $definition =~ /md5/ ? "WHERE $key IS NOT NULL" : '';
	my $search = "SELECT id FROM t $where ORDER BY v <-> point_of(10) LIMIT 2000";
	create($definition, 1200);
	my $file = file_on($primary);
	my @strings = $is_graph ? graph_codes($file, $doomed) : list_codes($file, $doomed);
	push @strings, vectors_where($doomed) if $definition =~ /rerank/;
	push @strings, keys_where($file, $doomed) if $where;
	cmp_ok(scalar @strings, '>=', 120, "$definition: the rows have codes");
	is(found_in($file, @strings), scalar @strings, 'the search for their bytes finds them');

	# The snapshot of the cursor keeps the slots from being reused.
	sql("DELETE FROM t WHERE $doomed");
	my $session = $primary->background_psql('postgres');
	$session->query_safe("BEGIN; DECLARE c CURSOR FOR $search; FETCH c");
	vacuum();
	my @rest = split /\n/, $session->query_safe('FETCH ALL c');
	$session->quit;
	is(scalar @rest, 1079, 'an older scan returns all other rows');
	is(found_in(file_on($standby), @strings), 0, 'the standby has none of the bytes');
	$file = file_on($primary);
	is(found_in($file, @strings), 0, 'nor has the primary');
	is(stale_signs($file), 0, 'free slots have no signs') if !$is_graph;
}

### A vector is erased after a scan has found its row

# The zero vector is farther from the query than all rows. If the scan took that distance, it would
# drop later rows as out of order; generate_series() hides from it that the row was not used. On a
# standby, a scan locks each page, and so can be stopped.
create_hold_page($primary);
my $offset = "array_fill(3000, '{$DIMS}')::vector";
foreach my $method ('hnsw', 'ivfflat')
{
	my $narrow = $method eq 'hnsw' ? 'ef_search = 10' : 'leaves = 1, bits = 1';
	create("$method (v vector_l2_ops) WITH (rerank = index, $narrow)", -1);
	sql("INSERT INTO t SELECT id, v + $offset FROM source; REINDEX TABLE t");
	my $distance = "v <-> (point_of(10) + $offset)";
	my ($vector) = vectors_where('id = 10');
	sql("DELETE FROM t WHERE id % 100 <> 0");
	my $at = index(file_on($standby)->{bytes}, substr($vector, 0, 16));
	my $stopper = Stopper->new($standby, 't_idx');
	$stopper->start(
		"SET hnswc.optimistic_reads = off;
		SELECT count(*) FROM (SELECT generate_series(id, id) FROM t ORDER BY $distance LIMIT 10) s",
		int($at / HnswPages::BLOCK));
	vacuum();
	is(found_in(file_on($standby), $vector), 0, "$method: a vector is erased during a scan");
	is($stopper->finish, 10, "$method: the scan returns its rows");
	$stopper->quit;
}

### A VACUUM without dead rows erases free space that still has codes

# Stops the primary to write a changed file, and vacuums it. Then recovers from a crash.
sub vacuum_changed
{
	my ($file) = @_;
	$primary->stop;
	$file->write;
	$primary->start;
	vacuum();
	sql('SELECT pg_switch_wal()'); # VACUUM does not flush its WAL
	$primary->stop('immediate');
	$primary->start;
	return file_on($primary);
}

$standby->stop;
create('hnsw (v vector_l2_ops) WITH (m = 4, ef_construction = 16, rerank = index)', 200);
my $before = file_on($primary);
my @strings = (graph_codes($before, $doomed), vectors_where($doomed));
sql("DELETE FROM t WHERE $doomed");
vacuum();
my $file = file_on($primary);

# Copies bytes from the file before the deletion.
sub restore
{
	my ($offset, $size) = @_;
	return substr($file->{bytes}, $offset, $size, substr($before->{bytes}, $offset, $size));
}

restore($file->code_offset($_), $file->{code_size})
	foreach map { $file->nodes($_, HnswPages::FREE) } HnswPages::ELEMENT, HnswPages::UPPER;
restore($_ * HnswPages::BLOCK, HnswPages::BLOCK)
	foreach map { $file->pages_of($_) } HnswPages::VECTOR, HnswPages::ONE_BIT;
is(found_in($file, @strings), scalar @strings, 'free nodes have their codes and copies again');
is(found_in(vacuum_changed($file), @strings), 0, 'VACUUM erases them, and so does its replay');

create('ivfflat (v vector_l2_ops)', 400);
$before = file_on($primary);
@strings = list_codes($before, 'true');
sql('INSERT INTO t TABLE source OFFSET 401 LIMIT 112');
$file = file_on($primary);
my @free = grep { $file->segment($_->{block}, 'id') == 0 } segments($file);
is(found_in($file, @strings), 0, 'a split erases the leaf that it replaces');
foreach my $block (map { $_->{block} } grep { $_->{block} < $before->blocks } @free)
{
	my $next_free = $file->segment($block, 'next_free');
	restore($block * HnswPages::BLOCK, HnswPages::BLOCK);
	$file->segment($block, 'next_free', $next_free);
}
ok(found_in($file, @strings), 'its free segments have codes again');
is(found_in(vacuum_changed($file), @strings), 0, 'VACUUM erases them, and so does its replay');

### Centroids

create('hnsw (v vector_l2_ops)', 100);
is(found_in(file_on($primary), vectors_where('id = 0')), 0, 'the first row is no centroid');
create('hnsw (v vector_l2_ops)', 0);
@strings = vectors_where('true');
is(found_in(file_on($primary), @strings), 1, 'it is the candidate at first');
sql('DELETE FROM t');
vacuum();
is(found_in(file_on($primary), @strings), 0, 'VACUUM erases that');
foreach my $copies (1, 20)
{
	sql("TRUNCATE t; INSERT INTO t SELECT 0, point_of(0) FROM generate_series(1, $copies);
		REINDEX TABLE t; DELETE FROM t");
	vacuum();
	is(found_in(file_on($primary), @strings), 0, "nor is it a centroid of $copies equal rows");
}

foreach my $definition (
	'ivfflat (v vector_l2_ops)',
	'ivfflat (v vector_ip_ops)',
	'ivfflat (v vector_cosine_ops)')
{
	create($definition, 200);
	my $first = centroid_of((segments(file_on($primary)))[0]);
	sql('DELETE FROM t WHERE id BETWEEN 1 AND 5');
	vacuum();
	is(found_in(file_on($primary), $first), 1, "$definition: the first row is the centroid");
	sql('DELETE FROM t WHERE id = 0');
	vacuum();
	is(found_in(file_on($primary), $first), 0, 'until it is deleted');
}

# With key columns, a copy never becomes a centroid: neither in a build nor in a split.
create("ivfflat ($key, v)", -1);
sql('INSERT INTO t SELECT i, point_of(0) FROM generate_series(1, 600) i');
foreach my $step ('splits', 'a build')
{
	is(scalar(grep { centroid_of($_) =~ /[^\0]/ } segments(file_on($primary))),
		0, "equal rows get no centroid from $step");
	sql('REINDEX TABLE t');
}

# A build gives an outlier a leaf and a parent of its own. Both get further rows.
my $far = "array_fill(1e6, '{$DIMS}')::vector";
create('ivfflat (v vector_l2_ops)', 1200);
sql("INSERT INTO t SELECT id, v + point_of(i) FROM source, generate_series(1, 3) i;
	INSERT INTO t VALUES (-1, $far); REINDEX TABLE t");
$file = file_on($primary);
my @lone = grep {
	1 == grep { $_->{is_live} }
		@{ $_->{slots} }
	}
	grep { $file->segment($_->{block}, 'id') != 0 } segments($file);
is(scalar @lone, 2, 'two lists have only the outlier');
sql("INSERT INTO t SELECT -2, v + $far FROM source LIMIT 100; DELETE FROM t WHERE id = -1");
vacuum();
$file = file_on($primary);
is(found_in($file, map { centroid_of($_) } @lone), 0, 'VACUUM replaces their centroids');
is(stale_signs($file), 0, 'and erases the codes of these in inner lists');

$primary->stop;

done_testing();
