# Turns the parts of hnswc's script that define the indexes, and its update scripts, into those of
# hnswc_pgvector. The input has no comments. Needs sed -E.

# Read a whole statement.
:more
/;$/!{
	N
	b more
}

# pgvector does not have int8vec.
s/,int8vec[}]/}/
/int8vec/d

# An inverted index has the distances of our operators, but pgvector's round differently.
/sparsevec.*USING inverted/d

# The names hnsw and ivfflat belong to pgvector's access methods.
s/(USING |METHOD |DEFAULT ')hnsw/\1hnswc/g
s/(USING |METHOD )ivfflat/\1hnswc_ivf/g
s/'hnsw', 'ivfflat'/'hnswc', 'hnswc_ivf'/
s/hnswhandler/hnswc_handler/g
s/ivfflathandler/hnswc_ivf_handler/g

# search_path has only pgvector's schema (see pgvector.sql), so our objects need qualified names.
s/((CREATE|DROP|ON) (FUNCTION|VIEW( IF EXISTS)?|TABLE)|LATERAL|FUNCTION [1=]|HANDLER|CLASS|FAMILY) /&@extschema@./g
s/<#> [(](LEFTARG = )?[{][$]type[}]/@extschema@.&/g
s/(<#>|[?][|]) [(](LEFTARG = )?tsvector/@extschema@.&/g
s/([(]|, |= |RETURNS |TYPE |WITH FUNCTION )(bm25_weights)/\1@extschema@.\2/g
