# Runs examples/retrieve.py, which searches documents in chunks.

by_retrieve() {
	local output
	output=$("$python" "$clients/../../examples/retrieve.py" 'how do I make coffee')
	# not the other tenant's document, a second chunk of one, or the old edition
	same "$(sed -n '1,3s/:.*//p' <<<"$output" | sort | paste -sd,)" 'Coffee,Cold brew,Espresso'
	has "$output" 'Vector Score'
	has "$output" 'Index Cond: \(tenant_id = '
	has "$output" 'Index Scan using chunks_tenant_id_words_idx'
	# only the keyword search knows that "grinding" is a form of "grind"
	output=$("$python" "$clients/../../examples/retrieve.py" grinding)
	has "$output" 'Coffee: To make coffee, grind the beans'
}

check "retrieval: Python" by_retrieve
