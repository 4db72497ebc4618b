"""File ownership: root can write anywhere, but a robot's account cannot use what root creates."""

from __future__ import annotations

import os
from pathlib import Path
import pwd


def nearest_existing(path: Path) -> Path:
    """Return the path, or else its closest ancestor that exists."""
    path = path.absolute()
    return next(each for each in (path, *path.parents) if os.path.exists(each))


def other_owner(path: Path) -> int | None:
    """Return the user id that owns a path, or its future parent, if root would write there."""
    return (nearest_existing(path).stat().st_uid or None) if os.geteuid() == 0 else None


def account_name(uid: int) -> str:
    """Return the name of an account, or its number if it has none."""
    try:
        return pwd.getpwuid(uid).pw_name
    except KeyError:
        return str(uid)


def sudo_user() -> str:
    """Return the account that became root with sudo, or ''."""
    name = os.environ.get('SUDO_USER', '')
    return name if os.geteuid() == 0 and name != 'root' else ''


def chown_to_directory_owner(path: Path, like: Path | None = None) -> None:
    """
    Give a file that root has just created to the owner of its directory.

    :param like: a file, or future file, whose owner it gets instead.
    """
    like = nearest_existing(like or path.parent)
    if other_owner(like) not in (None, path.lstat().st_uid):
        os.chown(path, like.stat().st_uid, like.stat().st_gid, follow_symlinks=False)
