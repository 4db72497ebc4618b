"""
The storage directory: one per robot, locked by one process at a time.

The default is the user's state directory (XDG Base Directory Specification), which survives
reboots; a temporary directory is used only if explicitly configured.
"""

from __future__ import annotations

from collections.abc import Mapping
import errno
import fcntl
import json
import os
from pathlib import Path
import re

from swarm_consensus.core.base.owners import account_name, nearest_existing, other_owner, sudo_user
from swarm_consensus.core.storage.errors import StorageError, StorageFull, StorageLocked

_NAME = re.compile(r'[A-Za-z0-9][A-Za-z0-9_.-]{0,99}')
LOCK_FILE = 'lock'
# No swarm can have this name.
_SIMULATIONS = '_simulation'


def is_valid_name(name: str) -> bool:
    """Return whether a name is valid as a directory name."""
    return bool(_NAME.fullmatch(name))


def validate_name(what: str, name: str) -> str:
    """
    Return the name if it is valid as a directory name.

    :param what: 'swarm' or 'robot', for the error message.
    :raises ValueError: the name is invalid; the message lists the allowed characters.
    """
    if not is_valid_name(name):
        raise ValueError(
            f"{what} name {name[:120]!r}: use 1 to 100 letters, digits, '_', '-' or '.', "
            'beginning with a letter or a digit'
        )
    return name


def default_folder(swarm: str, robot: str, environment: Mapping[str, str] = os.environ) -> Path:
    """
    Return a robot's directory under the user's state directory, without creating it.

    The state directory is $XDG_STATE_HOME, or ~/.local/state if that is unset, empty or relative.

    :raises ValueError: a name is not valid as a directory name.
    :raises StorageError: the user has no home directory.
    """
    state = environment.get('XDG_STATE_HOME', '')
    if not os.path.isabs(state):
        home = environment.get('HOME') or os.path.expanduser('~')
        if not os.path.isabs(home):
            raise StorageError(
                '~', 'this user has no home directory; set HOME, or specify a storage directory'
            )
        state = os.path.join(home, '.local', 'state')
    return robot_folder(Path(state) / 'swarm_consensus', swarm, robot)


def robot_folder(base: Path, swarm: str, robot: str) -> Path:
    """
    Return a robot's directory, `<base>/<swarm>/<robot>`, without creating it.

    :raises ValueError: a name is not valid as a directory name.
    """
    return base / validate_name('swarm', swarm) / validate_name('robot', robot)


def simulation_folder(folder: Path) -> Path:
    """Return the directory that a robot uses in simulated time, given its real one."""
    return folder.parents[1] / _SIMULATIONS / folder.parent.name / folder.name


def make_folder(folder: Path) -> None:
    """
    Durably create a directory and its parents, accessible only to the user.

    :raises StorageFull: the disk is full.
    :raises StorageError: the directory cannot be created or is not writable.
    """
    require_owner(folder)
    missing = []
    level = folder
    while not level.exists() and level != level.parent:
        missing.append(level)
        level = level.parent
    try:
        for path in reversed(missing):
            path.mkdir(mode=0o700, exist_ok=True)
            sync_folder(path.parent)
    except OSError as error:
        raise storage_error(folder, error, 'the directory cannot be created') from error
    if not folder.is_dir():
        raise StorageError(folder, 'this is a file; the storage needs a directory')
    if not os.access(folder, os.R_OK | os.W_OK | os.X_OK):
        if os.statvfs(folder).f_flag & os.ST_RDONLY:
            raise StorageError(
                folder,
                'this file system is read-only; specify a directory on another one, or remount it',
            )
        raise StorageError(folder, 'this user may not write here')


def require_owner(folder: Path) -> None:
    """
    Refuse root in the storage of another account, which could not open the new files.

    :raises StorageError: the directory, or under sudo the place for it, belongs to another account.
    """
    owner = other_owner(folder)
    existing = nearest_existing(folder)
    exists = existing == folder.absolute()
    # Without sudo, root may be a container's user, in a volume that belongs to the host's user.
    if owner is None or not (exists or sudo_user()) or not _creates_as_root(existing):
        return
    name = account_name(owner)
    raise StorageError(
        folder,
        f'{existing} belongs to {name}, who could not use what root writes there; run this as '
        f'{name} (`sudo -u {name} ...`). If root runs the robot, '
        + ('`chown -R root` the directory' if exists else 'create the directory as root first'),
    )


