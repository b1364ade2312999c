-- A text in a binary COPY gets an error that says so, in each vector type.
CREATE TABLE received (v vector, h halfvec, i int8vec, s sparsevec);
\copy (SELECT '[1,2,3]') to 'results/text_as_binary.bin' (format binary)
\copy received (v) from 'results/text_as_binary.bin' (format binary)
\copy received (h) from 'results/text_as_binary.bin' (format binary)
\copy received (i) from 'results/text_as_binary.bin' (format binary)
\copy (SELECT '{1:0.5,3:2}/5') to 'results/text_as_binary.bin' (format binary)
\copy received (s) from 'results/text_as_binary.bin' (format binary)
-- texts that are shorter than the header, that start like a valid header, and that are long
\copy (SELECT '[1]') to 'results/text_as_binary.bin' (format binary)
\copy received (v) from 'results/text_as_binary.bin' (format binary)
\copy received (s) from 'results/text_as_binary.bin' (format binary)
\copy (SELECT E'0.5\t1\n') to 'results/text_as_binary.bin' (format binary)
\copy received (v) from 'results/text_as_binary.bin' (format binary)
\copy (SELECT repeat('0.125,', 1000)) to 'results/text_as_binary.bin' (format binary)
\copy received (v) from 'results/text_as_binary.bin' (format binary)
-- the header of a vector with 12,336 dimensions starts with the characters 00
\copy (SELECT array_fill(1, '{12336}')::vector) to 'results/text_as_binary.bin' (format binary)
\copy received (v) from 'results/text_as_binary.bin' (format binary)
SELECT vector_dims(v) FROM received;
DROP TABLE received;
