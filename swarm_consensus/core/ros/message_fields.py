"""
Field validation and JSON conversion for ROS messages, such as goals, results and feedback of any
type.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
import importlib
import math
from numbers import Real
import re
from typing import Any

_FLOATS = ('float', 'double')
_QUOTED_MAX = 60
# As a message names the types of its fields: 'sequence<geometry_msgs/Point32, 4>', 'double[36]'.
_ELEMENT = re.compile(r'sequence<([\w/<>]+)(?:, \d+)?>|([\w/<>]+)\[\d+\]')


def fill(message: Any, given: Mapping[str, Any]) -> None:
    """
    Set message fields from a mapping; nested messages take nested mappings.

    :raises ValueError: a field is unknown or its value is invalid.
    """
    kinds = message.get_fields_and_field_types()
    # By default fields are unchecked, and sending an invalid value aborts the process.
    message._check_fields = True
    for name, value in given.items():
        if name not in kinds:
            raise ValueError(f"there is no field '{name}'; there are: {', '.join(kinds)}")
        try:
            setattr(message, name, _convert_value(kinds[name], value))
            check_text(value)
        except (AssertionError, TypeError, ValueError, OverflowError) as error:
            raise ValueError(f"the field '{name}': {error}") from None


def fit(message: Any) -> None:
    """
    Validate every field of a message, which ROS does not do by default.

    Integers and numpy numbers are accepted for float fields.

    :raises ValueError: a field holds an invalid value that would be corrupted or abort the process
        when sent.
    """
    message._check_fields = True
    for name, kind in message.get_fields_and_field_types().items():
        value = _convert_number(kind, getattr(message, name))
        try:
            setattr(message, name, value)
            check_text(value)
        except (AssertionError, TypeError, ValueError, OverflowError) as error:
            raise ValueError(f"the field '{name}': {error}") from None
        for part in value if isinstance(value, (list, tuple)) else (value,):
            if hasattr(part, 'get_fields_and_field_types'):
                fit(part)


def plain(value: Any) -> Any:
    """Convert a message or field to JSON types; non-finite floats become None."""
    if hasattr(value, 'get_fields_and_field_types'):
        return {name: plain(getattr(value, name)) for name in value.get_fields_and_field_types()}
    if isinstance(value, float):
        return value if math.isfinite(value) else None
    if isinstance(value, (str, bool, int)) or value is None:
        return value
    if hasattr(value, 'tolist'):
        value = value.tolist()
    return [plain(each) for each in value]


def _convert_value(kind: str, value: Any) -> Any:
    element = _ELEMENT.fullmatch(kind)
    if element is not None:
        if isinstance(value, str) or not isinstance(value, Sequence):
            raise ValueError(f'the value must be a list of {element[1] or element[2]}')
        return [_convert_value(element[1] or element[2], each) for each in value]
    if '/' in kind:
        if not isinstance(value, Mapping):
            raise ValueError(f'a {kind} needs a mapping of its fields')
        package, _, name = kind.partition('/')
        message = getattr(importlib.import_module(f'{package}.msg'), name)()
        fill(message, value)
        return message
    return _convert_number(kind, value)


def check_text(value: Any) -> None:
    """Raise ValueError for a string that ROS would truncate (NUL) or reject (surrogates)."""
    for part in value if isinstance(value, (list, tuple)) else (value,):
        if isinstance(part, str):
            if '\0' in part:
                raise ValueError(f'the text {_quoted(part)} has a NUL, which ROS cannot carry')
            utf8(part)


def utf8(text: str) -> bytes:
    """
    Encode a text.

    :raises ValueError: it has a surrogate, which is how Python reads bytes that are not UTF-8.
    """
    try:
        return text.encode()
    except UnicodeEncodeError as error:
        raise ValueError(
            f'the text {_quoted(text)} is not valid Unicode: character {error.start + 1} is the '
            f'surrogate U+{ord(text[error.start]):04X}; was it read in another encoding than UTF-8?'
        ) from None


def _quoted(text: str) -> str:
    return repr(text) if len(text) <= _QUOTED_MAX else f'{text[:_QUOTED_MAX]!r}...'


def _convert_number(kind: str, value: Any) -> Any:
    # Neither JSON nor users distinguish 1 from 1.0.
    if kind in _FLOATS and isinstance(value, Real) and not isinstance(value, bool):
        return float(value)
    return value
