# shellcheck shell=bash disable=SC2154 # test/clients/run sets the variables
# Runs the code of docs/FRAMEWORKS.md, with hnswc under the name "vector" or else beside pgvector.
# The frameworks have their own environment, because they need older libraries than the drivers.
frameworks_home=$python_home-frameworks
install_frameworks() {
	"$clients/../tools/venv" "$frameworks_home" <"$clients/python_frameworks/packages.txt"
}

if [ -z "$(query "SELECT 1 FROM pg_available_extensions WHERE name = 'vector'")" ]; then
	skipped python_frameworks 'the server has no extension "vector"'
	return
fi
check "python_frameworks: pip install" install_frameworks
for store in LangChainStore LangChainCollections LlamaIndex Mem0 Haystack; do
	empty_database
	HAYSTACK_TELEMETRY_ENABLED=false MEM0_TELEMETRY=false LANGSMITH_TRACING=false \
		LANGCHAIN_TRACING_V2=false MEM0_DIR=$work/mem0 PYTHONPATH=$clients/../../examples \
		PGOPTIONS="$PGOPTIONS -c synchronous_commit=off -c hnswc.seed=1" time_limit=600 \
		client_script "$clients/python_frameworks" "$frameworks_home/bin/python" -B run.py "$store"
done
