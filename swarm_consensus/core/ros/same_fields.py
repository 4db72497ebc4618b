"""
Copies fields by name between values and ROS messages. Needs no ROS.

The caller passes only the fields that differ. A missing field is an error, unless it belongs to a
value class and has a default.
"""

from __future__ import annotations

from array import array
from collections.abc import Callable
from dataclasses import fields, is_dataclass
from enum import IntEnum
from functools import cache, partial
from typing import Any, TypeVar, get_args, get_origin, get_type_hints

T = TypeVar('T')


def to_message(message: T, source: object, /, **others: object) -> T:
    """Set each message field from `others`, or else from `source`; return the message."""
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


def fields_of(message: Any) -> dict[str, Any]:
    """Return the fields of a message by name."""
    return {name: getattr(message, name) for name in message.get_fields_and_field_types()}


def from_message(kind: Callable[..., T], message: object, /, **others: object) -> T:
    """
    Build a value from `others` and a message's fields, converted to their types.

    :raises ValueError: an enum number, such as a status, is unknown to this version.
    """
    for name, read in _readers(kind):
        if name not in others and hasattr(message, name):
            others[name] = read(getattr(message, name))
    return kind(**others)


@cache
def _readers(kind: Any) -> tuple[tuple[str, Callable[[Any], object]], ...]:
    hints = get_type_hints(kind)
    return tuple((field.name, _reader(hints[field.name])) for field in fields(kind))


def _reader(hint: Any) -> Callable[[Any], object]:
    if get_origin(hint) is tuple:
        each = _reader(get_args(hint)[0])
        return lambda found: tuple(map(each, found))
    # Numbers, strings, bytes and enums are converted by calling their type.
    read: Callable[[Any], object] = hint
    return partial(from_message, hint) if isinstance(hint, type) and is_dataclass(hint) else read
