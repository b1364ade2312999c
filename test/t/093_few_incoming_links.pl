# Rows stay reachable in a changing graph: VACUUM adds links to rows that have few, and the dead
# versions of an often updated mean do not take the links of the rows around it.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswPages;
use HnswTest;
use PostgreSQL::Test::Utils;
use Test::More;

my $node = hnsw_node('links', 'shared_buffers = 32MB', 'enable_seqscan = off');

sub sql { return $node->safe_psql('postgres', $_[0]); }

sub file_of
{
	my $path = sql("CHECKPOINT; SELECT pg_relation_filepath('$_[0]')");
	return HnswPages->new($node->data_dir . "/$path");
}

sql(q{CREATE FUNCTION noise(n int) RETURNS vector LANGUAGE sql IMMUTABLE RETURN ARRAY(
	SELECT hashint4(n * 1009 + i) / 2 ^ 31 FROM generate_series(1, 200) i)::vector});

### Random vectors, whose lists are full of hubs

sql(q{CREATE TABLE t AS SELECT id, noise(id)::vector(200) AS v FROM generate_series(1, 2000) id;
	CREATE INDEX t_idx ON t USING hnsw (v vector_l2_ops)});
sql(qq{DELETE FROM t WHERE id % 10 = $_ AND id <= 2000;
	INSERT INTO t SELECT i, noise(i) FROM generate_series(2001 + 200 * $_, 2200 + 200 * $_) i;
	VACUUM (INDEX_CLEANUP on) t}) foreach 0 .. 7;
my $file = file_of('t_idx');
my @elements = $file->nodes(HnswPages::ELEMENT, HnswPages::LIVE);
my %incoming;
$incoming{$_}++ foreach map { $file->links($_) } @elements;
my $few = grep { ($incoming{$_} // 0) < 4 } @elements;
cmp_ok($few, '<=', 5, "after VACUUM, $few elements have fewer than four incoming links");
is(sql(q{SELECT unreachable FROM hnswc_check('t_idx', true, 0)}), 0, 'all can be reached');

### The mean of a group is updated while the group arrives

sql(q{CREATE TABLE g (id int, v vector(200));
	CREATE INDEX g_idx ON g USING hnsw (v vector_l2_ops);
	CREATE INDEX ON g (id);
	INSERT INTO g VALUES (0, noise(0))});
sql(join '',
	map {
		qq{INSERT INTO g SELECT i, noise(i) FROM generate_series(10 * $_ + 1, 10 * $_ + 10) i;
	UPDATE g SET v = (SELECT avg(v) FROM g WHERE id > 0) WHERE id = 0;}
	} 0 .. 119);
my $unreachable = sql(q{SELECT unreachable FROM hnswc_check('g_idx', true, 0)});
cmp_ok($unreachable, '<=', 12, "dead versions leave $unreachable of 1,200 rows unreachable");

### A row whose update was rolled back is still found, and VACUUM removes its mark

sub count_replaced
{
	my $pages = file_of('g_idx');
	return
		scalar $pages->nodes(HnswPages::ELEMENT, HnswPages::LIVE,
		sub { (unpack 'SSS', $pages->slot($_[0], 'tid'))[2] & 0x4000 });
}

sql(q{VACUUM (INDEX_CLEANUP on) g;
	BEGIN; UPDATE g SET v = v + v * array_fill(0.1, '{200}')::vector WHERE id <= 50; ROLLBACK});
cmp_ok(count_replaced(), '>=', 40, 'the old versions are marked');
is(rows_match($node, 'g', '<->'), '0 missed, 0 too many, 0 twice', 'scans return them');
sql('VACUUM (INDEX_CLEANUP on) g');
is(count_replaced(), 0, 'VACUUM removes the marks');

done_testing();
