"""
Finds damage in the files of an archive, which its checksum cannot show if it is older than that.

A file is captured as a power failure would leave it. So the last write to a stream or a journal may
be incomplete, and so may a chunk of a model, which a robot verifies and fetches again.
"""

from __future__ import annotations

from contextlib import closing
from pathlib import Path, PurePosixPath
import shutil
import sqlite3
import tempfile
from typing import IO
import zipfile
import zlib

from swarm_consensus.core.storage.journal import read_journal
from swarm_consensus.features.admin.backup.files import MEMORIES, content_of
from swarm_consensus.features.event_log.protocol import mcap, segments
from swarm_consensus.features.mapping.objects.node.saved_map import decode_objects
from swarm_consensus.operations.backup.archive import Archive, BackupError

# Besides BadZipFile, `zipfile` raises these for a damaged header.
_ZIP_ERRORS = (zipfile.BadZipFile, zlib.error, EOFError, RuntimeError, OSError)


def damaged_files(archive: Archive) -> list[str]:
    """
    Return a line for each damaged file, with its robot and the cause.

    :raises BackupError: a temporary copy cannot be written.
    """
    lines = []
    for robot in sorted(archive.robots):
        paths = archive.paths(robot)
        # The last segment of each stream, by its directory.
        growing = {PurePosixPath(path).parent: path for path in sorted(paths)}
        for path in paths:
            try:
                with archive.open(robot, path) as file:
                    _check(path, file, growing[PurePosixPath(path).parent] == path)
            except (ValueError, TypeError, sqlite3.Error) as error:
                lines.append(f'{robot}: {path}: {error}')
            except OSError as error:
                raise BackupError(f'{path} of {robot} cannot be verified: {error}') from None
    return lines


def _check(path: str, file: IO[bytes], last: bool) -> None:
    """Raise ValueError, TypeError or sqlite3.Error if a file is damaged."""
    content = content_of(path)
    if content == 'streams':
        _check_segment(PurePosixPath(path).name, file.read(), last)
    elif content == 'objects':
        decode_objects(file.read())
    elif content == 'memories':
        with tempfile.TemporaryDirectory() as directory:
            copy = Path(directory) / path
            with copy.open('wb') as target:
                shutil.copyfileobj(file, target)
            if path == MEMORIES:
                _check_database(copy)
            elif (at := read_journal(copy).damaged_at) is not None:
                raise ValueError(f'a record at offset {at} is invalid')
    elif path.endswith('.npz'):
        _check_zip(file)


def _check_segment(name: str, data: bytes, last: bool) -> None:
    first, found = segments.first_of(name), segments.read_origin(data)
    assert first is not None, 'the archive has only valid names'
    if found is None:
        # A segment that was just created may be incomplete, but then it has no records.
        begun = mcap.MAGIC.startswith(data[: len(mcap.MAGIC)].rstrip(b'\0'))
        if last and begun and not segments.contents_of(data, first, compacted=False).at:
            return
        raise ValueError('the file header is invalid')
    contents = segments.contents_of(data, first, compacted=bool(found[0].end))
    if contents.gaps:
        raise ValueError(f'records from offset {contents.gaps[0].first} on are unreadable')
    if not (last or contents.closed) or first + segments.count_of(data) > contents.next:
        raise ValueError(f'records from offset {contents.next} on are unreadable')


def _check_database(path: Path) -> None:
    with closing(sqlite3.connect(path)) as connection:
        (result,) = connection.execute('PRAGMA integrity_check(1)').fetchone()
        if result != 'ok':
            raise ValueError(' '.join(result.split()))
        # SQLite takes an empty file for a valid database, and pads a truncated page.
        (pages,) = connection.execute('PRAGMA page_count').fetchone()
        (page_bytes,) = connection.execute('PRAGMA page_size').fetchone()
        if not 0 < pages * page_bytes <= path.stat().st_size:
            raise ValueError('the database is truncated')


def _check_zip(file: IO[bytes]) -> None:
    try:
        with zipfile.ZipFile(file) as arrays:
            invalid = arrays.testzip()
    except _ZIP_ERRORS as error:
        raise ValueError(f'the file is not a valid .npz file: {error}') from None
    if invalid is not None:
        raise ValueError(f'the checksum of {invalid} is wrong')
