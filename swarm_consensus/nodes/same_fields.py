"""
Copies fields by name between values, ROS messages and parameters. Needs no ROS.

A caller names only the fields that differ. A field that nobody gives is an error, unless it is one
of a value and has a default.
"""

from __future__ import annotations

from array import array
from collections.abc import Callable, Mapping
from dataclasses import fields, is_dataclass
from enum import IntEnum
from functools import cache, partial
from typing import Any, TypeVar, get_args, get_origin, get_type_hints

T = TypeVar('T')


def to_message(message: T, source: object, /, **others: object) -> T:
    """Set all fields of a message, to `others` or else to those of `source`; return it."""
    for name in message.get_fields_and_field_types():  # type: ignore[attr-defined]
        found = others[name] if name in others else getattr(source, name)
        if isinstance(found, IntEnum):
            found = int(found)
        elif isinstance(found, bytes):
            found = array('B', found)
        elif isinstance(found, tuple):
            found = list(found)
        setattr(message, name, found)
    return message


def from_message(kind: Callable[..., T], message: object, /, **others: object) -> T:
    """
    Return a value with the fields of a message, each in its declared type, and `others`.

    :raises ValueError: a number, such as a status, that this version does not know.
    """
    for name, read in _readers(kind):
        if name not in others and hasattr(message, name):
            others[name] = read(getattr(message, name))
    return kind(**others)


def from_parameters(
    kind: Callable[..., T], values: Mapping[str, Any], prefix: str = '', /, **others: object
) -> T:
    """
    Return settings with the parameters of their names, and `others`.

    The field `tick_ns` takes the parameter `tick`, which is in seconds.

    :param prefix: of the names of the parameters.
    :raises KeyError: there is no parameter for a field.
    """
    for name, read in _readers(kind):
        if name not in others:
            found = values[prefix + name.removesuffix('_ns')]
            others[name] = nanoseconds(found) if name.endswith('_ns') else read(found)
    return kind(**others)


def nanoseconds(seconds: float) -> int:
    """Return a parameter in seconds as whole nanoseconds."""
    return round(seconds * 1e9)


@cache
def _readers(kind: Any) -> tuple[tuple[str, Callable[[Any], object]], ...]:
    hints = get_type_hints(kind)
    return tuple((field.name, _reader(hints[field.name])) for field in fields(kind))


def _reader(hint: Any) -> Callable[[Any], object]:
    if get_origin(hint) is tuple:
        each = _reader(get_args(hint)[0])
        return lambda found: tuple(map(each, found))
    # A number, text, bytes or an enum is made by its type.
    read: Callable[[Any], object] = hint
    return partial(from_message, hint) if isinstance(hint, type) and is_dataclass(hint) else read
