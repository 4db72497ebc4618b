"""Reads JSON as ordinary programs write it: with a byte order mark, `null` if unset, and 3.0."""

from __future__ import annotations

from functools import cache
from typing import Any

import msgspec
from msgspec import inspect

_type_info = cache(inspect.type_info)


def decode_body(content: bytes, kind: Any) -> Any:
    """Return a body as a type; raise UnicodeError or the errors of `msgspec.json.decode`."""
    given = msgspec.json.decode(content.decode('utf-8-sig') or '{}')
    return msgspec.convert(_normalized(given, _type_info(kind)), kind)


def _normalized(given: Any, kind: inspect.Type) -> Any:
    """Return a value without the unset fields of its type. A user's own JSON stays as it is."""
    if isinstance(kind, inspect.Metadata):
        return _normalized(given, kind.type)
    if isinstance(kind, inspect.UnionType):
        for member in kind.types:
            given = _normalized(given, member)
    elif isinstance(kind, inspect.IntType) and isinstance(given, float) and given.is_integer():
        return int(given)
    elif isinstance(kind, inspect.StructType) and isinstance(given, dict):
        types = {field.encode_name: field.type for field in kind.fields}
        # An unknown field stays an error, even if it is null.
        return {
            name: _normalized(item, types[name]) if name in types else item
            for name, item in given.items()
            if item is not None or name not in types
        }
    return given
