"""Embeds texts with a model from huggingface.co, for harness/sentences.py.

    embed.py MODEL ROLE OUTPUT < TEXTS

MODEL is a key of MODELS, and ROLE is "query" or "passage". Each line of the input is a text. OUTPUT
is an .npz file of numpy: `vectors` has the unit vectors of all texts, and `ends` has for each text
the number of vectors up to its last one. Only ColBERT has more than one vector for a text.
"""
import string
import sys

import numpy as np
import tokenizers
from huggingface_hub import hf_hub_download

BATCH = 16  # texts


class Model:
    """A subclass has NAME and REVISION on the hub, and embed(). That takes a matrix with the tokens
    of equally long texts, and returns a matrix of vectors for each."""

    def __init__(self, role):
        self.role = role
        self.tokenizer = tokenizers.Tokenizer.from_file(self.download("tokenizer.json"))
        self.tokenizer.no_padding()

    def download(self, file):
        return hf_hub_download(self.NAME, file, revision=self.REVISION)

    def tokens(self, text):
        return self.tokenizer.encode(text).ids


class MiniLM(Model):
    """Embeds queries and passages alike. Its weights are quantized to 8 bits."""
    NAME, REVISION = "Xenova/all-MiniLM-L6-v2", "751bff37182d3f1213fa05d7196b954e230abad9"

    def __init__(self, role):
        import onnxruntime

        super().__init__(role)
        options = onnxruntime.SessionOptions()
        options.intra_op_num_threads = 1
        self.session = onnxruntime.InferenceSession(self.download("onnx/model_quantized.onnx"),
                                                    options)

    def embed(self, tokens):
        inputs = {"input_ids": tokens, "attention_mask": np.ones_like(tokens),
                  "token_type_ids": np.zeros_like(tokens)}
        return self.session.run(None, inputs)[0].mean(axis=1, keepdims=True)


class Bert(Model):
    """A model like BERT that the library transformers runs. A text's vector is the mean of those of
    its tokens."""

    def __init__(self, role):
        import torch  # not at the top, because it takes seconds
        import transformers

        super().__init__(role)
        torch.set_num_threads(1)
        torch.set_grad_enabled(False)
        self.tensor = torch.from_numpy
        self.bert = transformers.AutoModel.from_pretrained(self.NAME, revision=self.REVISION,
                                                           add_pooling_layer=False)

    def hidden_states(self, tokens):
        attended = tokens != self.tokenizer.token_to_id("[MASK]")
        return self.bert(self.tensor(tokens), self.tensor(attended)).last_hidden_state.numpy()

    def embed(self, tokens):
        return self.hidden_states(tokens).mean(axis=1, keepdims=True)


class MPNet(Bert):
    """Embeds queries and passages alike, with 768 dimensions."""
    NAME = "sentence-transformers/all-mpnet-base-v2"
    REVISION = "e8c3b32edf5434bc2275fc9bab85f82640a19130"


class E5(Bert):
    """A retrieval model: a prefix tells it whether a text is a query or a passage."""
    NAME, REVISION = "intfloat/e5-small-v2", "ffb93f3bd4047442299a41ebb6fa998a38507c52"

    def tokens(self, text):
        return super().tokens(f"{self.role}: {text}")


class ColBert(Bert):
    """A late interaction model (Khattab and Zaharia, SIGIR 2020, section 3.2). A marker precedes
    the text, queries are filled up with [MASK], and punctuation in passages gets no vector."""
    NAME, REVISION = "colbert-ir/colbertv2.0", "c1e84128e85ef755c096a95bdb06b47793b13acf"
    MARKERS = {"query": "[unused0]", "passage": "[unused1]"}
    QUERY_TOKENS = 32

    def __init__(self, role):
        import safetensors

        super().__init__(role)
        with safetensors.safe_open(self.download("model.safetensors"), "numpy") as weights:
            self.projection = weights.get_tensor("linear.weight").T
        self.skipped = [self.tokenizer.token_to_id(mark) for mark in string.punctuation
                        if role == "passage"]

    def tokens(self, text):
        first, *words, last = super().tokens(text)
        tokens = [first, self.tokenizer.token_to_id(self.MARKERS[self.role]), *words]
        if self.role == "passage":
            return [*tokens, last]
        masks = [self.tokenizer.token_to_id("[MASK]")] * self.QUERY_TOKENS
        return [*tokens[:self.QUERY_TOKENS - 1], last, *masks][:self.QUERY_TOKENS]

    def embed(self, tokens):
        return [states[~np.isin(text, self.skipped)] @ self.projection
                for text, states in zip(tokens, self.hidden_states(tokens))]


MODELS = {"minilm": MiniLM, "e5": E5, "mpnet": MPNet, "colbert": ColBert}


def main(name, role, output):
    model = MODELS[name](role)
    texts = [model.tokens(line.rstrip("\n")) for line in sys.stdin]
    matrices = [None] * len(texts)
    for length in set(map(len, texts)):  # texts of equal length need no padding
        same = [number for number, text in enumerate(texts) if len(text) == length]
        for batch in (same[first:first + BATCH] for first in range(0, len(same), BATCH)):
            for number, matrix in zip(batch, model.embed(np.array([texts[n] for n in batch]))):
                matrices[number] = matrix / np.linalg.norm(matrix, axis=1, keepdims=True)
    np.savez(output, vectors=np.concatenate(matrices), ends=np.cumsum(list(map(len, matrices))))


main(*sys.argv[1:])
