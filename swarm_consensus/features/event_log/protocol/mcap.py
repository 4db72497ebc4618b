"""
Encoding of the MCAP records that make up a segment.

The format is at https://mcap.dev/spec. Numbers are little-endian; each record is its opcode, the
length of its content, and the content.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from enum import IntEnum
import struct
import zlib

from swarm_consensus.features.event_log.protocol.records import (
    QOS_KEY,
    Channel,
    join_qos,
    split_qos,
)

MAGIC = b'\x89MCAP0\r\n'
# Channel IDs have 16 bits.
CHANNELS_MAX = 60_000
# Foxglove accepts only this kind of schema for JSON.
_ANY_JSON = ('jsonschema', b'{"type": "object", "properties": {}}')


class Opcode(IntEnum):
    """MCAP record types; those from 0x80 on are private to this package."""

    HEADER = 0x01
    FOOTER = 0x02
    SCHEMA = 0x03
    CHANNEL = 0x04
    MESSAGE = 0x05
    CHUNK = 0x06
    MESSAGE_INDEX = 0x07
    CHUNK_INDEX = 0x08
    STATISTICS = 0x0B
    METADATA = 0x0C
    METADATA_INDEX = 0x0D
    SUMMARY_OFFSET = 0x0E
    DATA_END = 0x0F
    CONTENTS = 0x80
    ORIGIN = 0x81


PREFIX = struct.Struct('<BQ')
_LENGTH = struct.Struct('<I')
_DEFINITION = struct.Struct('<HH')
_SUMMARY_OFFSET = struct.Struct('<BQQ')
_PLACE = struct.Struct('<QQ')
_FOOTER = struct.Struct('<BQQQ')
_TAIL_BYTES = _FOOTER.size + _LENGTH.size + len(MAGIC)


def record(opcode: Opcode, content: bytes) -> bytes:
    """Encode an MCAP record."""
    return PREFIX.pack(opcode, len(content)) + content


def text(written: str) -> bytes:
    """Encode a length-prefixed string."""
    encoded = written.encode()
    return _LENGTH.pack(len(encoded)) + encoded


def _texts(pairs: Mapping[str, str]) -> bytes:
    content = b''.join(text(key) + text(each) for key, each in pairs.items())
    return _LENGTH.pack(len(content)) + content


def header(profile: str) -> bytes:
    """Return the magic bytes and header of a file."""
    return MAGIC + record(Opcode.HEADER, text(profile) + text('swarm_consensus'))


def metadata(name: str, pairs: Mapping[str, str]) -> bytes:
    """Encode human-readable metadata, which `mcap info` and Foxglove display."""
    return record(Opcode.METADATA, text(name) + _texts(pairs))


def metadata_index(data: bytes) -> bytes:
    """Return the index of the metadata after a file's header, or b'' if there is none."""
    fields = FieldReader(data, len(MAGIC) + 1, len(data))
    try:
        fields.bytes(fields.number(8))
        at, opcode, size, name = fields.at, fields.number(1), fields.number(8), fields.text()
    except ValueError:
        return b''  # no checksum covers these records
    if opcode != Opcode.METADATA or size > len(data):
        return b''
    return record(Opcode.METADATA_INDEX, _PLACE.pack(at, PREFIX.size + size) + text(name))


def schema(number: int, channel: Channel) -> bytes:
    """
    Encode a channel's schema, using the channel's ID as the schema ID.

    rosbag2 cannot open a file with a schemaless channel. An untyped channel therefore gets an
    unnamed schema, which every release of this package reads as untyped.
    """
    encoding, data = channel.schema_encoding, join_qos(channel)
    if channel.encoding == 'json' and not channel.schema_name:
        encoding, data = _ANY_JSON
    content = struct.pack('<H', number) + text(channel.schema_name) + text(encoding)
    return record(Opcode.SCHEMA, content + _LENGTH.pack(len(data)) + data)


def channel(number: int, described: Channel) -> bytes:
    """Encode a channel record."""
    texts = text(described.topic) + text(described.encoding)
    notes = _texts({QOS_KEY: described.qos} if described.qos else {})
    return record(Opcode.CHANNEL, _DEFINITION.pack(number, number) + texts + notes)


