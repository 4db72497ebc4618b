"""
Splits memories and questions into words.

Words may have any length and script; case and accents are ignored. A word can be a phrase of
several tokens, such as `red_box`. In scripts without spaces each character is a token, and a
question looks for pairs of adjacent characters, like the CJK bigram filter of Lucene. This needs no
dictionary.

Robots compare and verify each other's scores, so these rules are part of the wire version.
"""

from __future__ import annotations

from functools import lru_cache
from itertools import pairwise
import re
import unicodedata

# SQLite FTS5 tokenizer for `indexed_text` and for query words. `ascii` keeps all other
# characters in their token; `unicode61` splits at combining marks.
TOKENIZER = 'porter ascii'
WORDS_MAX = 64
# An identifier such as B4 is short, but more specific than the noun next to it.
IDENTIFIER_WEIGHT = 8

_QUOTED = re.compile(r'"([^"]*)"')
# Short English words that occur in most texts, and the endings of contractions.
_STOP_WORDS = frozenset(
    'a am an as at be by do he i if in is it me my of on or so to up us we ll re s t ve'.split()
)
# Capitals mark a name (`IT`, `shelf A`), except a single capital at the start of the text.
_CAPITALS = re.compile(r'\b[A-Z]{2}\b|(?<=\W)[A-HJ-Z]\b')
_IDENTIFIER = re.compile(r'\d[^\W\d]|[^\W\d]\d')
# Optional characters: accents, Hebrew and Arabic vowel marks, tatweel, soft hyphen, joiners and
# variation selectors.
_OPTIONAL = re.compile(
    '[\u0300-\u036f\u0591-\u05bd\u05bf\u05c1\u05c2\u05c7\u064b-\u065f\u0670\u0640\u00ad\u200c\u200d'
    '\u2060\ufe00-\ufe0f\U000e0100-\U000e01ef]'
)
# Han and Hangul, in which a single character can be a word.
_SYLLABLES = '\u3005-\u3007\u3400-\u9fff\uf900-\ufaff\U00020000-\U0003ffff\uac00-\ud7a3'
# Scripts without spaces between words: Han, Hangul, Thai, Lao, Myanmar, Khmer and kana.
_UNSPACED = f'{_SYLLABLES}\u0e00-\u0eff\u1000-\u109f\u1780-\u17ff\u3040-\u30ff\u31f0-\u31ff'
# In folded text, anything that is neither `\w` nor a space is a combining mark.
_SYLLABLE = re.compile(rf'[{_SYLLABLES}][^\w ]*')
_CHARACTER = re.compile(rf'[{_UNSPACED}][^\w ]*')
_RUN = re.compile(rf'(?:{_CHARACTER.pattern})+|[^ {_UNSPACED}]+')


def indexed_text(text: str) -> str:
    """Return a memory's text for the full-text index: folded, with spaces between its tokens."""
    return ' '.join(map(_phrase, _runs(text)))


def required_words(text: str) -> list[str]:
    """Return the quoted words, which a memory must contain; unspaced text must match as a whole."""
    runs = _runs(' '.join(_QUOTED.findall(text)))
    return list(dict.fromkeys(map(_phrase, runs)))[:WORDS_MAX]


def word_shares(text: str) -> dict[str, float]:
    """
    Return the words of a question, the required ones included, each with its share of the score.

    Longer words weigh more. This is less precise than word frequency, but independent of the
    robot's other memories.
    """
    runs = _runs(text)
    ignored = _STOP_WORDS - {each.lower() for each in _CAPITALS.findall(text)}
    words, syllables = required_words(text), []
    for run in [each for each in runs if each not in ignored] or runs:
        words += [' '.join(pair) for pair in pairwise(_CHARACTER.findall(run))] or [run]
        syllables += _SYLLABLE.findall(run)
    weights = {word: _weight(word) for word in list(dict.fromkeys(words + syllables))[:WORDS_MAX]}
    total = sum(weights.values())
    return {word: weight / total for word, weight in weights.items()}


def _runs(text: str) -> list[str]:
    """Split a text into folded words and runs of scripts without spaces."""
    folded = unicodedata.normalize('NFC', ''.join(map(_folded, text)))
    return [run for run in _RUN.findall(folded) if run.strip('_')]


@lru_cache(maxsize=8192)
def _folded(character: str) -> str:
    """Lowercase a character and strip its accents; map word separators to a space."""
    # Symbols are not expanded, or a trademark sign would add `tm` to its word.
    if _is_in_word(character):
        character = unicodedata.normalize('NFKD', character).casefold()
    # Turkish has a dotless i, whose capital is I.
    plain = _OPTIONAL.sub('', character).replace('\u0131', 'i')
    return ''.join(each if _is_in_word(each) else ' ' for each in plain)


def _is_in_word(character: str) -> bool:
    return character == '_' or unicodedata.category(character)[0] in 'LMN'


def _phrase(run: str) -> str:
    return ' '.join(_CHARACTER.findall(run)) or run


def _weight(word: str) -> int:
    length = len(word.replace(' ', ''))
    return max(length, IDENTIFIER_WEIGHT) if _IDENTIFIER.search(word) else length
