"""
The directory for the files that a node reads again at each restart, such as its parameters.

It is in the user's state directory, because /tmp is cleaned while a robot runs, and
XDG_RUNTIME_DIR is removed at logout. Its owner locks it, so a later run can tell which directories
were left by a crash, and removes them.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
import fcntl
import os
from pathlib import Path
import shutil

from swarm_consensus.core.base.owners import other_owner

_PREFIX = 'swarm_run_'
# A robot must also start on a full disk, to report it.
_FREE_BYTES_MIN = 4 << 20


@contextmanager
def run_directory() -> Iterator[Path]:
    """
    Provide a new private directory, and remove it afterwards.

    Without a usable state directory it is a temporary one; systemd-tmpfiles respects its lock.

    :raises OSError: neither can be written.
    """
    with ExitStack() as stack:
        try:
            directory = stack.enter_context(_locked_directory(_state_base()))
        except OSError:
            # Nodes import this module too, and `tempfile` would load the compression libraries.
            import tempfile

            directory = stack.enter_context(_locked_directory(Path(tempfile.gettempdir())))
        yield directory


@contextmanager
def kept(directory: Path, operation: int = fcntl.LOCK_SH) -> Iterator[None]:
    """Lock a directory, which makes systemd-tmpfiles skip it and its content."""
    descriptor = os.open(directory, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
    try:
        fcntl.flock(descriptor, operation)
        yield
    finally:
        os.close(descriptor)


def _state_base() -> Path:
    state = os.environ.get('XDG_STATE_HOME', '')
    if not os.path.isabs(state):
        state = os.path.expanduser('~/.local/state')
    base = Path(state, 'swarm_consensus_run')
    if not base.is_absolute() or other_owner(base) is not None:
        raise PermissionError('this account has no state directory of its own')
    base.mkdir(mode=0o700, parents=True, exist_ok=True)
    if shutil.disk_usage(base).free < _FREE_BYTES_MIN:
        raise OSError(f'the disk of {base} is full')
    return base


@contextmanager
def _locked_directory(base: Path) -> Iterator[Path]:
    _remove_abandoned(base)
    with ExitStack() as stack:
        directory = _new_directory(base, stack)
        stack.callback(shutil.rmtree, directory, ignore_errors=True)
        yield directory


def _new_directory(base: Path, stack: ExitStack) -> Path:
    while True:
        directory = base / f'{_PREFIX}{os.urandom(6).hex()}'
        directory.mkdir(mode=0o700)
        # Until the directory is locked, another run may remove it as abandoned.
        with suppress(FileNotFoundError):
            stack.enter_context(kept(directory))
        if directory.exists():
            return directory


def _remove_abandoned(base: Path) -> None:
    for directory in base.glob(f'{_PREFIX}*'):
        # The directory is in use, or another run has just removed it.
        with suppress(OSError), kept(directory, fcntl.LOCK_EX | fcntl.LOCK_NB):
            if directory.stat().st_uid == os.geteuid():
                shutil.rmtree(directory)
