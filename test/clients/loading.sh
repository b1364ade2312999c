# Loads what numpy and pandas write, also by the recipes of docs/LOADING.md.
# shellcheck shell=bash disable=SC2154 # test/clients/run sets the variables
client_script "$work" "$python" -B "$clients/python/loading.py"
