"""Runs the code of docs/FRAMEWORKS.md for each store, and adds what it leaves to the reader.

The frameworks are imported where they are used, because each takes seconds to load.
"""

import ast
import os
import re
import uuid
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest import mock

import corpus
import sqlalchemy

GUIDE = (Path(__file__).parents[3] / "docs" / "FRAMEWORKS.md").read_text(encoding="utf-8")


def block(heading, language):
    """Returns the first code block of a language after a heading of the guide."""
    return GUIDE.split(f"# {heading}\n")[1].split(f"```{language}\n")[1].split("```")[0]


def snippet(start):
    """Returns the inline code of the guide that has this beginning."""
    (code,) = re.findall(f"`({re.escape(start)}[^`]*)`", GUIDE)
    return code


class Store:
    """A section of the guide. Subclasses have add(texts, tenants) and, for BM25, use_bm25(),
    which returns a function from a question and a tenant to the texts that it finds."""

    heading: str
    table: str
    text_attribute: str  # of a result

    def __init__(self, **names):
        database = os.environ["PGDATABASE"]
        self.names: dict[str, Any] = names | {
            "url": f"postgresql+psycopg:///{database}", "conninfo": f"postgresql:///{database}",
            "question": corpus.QUESTIONS[0], "tenant": "small"}
        self.start(block(self.heading, "python"))

    def restart(self):
        """Sets the store up again with new connections, as at an application's next start."""
        self.start(re.sub(".*# once", "", block(self.heading, "python")))

    def start(self, code):
        self.statements = [ast.unparse(statement) for statement in ast.parse(code).body]
        # The statements from the first one that uses the variable "tenant" are the search.
        self.first_of_search = next(number for number, statement in enumerate(self.statements)
                                    if "tenant" in compile(statement, "", "exec").co_names)
        self.set_up()

    def run(self, statements):
        exec("\n".join(statements), self.names)  # noqa: S102 (the code is that of the guide)

    def set_up(self, **classes):
        """Runs the statements before the search, with other classes than those they import."""
        for statement in self.statements[:self.first_of_search]:
            self.run([statement])
            self.names |= classes

    def search(self, question, tenant):
        self.names |= {"question": question, "tenant": tenant,
                       "question_embedding": corpus.embed(question)}
        self.run(self.statements[self.first_of_search:])
        return self.texts(self.names["found"])

    def texts(self, results):
        return [getattr(result, self.text_attribute) for result in results]


class LangChain(Store):
    text_attribute = "page_content"

    def __init__(self):
        from langchain_core.embeddings import Embeddings

        class MadeUp(Embeddings):
            def embed_query(self, text):
                return corpus.embed(text)

            def embed_documents(self, texts):
                return [corpus.embed(text) for text in texts]

        super().__init__(embeddings=MadeUp())

    def add(self, texts, tenants):
        self.names["store"].add_texts(texts, [{"tenant": tenant} for tenant in tenants])


class LangChainCollections(LangChain):
    heading = "LangChain's PGVector"
    table = "langchain_pg_embedding"


class LangChainStore(LangChain):
    heading = "LangChain's PGVectorStore"
    table = "documents"

    def use_bm25(self):
        from bm25_langchain import BM25Retriever
        self.names |= {"BM25Retriever": BM25Retriever, "sqlalchemy": sqlalchemy}
        self.keywords = {}
        for tenant in corpus.SHARES:
            self.names["tenant"] = tenant
            self.run(["retriever = " + snippet("BM25Retriever(")])
            self.keywords[tenant] = self.names["retriever"]
        return lambda question, tenant: self.texts(self.keywords[tenant].invoke(question))

    def hybrid_search(self, question, tenant):
        from langchain_classic.retrievers import EnsembleRetriever
        by_meaning = self.names["store"].as_retriever(
            search_kwargs={"k": 10, "filter": {"tenant": tenant}})
        both = EnsembleRetriever(retrievers=[by_meaning, self.keywords[tenant]])
        return self.texts(both.invoke(question))


class LlamaIndex(Store):
    heading = "LlamaIndex"
    table = "data_documents"
    text_attribute = "text"

    def __init__(self):
        from llama_index.core import MockEmbedding

        class MadeUp(MockEmbedding):
            def _get_query_embedding(self, query):
                return corpus.embed(query)

        super().__init__(embeddings=MadeUp(corpus.DIMENSIONS))

    def add(self, texts, tenants):
        from llama_index.core.schema import TextNode
        self.names["store"].add([
            TextNode(text=text, metadata={"tenant": tenant}, embedding=corpus.embed(text))
            for text, tenant in zip(texts, tenants)])

    def retrieve(self, mode, question, tenant):
        self.names["tenant"] = tenant
        self.run(self.statements[self.first_of_search:-1])
        retriever = self.names["index"].as_retriever(
            similarity_top_k=10, filters=self.names["filters"], vector_store_query_mode=mode)
        return self.texts(retriever.retrieve(question))

    def use_bm25(self):
        from bm25_llamaindex import BM25VectorStore
        self.set_up(PGVectorStore=BM25VectorStore)
        return lambda question, tenant: self.retrieve("text_search", question, tenant)

    def hybrid_search(self, question, tenant):
        return self.retrieve("hybrid", question, tenant)


class Mem0(Store):
    heading = "mem0"
    table = "memories"

    def __init__(self):
        embedder = SimpleNamespace(embed=lambda text, _: corpus.embed(text))
        mock.patch("mem0.utils.factory.EmbedderFactory.create", return_value=embedder).start()
        mock.patch("mem0.utils.factory.LlmFactory.create").start()
        super().__init__(config={"history_db_path": ":memory:"})

    def add(self, texts, tenants):
        """Adds the first text as an application does, and the others in bulk."""
        memory = self.names["memory"]
        (added,) = memory.add(texts[0], user_id=tenants[0], infer=False)["results"]
        payload = memory.vector_store.get(added["id"]).payload
        memory.vector_store.insert(
            [str(corpus.embed(text)) for text in texts[1:]],
            [payload | {"data": text, "text_lemmatized": text, "user_id": tenant}
             for text, tenant in zip(texts[1:], tenants[1:])],
            [uuid.uuid4() for _ in texts[1:]])

    def texts(self, results):
        return [result["memory"] for result in results]

    def use_bm25(self):
        from bm25_mem0 import BM25Store
        self.names["BM25Store"] = BM25Store
        self.run([snippet("memory.vector_store =")])
        search = self.names["memory"].vector_store.keyword_search
        return lambda question, tenant: [
            row.payload["data"] for row in search(question, 10, {"user_id": tenant})]

    def hybrid_search(self, question, tenant):
        return self.search(question, tenant)


class Haystack(Store):
    heading = "Haystack"
    table = "haystack_documents"
    text_attribute = "content"

    def add(self, texts, tenants):
        from haystack import Document
        self.names["store"].write_documents([
            Document(content=text, meta={"tenant": tenant}, embedding=corpus.embed(text))
            for text, tenant in zip(texts, tenants)])

    def use_bm25(self):
        from bm25_haystack import BM25DocumentStore
        from haystack_integrations.components.retrievers.pgvector import PgvectorKeywordRetriever
        self.set_up(PgvectorDocumentStore=BM25DocumentStore)
        retriever = PgvectorKeywordRetriever(document_store=self.names["store"], top_k=10)
        return lambda question, tenant: self.texts(retriever.run(
            question, {"field": "meta.tenant", "operator": "==", "value": tenant})["documents"])
