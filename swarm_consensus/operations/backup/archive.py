"""
The archive of a backup: a tar file whose last member is the checksum of all bytes before it.

features/admin/backup/README.md has the format. `Archive` verifies it all before it returns
anything, except for the content of the robots' files (damage.py).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
import hashlib
import os
from pathlib import Path
import shutil
import tarfile
from typing import IO

import msgspec

from swarm_consensus.core.base.private_files import PRIVATE_FILE_MODE, create_private
from swarm_consensus.core.base.records import Record
from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.state.snapshots import SnapshotError, restore_state
from swarm_consensus.core.log.state.storage_format import STORAGE_FORMAT
from swarm_consensus.core.storage.files import atomic_write
from swarm_consensus.core.storage.folder import make_folder, sync_folder, validate_name
from swarm_consensus.features.admin.backup.files import content_of
from swarm_consensus.features.admin.backup.part import (
    FILES,
    RECORDS,
    STATE,
    PartSummary,
    decode_records,
    tar_header,
    tar_padding,
)
from swarm_consensus.features.fleet.fleet_state.state import FleetState

INDEX_NAME = 'backup.json'
_FORMAT_NAME, _MAGIC, _VERSION = 'format', b'swarm_consensus backup ', 1
_BLOCK_BYTES = 1 << 20
_INTEGER_MAX = 2**62


class BackupError(Exception):
    """A backup or a restore is not possible; the message says why."""


@value
class ArchiveIndex:
    """
    The content of INDEX_NAME.

    :param created: when the backup began, in ISO 8601.
    :param parts: in the order of the archive; the first has the replicated state.
    :param missing: why there is no part of a robot, by its name.
    """

    swarm: str
    created: str
    parts: tuple[PartSummary, ...]
    missing: Mapping[str, str]


def tar_member(name: str, data: bytes) -> bytes:
    """Return a whole member of a tar file."""
    return tar_header(name, len(data)) + data + tar_padding(len(data))


def _trailer(checksum: str) -> bytes:
    return tar_member('SHA256', f'{checksum}\n'.encode()) + bytes(2 * tarfile.BLOCKSIZE)


HEAD = tar_member(_FORMAT_NAME, b'%s%d\n' % (_MAGIC, _VERSION))
TRAILER_BYTES = len(_trailer(hashlib.sha256().hexdigest()))


def _checksum(file: IO[bytes], size: int) -> str:
    """Return the SHA-256 of the first bytes of a file."""
    digest = hashlib.sha256()
    file.seek(0)
    while size > 0 and (data := file.read(min(size, _BLOCK_BYTES))):
        digest.update(data)
        size -= len(data)
    return digest.hexdigest()


def finish_archive(file: IO[bytes], index: ArchiveIndex) -> None:
    """Append the index and the checksum to a file that has all parts."""
    file.write(tar_member(INDEX_NAME, msgspec.json.format(msgspec.json.encode(index)) + b'\n'))
    seal(file)


def seal(file: IO[bytes]) -> None:
    """Append the checksum to a file that has all other members."""
    size = file.seek(0, os.SEEK_END)
    file.write(_trailer(_checksum(file, size)))
    file.flush()


@contextmanager
def new_archive(path: Path) -> Iterator[IO[bytes]]:
    """
    Yield a file that only its owner can read. It gets the name `path` if the block succeeds.

    :raises OSError: the file cannot be written; `path` is unchanged.
    """
    with atomic_write(path, mode=PRIVATE_FILE_MODE, shared=True) as file:
        file.write(HEAD)
        yield file


class Archive:
    """
    A verified archive.

    :param file: the open archive; the caller closes it.
    :ivar checksum: its SHA-256, which identifies it.
    :raises BackupError: it is no archive, is damaged, or is of a newer release.
    :raises OSError: it cannot be read.
    """

    def __init__(self, file: IO[bytes]) -> None:
        self.size = file.seek(0, os.SEEK_END)
        _check_format(file)
        self.checksum = _checksum(file, self.size - TRAILER_BYTES)
        if file.read(TRAILER_BYTES) != _trailer(self.checksum):
            raise BackupError('the archive is damaged or truncated: its checksum is wrong')
        file.seek(0)
        try:
            self._tar = tarfile.TarFile(fileobj=file)
            _, *members, index, _ = _members(self._tar)
            if index.name != INDEX_NAME:
                raise ValueError(f'{INDEX_NAME} is missing')
            self.index = msgspec.json.decode(self._read(index), type=ArchiveIndex)
            self._parts = _members_by_robot(self.index, members)
            for robot in self._parts:
                self.records(robot)
            in_force = self.state().format
        except (tarfile.TarError, ValueError, msgspec.DecodeError, SnapshotError) as error:
            raise BackupError(f'the archive has invalid content: {error}') from None
        if in_force > STORAGE_FORMAT:
            raise BackupError(
                f'the swarm of the archive used format {in_force}, and this release knows formats '
                f'up to {STORAGE_FORMAT}: update it'
            )

    @property
    def robots(self) -> tuple[str, ...]:
        """Return the robots that have a part."""
        return tuple(self._parts)

    def state(self) -> FleetState:
        """Return a new copy of the replicated state."""
        state = FleetState()
        restore_state(state, self._read(self._parts[self.robots[0]][STATE]))
        return state

    def records(self, robot: str) -> list[Record]:
        """Return the records of a robot; none if it has no part."""
        part = self._parts.get(robot)
        return [] if part is None else decode_records(self._read(part[RECORDS]))

    def files(self, robot: str) -> Counter[str]:
        """Return the total size of each kind of a robot's files."""
        sizes: Counter[str] = Counter()
        for path, member in self._files(robot):
            sizes[content_of(path)] += member.size
        return sizes

    def paths(self, robot: str) -> list[str]:
        """Return the paths of a robot's files, relative to its directory."""
        return [path for path, _ in self._files(robot)]

    def open(self, robot: str, path: str) -> IO[bytes]:
        """Open one of a robot's `paths` for reading."""
        return self._open(self._parts[robot][f'{FILES}/{path}'])

    def extract(self, robot: str, folder: Path) -> None:
        """
        Write a robot's files durably into a new directory.

        :raises OSError, StorageError: a file cannot be written.
        """
        directories = set()
        for path, member in self._files(robot):
            target = folder / path
            make_folder(target.parent)
            directories.add(target.parent)
            with create_private(target) as file:
                shutil.copyfileobj(self._open(member), file, _BLOCK_BYTES)
                file.flush()
                os.fsync(file.fileno())
        for directory in directories:
            sync_folder(directory)

    def _files(self, robot: str) -> Iterator[tuple[str, tarfile.TarInfo]]:
        for name, member in self._parts.get(robot, {}).items():
            if name not in (STATE, RECORDS):
                yield name.removeprefix(f'{FILES}/'), member

    def _open(self, member: tarfile.TarInfo) -> IO[bytes]:
        opened = self._tar.extractfile(member)
        assert opened is not None, 'all members are regular files'
        return opened

    def _read(self, member: tarfile.TarInfo) -> bytes:
        return self._open(member).read()


