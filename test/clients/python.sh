# Drivers and ORMs of Python, with pgvector-python. Their migrations create the extension "vector".
for script in {drivers,with_sqlalchemy}.py\ {psycopg,psycopg2,asyncpg} with_django.py; do
	new_database
	query "DROP EXTENSION $extension"
	# shellcheck disable=SC2086 # a script with its argument
	PGOPTIONS="$PGOPTIONS -c hnswc.seed=1" \
		client_script "$clients/python" "$python" -B $script
done
load_search_page
for client in psycopg psycopg2 asyncpg django; do
	client_script "$clients/python" "$python" -B keywords.py "$client"
done
