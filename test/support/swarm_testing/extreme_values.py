"""Put extreme and non-finite values into a valid ROS message of any type."""

from __future__ import annotations

from array import array
from collections.abc import Sequence
from copy import deepcopy
from importlib import import_module
import math
from random import Random
import struct
from typing import Any

import numpy as np
from rclpy.serialization import serialize_message
from rosidl_parser.definition import (
    AbstractGenericString,
    AbstractNestedType,
    Array,
    NamespacedType,
)

# Some values overflow only when squared or converted to millimetres or nanoseconds.
MAGNITUDES = {
    'float': (0.0, 1e-45, 1e-30, 1e-9, 1.0, 1e3, 1e7, 1e12, 1e19, 3.4e38, math.inf, math.nan),
    'double': (
        *(0.0, 5e-324, 1e-160, 1e-9, 1.0, 1e3, 1e7, 1e9, 1e12, 1e19, 1e39, 1e100, 1e154),
        *(1e308, math.inf, math.nan),
    ),
}
# The placeholder in a string is replaced with invalid UTF-8 after serialization.
PLACEHOLDER, INVALID_UTF8 = '#invalid#', b'\xff\xfe\xc3(\xed\xa0\x80\xf0\x9f'
TEXTS = (
    *('', ' ', '/', '//a/', '../..', '%s {0} {', 'a\nb\x1b[2J', 'nan', '-1', '9' * 5_000),
    *('x' * 257, '\U0001f916' * 256, 'x' * 70_000, PLACEHOLDER),
)
ITEMS_MANY, NUMBERS_MANY = 600, 70_000


