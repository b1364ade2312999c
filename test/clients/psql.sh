# psql: binary COPY, descriptions, and use of the extension by an ordinary role.
query \
	"CREATE TABLE items (id int, v vector(3), h halfvec(3), s sparsevec(5), b bit(9), plain vector);
	INSERT INTO items VALUES (1, '[1,2.5,-3e-30]', '[1,0.1,65504]', '{1:1.5,5:-2}/5',
		B'101010101', '[1]'), (2, NULL, NULL, NULL, NULL, NULL);
	INSERT INTO items SELECT i, ARRAY[i, sin(i), -i]::vector, ARRAY[i, sin(i), -i]::halfvec,
		ARRAY[0, i, 0, sin(i), 0]::sparsevec,
		(i % 512)::bit(9), (SELECT array_agg(j) FROM generate_series(1, i) j)::vector
			FROM generate_series(3, 1000) i;
	CREATE INDEX items_v_idx ON items USING hnsw (v vector_l2_ops) WITH (m = 8, bits = 8);
	CREATE INDEX items_b_idx ON items USING hnsw (b bit_jaccard_ops) WHERE id > 10"

rows() { query "SELECT md5(string_agg(i::text, ',' ORDER BY id)) FROM $1 i"; }

copy_there_and_back() { # FORMAT
	query 'CREATE TABLE copied (LIKE items)'
	sql -c "\\copy items TO '$work/items' WITH (FORMAT $1)" \
		-c "\\copy copied FROM '$work/items' WITH (FORMAT $1)"
	same "$(rows copied)" "$(rows items)"
	query 'DROP TABLE copied'
}

corrupted_copy() { # binary data with fewer elements than its header says is rejected
	sql -c "\\copy (SELECT v FROM items WHERE id = 1) TO '$work/one' WITH (FORMAT binary)"
	query 'CREATE TABLE one (v vector)'
	# after the header, the field count and the length
	printf '\x7f' | dd of="$work/one" bs=1 seek=26 conv=notrunc status=none
	refused 'insufficient data' "\\copy one FROM '$work/one' WITH (FORMAT binary)"
	same "$(query 'SELECT count(*) FROM one')" 0
}

describe() {
	local table index
	table=$(psql -X -c '\d+ items')
	has "$table" '^ v +\| vector\(3\) .* external'
	has "$table" '^ h +\| halfvec\(3\) '
	has "$table" '^ s +\| sparsevec\(5\) '
	has "$table" '^ plain +\| vector '
	has "$table" "\"items_v_idx\" hnsw \\(v vector_l2_ops\\) WITH \\(m='8', bits='8'\\)"
	has "$table" '"items_b_idx" hnsw \(b bit_jaccard_ops\) WHERE id > 10'
	index=$(psql -X -c '\d items_v_idx')
	has "$index" '^ v +\| vector\(3\) '
	has "$index" 'hnsw, for table "public.items"'
	has "$(psql -X -c '\dAc hnsw vector')" 'vector_l2_ops'
	has "$(psql -X -c '\dT')" 'sparsevec'
	has "$(psql -X -c '\dx')" "$extension"
}

ordinary_role() { # the owner of a database can use the extension that a superuser has created
	query 'CREATE ROLE hnswc_client LOGIN; ALTER DATABASE hnswc_clients OWNER TO hnswc_client;
		GRANT ALL ON SCHEMA public TO hnswc_client'
	PGUSER=hnswc_client query "CREATE EXTENSION IF NOT EXISTS $extension;
		CREATE TABLE mine (v vector(2)); CREATE INDEX ON mine USING hnsw (v vector_l2_ops);
		SET hnsw.ef_search = 50; DROP TABLE mine"
}

schema_of_its_own() { # the extension does not depend on search_path
	query "DROP EXTENSION IF EXISTS $extension CASCADE; CREATE SCHEMA ext;
		CREATE EXTENSION $extension SCHEMA ext;
		CREATE TABLE elsewhere (id int, v ext.vector(2));
		CREATE INDEX ON elsewhere USING hnsw (v ext.vector_cosine_ops);
		INSERT INTO elsewhere SELECT i, ARRAY[i, 1]::ext.vector FROM generate_series(1, 100) i"
	same "$(query "SET enable_seqscan = off;
		SELECT id FROM elsewhere ORDER BY v OPERATOR(ext.<=>) '[9,1]' LIMIT 1")" 9
	query "ALTER EXTENSION $extension SET SCHEMA public"
	same "$(query "SET enable_seqscan = off;
		SELECT id FROM elsewhere ORDER BY v <=> '[9,1]' LIMIT 1")" 9
}

# unknown settings are rejected after the library has been loaded; there is a warning for an
# unsupported SIMD level
settings() {
	local lacking=neon
	[ "$(uname -m)" = x86_64 ] || lacking=avx2
	refused 'invalid configuration parameter name "hnsw.ef_serch"' "SELECT '[1]'::vector;
		SET hnsw.ef_serch = 1"
	has "$(psql -qXAtc "SELECT '[1]'::vector" -c "SET hnswc.simd_level = $lacking" 2>&1)" \
		"this CPU does not support the value \"$lacking\""
	same "$(sql -c "SELECT '[1]'::vector <-> '[1]'" -c 'SET hnswc.simd_level = portable' \
		-c 'SHOW hnswc.simd_level' 2>&1)" $'0\nportable'
}

check "psql: COPY binary" copy_there_and_back binary
check "psql: COPY text" copy_there_and_back text
check "psql: COPY csv" copy_there_and_back csv
check "psql: COPY of corrupted binary data" corrupted_copy
check "psql: \\d" describe
check "psql: an ordinary role" ordinary_role
check "psql: a schema of its own" schema_of_its_own
check "psql: the settings" settings
query "ALTER DATABASE hnswc_clients OWNER TO $PGUSER; DROP OWNED BY hnswc_client;
	DROP ROLE hnswc_client" >/dev/null 2>&1
