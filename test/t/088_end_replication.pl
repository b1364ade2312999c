# migrate/end_replication.sql succeeds only if writes have stopped and the new database has all
# rows. The sequences then continue where the old ones ended.
use strict;
use warnings;
use FindBin;
use lib $FindBin::RealBin;
use HnswTest;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $script = "$FindBin::RealBin/../../migrate/end_replication.sql";
my @settings = (
	'wal_level = logical',
	'max_prepared_transactions = 2',
	'wal_retrieve_retry_interval = 100ms');
my ($old, $new) = map { hnsw_node($_, @settings) } qw(old new);

sub sql
{
	my ($node, $sql) = @_;
	return $node->safe_psql('postgres', "SET default_transaction_read_only = off; $sql");
}

sub await
{
	my ($node, $condition) = @_;
	$node->poll_query_until('postgres', "SELECT $condition") or BAIL_OUT("never true: $condition");
	return;
}

# Returns the script's errors, or '' if its exit status is 0.
sub end_replication
{
	my (@options) = @_;
	my ($status, undef, $errors) = $old->psql(
		'postgres', '',
		on_error_stop => 0,
		extra_params => [ '-v', 'new=' . $new->connstr('postgres'), @options, '-f', $script ]);
	return $status ? $errors : '';
}

sub refused
{
	my ($when, $reason, @options) = @_;
	like(end_replication(@options), $reason, "$when: the script refuses");
	is(sql($new, 'SELECT count(*) FROM pg_subscription'), 1, "$when: the subscription stays");
	return;
}

sql($_, q{CREATE TABLE items (id serial PRIMARY KEY, v vector(2));
	CREATE SCHEMA "it's"; CREATE SEQUENCE "it's"."not called"}) foreach $old, $new;
my $insert = q{INSERT INTO items (v) SELECT ARRAY[i, 1] FROM generate_series(1, 10) i};
sql($old, qq{$insert; ALTER SEQUENCE "it's"."not called" RESTART 77;
	CREATE PUBLICATION everything FOR ALL TABLES});
sql($new, "CREATE SUBSCRIPTION hnswc_migration CONNECTION '${\$old->connstr} dbname=postgres'
	PUBLICATION everything");
my $copied = q{bool_and(srsubstate = 'r') FROM pg_subscription_rel};
my $active = q{active FROM pg_replication_slots WHERE slot_name = 'hnswc_migration'};
await($new, $copied);

refused('writes are possible', qr/still accepts writes/);
my $session = IPC::Run::start([ 'psql', '-X', $old->connstr('postgres') ], '<', \my $input);
await($old, q{count(*) = 2 FROM pg_stat_activity WHERE backend_type = 'client backend'});
sql($old, 'ALTER DATABASE postgres SET default_transaction_read_only = on');
refused('an earlier session remains', qr/other connections/);
$session->finish;

sql($old, "BEGIN; $insert; PREPARE TRANSACTION 'writer'");
refused('a transaction is prepared', qr/has prepared transactions/);

sql($new, 'ALTER SUBSCRIPTION hnswc_migration DISABLE');
await($old, "NOT $active");
sql($old, q{COMMIT PREPARED 'writer'});
refused('replication has stopped', qr/is not receiving changes/);

sql($new, q{BEGIN; LOCK items IN SHARE MODE; PREPARE TRANSACTION 'delay'});
sql($new, 'ALTER SUBSCRIPTION hnswc_migration ENABLE');
await($old, $active);
refused('replication lags', qr/statement timeout/, '-c', q{SET statement_timeout = '2s'});
sql($new, q{COMMIT PREPARED 'delay'});

sql($_, 'CREATE TABLE late (id int PRIMARY KEY)') foreach $old, $new;
sql($old, 'INSERT INTO late VALUES (1)');
refused('a table is not in the subscription', qr/not received these tables: public\.late/);
sql($new, 'ALTER TABLE late ADD CONSTRAINT obstacle CHECK (id > 1);
	ALTER SUBSCRIPTION hnswc_migration REFRESH PUBLICATION');
refused('its initial copy fails', qr/not received these tables: public\.late/);
sql($new, 'ALTER TABLE late DROP CONSTRAINT obstacle');
await($new, $copied);

sql($old, 'CREATE SEQUENCE missing');
refused('a sequence is missing', qr/"public\.missing" does not exist/);
sql($old, "DROP SEQUENCE missing; SET synchronous_commit = off; $insert");

is(end_replication(), '', 'the script succeeds');
my $contents = q{TABLE items ORDER BY id; TABLE late;
	SELECT nextval('items_id_seq'), nextval('"it''s"."not called"')};
is(sql($new, $contents), sql($old, $contents), 'all rows and sequence values have arrived');
is(sql($old, 'SELECT count(*) FROM pg_replication_slots'), 0, 'no slot retains WAL');

done_testing();
