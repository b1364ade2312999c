# Loads what numpy and pandas write, also by the recipes of docs/LOADING.md. The part "python" does
# the same with newer versions of both.
# shellcheck shell=bash disable=SC2154 # test/clients/run sets the variables
if /usr/bin/python3 -c 'import pandas, psycopg' >/dev/null 2>&1; then
	client_script "$work" /usr/bin/python3 -B "$clients/python/loading.py"
else
	skipped loading "pandas or psycopg is missing"
fi
