"""
Label files with one class on each line: plain, numbered, or with WordNet ids.

A number before a name is either a class number (`0 person`) or part of the label (`30 km/h`). The
whole file decides which, and a file that allows both readings is refused.
"""

from __future__ import annotations

from collections.abc import Sequence
import re

from swarm_consensus.core.base.values import value
from swarm_consensus.inference.labels import background_classes, by_number

# A digit directly after `:` or `,` continues a time or a decimal number, such as 10:30 or 1,5.
_NUMBERED = re.compile(
    r"""
    (?P<quote>"?) (?P<number>[0-9]{1,9}) (?P=quote)
    (?:
        (?P<column>[ ]?[:,;=](?:\s+|(?![0-9])) | [ ]?\t\s* | [ ]\s+)
        | [.)][ ] | [ ]-[ ] | [ ]
    )
    (?P<name>\S.*)
    """,
    re.VERBOSE,
)
_QUOTED = re.compile(r"""(['"])(.*)\1""")
_WORDNET_ID = re.compile(r'\An[0-9]{8}[\s,:]+(?=\S)')
# ImageNet repeats 2 of its 1000 names; a list of quantities repeats its unit on most lines.
_REPEATED_SHARE_MAX = 0.1
# COCO uses 80 of its 90 class numbers.
_USED_SHARE_MIN = 0.5
_AS_TEXT = 'If the numbers are part of the labels, write the labels as a JSON list'


@value
class _Line:
    """
    A line that begins with a number.

    :param is_column: whether the separator is one that no quantity has, such as a colon or a tab.
    """

    number: int
    name: str
    is_column: bool


def labels_in_lines(text: str) -> list[str]:
    """
    Return the labels of a text that is not empty.

    :raises ValueError: with a clause whose subject is the file.
    """
    lines = [line.strip() for line in text.rstrip().splitlines()]
    labels = _numbered_labels(lines) or lines
    if '' in labels:
        raise ValueError(f'has nothing in line {labels.index("") + 1}; each line is a label')
    return [_WORDNET_ID.sub('', label) for label in labels]


def _numbered_labels(lines: Sequence[str]) -> list[str]:
    """Return the labels by their class numbers, or [] if the lines are plain labels."""
    parsed = {position: _parse(line) for position, line in enumerate(lines, 1) if line}
    numbered = [line for line in parsed.values() if line]
    if 2 * len(numbered) <= len(parsed):
        return []
    numbers = [line.number for line in numbered]
    has_columns = all(line.is_column for line in numbered)
    if not has_columns and _are_quantities(numbered):
        return []
    if len(numbered) < len(parsed):
        # As in `empty`, `1 person`, `2 people`.
        if not has_columns and 0 not in numbers:
            return []
        position = next(position for position, line in parsed.items() if not line)
        raise ValueError(
            f'has numbered lines, but line {position} is not a number and a name: correct or '
            f'remove it. {_AS_TEXT}'
        )
    if min(numbers) > 1:
        raise ValueError(f'has numbered lines, but no class 0 or 1: add it. {_AS_TEXT}')
    if not has_columns and (numbers != sorted(numbers) or _are_sparse(numbers)):
        raise ValueError(
            'has lines that begin with numbers, which are out of order or far apart. If they are '
            f'class numbers, put a colon after each, as in `0: person`. {_AS_TEXT}'
        )
    return list(by_number((line.number, line.name) for line in numbered))


def _parse(line: str) -> _Line | None:
    found = _NUMBERED.fullmatch(line)
    if found is None:
        return None
    # Spreadsheets, and the lines of a Python dict, add quotes and a final comma.
    name = found['name'].rstrip(',;')
    quoted = _QUOTED.fullmatch(name)
    return _Line(int(found['number']), quoted[2] if quoted else name, bool(found['column']))


def _are_quantities(lines: Sequence[_Line]) -> bool:
    """Return whether the numbers belong to the labels, as in `1 star`, `2 stars` or `0 to 10`."""
    numbers = [line.number for line in lines]
    names = [line.name for line in lines]
    if min(numbers) > 1 or len(set(numbers)) < len(numbers):
        return True
    if _are_sparse(numbers) and re.search('[0-9]', ''.join(names)):
        return True
    unused = set(background_classes(names))
    # The singular of a unit counts as a repetition, but the names `a` and `as` do not.
    units = [re.sub(r'(?<=\w{3})s$', '', name) for n, name in enumerate(names) if n not in unused]
    return len(units) - len(set(units)) > _REPEATED_SHARE_MAX * len(units)


def _are_sparse(numbers: Sequence[int]) -> bool:
    return len(numbers) < _USED_SHARE_MIN * (max(numbers) + 1)
