"""
Deserialization of requests from stations.

The generated code allocates a sequence before it reads the elements. Kilted allows one element for
each remaining byte, which makes gigabytes of a large request, and Jazzy has no bound. So the bytes
are first checked against the fields of the type, without allocating anything.
"""

from __future__ import annotations

from importlib import import_module
import struct
from typing import Any

from rclpy.impl.implementation_singleton import rclpy_implementation
from rclpy.serialization import deserialize_message
from rosidl_parser.definition import (
    AbstractNestedType,
    AbstractString,
    Array,
    BasicType,
    NamespacedType,
)

from swarm_consensus.core.ros.cdr import ORDERS, CdrReader

# Strings and nested messages in one request. Each costs some microseconds of the executor.
ELEMENTS_MAX = 20_000

_SIZES = {
    **dict.fromkeys(('boolean', 'octet', 'char', 'int8', 'uint8'), 1),
    **dict.fromkeys(('int16', 'uint16'), 2),
    **dict.fromkeys(('int32', 'uint32', 'float'), 4),
    **dict.fromkeys(('int64', 'uint64', 'double'), 8),
}


def read_request(kind: type, data: bytes) -> Any:
    """
    Deserialize a message.

    :raises ValueError: the bytes are not such a message, or it has too many elements.
    """
    order = ORDERS.get(data[:2])
    if order is None:
        raise ValueError('it is not CDR')
    reader = CdrReader(data, order)
    try:
        _Walk(reader).message(kind)
        reader.end()
        return deserialize_message(data, kind)
    except (struct.error, rclpy_implementation.RMWError):
        raise ValueError('a field is missing or invalid') from None


class _Walk:
    """Moves a reader over the fields of a message."""

    def __init__(self, reader: CdrReader) -> None:
        self._reader = reader
        self._elements = 0

    def message(self, kind: Any) -> None:
        for field in kind.SLOT_TYPES:
            if not isinstance(field, AbstractNestedType):
                self._values(kind, field, 1)
            elif isinstance(field, Array):
                self._values(kind, field.value_type, field.size)
            else:
                self._values(kind, field.value_type, self._reader.length())

    def _values(self, owner: type, kind: Any, count: int) -> None:
        if isinstance(kind, BasicType):
            self._reader.skip(_SIZES[kind.typename], count)
            return
        self._elements += count
        if self._elements > ELEMENTS_MAX:
            raise ValueError(f'it has more than {ELEMENTS_MAX} strings and nested messages')
        if isinstance(kind, AbstractString):
            for _ in range(count):
                if '\0' in self._reader.text():
                    raise ValueError('a string contains a NUL')
            return
        assert isinstance(kind, NamespacedType), 'no offered request has a wide string'
        # The package of an action does not export its goal.
        module = owner.__module__ if 'action' in kind.namespaces else '.'.join(kind.namespaces)
        nested = getattr(import_module(module), kind.name)
        for _ in range(count):
            self.message(nested)
