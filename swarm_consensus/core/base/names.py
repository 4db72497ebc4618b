"""Name normalization for restrictive rules."""

from __future__ import annotations

from functools import lru_cache
import unicodedata


# Cached because loading an index folds the same few kinds for every memory.
@lru_cache(maxsize=256)
def folded(name: str) -> str:
    """
    Return a name case-folded and without spaces, punctuation or invisible characters.

    Restrictive rules compare folded names, so that a different spelling cannot bypass them:
    `door_code` also covers `Door code`. Permissive rules compare names exactly.
    """
    plain = unicodedata.normalize('NFKC', unicodedata.normalize('NFKC', name).casefold())
    return ''.join(char for char in plain if unicodedata.category(char)[0] not in 'CPZ')