class Definitions:
    """
    The channels of a segment, collected while reading its records.

    :ivar channels: channels by ID.
    """

    def __init__(self) -> None:
        self._schemas: dict[int, tuple[str, str, bytes, str]] = {}
        self.channels: dict[int, Channel] = {}

    def read(self, data: bytes, at: int, end: int) -> int:
        """
        Read the schemas and channels starting at `at`; return their end position.

        :raises ValueError: a record is invalid.
        """
        while at + PREFIX.size <= end and data[at] in (Opcode.SCHEMA, Opcode.CHANNEL):
            opcode, size = PREFIX.unpack_from(data, at)
            at += PREFIX.size
            fields = FieldReader(data, at, min(end, at + size))
            number = fields.number(2)
            if opcode == Opcode.SCHEMA:
                name, encoding = fields.text(), fields.text()
                content = fields.bytes(fields.number(4))
                if name:
                    self._schemas[number] = (name, encoding, *split_qos(content))
            else:
                found = self._schemas.get(fields.number(2), ('', '', b'', ''))
                self.channels[number] = Channel(fields.text(), fields.text(), *found)
            at += size
        return at


class FieldReader:
    """
    Reader for the fields of a record; raises ValueError if one is invalid or passes `end`.

    :ivar at: position of the next field.
    """

    def __init__(self, data: bytes, at: int, end: int) -> None:
        self._data = data
        self._end = end
        self.at = at

    def bytes(self, size: int) -> bytes:
        """Read raw bytes."""
        self.at += size
        if self.at > self._end:
            raise ValueError('a field is longer than its record')
        return self._data[self.at - size : self.at]

    def number(self, size: int) -> int:
        """Read an unsigned integer of `size` bytes."""
        return int.from_bytes(self.bytes(size), 'little')

    def text(self, size: int = 4) -> str:
        """Read a string whose length prefix has `size` bytes."""
        return self.bytes(self.number(size)).decode()


def data_end() -> bytes:
    """Return the record that follows the last chunk."""
    return record(Opcode.DATA_END, bytes(4))


def ending(summary: Iterable[tuple[Opcode, bytes]], at: int) -> bytes:
    """
    Return a file's trailer, starting with the data end record.

    :param summary: groups of records, one per opcode.
    :param at: file position at which the trailer starts.
    """
    start = at + len(data_end())
    groups, offsets, place = [], [], start
    for opcode, group in summary:
        if group:
            offset = _SUMMARY_OFFSET.pack(opcode, place, len(group))
            offsets.append(record(Opcode.SUMMARY_OFFSET, offset))
            groups.append(group)
            place += len(group)
    body = b''.join(groups + offsets)
    footer = _FOOTER.pack(Opcode.FOOTER, 20, start if body else 0, place if body else 0)
    checksum = zlib.crc32(footer, zlib.crc32(body)) if body else 0
    return data_end() + body + footer + _LENGTH.pack(checksum) + MAGIC


def read_summary(read: Callable[[int, int], bytes], size: int) -> bytes:
    """
    Return a file's index, or b'' if it is missing or corrupt.

    :param read: returns some bytes of the file, given their position and number.
    """
    at = size - _TAIL_BYTES
    tail = read(at, _TAIL_BYTES) if at >= 0 else b''
    if len(tail) < _TAIL_BYTES or not tail.endswith(MAGIC):
        return b''
    opcode, _, start, _ = _FOOTER.unpack_from(tail)
    (checksum,) = _LENGTH.unpack_from(tail, _FOOTER.size)
    if opcode != Opcode.FOOTER or not 0 < start <= at:
        return b''
    summary = read(start, at - start)
    return summary if zlib.crc32(tail[: _FOOTER.size], zlib.crc32(summary)) == checksum else b''


def summary_of(data: bytes) -> tuple[int, int] | None:
    """Return the start and end of a file's index, or None if it is missing or corrupt."""
    summary = read_summary(lambda at, size: data[at : at + size], len(data))
    end = len(data) - _TAIL_BYTES
    return (end - len(summary), end) if summary else None


# The shortest trailer, without an index.
END = ending((), 0)
