"""Instances of any message or command, built from its type hints, so that no kind lacks a seed."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import MISSING, fields, is_dataclass
from enum import Enum
from random import Random
from types import NoneType, UnionType
from typing import Annotated, Any, Union, get_args, get_origin, get_type_hints

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.radio.wire.codec import Codec

_ATTEMPTS = 60
_SUBJECT_FIELDS = ('subject', 'topic')


def examples(codec: Codec[Any], cls: type, count: int) -> list[bytes]:
    """Return up to `count` different encoded instances of a class; the same in each run."""
    random, found = Random(cls.__name__), dict[bytes, None]()
    for _ in range(_ATTEMPTS):
        # A class may have rules beyond its type hints.
        with suppress(ValueError):
            found[codec.encode(_example(cls, '', Bounds(), random))] = None
        if len(found) == count:
            break
    return list(found)


def _example(hint: Any, name: str, bounds: Bounds, random: Random) -> Any:
    origin, arms = get_origin(hint), get_args(hint)
    if origin is Annotated:
        marks = [mark for mark in arms if isinstance(mark, Bounds)]
        return _example(arms[0], name, marks[-1] if marks else bounds, random)
    if origin in (Union, UnionType):
        # Some commands have many optional fields, of which only one may be set.
        empty = NoneType in arms and random.random() < 0.6
        return None if empty else _example(random.choice(arms), name, bounds, random)
    if origin is tuple:
        items = arms[:1] * random.choice((1, 1, 2)) if arms[-1] is Ellipsis else arms
        return tuple(_example(each, name, Bounds(), random) for each in items)
    if isinstance(hint, type) and is_dataclass(hint):
        hints = get_type_hints(hint, include_extras=True)
        # Defaults are likely to be consistent with each other.
        share = random.choice((0.1, 1.0))
        names = [f.name for f in fields(hint) if f.default is MISSING or random.random() < share]
        return hint(**{each: _example(hints[each], each, Bounds(), random) for each in names})
    if issubclass(hint, Enum):
        return random.choice(list(hint))
    if hint in (int, float):
        return hint(max(bounds.minimum or 0, random.choice((0, 1, 1))))
    if hint is str:
        return random.choice(('agreed', 'relay')) if name in _SUBJECT_FIELDS else 'r2'
    if hint is bytes:
        # A small bound is usually the exact size of a hash, key or signature.
        size = bounds.length_max or 1
        return bytes(size if size <= 64 else 1)
    return random.random() < 0.5 if hint is bool else None
