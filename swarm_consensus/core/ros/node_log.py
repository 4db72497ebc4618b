"""
Bounds the log files that ROS writes for the nodes of this package.

ROS creates a file for each process, and never rotates or deletes it. So each node's process gets a
directory below `swarm-nodes`, which it locks while it runs. Nothing is deleted anywhere else.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
import fcntl
from functools import cache
import os
from pathlib import Path
import shutil
import sys
import threading
import time

from swarm_consensus.core.ros.processes.log_file import BYTES_MAX
from swarm_consensus.core.ros.processes.ros_home import log_folder, use_home

# ROS arguments for a process that writes no log file.
NO_LOG_FILE = ('--ros-args', '--disable-external-lib-logs')
# Limits for the logs of all processes that have ended.
ENDED_MAX = 100
ENDED_BYTES_MAX = 20_000_000
ROTATE_PERIOD_S = 10.0
_VARIABLE = 'ROS_LOG_DIR'


@contextmanager
def bounded_log() -> Iterator[tuple[str, ...]]:
    """Direct the log of a context that the block initializes; yield further ROS arguments."""
    use_home()
    try:
        folder = _own_folder(log_folder() / 'swarm-nodes')
    except OSError as error:
        # A full disk must not keep a node from starting.
        _warn(f'no log file is written; set {_VARIABLE} to a writable directory: {error}')
        folder = None
    if folder is None:
        yield NO_LOG_FILE
        return
    given = os.environ.get(_VARIABLE)
    os.environ[_VARIABLE] = str(folder)
    try:
        yield ()
    finally:
        if given is None:
            del os.environ[_VARIABLE]
        else:
            os.environ[_VARIABLE] = given


@cache
def _own_folder(parent: Path) -> Path:
    """Create and lock the directory of this process, and keep its files small until the exit."""
    parent = parent.absolute()
    parent.mkdir(parents=True, exist_ok=True)
    _delete_old_logs(parent)
    folder = parent / f'{datetime.now(UTC):%Y%m%dT%H%M%S.%fZ}-{os.getpid()}'
    folder.mkdir()
    # The descriptor stays open, so the lock ends with the process.
    fcntl.flock(os.open(folder, os.O_RDONLY), fcntl.LOCK_SH)
    threading.Thread(target=_keep_rotating, args=(folder,), name='node log', daemon=True).start()
    return folder


def _delete_old_logs(parent: Path) -> None:
    """Delete the directories of ended processes beyond the limits, the oldest first."""
    ended = []
    for folder in parent.glob('????????T??????.??????Z-*'):
        try:
            if _has_ended(folder):
                files = [each.stat() for each in (folder, *folder.iterdir())]
                written_ns = max(each.st_mtime_ns for each in files)
                ended.append((written_ns, sum(each.st_size for each in files), folder))
        except (FileNotFoundError, PermissionError):
            continue  # another node is deleting it, or another user owns it
    total = 0
    for place, (_, size, folder) in enumerate(sorted(ended, reverse=True)):
        total += size
        if place >= ENDED_MAX or total > ENDED_BYTES_MAX:
            shutil.rmtree(folder, ignore_errors=True)


def _has_ended(folder: Path) -> bool:
    descriptor = os.open(folder, os.O_RDONLY)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    finally:
        os.close(descriptor)
    return True


def _keep_rotating(folder: Path) -> None:
    while True:
        time.sleep(ROTATE_PERIOD_S)
        try:
            for path in folder.glob('*.log'):
                if path.stat().st_size >= BYTES_MAX:
                    _rotate(path)
        except OSError as error:
            _warn(f'old lines of the log in {folder} are lost: {error}')


def _rotate(path: Path) -> None:
    """Move the end of a file to `<name>.1`. ROS keeps the file open, and always appends."""
    with path.open('r+b') as file:
        file.seek(-BYTES_MAX, os.SEEK_END)
        newest = file.read()
        file.truncate(0)
    Path(f'{path}.1').write_bytes(newest)


def _warn(text: str) -> None:
    print(f'warning: {text}', file=sys.stderr, flush=True)
