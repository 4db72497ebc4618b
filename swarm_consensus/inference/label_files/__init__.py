"""
Reads label files in the formats in which they are published, and tells their names from labels.

The content decides the format, since JSON and YAML are also published as .txt. In the result, the
index of a label is its class number.
"""

from __future__ import annotations

from collections.abc import Sequence
import json
import os
from pathlib import Path
import re

from swarm_consensus.core.base.typed_text import decode_text, normalize_text
from swarm_consensus.core.settings.swarm_paths import missing
from swarm_consensus.inference.label_files.documents import (
    KEYS,
    labels_in_document,
    parse_literal,
    parse_yaml,
)
from swarm_consensus.inference.label_files.lines import labels_in_lines
from swarm_consensus.inference.label_files.pbtxt import labels_in_map
from swarm_consensus.inference.labels import UNUSED

FILE_BYTES_MAX = 1_000_000
# COCO's `categories` are published in the file of annotations; that of val2017 has 20 MB.
JSON_BYTES_MAX = 25_000_000

_SUFFIXES = ('.txt', '.names', '.labels', '.json', '.yaml', '.yml', '.pbtxt', '.csv')
# The labels of Open Images, such as /m/01g317, are not paths.
_PATH = re.compile(r'(\.|\.\.|~|package:/)/|/(?![mg]/)[^/]+/')
_NO_LABELS = (
    'has no labels; expected a list, a mapping between class numbers and names, or one of the '
    f'keys {", ".join(KEYS)}'
)
# The start of JSON or of a Python literal, but not of a label such as `[UNK]` or `[0, 10)`.
_LITERAL = re.compile(
    r"""\s*(?:\w+ ?= ?)?(?P<start>[\[({]\s*['"]|\[\s*[\[{]|[\[{][ \t]*[\r\n]|\{\s*[0-9]+ ?:)"""
)
_LABEL_MAP = re.compile(r'^[ \t]*item[\s:]*\{', re.MULTILINE)
_YAML_NAMES = re.compile(r'^names ?:(\s|$)', re.MULTILINE)


def looks_like_file(word: str) -> bool:
    """Return whether a word is a path, or has the suffix of a label file."""
    return word.lower().endswith(_SUFFIXES) or bool(_PATH.match(word))


def file_among(words: Sequence[str], directory: Path) -> str:
    """
    Return the word that was given as a label but names a file, or '' if there is none.

    A single word does if it exists or looks like a file. One of several must do both, so that a
    script named `stop` does not invalidate the labels `stop, go`.
    """
    if len(words) == 1:
        return words[0] if looks_like_file(words[0]) or _exists(words[0], directory) else ''
    return next((word for word in words if looks_like_file(word) and _exists(word, directory)), '')


def _exists(word: str, directory: Path) -> bool:
    return os.path.isfile(os.path.expanduser(word) if word[:2] == '~/' else directory / word)


def label_file_text(labels: Sequence[str]) -> str:
    """Return the content of a .txt file that `read_label_file` reads as exactly these labels."""
    lines = '\n'.join(labels) + '\n'
    try:
        is_exact = _labels_in(normalize_text(lines), '.txt') == list(labels)
    except ValueError:
        is_exact = False
    return lines if is_exact else json.dumps(list(labels), indent=0) + '\n'


def read_label_file(path: Path) -> list[str]:
    """
    Return the labels of a file by class number; a number without a label has `UNUSED`.

    :raises ValueError: the file is missing, invalid or ambiguous; the message says why.
    """
    if problem := missing(path):
        raise ValueError(problem)
    suffix = path.suffix.lower()
    bytes_max = JSON_BYTES_MAX if suffix == '.json' else FILE_BYTES_MAX
    with path.open('rb') as file:
        data = file.read(bytes_max + 1)
    if len(data) > bytes_max:
        raise ValueError(f'{path} has more than {bytes_max} bytes, too many for a list of labels')
    text = normalize_text(decode_text(data, path))
    try:
        return _labels_in(text, suffix)
    except ValueError as error:
        raise ValueError(f'{path} {error}') from None


def _labels_in(text: str, suffix: str) -> list[str]:
    """Return the labels of a text; a ValueError has a clause whose subject is the file."""
    if not text.strip():
        raise ValueError('is empty; it must have one label a line')
    literal = _LITERAL.match(text)
    if suffix in ('.yaml', '.yml'):
        labels = labels_in_document(parse_yaml(text))
    elif literal or suffix == '.json':
        labels = labels_in_document(parse_literal(text[literal.start('start') if literal else 0 :]))
    elif suffix == '.pbtxt' or _LABEL_MAP.search(text):
        labels = labels_in_map(text)
    elif _YAML_NAMES.search(text):
        labels = labels_in_document(parse_yaml(text))
    else:
        return labels_in_lines(text)
    if set(labels) <= {UNUSED}:
        raise ValueError(_NO_LABELS)
    return labels
