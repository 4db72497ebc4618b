"""
Detects common typing and copy-paste mistakes in a YAML file that fails to parse.

A parser reports what it expected; these messages say what was found and how to fix it.
"""

from __future__ import annotations

from collections.abc import Sequence
import re

from swarm_consensus.core.settings.problems import Problem

_KEY = r'^\s*(?:- +)?[\w.]+'
# Pairs of pattern and message; {0} is the matched text.
_SLIPS = tuple(
    (re.compile(pattern), said)
    for pattern, said in (
        (r'^\s*<[!/]?[a-zA-Z]', 'the file is a web page, or a part of one; save it as plain text'),
        (r'^\s*(```|~~~)', 'a Markdown code fence from a web page or a chat; delete the line'),
        (r'^(<{7}|={7}|>{7}|\|{7})', '`{0}` is a git conflict marker; resolve the conflict'),
        (r'^\s*([•‣◦·–—−*])\s', 'begins with "{0}"; an item of a list begins with "- "'),
        (r'^[^#"\']*(：)', '"{0}" is not a separator in YAML; write ": "'),
        (
            r'^[^#"\']*(\u3000)',
            'has a wide space, which is not whitespace in YAML; type an ordinary space',
        ),
        (_KEY + r'(\s*=)\s', 'has "{0}" after a key; write ": "'),
        (_KEY + r'(:)[^\s:/\\]', 'has no space after "{0}"; write `key: value`'),
        (
            r'[^\s,;]([,;])\s*(?:#.*)?$',
            'ends with "{0}"; remove it, as YAML has no line terminator',
        ),
    )
)
# Curly quotes from word processors. The closing single quote is omitted, as it is also an
# apostrophe.
_CURLY_FIRST = tuple('\u201c\u201d\u201e\u201f\u2018\u201a\u201b\u00ab\u00bb')
_CURLY_LAST = tuple('\u201c\u201d\u201e\u201f\u00ab\u00bb')
# Commas from East Asian keyboards.
_WIDE_COMMAS = re.compile('[\uff0c\u3001]')


def straight(words: str) -> str:
    """Return a text without its surrounding curly quotes."""
    if not (words.startswith(_CURLY_FIRST) or words.endswith(_CURLY_LAST)):
        return words
    return words.strip(''.join(_CURLY_FIRST) + '\u2019 ')


def mistyped(words: str, listed: bool) -> str:
    """
    Return a message if an unquoted value has punctuation that YAML treats as plain text.

    :param listed: whether it is an item of a bracketed list, where commas are separators.
    """
    if straight(words) != words:
        return f'{words} has curly quotes, which are not quotes in YAML; write "{straight(words)}"'
    if listed and (comma := _WIDE_COMMAS.search(words)):
        return (
            f'{words} has "{comma[0]}", which is not a separator in YAML; write ", ", or '
            f'"{words}" in quotes if it is one item'
        )
    return ''


def slip(lines: Sequence[str], number: int) -> Problem | None:
    """
    Return the likely typing mistake behind a parse error, or None.

    :param lines: lines of the file.
    :param number: 1-based line of the parse error. The mistake may be in the previous line, which
        the parser then treats as continuing.
    """
    before = [n for n, line in enumerate(lines[: number - 1], 1) if line.strip(' ')[:1] not in '#']
    for candidate in (number, *before[-1:]):
        if not 0 < candidate <= len(lines):
            continue
        for pattern, said in _SLIPS:
            if found := pattern.search(lines[candidate - 1]):
                part = (found[1] if found.groups() else '').strip()
                return Problem(candidate, said.format(part))
    return None
