# Plants functions and operators with the names that a script uses, as an attacker would who may
# create objects in the extension's schema. Each of them raises an error if it is called.
package Lookalikes;

use strict;
use warnings;
use Exporter 'import';
use PostgreSQL::Test::Utils;
our @EXPORT = qw(plant_lookalikes lookalikes_in_use);

# Plants them in the schema "public" of a database, for the given script files.
#
# A look-alike wins if its argument types match better than those of PostgreSQL's own object. So
# operators get all pairs of the types that catalog queries have. Functions get these types as one
# argument, and the signatures of PostgreSQL's functions with exact types for polymorphic ones.
sub plant_lookalikes
{
	my ($node, $database, @files) = @_;
	my $script = join "\n", map { slurp_file($_) =~ s/--.*//gr } @files;
	my %functions = map { lc($_) => 1 } $script =~ /(\w+)\(/g, $script =~ /= (\w+)/g;
	my %operators = map { $_ => 1 } '=', '<>', '~~', '!~~', $script =~ m{ ([-+*/<>=~!|#%&]+) }g;
	my ($functions, $operators) = map { join ',', sort keys %$_ } \%functions, \%operators;

	$node->safe_psql(
		$database, "SET test.functions = '{$functions}';"
			. "SET test.operators = '{$operators}';" . q{
		SET search_path = pg_catalog;
		DO $$
		DECLARE
			types text[] := '{oid,regclass,regproc,name,text,text[],"\"char\"",int2,int4}';
			declaration text := 'CREATE FUNCTION public.%I(%s) RETURNS bool LANGUAGE plpgsql
				AS $f$ BEGIN RAISE ''a look-alike runs as %%'', current_user; END $f$';
			o record;
			op text;
		BEGIN
			FOR o IN SELECT l, r FROM unnest(types) l, unnest(types) r LOOP
				EXECUTE format(declaration, 'lookalike', o.l || ', ' || o.r);
				FOREACH op IN ARRAY current_setting('test.operators')::text[] LOOP
					EXECUTE format('CREATE OPERATOR public.%s (LEFTARG = %s, RIGHTARG = %s,
						FUNCTION = public.lookalike)', op, o.l, o.r);
				END LOOP;
			END LOOP;
			FOR o IN
				SELECT f, args FROM unnest(current_setting('test.functions')::text[]) f, LATERAL (
					SELECT unnest(types)::regtype::text
					UNION SELECT regexp_replace(regexp_replace(oidvectortypes(proargtypes),
						'any\w*array', 'text[]', 'g'), '"?any\w*"?', t::regtype::text, 'g')
					FROM pg_proc, unnest(types) t
					WHERE proname = f AND pronamespace = 'pg_catalog'::regnamespace) s (args)
				-- the scripts would only fail if their own function existed
				WHERE args !~ 'internal|cstring' AND (f, args) <> ('hnswc_summary', 'regclass')
			LOOP
				EXECUTE format(declaration, o.f, o.args);
			END LOOP;
		END $$});
	return;
}

# Returns the objects that depend on a look-alike, such as an operator class that would call it.
sub lookalikes_in_use
{
	my ($node, $database) = @_;
	return $node->safe_psql(
		$database, q{
		SET search_path = pg_catalog;
		WITH f AS (SELECT oid FROM pg_proc WHERE prosrc ~ 'a look-alike runs'),
		planted AS (TABLE f UNION ALL SELECT oid FROM pg_operator WHERE oprcode IN (TABLE f))
		SELECT pg_describe_object(classid, objid, 0) FROM pg_depend
		WHERE refobjid IN (TABLE planted) AND objid NOT IN (TABLE planted)});
}

1;
