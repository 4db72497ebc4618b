"""
Converts runtime values to and from msgpack-compatible data, with types stored by name.

Recordings are untrusted, so only types reachable from the runtime's own declarations are ever
instantiated. Outputs are never instantiated, and keep the names of their fields for other releases.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable
from dataclasses import fields, is_dataclass
from enum import Enum
from functools import cache
import re
from typing import Any, get_args, get_type_hints

_TYPE = '='
_FIELDS = 'f'
_SET = 'frozenset'
# Matches a string literal, which is left unchanged, or an Enum member with its name.
_STRING_OR_MEMBER = re.compile(r"""'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|<\w+\.(\w+): \d+>""")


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


def serialize_output(value: Any) -> Any:
    """Return an output as plain data, without the fields that are declared with `repr=False`."""
    cls = type(value)
    if value is None or cls in (bool, float, bytes) or (cls is int and value.bit_length() < 64):
        return value
    if cls is str:
        # A path may have surrogates, which msgpack cannot encode.
        return value.encode(errors='backslashreplace').decode()
    if isinstance(value, Enum):
        return value.name
    if isinstance(value, tuple | list | dict):
        return list(map(serialize_output, value.items() if isinstance(value, dict) else value))
    if not is_dataclass(cls):
        return repr(value)
    content = {name: serialize_output(getattr(value, name)) for name in _recorded_fields(cls)}
    return {_TYPE: cls.__name__, _FIELDS: content}


@cache
def _recorded_fields(cls: Any) -> list[str]:
    return [field.name for field in fields(cls) if field.repr]


def output_text(data: Any) -> str:
    """Format a serialized output like a `repr`."""
    if isinstance(data, list):
        return f'({", ".join(map(output_text, data))})'
    if isinstance(data, dict) and isinstance(content := data.get(_FIELDS), dict):
        arguments = ', '.join(f'{name}={output_text(item)}' for name, item in content.items())
        return f'{data.get(_TYPE)}({arguments})'
    return repr(data)


def parse_output_text(text: str) -> Any:
    """
    Serialize an output that releases up to 0.6.0 recorded as its `repr`.

    Only nested values, Enum members and constants are read; any other field becomes None.
    """

    def serialize(node: ast.expr) -> Any:
        if isinstance(node, ast.Call):
            content = {keyword.arg: serialize(keyword.value) for keyword in node.keywords}
            return {_TYPE: ast.unparse(node.func), _FIELDS: content}
        return node.value if isinstance(node, ast.Constant) else None

    text = _STRING_OR_MEMBER.sub(lambda found: repr(found[1]) if found[1] else found[0], text)
    try:
        return serialize(ast.parse(text, mode='eval').body)
    # The parser reports excessive nesting as a MemoryError.
    except (SyntaxError, MemoryError) as error:
        raise ValueFormError(f'an output cannot be read: {error}') from None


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
