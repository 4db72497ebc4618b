"""Validation and conversion of caller arguments for message fields."""

from __future__ import annotations

from array import array
from collections.abc import Callable
import json
import re
from typing import Any

from swarm_consensus.core.ros.message_fields import check_text, fit, utf8

_NAMESPACE = re.compile(r'/|(/[A-Za-z_][A-Za-z0-9_]*)+')


def checked_text(text: str) -> str:
    """
    Return a text for a string field.

    :raises ValueError: the key would not arrive intact: ROS truncates strings at NUL and encodes
        them as UTF-8.
    """
    if not (type(text) is str and text.isascii() and '\0' not in text):
        check_text(text)
    return text


def namespace_of(name: str) -> str:
    """
    Return the absolute namespace for the name or the namespace of a robot.

    :raises ValueError: ROS would refuse it, or cut it at a NUL and so reach another robot.
    """
    namespace = f'/{name.strip("/")}'
    if not _NAMESPACE.fullmatch(namespace):
        raise ValueError(
            f'{name!r} is not a valid robot name or namespace; use ASCII letters, digits and `_`, '
            'and do not begin with a digit'
        )
    return namespace


def json_of(value: object) -> str:
    """
    Return a value as JSON for a mission.

    :raises ValueError: a text in it is not valid Unicode, so the mission could not pass it on.
    """
    utf8(json.dumps(value, ensure_ascii=False))
    return json.dumps(value)


def octets(value: bytes | str) -> array[int]:
    """Convert an opaque value to a byte array; strings are encoded as UTF-8."""
    return array('B', utf8(value) if isinstance(value, str) else value)


def as_bytes(value: bytes | str) -> bytes:
    """Convert an opaque value to bytes; strings are encoded as UTF-8."""
    return value if type(value) is bytes else octets(value).tobytes()


def message_builder(given: Any, timeout: float) -> Callable[[float], Any]:
    """
    Return a function that builds a valid message from the remaining time in seconds.

    :param given: the message, or a function that builds it from the remaining time.
    :raises ValueError: a field has an invalid value.
    """

    def make(left: float) -> Any:
        if callable(given):
            message = given(left)
            fit(message)
            return message
        if hasattr(given, 'timeout'):
            given.timeout = float(left)
        return given

    if callable(given):
        make(timeout)
    else:
        if hasattr(given, 'timeout'):
            given.timeout = timeout
        # `fit` also accepts an integer number of seconds.
        fit(given)
    return make
