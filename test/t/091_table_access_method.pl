# A scan reads only heap tables itself. In other tables, a search must not use the index if it might
# need the rows without a vector.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;

my $node = hnsw_node('table_method', 'max_parallel_maintenance_workers = 0');
$node->safe_psql(
	'postgres', qq{
	CREATE FUNCTION other_table_method(internal) RETURNS table_am_handler
		AS '${\HnswTest::build_module('other_table_method')}' LANGUAGE C;
	CREATE ACCESS METHOD other TYPE TABLE HANDLER other_table_method;
	-- with these dimensions, the table needs no TOAST table
	CREATE TABLE t (id int, v bit(16)) USING other;
	INSERT INTO t SELECT i, i::bit(16) FROM generate_series(1, 3000) i;
	CREATE INDEX ON t USING hnsw (v bit_hamming_ops);
	ANALYZE t;
});

# Returns the number of rows that a search returns, and whether it uses the index.
sub search
{
	my ($filter) = @_;
	my $query = "SELECT id FROM t WHERE $filter ORDER BY v <~> 0::bit(16) LIMIT 10";
	my $rows = $node->safe_psql('postgres', "SELECT count(*) FROM ($query) s");
	my $plan = $node->safe_psql('postgres', "EXPLAIN $query");
	return "$rows rows by " . ($plan =~ /t_v_idx/ ? 'the index' : 'a sort');
}

is(search('id % 500 = 0'), '6 rows by the index', 'all rows have a vector');
$node->safe_psql('postgres', 'INSERT INTO t VALUES (3500, NULL), (4000, NULL)');
is(search('id % 500 = 0'), '8 rows by a sort', 'rows without a vector fill the LIMIT');
is(search('id % 500 = 0 AND v IS NOT NULL'), '6 rows by the index', 'unless they are excluded');
done_testing();
