"""
Converts runtime values to and from msgpack-compatible data, with types stored by name.

Recordings are untrusted, so only types reachable from the runtime's own declarations are ever
instantiated.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import fields, is_dataclass
from enum import Enum
from types import MappingProxyType
from typing import Any, get_args, get_type_hints

_TYPE = '='
_FIELDS = 'f'
_SET = 'frozenset'
_PACKAGE = 'swarm_consensus.'


class ValueFormError(ValueError):
    """A value cannot be serialized or deserialized; the message gives the details."""


def name_of(cls: type) -> str:
    """Return the name of a type in recordings."""
    return f'{cls.__module__.removeprefix(_PACKAGE)}:{cls.__qualname__}'


def _reachable(roots: Iterable[Any]) -> dict[str, type]:
    found: dict[str, type] = {}
    edge = list(roots)
    while edge:
        hint = edge.pop()
        edge += get_args(hint)
        if not isinstance(hint, type) or name_of(hint) in found:
            continue
        if issubclass(hint, Enum):
            found[name_of(hint)] = hint
        elif is_dataclass(hint):
            found[name_of(hint)] = hint
            edge += get_type_hints(hint, include_extras=False).values()
    return found


class Values:
    """
    Serializer for the root types and all types reachable through their fields.

    :param roots: types and unions of types.
    :param former: maps type names in earlier recordings to the current names.
    :param former_packages: maps package names in earlier recordings to the current names.
    """

    def __init__(
        self,
        *roots: Any,
        former: Mapping[str, str] = MappingProxyType({}),
        former_packages: Mapping[str, str] = MappingProxyType({}),
    ) -> None:
        self._types = _reachable(roots)
        moved = {
            before + name.removeprefix(now): name
            for before, now in former_packages.items()
            for name in self._types
            if name.startswith(now + '.')
        }
        self._former: Mapping[str, str] = {**former, **moved}

    def plain(self, value: Any) -> Any:
        """
        Return a value as plain data.

        :raises ValueFormError: if the value is or contains an unknown type.
        """
        cls = type(value)
        if value is None or cls in (bool, int, float, str, bytes):
            return value
        if cls in (tuple, list):
            return [self.plain(each) for each in value]
        if cls is frozenset:
            return {_TYPE: _SET, _FIELDS: [self.plain(each) for each in sorted(value)]}
        if self._types.get(name_of(cls)) is not cls:
            raise ValueFormError(f'{name_of(cls)} has no form in a recording')
        if isinstance(value, Enum):
            return {_TYPE: name_of(cls), _FIELDS: value.value}
        return {
            _TYPE: name_of(cls),
            _FIELDS: [self.plain(getattr(value, field.name)) for field in fields(value)],
        }

    def value(self, data: Any) -> Any:
        """
        Deserialize a value from plain data; sequences become tuples.

        :raises ValueFormError: if the data is invalid.
        """
        if isinstance(data, list):
            return tuple([self.value(each) for each in data])
        if not isinstance(data, dict):
            return data
        if data.keys() != {_TYPE, _FIELDS}:
            raise ValueFormError(f'the fields {sorted(map(str, data))} are those of no value')
        name, content = data[_TYPE], data[_FIELDS]
        if name == _SET:
            return frozenset(self.value(content))
        cls = self._types.get(self._former.get(name, name))
        if cls is None:
            raise ValueFormError(f'{name} is no type of a recording; another version made it')
        try:
            if issubclass(cls, Enum):
                return cls(content)
            return cls(*[self.value(each) for each in content])
        except (TypeError, ValueError) as error:
            raise ValueFormError(f'{name}: {error}') from None
