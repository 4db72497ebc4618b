"""
Reader and writer for CDR, the ROS serialization format of size-aligned fields.

Used for high-rate messages, where creating message objects would dominate the cost.
"""

from __future__ import annotations

from collections.abc import Sequence
import struct

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.problems import PerceptionError

ENCAPSULATION = b'\0\1\0\0'  # CDR, little endian, no options
# Alignment is relative to the end of the encapsulation.
ORIGIN = len(ENCAPSULATION)
# A sender may pad its message to a multiple of 4 bytes.
TRAILING_MAX = 3
ORDERS = {b'\0\1': '<', b'\0\0': '>'}
# Minimum size of a string: its length field.
_STRING_BYTES_MIN = 4
DOUBLE_BYTES = 8
_LENGTHS = {order: struct.Struct(f'{order}I') for order in '<>'}
_STAMPS = {order: struct.Struct(f'{order}iI') for order in '<>'}
_DOUBLES = {order: np.dtype(f'{order}f8') for order in '<>'}


def read_text(data: bytes, start: int, length: int) -> str:
    """Decode a CDR string; raise ValueError if it is not UTF-8 up to one final NUL."""
    if not length:
        return ''
    end = start + length - 1
    # The generated code would stop at an earlier NUL, and read another string than we do.
    if data.find(0, start, end + 1) != end:
        raise ValueError('a string does not end at its first NUL')
    return data[start:end].decode()


class CdrReader:
    """
    Sequential reader for the fields of a message.

    Truncated data raises struct.error or ValueError before any memory is allocated.

    :ivar at: offset of the next field, before alignment.
    """

    def __init__(self, data: bytes, order: str) -> None:
        self._data = data
        self._order = order
        self.at = ORIGIN

    def numbers(self, code: str, size: int, count: int = 1) -> tuple[float, ...]:
        """Read numbers of one type, given its `struct` code and size."""
        self.at += -(self.at - ORIGIN) % size
        if count * size > len(self._data) - self.at:
            raise ValueError('the message is truncated within a number')
        values = struct.unpack_from(f'{self._order}{count}{code}', self._data, self.at)
        self.at += count * size
        return values

    def skip(self, size: int, count: int) -> None:
        """Pass over numbers of one size."""
        if count:
            self.at += -(self.at - ORIGIN) % size + count * size
        if self.at > len(self._data):
            raise ValueError('the message is truncated within a number')

    def length(self) -> int:
        """Read a length prefix."""
        at = self.at + -(self.at - ORIGIN) % 4
        length: int = _LENGTHS[self._order].unpack_from(self._data, at)[0]
        self.at = at + 4
        return length

    def text(self) -> str:
        """Return a string."""
        length = self.length()
        text = read_text(self._data, self.at, length)
        self.at += length
        return text

    def texts(self) -> list[str]:
        """Return a sequence of strings."""
        count = self.length()
        if count * _STRING_BYTES_MIN > len(self._data) - self.at:
            raise ValueError('the message is truncated within a sequence')
        return [self.text() for _ in range(count)]

    def octets(self) -> memoryview:
        """Return a sequence of uint8, without copying it."""
        size = self.length()
        if size > len(self._data) - self.at:
            raise ValueError('the message is truncated within a sequence')
        self.at += size
        return memoryview(self._data)[self.at - size : self.at]

    def floats(self) -> tuple[float, ...]:
        """Return a sequence of float32."""
        count = self.length()
        return self.numbers('f', 4, count) if count else ()

    def float_array(self) -> NDArray[np.float32]:
        """Return a sequence of float32, without copying it if it has this host's byte order."""
        count = self.length()
        start = self.at
        self.skip(4, count)
        values = np.frombuffer(self._data, f'{self._order}f4', count, start)
        return values.astype(np.float32, copy=False)

    def doubles(self, count: int) -> NDArray[np.float64]:
        """Read `count` consecutive float64 values."""
        self.at += -(self.at - ORIGIN) % DOUBLE_BYTES
        if count * DOUBLE_BYTES > len(self._data) - self.at:
            raise ValueError('the message is truncated within a number')
        values = np.frombuffer(self._data, _DOUBLES[self._order], count, self.at)
        self.at += count * DOUBLE_BYTES
        return values

    def stamp_ns(self) -> int:
        """Read a builtin_interfaces/Time as nanoseconds."""
        at = self.at + -(self.at - ORIGIN) % 4
        seconds, nanoseconds = _STAMPS[self._order].unpack_from(self._data, at)
        self.at = at + 8
        return int(seconds * 1_000_000_000 + nanoseconds)

    def end(self) -> None:
        """Check that the message ends here."""
        if not self.at <= len(self._data) <= self.at + TRAILING_MAX:
            raise ValueError('the message has trailing bytes')


def open_reader(data: bytes) -> CdrReader:
    """Return a reader for a serialized message; raise PerceptionError if it is not CDR."""
    order = ORDERS.get(data[:2])
    if order is None:
        raise PerceptionError('unreadable', 'the message is not encoded as CDR')
    return CdrReader(data, order)


class CdrWriter:
    """Sequential little-endian writer for the fields of a message."""

    def __init__(self) -> None:
        self._data = bytearray(ENCAPSULATION)

    def number(self, code: str, size: int, number: float) -> None:
        """Write a number, given its `struct` code and size."""
        self._align(size)
        self._data += struct.pack(f'<{code}', number)

    def text(self, text: str) -> None:
        """Write a string."""
        data = text.encode()
        self._align(4)
        self._data += _LENGTHS['<'].pack(len(data) + 1) + data + b'\0'

    def texts(self, texts: Sequence[str]) -> None:
        """Write a sequence of strings."""
        self.number('I', 4, len(texts))
        for each in texts:
            self.text(each)

    def doubles(self, numbers: NDArray[np.float64]) -> None:
        """Write consecutive float64 values."""
        self._align(DOUBLE_BYTES)
        self._data += numbers.astype(_DOUBLES['<'], copy=False).tobytes()

    def stamp_ns(self, stamp_ns: int) -> None:
        """Write a builtin_interfaces/Time."""
        seconds, nanoseconds = divmod(stamp_ns, 1_000_000_000)
        self.number('i', 4, seconds)
        self.number('I', 4, nanoseconds)

    def block(self, data: bytes) -> None:
        """Write already serialized fields that start with a 4-byte field."""
        self._align(4)
        self._data += data

    def data(self) -> bytes:
        """Return the whole message."""
        return bytes(self._data)

    def _align(self, size: int) -> None:
        if gap := (ORIGIN - len(self._data)) % size:
            self._data += bytes(gap)
