"""
The data types, which interpret the live writes under a key.

Every type is a set of writes, each identified by its dot, in an observed-remove map (state.py). A
write replaces those that it has seen. Concurrent writes coexist, and each type interprets them as
follows:

- REGISTER, last writer wins: the concurrent write with the latest timestamp (clock.py).
- MULTI, multi-value register: all concurrent values.
- GROW_SET: elements can be added but not removed individually.
- ADD_SET, add-wins set (OR-set): a removal affects only the additions it has seen, so a concurrent
  addition survives.
- COUNTER, PN-counter: one write per writer, with the sums of its increments and decrements.

A robot may write under a new name in each boot. It therefore replaces its settled writes of a
counter with one *total*, whose element is a level: the sum of all that the robot has counted under
names below that level. Only a robot's highest total counts, and it hides the writes that it covers.
So the value is right if a removal is late, or if an old copy of the disk writes a total again.

A counter also stores its newest requests as hidden REQUEST writes, whose element is the request ID
and whose value is the amount added. Two partitioned robots that receive the same request both count
it. When they reconnect, the one whose name sorts later reverts its increment.

A nested map is a common key prefix: `robots/r1/battery` is in the map `robots/r1/`, and removing
that map removes everything seen below it.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import IntEnum
import struct

KEY_CHARACTERS_MAX = 256
ITEM_BYTES_MAX = 1024
VALUE_BYTES_MAX = 1 << 20
COUNT_MAX = 2**62

_SUMS = struct.Struct('>QQ')
SUMS_BYTES = _SUMS.size
LEVEL_BYTES = 8


class SharedKind(IntEnum):
    """The type of a value in the shared state; a key may hold one of each."""

    REGISTER = 1
    MULTI = 2
    GROW_SET = 3
    ADD_SET = 4
    COUNTER = 5


SETS = frozenset({SharedKind.GROW_SET, SharedKind.ADD_SET})
REQUEST = 6

# Key, kind, set element (or empty), writer, sequence, register timestamp (or 0), and register value
# or counter sums (or empty). On the wire, the writer is a table index.
Write = tuple[str, int, bytes, str, int, int, bytes]


def is_well_formed(key: str, kind: int, item: bytes, time: int, value: bytes) -> bool:
    """Return whether the bounds-checked fields of a write are consistent."""
    if not key:
        return False
    if kind == SharedKind.REGISTER:
        return not item
    if time:
        return False
    if kind in (SharedKind.COUNTER, REQUEST):
        if len(value) != SUMS_BYTES or max(_SUMS.unpack(value)) > COUNT_MAX:
            return False
        return bool(item) if kind == REQUEST else len(item) in (0, LEVEL_BYTES)
    return not item if kind == SharedKind.MULTI else not value


def pack_sums(up: int, down: int) -> bytes:
    """Return the value of a counter's write; both sums are in 0..COUNT_MAX."""
    return _SUMS.pack(up, down)


def unpack_sums(value: bytes) -> tuple[int, int]:
    """Return the sums of the increments and of the decrements."""
    up, down = _SUMS.unpack(value)
    return up, down


def winner(writes: Iterable[Write]) -> Write:
    """Return the winning write of a last-writer-wins register; the dot breaks ties."""
    return max(writes, key=lambda write: (write[5], write[3], write[4]))


def newest_of_each(writes: Iterable[Write]) -> list[Write]:
    """
    Return each writer's newest write in a slot.

    A replica always replaces its previous write in a slot, but both stay live if that removal was
    lost with the robot's disk.
    """
    newest: dict[str, Write] = {}
    for write in writes:
        other = newest.get(write[3])
        if other is None or other[4] < write[4]:
            newest[write[3]] = write
    return list(newest.values())


def values_of(writes: Iterable[Write]) -> tuple[bytes, ...]:
    """Return the distinct values of a multi-value register, sorted."""
    return tuple(sorted({write[6] for write in newest_of_each(writes)}))


def items_of(writes: Iterable[Write]) -> tuple[bytes, ...]:
    """Return the elements of a set, sorted."""
    return tuple(sorted({write[2] for write in writes}))
