# Drivers and ORMs of Python, with pgvector-python. Their migrations create the extension "vector".
python_install() {
	micromamba create -y --root-prefix "$work/mamba" -p "$work/python" \
		--override-channels -c conda-forge python=3.13 pip &&
		"$work/python/bin/pip" install --no-cache-dir -r "$clients/python/packages.txt"
}

if command -v micromamba >/dev/null 2>&1; then
	check "python: the packages are installed" python_install
else
	skipped python "micromamba is missing"
fi
[ -x "$work/python/bin/python" ] || return 0
for script in {drivers,with_sqlalchemy}.py\ {psycopg,psycopg2,asyncpg} with_django.py; do
	new_database
	query "DROP EXTENSION $extension"
	# shellcheck disable=SC2086 # a script with its argument
	PGOPTIONS="$PGOPTIONS -c hnswc.seed=1" \
		client_script "$clients/python" "$work/python/bin/python" -B $script
done
new_database
client_script "$work" "$work/python/bin/python" -B "$clients/python/loading.py"
load_search_page
for client in psycopg psycopg2 asyncpg django; do
	client_script "$clients/python" "$work/python/bin/python" -B keywords.py "$client"
done
