"""
Deserialization of requests from stations.

The generated code allocates a sequence before it reads the elements. Kilted allows one element for
each remaining byte, which makes gigabytes of a large request, and Jazzy has no bound. So the bytes
are first checked against the fields of the type, without allocating anything.
"""

from __future__ import annotations

from importlib import import_module
import re
import struct
from typing import Any

from rclpy.impl.implementation_singleton import rclpy_implementation
from rclpy.serialization import deserialize_message

from swarm_consensus.core.ros.cdr import ORDERS, CdrReader

# Strings and nested messages in one request. Each costs some microseconds of the executor.
ELEMENTS_MAX = 20_000

# The type of a field as a message names it: `sequence<string>`, `uint8[16]`, `a_msgs/Pose`.
_FIELD = re.compile(r'(sequence<)?([\w/]+)(?:\[(\d+)\])?')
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
        raise ValueError('the data is not CDR')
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
        # A message without fields is serialized as one byte.
        for field in kind.get_fields_and_field_types().values() or ('uint8',):
            match = _FIELD.match(field)
            assert match is not None
            is_sequence, element, size = match.groups()
            self._values(kind, element, self._reader.length() if is_sequence else int(size or 1))

    def _values(self, owner: type, element: str, count: int) -> None:
        if element in _SIZES:
            self._reader.skip(_SIZES[element], count)
            return
        self._elements += count
        if self._elements > ELEMENTS_MAX:
            raise ValueError(f'the data has more than {ELEMENTS_MAX} strings and nested messages')
        if element == 'string':
            for _ in range(count):
                self._reader.text()
            return
        package, _, name = element.partition('/')
        # The goal of an action is defined in the module of its request.
        module = owner.__module__ if name.endswith('_Goal') else f'{package}.msg'
        nested = getattr(import_module(module), name)
        for _ in range(count):
            self.message(nested)
