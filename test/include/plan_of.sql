-- Functions that run a query under EXPLAIN ANALYZE, and report on its plan.
CREATE FUNCTION plan_of(query text) RETURNS jsonb LANGUAGE plpgsql AS $$
DECLARE
	plan jsonb;
BEGIN
	-- the first run may also read the catalogs
	FOR run IN 1..2 LOOP
		EXECUTE 'EXPLAIN (ANALYZE, BUFFERS, TIMING off, FORMAT json) ' || query INTO plan;
	END LOOP;
	RETURN plan #> '{0,Plan}';
END $$;
CREATE FUNCTION buffers(plan jsonb) RETURNS int LANGUAGE sql
	RETURN (plan -> 'Shared Hit Blocks')::int + (plan -> 'Shared Read Blocks')::int;
CREATE FUNCTION rows_removed(plan jsonb) RETURNS numeric LANGUAGE sql
	RETURN (SELECT coalesce(sum(n::numeric), 0)
		FROM jsonb_path_query(plan, 'strict $.** ? (exists(@."Rows Removed by Filter"))') node,
			jsonb_extract_path(node, 'Rows Removed by Filter') n);
-- The names of the indexes that are scanned in order of distance.
CREATE FUNCTION searched(plan jsonb) RETURNS text LANGUAGE sql
	RETURN (SELECT coalesce(string_agg(DISTINCT name #>> '{}', ', '), 'none')
		FROM jsonb_path_query(plan, 'strict $.** ? (exists(@."Order By"))."Index Name"') name);
