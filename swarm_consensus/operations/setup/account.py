"""Checks that a command runs under the account of the robots whose storage it writes."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
import os
from pathlib import Path
import pwd
import re
import shlex

from swarm_consensus.core.base.owners import account_name, sudo_user
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.storage.errors import StorageError
from swarm_consensus.core.storage.folder import LOCK_FILE, default_folder, require_owner
from swarm_consensus.operations.recovery.machine import place_of
from swarm_consensus.operations.setup import unit


def require_account(swarm: Swarm, robots: Iterable[str], *, trust_sudo: bool = False) -> None:
    """
    Refuse to write a storage that its robot would not find, or could not open.

    :param trust_sudo: whether root is the robots' account under sudo, if nothing shows another.
    :raises StorageError: another account runs one of the robots; the message says what to do.
    """
    for robot in robots:
        folder = place_of(swarm, robot).folder
        require_owner(folder)
        if os.path.exists(folder / LOCK_FILE) and folder.stat().st_uid == os.geteuid():
            continue  # the robot has run under this account
        if not _has_unit(swarm, robot, folder) and (user := sudo_user()):
            _check_sudo(swarm, robot, folder, user, trust_sudo)


def _has_unit(swarm: Swarm, robot: str, folder: Path) -> bool:
    """Return whether a system unit runs the robot; raise StorageError if it runs it elsewhere."""
    found = False
    for path, text in unit.installed_units(swarm.name, robot).items():
        found = True
        user = ['root', *re.findall(r'^User=(\S+)', text, re.MULTILINE)][-1]
        if user not in (account_name(os.geteuid()), str(os.geteuid())):
            raise StorageError(
                folder, f'{path} runs {robot} as {user}; run this command with `sudo -u {user}`'
            )
        if not swarm.storage_folder:
            variables = {'HOME': pwd.getpwuid(os.geteuid()).pw_dir, **unit.variables_of(text)}
            if (used := default_folder(swarm.name, robot, variables)).resolve() != folder.resolve():
                state = shlex.quote(str(used.parents[2]))
                raise StorageError(
                    folder, f'{path} keeps {robot} in {used}; set XDG_STATE_HOME={state}'
                )
    return found


def _check_sudo(swarm: Swarm, robot: str, folder: Path, user: str, trusted: bool) -> None:
    with suppress(KeyError):  # the account is unknown, as in a container
        theirs = default_folder(swarm.name, robot, {'HOME': pwd.getpwnam(user).pw_dir})
        if not swarm.storage_folder and theirs != folder and theirs.is_dir():
            raise StorageError(
                folder, f'{user} keeps {robot} in {theirs}; run this command without sudo'
            )
    if not trusted:
        raise StorageError(
            folder,
            f'under sudo this would belong to root, and a robot that runs as {user} could not use '
            'it; run this command without sudo, or add --as-root if root runs the robot',
        )
