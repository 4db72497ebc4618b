"""The keys of a station or person, from swarm.yaml and the key directory."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

from swarm_consensus.core.radio.keys.key_files import key_file, key_holder, load_keys, own_key_names
from swarm_consensus.core.radio.keys.keyring import KeyHolder
from swarm_consensus.core.radio.keys.keys import Keys
from swarm_consensus.core.radio.keys.member_parameters import MemberSettings, RoleSettings
from swarm_consensus.core.radio.keys.rights import OPERATOR, ROBOT
from swarm_consensus.core.radio.wire.errors import KeysError
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.features.admin.access.stored_changes import CHANGES_FILE, read_changes_file


def members_of(swarm: Swarm) -> tuple[KeyHolder, ...]:
    """Return the members that swarm.yaml lists with a key."""
    members = swarm.members.items()
    return tuple(key_holder(name, MemberSettings.from_values(given)) for name, given in members)


def roles_of(swarm: Swarm) -> dict[str, tuple[str, ...]]:
    """Return the rights of each role that swarm.yaml defines."""
    return {name: RoleSettings.from_values(given).rights for name, given in swarm.roles.items()}


def station_keys(swarm: Swarm, name: str = '') -> Keys | None:
    """
    Return the keys of a station, or None if the swarm has no keys.

    swarm.yaml need not list the station, since its key may have been admitted later.

    :param name: the station; '' for the only one whose key file is on this machine.
    :raises KeysError: the key is missing or invalid, or several stations have one here.
    """
    if not swarm.keys_folder:
        return None
    folder, members = Path(swarm.keys_folder), members_of(swarm)
    named = [robot.name for robot in swarm.robots]
    robots = {*named, *(each.name for each in members if each.role == ROBOT)}
    if name in robots:
        raise KeysError(folder, f'"{name}" is a robot; a station needs its own name and key')
    if not name:
        found = [each for each in own_key_names(folder) if each not in robots]
        if not found:
            command = f'swarm keys {swarm.file.name} --own NAME'
            raise KeysError(
                folder,
                f'has no key of a station; make yours with `{command}`, or use the machine that '
                f'has {key_file(OPERATOR)}',
            )
        if OPERATOR not in swarm.members:
            # Whoever has made a key of their own means that one, and not the dealt one.
            found = [each for each in found if each != OPERATOR] or found
        if len(found) > 1:
            raise KeysError(folder, f'has the keys of {", ".join(found)}; choose one with --as')
        (name,) = found
    return load_keys(folder, swarm.name, name, named, members, roles_of(swarm))


def key_file_problems(swarm: Swarm) -> Iterator[str]:
    """Yield what is wrong with the key files of listed stations, and the file of changes."""
    try:
        read_changes_file(Path(swarm.keys_folder) / CHANGES_FILE, swarm.name)
    except KeysError as error:
        yield str(error)
    for member in members_of(swarm):
        if member.role != ROBOT and (Path(swarm.keys_folder) / key_file(member.name)).exists():
            try:
                station_keys(swarm, member.name)
            except KeysError as error:
                yield str(error)
