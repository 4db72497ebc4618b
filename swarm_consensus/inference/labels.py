"""Label lists: numbering, duplicates, background classes and class selection."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
import difflib
import re
from typing import Any

from swarm_consensus.inference.errors import ModelError

# Label of a class number that the model does not use.
UNUSED = 'N/A'
_BACKGROUND = re.compile(r'_*(background|bg|no[ _-]?object)_*|n/a|\?\?\?', re.IGNORECASE)
NOT_A_LABEL = 'which is not a label of the model'
_SHOWN_MAX = 10


def config_labels(config: Mapping[str, Any]) -> tuple[str, ...]:
    """Return the labels in a config.json of transformers or timm."""
    return labels_of(config.get('id2label')) or labels_of(config.get('label_names'))


def labels_of(names: Any) -> tuple[str, ...]:
    """Return the labels of a list, or of a mapping from 0, 1, ... to names; () for other values."""
    if isinstance(names, dict):
        numbered = {str(number): name for number, name in names.items()}
        wanted = [str(number) for number in range(len(numbered))]
        names = [numbered[number] for number in wanted] if set(wanted) == set(numbered) else ()
    if not isinstance(names, (list, tuple)):
        return ()
    # ImageNet's imagenet_class_index.json has pairs of WordNet id and name.
    return tuple(str(name[-1] if isinstance(name, list) and name else name) for name in names)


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
