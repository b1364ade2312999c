"""The code of bench/run. ../README.md lists the modules."""
