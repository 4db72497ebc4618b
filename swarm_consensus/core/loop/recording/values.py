"""
Converts runtime values to and from msgpack-compatible data, with types stored by name.

Recordings are untrusted, so only types reachable from the runtime's own declarations are ever
instantiated.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import fields, is_dataclass
from enum import Enum
from typing import Any, get_args, get_type_hints

_TYPE = '='
_FIELDS = 'f'
_SET = 'frozenset'


class ValueFormError(ValueError):
    """A value cannot be serialized or deserialized; the message gives the details."""


def _reachable_types(roots: Iterable[Any]) -> dict[str, type]:
    found: dict[str, type] = {}
    edge = list(roots)
    while edge:
        hint = edge.pop()
        edge += get_args(hint)
        if not isinstance(hint, type) or found.get(hint.__name__) is hint:
            continue
        if issubclass(hint, Enum) or is_dataclass(hint):
            if found.setdefault(hint.__name__, hint) is not hint:
                raise TypeError(f'two recorded types are named {hint.__name__}')
            edge += get_type_hints(hint).values() if is_dataclass(hint) else ()
    return found


def fields_of(data: Any, name: str) -> Any:
    """Return the fields of a serialized value if its type has this name, and otherwise None."""
    # The first releases put the module before the name.
    if isinstance(data, dict) and str(data.get(_TYPE)).rpartition(':')[2] == name:
        return data.get(_FIELDS)
    return None


class Values:
    """
    Serializer for the root types and all types reachable through their fields.

    :param roots: types and unions of types.
    :ivar types: the known types. A recording stores the class name, so a class may move freely.
    """

    def __init__(self, *roots: Any) -> None:
        self.types = _reachable_types(roots)

    def serialize(self, value: Any) -> Any:
        """
        Return a value as plain data.

        :raises ValueFormError: if the value is or contains an unknown type.
        """
        cls = type(value)
        if value is None or cls in (bool, int, float, str, bytes):
            return value
        if cls in (tuple, list):
            return [self.serialize(item) for item in value]
        if cls is frozenset:
            return {_TYPE: _SET, _FIELDS: [self.serialize(item) for item in sorted(value)]}
        if self.types.get(cls.__name__) is not cls:
            raise ValueFormError(f'{cls.__name__} cannot be serialized in a recording')
        if isinstance(value, Enum):
            return {_TYPE: cls.__name__, _FIELDS: value.value}
        return {
            _TYPE: cls.__name__,
            _FIELDS: [self.serialize(getattr(value, field.name)) for field in fields(value)],
        }

    def deserialize(self, data: Any) -> Any:
        """
        Deserialize a value from plain data; sequences become tuples.

        :raises ValueFormError: if the data is invalid.
        """
        if isinstance(data, list):
            return tuple([self.deserialize(item) for item in data])
        if not isinstance(data, dict):
            return data
        if data.keys() != {_TYPE, _FIELDS}:
            raise ValueFormError(f'the fields {sorted(map(str, data))} match no known type')
        name = data[_TYPE]
        content = data[_FIELDS]
        if name == _SET:
            return frozenset(self.deserialize(content))
        cls = self.types.get(str(name))
        if cls is None:
            raise ValueFormError(f'{name} is not a known type')
        try:
            if issubclass(cls, Enum):
                return cls(content)
            return cls(*[self.deserialize(item) for item in content])
        except (TypeError, ValueError) as error:
            raise ValueFormError(f'{name}: {error}') from None
