# A read without a pin is refused or repeated if its buffer may have other bytes than the page's.
# Real buffers are in these states too briefly for a test, so modules/optimistic_reads.c sets them.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use Test::More;

my (undef, undef, $errors) = hnsw_node('optimistic')->psql(
	'postgres', "CREATE FUNCTION test_optimistic_reads() RETURNS void
		AS '${\HnswTest::build_module('optimistic_reads')}' LANGUAGE C;
	SELECT test_optimistic_reads()");
is($errors, '', 'the checks accept only a buffer that has the page');

done_testing();
