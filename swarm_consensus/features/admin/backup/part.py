"""A robot's part of an archive: a sequence of tar members below `robots/<robot>/`."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable
import os
from pathlib import Path
import tarfile

import msgspec

from swarm_consensus.core.base.records import Record
from swarm_consensus.core.base.values import value

# The names within a part.
STATE, RECORDS, FILES = 'state', 'records', 'files'


@value
class PartSummary:
    """
    Description of a part; it travels and is stored as JSON.

    :param generation: number of the robot's generation (docs/backup.md).
    :param robots: see `BackupResponse`.
    :param size: size of the part in bytes.
    """

    swarm: str
    robot: str
    incarnation: int
    generation: int
    robots: tuple[str, ...]
    size: int


def encode_records(records: Iterable[Record]) -> bytes:
    """Return the content of the member RECORDS."""
    return msgspec.msgpack.encode({each.key: each.data for each in records})


def decode_records(data: bytes) -> list[Record]:
    """Decode the member RECORDS; raise ValueError if it is invalid."""
    try:
        found = msgspec.msgpack.decode(data, type=dict[str, bytes])
    except msgspec.DecodeError as error:
        raise ValueError(str(error)) from None
    return [Record(key, content) for key, content in found.items()]


def tar_header(name: str, size: int) -> bytes:
    """Return the header of a regular file that only its owner can read."""
    member = tarfile.TarInfo(name)
    member.size, member.mode = size, 0o600
    return member.tobuf(tarfile.PAX_FORMAT)


def tar_padding(size: int) -> bytes:
    """Return the zeros that follow the content of a member."""
    return bytes(-size % tarfile.BLOCKSIZE)


class PartReader:
    """
    Reads a directory whose files do not change as a part, at any offset.

    :ivar size: size of the part in bytes.
    :raises OSError: the directory cannot be read.
    """

    def __init__(self, directory: Path, robot: str) -> None:
        self._directory, self._prefix = directory, f'robots/{robot}/'
        self._members: list[tuple[str, int]] = []
        self._offsets: list[int] = []
        self.size = 0
        for path in sorted(directory.rglob('*')):
            if path.is_file():
                name, size = path.relative_to(directory).as_posix(), path.stat().st_size
                self._members.append((name, size))
                self._offsets.append(self.size)
                self.size += len(tar_header(self._prefix + name, size) + tar_padding(size)) + size

    def read(self, offset: int, size_max: int) -> bytes:
        """
        Return up to `size_max` bytes; fewer only at the end.

        :raises OSError: a file cannot be read, or has become shorter.
        """
        found = bytearray()
        end = min(self.size, offset + size_max)
        while (at := offset + len(found)) < end:
            place = bisect_right(self._offsets, at) - 1
            found += self._piece(*self._members[place], at - self._offsets[place], end - at)
        return bytes(found)

    def _piece(self, name: str, size: int, at: int, size_max: int) -> bytes:
        """Read from a member's header, content or padding, whichever holds the position `at`."""
        header = tar_header(self._prefix + name, size)
        if at < len(header):
            return header[at : at + size_max]
        at -= len(header)
        if at >= size:
            return tar_padding(size)[at - size :][:size_max]
        with (self._directory / name).open('rb') as file:
            data = os.pread(file.fileno(), min(size_max, size - at), at)
        if not data:
            raise OSError(f'{name} became shorter during the backup')
        return data