class Mutator:
    """
    Message mutator; a given seed makes the same changes to messages of the same shape.

    :param words: valid strings such as frame names and encodings, to be put in the wrong place.
    :ivar changes: the changes made so far, for failure reports.
    """

    def __init__(self, seed: int, words: Sequence[str]) -> None:
        self._random = Random(seed)
        self._words = words
        self.changes: list[str] = []

    def mutate(self, message: Any) -> bytes:
        """Change a few fields of a message, and return it serialized."""
        for _ in range(self._random.choice((1, 1, 1, 2, 2, 3, 6))):
            self._change(message, '')
        return serialize_message(message).replace(PLACEHOLDER.encode(), INVALID_UTF8)

    def _change(self, message: Any, path: str) -> None:
        fields = _fields(message)
        if all(getattr(kind, 'typename', '') == 'double' for _, kind in fields) and (
            self._random.random() < 0.3
        ):
            # Set all components of a vector or quaternion.
            number = self._random.choice((0.0, self._float('double')))
            for name, _ in fields:
                setattr(message, name, number)
            self.changes.append(f'{path} = all {number}')
        elif fields:
            weights = [_weight(getattr(message, name)) for name, _ in fields]
            ((name, kind),) = self._random.choices(fields, weights)
            setattr(message, name, self._value(kind, getattr(message, name), f'{path}.{name}'))

    def _value(self, kind: Any, old: Any, path: str) -> Any:
        if isinstance(kind, NamespacedType):
            self._change(old, path)
            return old
        if isinstance(kind, AbstractNestedType):
            return self._sequence(kind, old, path)
        new = self._scalar(kind, old)
        self.changes.append(f'{path} = {new!r:.40}')
        return new

    def _scalar(self, kind: Any, old: Any) -> Any:
        choice = self._random.choice
        if isinstance(kind, AbstractGenericString):
            text = choice(choice((TEXTS, self._words, (f'{old}/{choice(TEXTS)}',))))
            return text[: getattr(kind, 'maximum_size', None)]
        if kind.typename in MAGNITUDES:
            return self._float(kind.typename)
        if kind.typename == 'boolean':
            return not old
        if kind.typename == 'octet':
            return bytes([choice((0, 1, 2, 3, 255))])
        limits, old = np.iinfo(kind.typename), int(old)
        near = (old + 1, old - 1, old + 10, old - 10, old * 2, old // 2)
        number = choice((0, 1, -1, limits.min, limits.max, limits.max // 2 + 1, *near))
        return min(max(number, limits.min), limits.max)

    def _float(self, typename: str) -> float:
        return self._random.choice(MAGNITUDES[typename]) * self._random.choice((1.0, 1.0, -1.0))

    def _sequence(self, kind: Any, old: Any, path: str) -> Any:
        items = old.tolist() if isinstance(old, array | np.ndarray) else list(old)
        item_kind, random = kind.value_type, self._random
        is_message = isinstance(item_kind, NamespacedType)
        items = items or [_default(item_kind)]
        how = random.random()
        if how < 0.25 and not isinstance(kind, Array):
            many = NUMBERS_MANY if isinstance(old, array) else ITEMS_MANY
            many = getattr(kind, 'maximum_size', many)
            count = random.choice((0, 0, 1, len(items) - 1, len(items) + 1, many))
            self.changes.append(f'{path} has {count} items')
            count = min(count, getattr(kind, 'maximum_size', count))
            if isinstance(old, array):
                return (array(old.typecode, items) * (count // len(items) + 1))[:count]
            items = [items[place % len(items)] for place in range(count)]
            # Copy the items so that a later change affects only one of them.
            return [deepcopy(each) for each in items] if is_message and count < many else items
        if getattr(item_kind, 'typename', '') == 'uint8':
            return self._bytes(bytes(items), path)
        if how < 0.5 and not is_message:
            return [self._value(item_kind, items[0], f'{path}[:]')] * min(len(items), 2_000)
        place = random.randrange(len(items))
        if len(items) in (9, 36) and how < 0.8:
            # Pick an element on the diagonal of a matrix.
            side = math.isqrt(len(items))
            place = random.randrange(side) * (side + 1)
        items[place] = self._value(item_kind, items[place], f'{path}[{place}]')
        return items

    def _bytes(self, data: bytes, path: str) -> array:
        """Overwrite a part of a buffer, which may hold pixels, points or the header of a file."""
        random = self._random
        pattern = random.choice((struct.pack('<f', self._float('float')), random.randbytes(4)))
        start = random.randrange(min(len(data), random.choice((1, 48, len(data)))))
        size = min(random.choice((1, 4, len(data))), len(data) - start)
        self.changes.append(f'{path}[{start}:{start + size}] = {pattern.hex()}...')
        fill = (pattern * (size // 4 + 2))[start % 4 :][:size]
        return array('B', data[:start] + fill + data[start + size :])


def message_class(name: str) -> type:
    """Return the class for a name such as std_msgs/msg/Bool, also for the messages of actions."""
    *modules, last = name.split('/')
    action, _, part = last.partition('_')
    found = getattr(import_module('.'.join(modules)), action)
    return getattr(found.Impl, part, None) or getattr(found, part) if part else found


def _fields(message: Any) -> list[tuple[str, Any]]:
    return list(zip(message.get_fields_and_field_types(), message.SLOT_TYPES, strict=True))


def _weight(value: Any) -> float:
    """Return a field's selection weight, which grows with its number of nested fields."""
    if isinstance(value, list) and value:
        return 1.0 + _weight(value[0])
    if hasattr(value, 'SLOT_TYPES'):
        return max(1.0, sum(_weight(getattr(value, name)) for name, _ in _fields(value)) ** 0.8)
    return 3.0 if isinstance(value, array | np.ndarray) else 1.0


def _default(kind: Any) -> Any:
    if isinstance(kind, NamespacedType):
        return message_class('/'.join(kind.namespaced_name()))()
    if isinstance(kind, AbstractGenericString):
        return ''
    return {'float': 0.0, 'double': 0.0, 'boolean': False, 'octet': b'\0'}.get(kind.typename, 0)
