"""
The directory in which TensorRT keeps the engine of one model, and the record of its build.

TensorRT's own key omits the weights and the kind of GPU, so a retrained model would run with the
old weights. Each combination of model, options, versions and device has a directory of its own.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from enum import Enum
import fcntl
import hashlib
import os
from pathlib import Path
import shutil
import time

import msgspec

from swarm_consensus.core.base.values import value
from swarm_consensus.core.ros.processes.expendable import POLL_S
from swarm_consensus.core.storage.files import atomic_write

# A cache keeps the engines that were used last.
ENGINES_MAX = 16
# A build that has failed is not repeated for this many times its duration.
RETRY_FACTOR = 10
_RECORD = 'build.json'
_LOCK = 'build.lock'
_NAME_DIGITS = 32
# Matches only our directories, since users may name a cache that has other content.
_OWN_LOCKS = '[0-9a-f]' * _NAME_DIGITS + f'/{_LOCK}'


class BuildState(Enum):
    """What is known about the files of an engine."""

    UNTESTED = 'untested'  # There are none, or they are whole but may not work.
    BUILDING = 'building'  # They may be truncated, unless a process holds the lock.
    READY = 'ready'
    FAILED = 'failed'


@value
class BuildRecord:
    """
    The outcome of the last build.

    :param error: why it has failed.
    :param ended_s: Unix time of that failure.
    """

    state: BuildState = BuildState.UNTESTED
    error: str = ''
    ended_s: float = 0.0
    duration_s: float = 0.0

    @property
    def blocks_retry(self) -> bool:
        """Whether the build has failed so recently that it must not be repeated."""
        age_s = time.time() - self.ended_s
        return self.state is BuildState.FAILED and 0 <= age_s < RETRY_FACTOR * self.duration_s


def default_cache() -> Path:
    """Return the directory for the engines of this user."""
    base = os.environ.get('XDG_CACHE_HOME') or os.path.expanduser('~/.cache')
    return Path(base) / 'swarm_consensus' / 'engines'


class EngineDirectory:
    """The directory of one engine. Its methods raise OSError."""

    def __init__(self, path: Path) -> None:
        self.path = path

    @staticmethod
    def open(cache: Path, key: object) -> EngineDirectory:
        """Find or create the directory for a key, and delete those that were used longest ago."""
        path = cache / hashlib.sha256(msgspec.json.encode(key)).hexdigest()[:_NAME_DIGITS]
        path.mkdir(parents=True, exist_ok=True)
        (path / _LOCK).touch()
        # Another node may delete the same directories meanwhile.
        with suppress(FileNotFoundError):
            locks = sorted(cache.glob(_OWN_LOCKS), key=lambda lock: lock.stat().st_mtime_ns)
            for lock in locks[:-ENGINES_MAX]:
                if lock.parent != path:
                    EngineDirectory(lock.parent)._delete_unless_building()
        return EngineDirectory(path)

    def read_record(self) -> BuildRecord:
        """Return the record of the last build; an unreadable one counts as an unfinished build."""
        try:
            return msgspec.json.decode((self.path / _RECORD).read_bytes(), type=BuildRecord)
        except FileNotFoundError:
            return BuildRecord()
        except (OSError, msgspec.DecodeError):
            return BuildRecord(BuildState.BUILDING)

    def write_record(self, record: BuildRecord) -> None:
        """Replace the record, after the files that it describes are on the disk."""
        for path in self.engine_files():
            with path.open('rb') as file:
                os.fsync(file.fileno())
        with atomic_write(self.path / _RECORD, shared=True) as file:
            file.write(msgspec.json.encode(record))

    def engine_files(self) -> list[Path]:
        """Return the files that TensorRT has written."""
        files = (path for path in self.path.rglob('*') if path.is_file())
        return [path for path in files if path.name not in (_RECORD, _LOCK)]

    def delete_engine_files(self) -> None:
        """Delete the files that TensorRT has written."""
        for path in self.engine_files():
            path.unlink()

    @contextmanager
    def locked(self, is_wanted: Callable[[], bool]) -> Iterator[int | None]:
        """
        Wait until no other process builds this engine; each build has a timeout.

        :returns: the descriptor that holds the lock; None if the engine is no longer wanted.
        """
        with (self.path / _LOCK).open('a') as file:
            while is_wanted():
                try:
                    fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
                except BlockingIOError:
                    time.sleep(POLL_S)
                else:
                    yield file.fileno()
                    return
        yield None

    def _delete_unless_building(self) -> None:
        with (self.path / _LOCK).open('a') as file, suppress(BlockingIOError):
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            shutil.rmtree(self.path)
