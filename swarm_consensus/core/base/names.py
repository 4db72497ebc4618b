"""Name normalization for restrictive rules, and the validation of new names."""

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


def name_refusal(name: str, what: str = 'the name') -> str:
    """Return why a new name would be invisible in a list, or look like another one; or ''."""
    if all(unicodedata.category(char)[0] in 'CZ' for char in name):
        return f'{what} is blank' if name else f'{what} is empty'
    return f'{what} begins or ends with a space' if name != name.strip() else ''
