"""Seeded texts from Unicode ranges that programs tend to truncate, alter or fail on."""

from __future__ import annotations

from random import Random

# Ranges of code points, both ends included.
_CARRIED = {
    'control': ((0x01, 0x1F), (0x7F, 0x9F), (0x1B, 0x1B), (0x0A, 0x0A)),
    'bidi': ((0x200B, 0x200F), (0x202A, 0x202E), (0x2066, 0x2069), (0x5D0, 0x5EA)),
    'combining': ((0x300, 0x36F), (0x93E, 0x94D), (0xFE00, 0xFE0F)),
    'astral': ((0x1F300, 0x1FAFF), (0x10000, 0x10FFFF), (0x10FFFF, 0x10FFFF)),
    'changed by normalization': ((0x2126, 0x212B), (0xFB00, 0xFB06), (0x130, 0x131)),
    'not a character': ((0xFEFF, 0xFEFF), (0xFFFD, 0xFFFF), (0xE000, 0xF8FF)),
    'punctuation': ((0x21, 0x2E), (0x3A, 0x40), (0x5B, 0x5E), (0x7B, 0x7D)),
}
_SPACES = ' \t\n\u00a0\u2003\u2028\u3000'


def _character(random: Random, kind: str) -> str:
    return chr(random.randint(*random.choice(_CARRIED[kind])))


def mixed_text(random: Random) -> str:
    """Return valid Unicode with a character of each kind, between spaces."""
    parts = [_character(random, kind) for kind in _CARRIED]
    random.shuffle(parts)
    return f'{random.choice(_SPACES)}e{"".join(parts)}{random.choice(_SPACES)}'


def blank_texts(random: Random) -> list[str]:
    """Return an empty text and a whitespace-only text."""
    return ['', ''.join(random.choices(_SPACES, k=random.randint(1, 4)))]


def invalid_texts(random: Random) -> list[str]:
    """Return texts that a ROS string cannot carry: with a NUL, and with a lone surrogate."""
    characters = ('\0', chr(random.randint(0xD800, 0xDFFF)))
    return [f'a{random.getrandbits(32)}{each}b' for each in characters]


def is_invalid(text: str) -> bool:
    """Return whether a text has a NUL or a surrogate."""
    return any(each == '\0' or '\ud800' <= each <= '\udfff' for each in text)


def texts(random: Random) -> list[str]:
    """Return one text per kind; these may pass checks that reject the mixed text."""
    single = [
        f'e{"".join(_character(random, kind) for _ in range(3))}{random.getrandbits(16)}'
        for kind in _CARRIED
    ]
    return [*blank_texts(random), *single, mixed_text(random), *invalid_texts(random)]
