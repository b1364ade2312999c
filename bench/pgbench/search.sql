-- A search for a random row of the table `queries`, whose ids are 0 to :queries - 1. For your own
-- server, adapt the names and the operator, and run:
--
--   CREATE TABLE queries AS SELECT row_number() OVER () - 1 AS id, v FROM items LIMIT 1000;
--   CREATE INDEX ON queries (id);
--   pgbench -n -M prepared -f search.sql -D queries=1000 -c 8 -T 30
\set id random(0, :queries - 1)
SELECT id FROM items ORDER BY v <-> (SELECT v FROM queries WHERE id = :id) LIMIT 10;
