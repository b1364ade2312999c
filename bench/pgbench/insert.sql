-- Copies the next row of the table `staging` to `items`. `staging` has new rows with consecutive
-- ids, and the sequence starts at the first of them. Run it beside search.sql:
--
--   CREATE INDEX ON staging (id);
--   CREATE SEQUENCE staging_ids START 1000000;
--   pgbench -n -M prepared -f insert.sql -c 4 -R 500 -T 30
INSERT INTO items SELECT * FROM staging WHERE id = (SELECT nextval('staging_ids'));
