"""
JSON output for users and other programs: valid per RFC 8259 and safe for a terminal.

`json.dumps` writes `NaN` and `Infinity`, which other parsers reject. Here they are `null`.
Characters that are not printable are written as JSON escapes, so the output needs no further
escaping. Data that robots store, hash or send to each other have their own encoders.
"""

from __future__ import annotations

import base64
from functools import partial
import json
import re
from typing import Any

# Strings are matched too, so that NaN and Infinity inside them are left unchanged.
_NOT_FINITE = re.compile(r'("[^"\\]*(?:\\.[^"\\]*)*")|-?Infinity|NaN')
_NOT_ASCII = re.compile(r'[^\x00-~]')


def json_text(value: object, *, indent: int | None = None, bytes_as_base64: bool = False) -> str:
    """
    Return a value as JSON, in one line unless `indent` is given.

    :param value: plain data, ROS messages, arrays and bytes, nested in any way.
    :param bytes_as_base64: write bytes and arrays of uint8 as base64. By default bytes are decoded
        as UTF-8, with U+FFFD where they are invalid, and arrays are lists of numbers.
    :raises TypeError: the value contains another type.
    """
    convert = partial(_convert, bytes_as_base64=bytes_as_base64)
    text = _finite(json.dumps(value, ensure_ascii=False, indent=indent, default=convert))
    return text if text.isprintable() else _NOT_ASCII.sub(_printable, text)


def valid_json(data: bytes) -> bytes:
    """Return the output of `json.dumps`, such as a stored record, with `null` for NaN and inf."""
    # Latin-1 maps each byte to one character, so all other bytes stay as they are.
    return _finite(data.decode('latin-1')).encode('latin-1')


def _finite(text: str) -> str:
    if 'NaN' not in text and 'Infinity' not in text:
        return text
    return _NOT_FINITE.sub(lambda found: found[1] or 'null', text)


def _printable(found: re.Match[str]) -> str:
    char = found[0]
    if '\ud800' <= char <= '\udfff':
        # Many parsers reject a lone surrogate, even as an escape.
        return '\ufffd'
    return char if char.isprintable() else json.dumps(char)[1:-1]


def _convert(value: Any, bytes_as_base64: bool) -> object:
    """Convert a type that the json module does not support to plain data."""
    if hasattr(value, 'get_fields_and_field_types'):
        return {
            name: _field(getattr(value, name), kind, bytes_as_base64)
            for name, kind in value.get_fields_and_field_types().items()
        }
    if isinstance(value, bytes | bytearray):
        if bytes_as_base64:
            return base64.b64encode(value).decode()
        return value.decode(errors='replace')
    if hasattr(value, 'tolist'):
        # Arrays of the standard library, and arrays and scalars of numpy.
        return value.tolist()
    raise TypeError(f'{type(value).__name__} cannot be written as JSON')


def _field(value: Any, kind: str, bytes_as_base64: bool) -> object:
    if bytes_as_base64 and re.match(r'sequence<(uint8|octet)\b|(uint8|octet)\[', kind):
        # rclpy gives an array of octets as a list of single bytes.
        return b''.join(value) if 'octet' in kind and isinstance(value, list) else bytes(value)
    return value
