"""Word stemming with the same tokenizer as the memories' full-text index."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import closing
import sqlite3

from swarm_consensus.features.mapping.recall.protocol.words import (
    TOKENIZER,
    indexed_text,
    word_shares,
)


def stems_of(texts: Sequence[str]) -> list[set[str]]:
    """Return the stems in the text of each memory. This is thread-safe."""
    return _tokens([indexed_text(text) for text in texts])


def word_stems(text: str) -> tuple[tuple[str, tuple[str, ...]], ...]:
    """Return the words of a query with their stems; `red_boxes` has two."""
    words = list(word_shares(text))
    stems = _tokens(words)
    return tuple(zip(words, (tuple(sorted(each)) for each in stems), strict=True))


def _tokens(texts: Sequence[str]) -> list[set[str]]:
    found: list[set[str]] = [set() for _ in texts]
    if not texts:
        return found
    with closing(sqlite3.connect(':memory:')) as connection:
        connection.execute(f"CREATE VIRTUAL TABLE texts USING fts5 (text, tokenize='{TOKENIZER}')")
        connection.execute('CREATE VIRTUAL TABLE stems USING fts5vocab (texts, instance)')
        connection.executemany('INSERT INTO texts (rowid, text) VALUES (?, ?)', enumerate(texts))
        # The stemmer may split a multi-byte character.
        for place, stem in connection.execute('SELECT doc, CAST(term AS BLOB) FROM stems'):
            found[place].add((stem or b'').decode(errors='replace'))
    return found
