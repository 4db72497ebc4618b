"""
The files of a robot's directory that belong in a backup, and how to capture them while in use.

Only the names listed here are captured or restored, so keys and the log never are. Files that never
change are captured as hard links, which take no space and outlive their deletion.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing, suppress
import os
from pathlib import Path
import re
import shutil
import sqlite3

_NAME = r'[A-Za-z0-9][A-Za-z0-9_.-]*'
MEMORIES, _OBJECTS = 'memories.db', 'objects.json'
_MEMORY_JOURNAL = f'{MEMORIES}-pending'
# Patterns of the relative paths, by the name of their content.
CONTENTS = {
    'streams': re.compile(rf'streams/(@{_NAME}/)?{_NAME}(@[0-9]+)?/[0-9]{{20}}\.mcap'),
    'memories': re.compile(f'{re.escape(MEMORIES)}|{re.escape(_MEMORY_JOURNAL)}'),
    'objects': re.compile(re.escape(_OBJECTS)),
    'models': re.compile(rf'models/(chunks/[0-9a-f]+|{_NAME}/[0-9a-f]+\.npz)'),
}
# A backup must not fill the disk, since that would stop the log.
RESERVE_BYTES = 64 << 20
_ATTEMPTS_MAX = 20


def content_of(path: str) -> str:
    """Return the key in CONTENTS for a relative path, or '' if it does not belong in a backup."""
    return next((name for name, pattern in CONTENTS.items() if pattern.fullmatch(path)), '')


def require_space(directory: Path, size: int) -> None:
    """Raise OSError unless `size` more bytes leave the reserve free."""
    free = shutil.disk_usage(directory).free
    if free < size + RESERVE_BYTES:
        needed = (size + RESERVE_BYTES) >> 20
        raise OSError(f'the disk has {free >> 20} MiB free, and a backup needs {needed} MiB')


def capture_files(folder: Path, target: Path) -> None:
    """
    Capture the files of the robot's directory `folder` in the new directory `target`.

    :raises OSError, sqlite3.Error: a file cannot be read, or there is no space.
    """
    target.mkdir()
    # Models come first: the robot deletes the chunks of a version once a newer one is committed.
    for directory in _directories(folder / 'models'):
        copy = target / directory.relative_to(folder)
        copy.mkdir(parents=True, exist_ok=True)
        for name in _listing(folder, directory):
            with suppress(FileNotFoundError):
                _link(directory / name, copy / name)
    for directory in _directories(folder / 'streams'):
        for stream in _directories(directory) if directory.name[0] == '@' else (directory,):
            _capture_stream(folder, stream, target / stream.relative_to(folder))
    if (folder / _OBJECTS).exists():
        _link(folder / _OBJECTS, target / _OBJECTS)
    if (folder / MEMORIES).exists():
        # The journal comes first: whatever has left it since is then in the database.
        with suppress(FileNotFoundError):
            _copy(folder / _MEMORY_JOURNAL, target / _MEMORY_JOURNAL)
        _capture_database(folder / MEMORIES, target / MEMORIES)


def _directories(parent: Path) -> Iterator[Path]:
    if parent.exists():
        yield from (each for each in sorted(parent.iterdir()) if each.is_dir())


def _listing(folder: Path, directory: Path) -> dict[str, int]:
    """Return the inode numbers of the files to capture, by name."""
    prefix = directory.relative_to(folder).as_posix()
    try:
        with os.scandir(directory) as entries:
            return {x.name: x.inode() for x in entries if content_of(f'{prefix}/{x.name}')}
    except FileNotFoundError:
        return {}  # the copy of a stream has moved to another robot


def _capture_stream(folder: Path, stream: Path, target: Path) -> None:
    """Capture a stream as a power failure would leave it, with all acknowledged records."""
    for _ in range(_ATTEMPTS_MAX):
        target.mkdir(parents=True)
        segments = _listing(folder, stream)
        with suppress(FileNotFoundError):
            for name in segments:
                _link(stream / name, target / name)
            # Otherwise, a compaction may have dropped a record for one in a segment that we lack.
            if _listing(folder, stream) == segments:
                break
        shutil.rmtree(target)
    else:
        raise OSError(f'the files of {stream} were replaced faster than they could be captured')
    if segments:
        # Only the last segment is still being written.
        last = target / max(segments)
        _copy(last, last.with_suffix('.copy'))
        os.replace(last.with_suffix('.copy'), last)


def _capture_database(source: Path, target: Path) -> None:
    require_space(target.parent, source.stat().st_size)
    # This reads in one transaction, blocks no writer, and leaves out deleted rows.
    with closing(sqlite3.connect(f'{source.absolute().as_uri()}?mode=rw', uri=True)) as connection:
        connection.execute('VACUUM INTO ?', (str(target),))


def _link(source: Path, target: Path) -> None:
    try:
        os.link(source.resolve(), target)
    except FileNotFoundError:
        raise
    except OSError:
        # The file system has no hard links, or the file is on another one.
        _copy(source, target)


def _copy(source: Path, target: Path) -> None:
    """Copy no more than the present size: a writer overwrites the end of a growing segment."""
    with source.open('rb') as reading, target.open('wb') as writing:
        left = os.fstat(reading.fileno()).st_size
        require_space(target.parent, left)
        while left and (data := reading.read(min(left, 1 << 20))):
            left -= writing.write(data)
