# Runs examples/retrieve.py, which searches documents in chunks.

by_retrieve() {
	local output
	output=$(/usr/bin/python3 "$clients/../../examples/retrieve.py" 'how do I make coffee')
	# not the other tenant's document, a second chunk of one, or the old edition
	same "$(sed -n '1,3s/:.*//p' <<<"$output" | sort | paste -sd,)" 'Coffee,Cold brew,Espresso'
	has "$output" 'Vector Score'
	has "$output" 'Index Cond: \(tenant_id = '
	has "$output" 'Index Scan using chunks_tenant_id_words_idx'
	# only the keyword search knows that "grinding" is a form of "grind"
	output=$(/usr/bin/python3 "$clients/../../examples/retrieve.py" grinding)
	has "$output" 'Coffee: To make coffee, grind the beans'
}

if /usr/bin/python3 -c 'import psycopg' >/dev/null 2>&1; then
	check "retrieval: Python" by_retrieve
else
	skipped "retrieval: Python" "psycopg is missing"
fi
