"""
Recording file format: MCAP with one topic and one message per runtime call.

MCAP lets ROS tools list and trim the file. It is unchunked and flushed after each message, so
nothing written is lost if the process is killed. Messages are std_msgs/UInt8MultiArray in CDR;
their data is a checksum, whose size is the data offset, followed by msgpack.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
import io
import os
from pathlib import Path
import struct
from typing import IO, Any, Self, cast
import zlib

from mcap.records import Channel, McapRecord, Message
from mcap.stream_reader import StreamReader
from mcap.writer import CompressionType, IndexType, Writer
import msgspec

from swarm_consensus.core.loop.recording.growing_file import MAGIC, GrowingFile

SCHEMA_NAME = 'std_msgs/msg/UInt8MultiArray'
SCHEMA_TEXT = """\
MultiArrayLayout layout
uint8[] data
================================================================================
MSG: std_msgs/MultiArrayLayout
MultiArrayDimension[] dim
uint32 data_offset
================================================================================
MSG: std_msgs/MultiArrayDimension
string label
uint32 size
uint32 stride
"""
LIBRARY = 'swarm_consensus'
_TOPIC = '/recording'
# Little endian; no dimensions, the offset, then the length of the data.
_HEAD = struct.Struct('<4sIII')
# MCAP's opcode, length, channel, sequence number and two times.
_MESSAGE_HEAD_BYTES = 31
_LITTLE_ENDIAN = b'\0\1\0\0'
# Precedes the msgpack data; recordings from older releases have no checksum and offset 0.
_CHECKSUM = struct.Struct('<I')


class JournalError(ValueError):
    """The file is not a valid robot recording; the message gives the reason."""


class JournalDamaged(JournalError):
    """The recording is corrupt; the message gives the byte offset."""

    def __init__(self, path: Path, at: int, reason: str) -> None:
        size = path.stat().st_size
        super().__init__(f'{path}: damaged from byte {at:,} of {size:,} on: {reason}')


class JournalWriter:
    """
    Writer for a new recording; never overwrites an existing file.

    :param topic: topic name of the messages.
    :param claim: `DiskBudget.claim`, called before a message is written.
    :raises OSError: if the file cannot be created.
    """

    def __init__(
        self, path: Path, topic: str, claim: Callable[[int], object] = lambda size_bytes: None
    ) -> None:
        self.path = path
        self._claim = claim
        self._file = GrowingFile(path)
        self._writer = Writer(
            cast(IO[bytes], self._file),
            use_chunking=False,
            index_types=IndexType.NONE,
            compression=CompressionType.NONE,
        )
        self._writer.start(profile='ros2', library=LIBRARY)
        schema = self._writer.register_schema(SCHEMA_NAME, 'ros2msg', SCHEMA_TEXT.encode())
        self._channel = self._writer.register_channel(topic, 'cdr', schema)
        self._count = 0

    def write(self, time_ns: int, data: Any) -> None:
        """
        Append a message.

        :param time_ns: wall clock time, for users and tools.
        :param data: plain data.
        :raises OSError: if the disk or the budget is full.
        """
        packed = msgspec.msgpack.encode(data)
        packed = _CHECKSUM.pack(zlib.crc32(packed)) + packed
        self._claim(_MESSAGE_HEAD_BYTES + _HEAD.size + len(packed))
        self._count += 1
        self._writer.add_message(
            self._channel,
            time_ns,
            _HEAD.pack(_LITTLE_ENDIAN, 0, _CHECKSUM.size, len(packed)) + packed,
            time_ns,
            self._count,
        )
        self._file.flush()

    def close(self) -> None:
        """Write the footer and close the file; idempotent."""
        if not self._file.closed:
            try:
                self._writer.finish()  # type: ignore[no-untyped-call]
            finally:
                self._file.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class McapInput(io.BufferedReader):
    """An open file whose reads allocate no more than its size, whatever length a record claims."""

    def __init__(self, path: Path) -> None:
        super().__init__(io.FileIO(path))
        self._size = os.fstat(self.fileno()).st_size

    def read(self, size: int | None = -1, /) -> bytes:
        """Read at most `size` bytes."""
        return super().read(size and min(size, self._size))

    def records(self, validate_crcs: bool = False) -> Iterator[McapRecord]:
        """Yield the records; raise ValueError at the first one that is invalid."""
        try:
            yield from StreamReader(self, validate_crcs=validate_crcs).records
        except OSError:
            raise
        # mcap and its compression libraries have no common error type.
        except Exception as error:
            raise ValueError(str(error)) from error


def read_journal(path: Path) -> Iterator[Any]:
    """
    Yield the data of each message in order; a truncated file is read up to its end.

    :raises JournalDamaged: if the rest of the file is unreadable and a crash cannot explain it.
    :raises JournalError: if the file is not a robot recording.
    :raises OSError: if the file cannot be read.
    """
    ours: set[int] = set()
    count = 0
    with McapInput(path) as file:
        records = file.records()
        while True:
            at = file.tell()
            try:
                record = next(records, None)
                if isinstance(record, Channel):
                    ours.add(_channel(path, record))
                elif isinstance(record, Message):
                    count += 1
                    if record.channel_id not in ours or record.sequence != count:
                        raise ValueError(f'message {count} is missing')
                    data = _unpacked(record.data)
            except JournalError:
                raise
            except (msgspec.MsgspecError, struct.error, ValueError, RecursionError) as error:
                if not ours:
                    reason = str(error) if path.stat().st_size else 'it is empty'
                    raise JournalError(f'{path}: not a recording: {reason}') from None
                if _was_cut_off(file):
                    return
                raise JournalDamaged(path, at, str(error) or 'a record is truncated') from None
            if record is None:
                return
            if isinstance(record, Message):
                yield data


def _channel(path: Path, channel: Channel) -> int:
    if not channel.topic.endswith(_TOPIC):
        raise JournalError(
            f'{path}: this is a recording of topics, as `swarm record` and `ros2 bag` write them; '
            'only what a robot recorded with its parameter `record` can be replayed. To play '
            f'sensor data into robots, use `swarm feed {path}`'
        )
    return channel.id


def _unpacked(message: bytes) -> Any:
    """Return the payload of a message; raise ValueError or similar if it is invalid."""
    head, dimensions, offset, size = _HEAD.unpack_from(message)
    if (head, dimensions, size) != (_LITTLE_ENDIAN, 0, len(message) - _HEAD.size):
        raise ValueError('a message of the recording has an invalid header')
    packed = message[_HEAD.size + offset :]
    if offset and _CHECKSUM.unpack_from(message, _HEAD.size) != (zlib.crc32(packed),):
        raise ValueError('a message has a wrong checksum')
    return msgspec.msgpack.decode(packed)


def _was_cut_off(file: IO[bytes]) -> bool:
    """
    Return whether a power failure can explain an unreadable record.

    In that case the file has no footer, and at most zeros follow, which some file systems leave.
    """
    at = file.tell()
    file.seek(-len(MAGIC), os.SEEK_END)
    if file.read() == MAGIC:
        return False
    file.seek(at)
    return not any(block.strip(b'\0') for block in iter(lambda: file.read(1 << 20), b''))
