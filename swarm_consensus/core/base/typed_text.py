"""
Decoding of hand-edited text and removal of invisible characters.

Pure functions, shared by all packages that read files typed or copied by hand.
"""

from __future__ import annotations

import codecs

# Meaningless zero-width characters left by web pages, chats and editors. Excludes the two joiners,
# which affect how words and emoji are rendered.
INVISIBLE = (
    '\u00ad\u200b\u200e\u200f\u202a\u202b\u202c\u202d\u202e\u2060\u2066\u2067\u2068\u2069\ufeff'
)
# Spaces inserted by word processors and web pages, which YAML treats as letters. Excludes the East
# Asian full-width space, which is valid in names.
SPACES = '\u00a0\u2000\u2001\u2002\u2003\u2004\u2005\u2006\u2007\u2008\u2009\u200a\u202f\u205f'

_PLAIN = str.maketrans({**dict.fromkeys(SPACES, ' '), **dict.fromkeys(INVISIBLE, '')})


def decode_text(data: bytes) -> str:
    """
    Decode a file as UTF-8, or as UTF-16 as saved by some Windows editors and shells.

    :raises UnicodeDecodeError: if the data is in neither encoding.
    """
    if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return data.decode('utf-16')
    # Without a BOM, use the first character, which is ASCII in all files that we read.
    first = data[:2]
    if len(first) == 2 and first.count(0) == 1:
        return data.decode('utf-16-be' if first[0] == 0 else 'utf-16-le')
    return data.decode('utf-8-sig')


def normalize_text(text: str) -> str:
    """Normalize spaces and remove invisible characters, preserving line breaks."""
    return text.translate(_PLAIN)
