"""Reads label files, and tells the name of one from a label."""

from __future__ import annotations

from collections.abc import Sequence
import json
import os
from pathlib import Path

from swarm_consensus.core.base.typed_text import decode_text, normalize_text
from swarm_consensus.core.settings.swarm_paths import missing
from swarm_consensus.inference.labels import config_labels, labels_of

FILE_BYTES_MAX = 1_000_000
_SUFFIXES = ('.txt', '.names', '.labels', '.json', '.yaml', '.yml', '.pbtxt', '.csv')
_PATH_PREFIXES = ('/', './', '../', '~/', 'package://')


def file_among(words: Sequence[str], directory: Path) -> str:
    """
    Return the word that was given as a label but names a file, or '' if there is none.

    A single word does if the file exists or the word looks like a path. One of several must also
    have the suffix of a label file, so that a script named `stop` does not invalidate `stop, go`.
    """
    for word in words:
        exists = os.path.isfile(directory / os.path.expanduser(word))
        has_suffix = word.lower().endswith(_SUFFIXES)
        if exists and has_suffix:
            return word
        if len(words) == 1 and (exists or has_suffix or word.startswith(_PATH_PREFIXES)):
            return word
    return ''


def label_file_text(labels: Sequence[str]) -> str:
    """Return the content of a .txt file with these labels."""
    return '\n'.join(labels) + '\n'


def read_label_file(path: Path) -> list[str]:
    """
    Return the labels of a text file with one label per line, or of a `.json` file.

    :raises ValueError: the file is missing or invalid; the message says why.
    """
    if problem := missing(path):
        raise ValueError(problem)
    if path.stat().st_size > FILE_BYTES_MAX:
        raise ValueError(
            f'{path} has more than {FILE_BYTES_MAX} bytes, too many for a list of labels'
        )
    text = normalize_text(decode_text(path.read_bytes(), path))
    if path.suffix.lower() == '.json':
        return _json_labels(path, text)
    labels = [line.strip() for line in text.rstrip().splitlines()]
    if not labels:
        raise ValueError(f'{path} is empty; it must have one label a line')
    if '' in labels:
        raise ValueError(f'line {labels.index("") + 1} of {path} is empty; each is a label')
    return labels


def _json_labels(path: Path, text: str) -> list[str]:
    try:
        content = json.loads(text)
    except (ValueError, RecursionError) as error:
        raise ValueError(f'{path} is invalid JSON: {error}') from None
    labels = labels_of(content) or (config_labels(content) if isinstance(content, dict) else ())
    if not labels:
        raise ValueError(
            f'{path} has no labels; expected a list, a mapping from 0, 1, ... to names, '
            '`id2label` or `label_names`'
        )
    return list(labels)
