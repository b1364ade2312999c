"""Embeds texts with a sentence transformer, for harness/minilm.py.

    embed.py TOKENIZER MODEL OUTPUT < TEXTS

Each line of the input is a text. OUTPUT is a file of numpy, with a unit vector for each.
"""
import sys

import numpy as np
import onnxruntime
import tokenizers

BATCH = 16  # texts

tokenizer_path, model_path, output = sys.argv[1:]
tokenizer = tokenizers.Tokenizer.from_file(tokenizer_path)
tokenizer.no_padding()
options = onnxruntime.SessionOptions()
options.intra_op_num_threads = 1
model = onnxruntime.InferenceSession(model_path, options)

texts = [tokenizer.encode(line.rstrip("\n")).ids for line in sys.stdin]
vectors = np.empty((len(texts), model.get_outputs()[0].shape[-1]), np.float32)
for length in set(map(len, texts)):  # texts of equal length need no padding
    same = [number for number, text in enumerate(texts) if len(text) == length]
    for batch in (same[first:first + BATCH] for first in range(0, len(same), BATCH)):
        tokens = np.array([texts[number] for number in batch])
        vectors[batch] = model.run(None, {"input_ids": tokens,
                                          "attention_mask": np.ones_like(tokens),
                                          "token_type_ids": np.zeros_like(tokens)})[0].mean(axis=1)
np.save(output, vectors / np.linalg.norm(vectors, axis=1, keepdims=True))
