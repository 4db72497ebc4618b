"""`swarm keys FILE --own NAME`: make a key that never leaves this machine."""

from __future__ import annotations

from pathlib import Path
import secrets
import shlex

from swarm_consensus.core.base.graph.name_rules import NameKind, name_problem
from swarm_consensus.core.radio.keys.key_files import key_file, write_own_key
from swarm_consensus.core.radio.keys.rights import BUILT_IN_ROLES, ROBOT
from swarm_consensus.core.radio.keys.signing import SEED_BYTES, Signer
from swarm_consensus.core.radio.wire.errors import KeysError
from swarm_consensus.core.settings.swarm import Swarm


def role_of(swarm: Swarm, name: str, given: str | None) -> str:
    """
    Return the role for a new key: the given one, or else the one that swarm.yaml implies.

    :raises ValueError: there is none, or it does not fit.
    """
    if problem := name_problem(NameKind.ROBOT, name, 'the name'):
        raise ValueError(problem)
    known = ', '.join([*BUILT_IN_ROLES, *swarm.roles])
    is_robot = any(robot.name == name for robot in swarm.robots)
    if given is None:
        if not is_robot and name not in swarm.members:
            raise ValueError(f'{swarm.file.name} does not name "{name}"; add --role: {known}')
        return str(swarm.members.get(name, {}).get('role', ROBOT))
    if given not in BUILT_IN_ROLES and given not in swarm.roles:
        raise ValueError(f'there is no role "{given}"; there are {known}')
    if is_robot and given != ROBOT:
        raise ValueError(f'"{name}" is a robot; a station needs a name of its own')
    return given


def make_own_key(swarm: Swarm, folder: Path, name: str, role: str, *, force: bool) -> list[str]:
    """
    Write a new key, and return the lines that say how to use it.

    :raises KeysError: there is a key already, or the directory is not writable.
    """
    path = folder / key_file(name)
    if path.exists() and not force:
        raise KeysError(
            path, 'exists already; add --force to overwrite it, or --out for another directory'
        )
    secret = secrets.token_bytes(SEED_BYTES)
    write_own_key(folder, swarm.name, name, secret)
    key = Signer(secret).public_key.hex()
    has_key = name in swarm.members or any(robot.name == name for robot in swarm.robots)
    option = '--replace' if has_key else '--admit'
    return [
        f'{path} is the secret key of {name}; keep it on this machine.',
        f'public key: {key}',
        'If the swarm is running, an operator enters this on their own machine:\n',
        f'  swarm keys {shlex.quote(swarm.file.name)} {option} {name} {key} --role {role}\n',
        f'For a swarm that has not started yet, write in {swarm.file.name} on all machines'
        + (', and here in either case:\n' if has_key else ':\n'),
        f'members:\n  {name}: {{key: {key}, role: {role}}}',
    ]
