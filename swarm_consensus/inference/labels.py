"""Label lists: numbering, duplicates, background classes and class selection."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
import difflib
import re
from typing import Any

from swarm_consensus.inference.errors import ModelError

# Label of a class number that the model does not use.
UNUSED = 'N/A'
CLASSES_MAX = 100_000
# Only bounds the work on a file; a node has a lower limit.
_CHARACTERS_MAX = 1000
_BACKGROUND = re.compile(r'_*(background|bg|no[ _-]?object)_*|n/a|\?\?\?', re.IGNORECASE)
NOT_A_LABEL = 'which is not a label of the model'
_SHOWN_MAX = 10


def config_labels(config: Mapping[str, Any]) -> tuple[str, ...]:
    """Return the labels in a config.json of transformers or timm."""
    return labels_of(config.get('id2label')) or labels_of(config.get('label_names'))


def labels_of(names: Any) -> tuple[str, ...]:
    """Return `parse_labels` of a model's optional metadata; () if it holds no valid labels."""
    try:
        return parse_labels(names)
    except ValueError:
        return ()


def parse_labels(names: Any) -> tuple[str, ...]:
    """
    Return the labels of a list, or of a mapping from class numbers to names; () for other values.

    :raises ValueError: as `by_number`.
    """
    if isinstance(names, dict):
        return by_number(names.items())
    if not isinstance(names, (list, tuple)):
        return ()
    return by_number(_numbered(position, entry) for position, entry in enumerate(names))


def _numbered(position: int, entry: Any) -> tuple[Any, Any]:
    """Return the class number and the name of an entry of a list."""
    match entry:
        case {'id': number, 'name': name}:  # a category of COCO
            return number, name
        case [int(number), name]:
            return number, name
    return position, entry


def by_number(entries: Iterable[tuple[Any, Any]]) -> tuple[str, ...]:
    """
    Return the names of (class number, name) pairs in order, with `UNUSED` in the gaps.

    :raises ValueError: an entry is invalid; the message is a clause whose subject is their source.
    """
    labels: dict[int, str] = {}
    for key, name in entries:
        number = class_number(key)
        if number is None or number >= CLASSES_MAX:
            raise ValueError(
                f'has {_shown(key)} as a class number, which must be from 0 to {CLASSES_MAX - 1}'
            )
        if number in labels:
            raise ValueError(f'has class {number} twice')
        labels[number] = _label(number, name)
    return tuple(labels.get(number, UNUSED) for number in range(max(labels, default=-1) + 1))


def class_number(key: Any) -> int | None:
    """Return a whole number from 0, which may be given as text; None for other values."""
    if isinstance(key, str) and re.fullmatch('[0-9]{1,9}', key):
        return int(key)
    return key if type(key) is int and key >= 0 else None


def _label(number: int, name: Any) -> str:
    # ImageNet's imagenet_class_index.json has pairs of WordNet id and name.
    if isinstance(name, (list, tuple)) and name and isinstance(name[-1], str):
        name = name[-1]
    if name is None or name == '':
        return UNUSED
    if not isinstance(name, (str, int, float)):
        raise ValueError(f'has {_shown(name)} as the name of class {number}')
    label = str(name)
    if len(label) > _CHARACTERS_MAX:
        raise ValueError(f'has a name of {len(label)} characters for class {number}')
    if re.search('[\ud800-\udfff]', label):
        raise ValueError(f'has an unpaired surrogate in the name of class {number}')
    return label


def _shown(item: Any) -> str:
    # The text of a collection has no bound if it comes from YAML's aliases.
    return f'{item!r:.40}' if isinstance(item, (str, int, float)) else f'a {type(item).__name__}'


def distinct(labels: Sequence[str]) -> list[str]:
    """Append the class number to each repeated label: ImageNet has `crane` and `crane (517)`."""
    first: dict[str, int] = {}
    return [
        label if first.setdefault(label, number) == number else f'{label} ({number})'
        for number, label in enumerate(labels)
    ]


def background_classes(labels: Sequence[str]) -> tuple[int, ...]:
    """Return the classes of a detector whose label means that there is no object."""
    return tuple(
        number
        for number, label in enumerate(labels)
        # In other positions `none` is a real class, such as a head without a helmet.
        if _BACKGROUND.fullmatch(label) or (number == 0 and label.lower() == 'none')
    )


def published_classes(labels: Sequence[str], wanted: Sequence[str]) -> list[int]:
    """
    Return the classes that a detector publishes.

    :param wanted: the `classes` parameter; empty means all except the background.
    :raises ModelError: a wanted name is not the label of an object class.
    """
    background = background_classes(labels)
    objects = {n: label for n, label in enumerate(labels) if n not in background}
    if not objects:
        raise ModelError(f'all labels ({abridged(labels)}) mean background: name an object class')
    for name in wanted:
        if name not in objects.values():
            raise ModelError(f'classes has {name!r}, {why_not_a_label(name, labels, objects)}')
    return [number for number, label in objects.items() if not wanted or label in wanted]


def why_not_a_label(name: str, labels: Sequence[str], objects: Mapping[int, str]) -> str:
    """Return a clause on why a name is none of the `objects` among the labels, with a hint."""
    if name in labels:
        return 'which is a background class and is never published: remove it'
    if name.isdecimal() and int(name) in objects:
        return f'but takes labels, not class numbers; did you mean {objects[int(name)]!r}?'
    by_lower = {label.lower(): label for label in objects.values()}
    near = [label for label in by_lower if name.lower() in (label, *label.split())]
    near += difflib.get_close_matches(name.lower(), by_lower, 1, 0.6)
    if near:
        return f'{NOT_A_LABEL}; did you mean {by_lower[near[0]]!r}?'
    return f'{NOT_A_LABEL}; its labels are {abridged([*objects.values()])}'


def abridged(labels: Sequence[str]) -> str:
    """Format the first few labels and the number of remaining ones."""
    more = len(labels) - _SHOWN_MAX
    return ', '.join(labels[:_SHOWN_MAX]) + (f' and {more} more' if more > 0 else '')
