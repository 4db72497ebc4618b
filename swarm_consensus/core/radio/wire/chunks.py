"""
Multiplexing of calls into one ordered sequence of chunks (docs/wire.md, "Calls").

Stations send the chunks in frames, and the local channel sends them over a socket. A *unit* is the
opening of a call, an item or an end. Units are cut into fragments, which fill the chunks.
"""

from __future__ import annotations

from collections import Counter, deque
from dataclasses import dataclass
from enum import IntEnum
import struct

from swarm_consensus.core.base.calls import REASON_CHARACTERS_MAX, CallStatus
from swarm_consensus.core.base.values import value
from swarm_consensus.core.radio.wire.errors import MalformedError

CHUNK_BYTES_MAX = 8_192
# Endpoint and the robot's clock, in front of a payload.
OPENING = struct.Struct('>QQ')
# A queued unit counts as this much larger, so that the bound in bytes also covers empty items.
UNIT_OVERHEAD_BYTES = 128
_NUMBER = struct.Struct('>Q')
# Call, kind, bytes in later fragments, length.
_HEAD = struct.Struct('>QBIH')


class UnitKind(IntEnum):
    """The meaning of a unit."""

    OPEN = 0
    ITEM = 1
    END = 2


# Indexing is several times faster than calling the enum.
_KINDS = tuple(UnitKind)


@value
class UnitFragment:
    """
    A part of a unit. An end is never cut.

    :param rest: bytes of the unit in later fragments.
    """

    call: int
    kind: UnitKind
    rest: int
    data: bytes


def end_unit(status: CallStatus, reason: str) -> bytes:
    """Return the unit that ends a call; a long reason is cut."""
    return bytes((status,)) + reason.encode(errors='replace')[:REASON_CHARACTERS_MAX]


def read_end(unit: bytes) -> tuple[CallStatus, str]:
    """
    Return the status and the reason of an end.

    :raises MalformedError: the status is missing or unknown.
    """
    if not unit or unit[0] >= len(CallStatus):
        raise MalformedError('the end of a call has no valid status')
    return CallStatus(unit[0]), unit[1:].decode(errors='replace')


def read_chunk(chunk: bytes, number: int) -> list[UnitFragment]:
    """
    Return the fragments of the chunk that is expected to have this number.

    :raises MalformedError: the chunk is invalid, or an earlier one is missing.
    """
    if chunk[: _NUMBER.size] != _NUMBER.pack(number):
        raise MalformedError(f'chunk {number} is missing')
    fragments = []
    start = _NUMBER.size
    while start < len(chunk):
        if start + _HEAD.size > len(chunk):
            raise MalformedError('a chunk ends within the header of a fragment')
        call, kind, rest, length = _HEAD.unpack_from(chunk, start)
        start += _HEAD.size + length
        if start > len(chunk) or kind >= len(_KINDS) or (kind == UnitKind.END and rest):
            raise MalformedError('a fragment is invalid')
        fragments.append(UnitFragment(call, _KINDS[kind], rest, chunk[start - length : start]))
    return fragments


@dataclass(slots=True, eq=False)
class _Unit:
    kind: UnitKind
    data: bytes
    slot: str
    sent: int = 0


class UnitQueue:
    """
    The units that wait for one lane.

    :param in_order: send the calls one after another. By default they take turns in filling a
        chunk, so a small response does not wait for the end of an image.
    :ivar bytes: size of all waiting units, with UNIT_OVERHEAD_BYTES each.
    :ivar backlog: the same for each call that has waiting units.
    """

    def __init__(self, *, in_order: bool = False) -> None:
        self._in_order = in_order
        self.bytes = 0
        self.backlog: Counter[int] = Counter()
        # Round-robin order: the first call is served next.
        self._calls: dict[int, deque[_Unit]] = {}
        self._slots: dict[tuple[int, str], _Unit] = {}
        self._chunks = 0

    def __len__(self) -> int:
        return len(self._calls)

    def put(self, call: int, kind: UnitKind, data: bytes, slot: str = '') -> None:
        """Queue a unit; with a slot, it replaces the unit of that slot unless that has begun."""
        units = self._calls.setdefault(call, deque())
        unit = _Unit(kind, data, slot)
        if slot:
            if (older := self._slots.get((call, slot))) is not None:
                units.remove(older)
                self._count(call, older, -1)
            self._slots[call, slot] = unit
        units.append(unit)
        self._count(call, unit, 1)

    def is_unsent(self, call: int) -> bool:
        """Return whether no byte of a call's opening has left."""
        units = self._calls.get(call)
        return units is not None and units[0].kind is UnitKind.OPEN and not units[0].sent

    def drop(self, call: int) -> None:
        """Discard the waiting units of a call; only its end may follow."""
        for unit in self._calls.pop(call, ()):
            self._slots.pop((call, unit.slot), None)
        self.bytes -= self.backlog.pop(call, 0)

    def clear(self) -> None:
        """Discard all waiting units."""
        for call in tuple(self._calls):
            self.drop(call)

    def take_chunk(self, size: int) -> bytes:
        """Remove and return the next chunk, of at most `size` bytes."""
        chunk = bytearray(_NUMBER.pack(self._chunks))
        self._chunks += 1
        while self._calls:
            call = next(iter(self._calls))
            units = self._calls[call]
            before = len(chunk)
            while units and self._write(call, units[0], chunk, size):
                self._count(call, units.popleft(), -1)
            if units:
                if len(chunk) > before and not self._in_order:
                    self._calls[call] = self._calls.pop(call)
                break
            del self._calls[call]
            self.backlog.pop(call)
        return bytes(chunk)

    def _write(self, call: int, unit: _Unit, chunk: bytearray, size: int) -> bool:
        """Append as much of a unit as fits, and return whether that was the last of it."""
        room = size - len(chunk) - _HEAD.size
        if room < (len(unit.data) if unit.kind is UnitKind.END else 1):
            return False
        if unit.slot and not unit.sent:
            self._slots.pop((call, unit.slot), None)
        data = unit.data[unit.sent : unit.sent + room]
        unit.sent += len(data)
        chunk += _HEAD.pack(call, unit.kind, len(unit.data) - unit.sent, len(data)) + data
        return unit.sent == len(unit.data)

    def _count(self, call: int, unit: _Unit, sign: int) -> None:
        size = sign * (len(unit.data) + UNIT_OVERHEAD_BYTES)
        self.bytes += size
        self.backlog[call] = self.backlog.get(call, 0) + size


class UnitAssembler:
    """
    The incomplete units of one lane, at most one for each call.

    :ivar bytes: the size that they will have when complete.
    """

    def __init__(self) -> None:
        self.bytes = 0
        self._units: dict[int, tuple[bytearray, int]] = {}

    def add(self, fragment: UnitFragment) -> bytes | None:
        """
        Return the unit that a fragment completes, or None.

        :raises MalformedError: the fragments of a unit disagree about its size.
        """
        rest = len(fragment.data) + fragment.rest
        if fragment.call not in self._units:
            if not fragment.rest:
                return fragment.data
            self._units[fragment.call] = bytearray(), rest
            self.bytes += rest
        data, size = self._units[fragment.call]
        if len(data) + rest != size:
            raise MalformedError('the fragments of a message disagree about its size')
        data += fragment.data
        if fragment.rest:
            return None
        self.drop(fragment.call)
        return bytes(data)

    def drop(self, call: int) -> None:
        """Discard the incomplete unit of a call."""
        if call in self._units:
            self.bytes -= self._units.pop(call)[1]
