"""How rules that protect something compare names."""

from __future__ import annotations

from functools import lru_cache
import unicodedata


# Loading an index folds the same few kinds for each memory.
@lru_cache(maxsize=256)
def folded(name: str) -> str:
    """
    Return a name without letter case, spaces, punctuation and invisible characters.

    A rule that restricts compares folded names, so that another spelling does not get past it:
    `door_code` also covers `Door code`. A rule that permits compares names exactly.
    """
    plain = unicodedata.normalize('NFKC', unicodedata.normalize('NFKC', name).casefold())
    return ''.join(char for char in plain if unicodedata.category(char)[0] not in 'CPZ')
