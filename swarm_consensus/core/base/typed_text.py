"""
Decoding of hand-edited text and removal of invisible characters.

Pure functions, shared by all packages that read files typed or copied by hand.
"""

from __future__ import annotations

# Meaningless zero-width characters left by web pages, chats and editors. Excludes the two joiners,
# which affect how words and emoji are rendered.
INVISIBLE = (
    '\u00ad\u200b\u200e\u200f\u202a\u202b\u202c\u202d\u202e\u2060\u2066\u2067\u2068\u2069\ufeff'
)
# Spaces inserted by word processors and web pages, which YAML treats as letters. Excludes the East
# Asian full-width space, which is valid in names.
SPACES = '\u00a0\u2000\u2001\u2002\u2003\u2004\u2005\u2006\u2007\u2008\u2009\u200a\u202f\u205f'

_PLAIN = str.maketrans({**dict.fromkeys(SPACES, ' '), **dict.fromkeys(INVISIBLE, '')})

NOT_UTF8 = 'not UTF-8 text; save the file as UTF-8'


class NotUtf8Error(ValueError):
    """A user's file has another encoding, or is not text."""

    def __init__(self, file: object, line: int) -> None:
        super().__init__(f'{file}:{line}: {NOT_UTF8}')
        self.line = line


def decode_text(data: bytes, file: object) -> str:
    """Decode a user's file as UTF-8, with or without a BOM; `file` names it in a NotUtf8Error."""
    try:
        text = data.decode('utf-8-sig')
    except UnicodeDecodeError as error:
        raise NotUtf8Error(file, error.object.count(b'\n', 0, error.start) + 1) from None
    # UTF-16 without a BOM can be valid UTF-8, with a NUL beside each letter.
    if '\0' in text:
        raise NotUtf8Error(file, text.count('\n', 0, text.index('\0')) + 1)
    return text


def normalize_text(text: str) -> str:
    """Normalize spaces and remove invisible characters, preserving line breaks."""
    return text.translate(_PLAIN)