def _creates_as_root(folder: Path) -> bool:
    """Return whether new files belong to root; FAT and some NFS mounts have a fixed owner."""
    # Imported late, since `tempfile` loads the compression libraries.
    import tempfile

    try:
        with tempfile.TemporaryFile(dir=folder) as file:
            return os.fstat(file.fileno()).st_uid == 0
    except OSError:
        return True  # unknown, so the owner of the directory decides


def sync_folder(folder: Path) -> None:
    """Sync a directory's entries to disk."""
    descriptor = os.open(folder, os.O_RDONLY | os.O_DIRECTORY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def unused_path(path: Path, mark: str) -> Path:
    """Return the path with `mark` and the first unused number appended to its name."""
    number = 1
    while (found := path.with_name(f'{path.name}{mark}{number}')).exists():
        number += 1
    return found


def storage_error(path: Path, error: OSError, what: str) -> StorageError:
    """Return the storage error that corresponds to an OS error."""
    if error.errno in (errno.ENOSPC, errno.EDQUOT, errno.EFBIG):
        return StorageFull(path, f'{what}: {error.strerror}')
    return StorageError(path, f'{what}: {error.strerror}')


class FolderLock:
    """
    An exclusive lock on a directory, held for the lifetime of this process.

    The kernel releases the lock however the process exits, so a leftover lock file is harmless. The
    file identifies the holder.

    :param name: name of the lock file.
    :raises StorageLocked: another process holds the lock; the message names that process and robot.
    """

    def __init__(self, folder: Path, robot: str, name: str = LOCK_FILE) -> None:
        self.path = folder / name
        try:
            self._descriptor = os.open(self.path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
        except OSError as error:
            raise storage_error(self.path, error, 'the lock cannot be created') from error
        try:
            fcntl.flock(self._descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            holder = os.pread(self._descriptor, 4096, 0)
            os.close(self._descriptor)
            raise _locked_error(folder, holder) from None
        except OSError as error:
            os.close(self._descriptor)
            raise storage_error(
                self.path, error, 'this file system does not support locks'
            ) from error
        try:
            note = json.dumps({'pid': os.getpid(), 'robot': robot}).encode() + b'\n'
            os.ftruncate(self._descriptor, 0)
            os.pwrite(self._descriptor, note, 0)
        except OSError as error:
            os.close(self._descriptor)
            raise storage_error(self.path, error, 'the lock cannot be written') from error

    def release(self) -> None:
        """Release the lock; safe to call twice."""
        if self._descriptor >= 0:
            os.close(self._descriptor)
            self._descriptor = -1


def holder_of(folder: Path) -> int:
    """Return the pid that locks a directory; 0 if none does or it is not recorded yet."""
    try:
        with (folder / LOCK_FILE).open('rb') as file:
            process = _read_lock_holder(file.read(4096))[0]
            # Do not probe the lock of a dead process: a robot may be about to take it.
            if not process or not _is_running(process):
                return 0
            fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except BlockingIOError:
        return process
    except OSError:
        # The directory is missing or belongs to another user, which the robot will report.
        return 0
    return 0


def _is_running(process: int) -> bool:
    try:
        os.kill(process, 0)
    except ProcessLookupError:
        return False
    except PermissionError:
        pass  # owned by another user
    return True


def _read_lock_holder(note: bytes) -> tuple[int, str]:
    """Return the lock holder's pid and robot, or (0, '') if they are not written yet."""
    try:
        found = json.loads(note)
        return int(found['pid']), str(found['robot'])
    except (ValueError, TypeError, KeyError):
        return 0, ''


def _locked_error(folder: Path, note: bytes) -> StorageLocked:
    pid, robot = _read_lock_holder(note)
    who = f"process {pid} (robot '{robot}')" if pid else 'another process'
    return StorageLocked(
        folder,
        pid,
        f'{who} uses this directory; stop it first, or give each robot its own name or directory',
    )
