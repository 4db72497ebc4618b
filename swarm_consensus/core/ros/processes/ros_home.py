"""Locates the ROS log directory."""

from __future__ import annotations

from collections.abc import MutableMapping
import contextlib
import os
from pathlib import Path
import pwd


def use_home(environ: MutableMapping[str, str] = os.environ) -> None:
    """
    Set HOME if it is missing, as it often is under a process supervisor.

    ROS locates its log directory from the environment only.
    """
    if not environ.get('HOME'):
        # Do not expand `~`, which would return the empty HOME again.
        with contextlib.suppress(KeyError):  # no passwd entry, as in containers
            environ['HOME'] = pwd.getpwuid(os.getuid()).pw_dir


def log_folder() -> Path:
    """Return the directory in which ROS writes its logs, without creating it."""
    home = os.environ.get('ROS_HOME') or '~/.ros'
    return Path(os.path.expanduser(os.environ.get('ROS_LOG_DIR') or f'{home}/log'))