def _check_format(file: IO[bytes]) -> None:
    file.seek(0)
    head = file.read(len(HEAD))
    if head == HEAD:
        return
    if head and HEAD.startswith(head):
        raise BackupError('the archive is truncated')
    line = head[tarfile.BLOCKSIZE :].partition(b'\n')[0]
    version = line.removeprefix(_MAGIC)
    if line.startswith(_MAGIC) and version.isdigit() and int(version) > _VERSION:
        raise BackupError(
            f'the archive has version {int(version)}, and this release reads version {_VERSION}: '
            'update it'
        )
    raise BackupError('this is not an archive of `swarm backup`, or its beginning is damaged')


def _members(tar: tarfile.TarFile) -> Iterator[tarfile.TarInfo]:
    """Yield all members; raise ValueError for one that is not a regular file."""
    for member in tar:
        # A negative size sends `tarfile` into an endless loop.
        if member.type != tarfile.REGTYPE or member.issparse() or member.size < 0:
            raise ValueError(f'{member.name!r} does not belong here: it is not a regular file')
        yield member


def _members_by_robot(
    index: ArchiveIndex, members: list[tarfile.TarInfo]
) -> dict[str, dict[str, tarfile.TarInfo]]:
    """Return each part's members by their name within it; raise ValueError for any other."""
    parts: dict[str, dict[str, tarfile.TarInfo]] = {}
    left, end = members[::-1], len(HEAD)
    for part in index.parts:
        if part.robot in parts or not 0 <= part.incarnation < _INTEGER_MAX:
            raise ValueError(f'the part of {part.robot!r} is invalid')
        required = {RECORDS} if parts else {RECORDS, STATE}
        found = parts[validate_name('robot', part.robot)] = {}
        prefix = f'robots/{part.robot}/'
        # The range keeps one robot from supplying the files of another.
        end += part.size
        while left and left[-1].offset < end:
            member = left.pop()
            name = member.name.removeprefix(prefix)
            directory, _, path = name.partition('/')
            known = name in required or (directory == FILES and content_of(path))
            if not (member.name.startswith(prefix) and known) or name in found:
                raise ValueError(f'{member.name!r} does not belong in the part of {part.robot}')
            found[name] = member
        if absent := required - found.keys():
            raise ValueError(f'{prefix}{min(absent)} is missing')
    if left:
        raise ValueError(f'{left[-1].name!r} belongs to no robot')
    if not parts:
        raise ValueError('the replicated state is missing')
    return parts
