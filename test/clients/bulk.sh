# Runs the programs in examples/, which load vectors by binary COPY, in C, Python and Node.
examples=$clients/../../examples

# adapted FILE DIMENSIONS: prints an example with another number of dimensions.
adapted() {
	sed -E "s/^(#define DIMENSIONS|DIMENSIONS =|const dimensions =) 8/\1 $2/" "$examples/$1"
}

# loaded TABLE ROWS DIMENSIONS: checks the rows, the vectors, which each program computes by sin(),
# and the index.
loaded() {
	local nearest="SELECT id FROM $1
		ORDER BY embedding <-> (SELECT embedding FROM $1 WHERE id = 43) LIMIT 1"
	same "$(query "SELECT count(*), count(DISTINCT id), min(id), max(id) FROM $1")" "$2|$2|1|$2"
	same "$(query "SELECT count(*) FROM $1 WHERE embedding <>
		(SELECT array_agg(sin(id * i)::real ORDER BY i)::vector FROM generate_series(1, $3) i)")" 0
	same "$(query "SET enable_seqscan = off; $nearest")" 43
	has "$(query "SET enable_seqscan = off; EXPLAIN $nearest")" 'Index Scan using'
	query "DROP TABLE $1"
}

by_c() { # ROWS DIMENSIONS
	local pg_config=${PG_CONFIG:-pg_config}
	adapted load.c "$2" >"$work/load.c"
	gcc -O2 -Wall -Wextra -Werror -I"$("$pg_config" --includedir)" "$work/load.c" \
		-L"$("$pg_config" --libdir)" -lpq -lm -o "$work/load"
	"$work/load" "$1"
	loaded loaded_by_c "$@"
}

by_python() { # MODULE ROWS DIMENSIONS: the program cannot import the other driver
	local hidden=psycopg2
	[ "$1" = psycopg ] || hidden=psycopg
	mkdir -p "$work/hidden_$1"
	echo "raise ImportError('hidden')" >"$work/hidden_$1/$hidden.py"
	has "$(adapted load.py "$3" | PYTHONPATH=$work/hidden_$1 "$python" -B - "$2")" \
		"$2 rows by $1"
	loaded loaded_by_python "$2" "$3"
}

by_numpy() { # ROWS DIMENSIONS
	has "$(adapted load.py "$2" |
		sed 's/return \(\[math.sin.*\)/import numpy; return numpy.array(\1, numpy.float32)/' |
		"$python" - "$1")" 'nearest to the seventh: 7$'
	loaded loaded_by_python "$@"
}

by_readme() {
	local readme=$examples/../README.md
	query "CREATE SCHEMA readme"
	export PGOPTIONS="${PGOPTIONS:-} -c search_path=readme,public"
	query "$(grep -m1 '^CREATE TABLE items' "$readme")"
	has "$(sed -n '/^```python/,/^```/{/^```/d; s/dbname=app//; p}' "$readme" | "$python")" \
		'^\[\(1,\),'
	same "$(query "SELECT count(*) FROM items")" 10000
	query "DROP SCHEMA readme CASCADE"
}

by_node() { # ROWS DIMENSIONS
	adapted load.js "$2" >"$work/js/load.js"
	(cd "$work/js" && node load.js "$1")
	loaded loaded_by_node "$@"
}

if [ -e "$("${PG_CONFIG:-pg_config}" --includedir)/libpq-fe.h" ] &&
	command -v gcc >/dev/null 2>&1; then
	check "bulk loading: C" by_c 5000 8
	check "bulk loading: C, 1,536 dimensions" by_c 100 1536
else
	skipped "bulk loading: C" "gcc or libpq's headers are missing"
fi
for module in psycopg psycopg2; do
	check "bulk loading: Python, $module" by_python "$module" 5000 8
	check "bulk loading: Python, $module, 1,536 dimensions" by_python "$module" 100 1536
done
check "bulk loading: the README's example" by_readme
check "bulk loading: numpy arrays" by_numpy 100 1536
node_directory js
if [ -d "$work/js/node_modules" ]; then
	check "bulk loading: Node" by_node 5000 8
	check "bulk loading: Node, 1,536 dimensions" by_node 100 1536
fi
