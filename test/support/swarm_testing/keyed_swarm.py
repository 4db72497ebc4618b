"""Keys for a swarm of robots, an operator and an observer: in memory, or as files."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
import json
from pathlib import Path
from random import Random
from types import MappingProxyType

from swarm_consensus.core.radio.keys.dealing import deal
from swarm_consensus.core.radio.keys.key_files import write_own_key
from swarm_consensus.core.radio.keys.keyring import KeyHolder
from swarm_consensus.core.radio.keys.keys import Keys
from swarm_consensus.core.radio.keys.signing import Signer

OPERATOR, OBSERVER = 'olga', 'otto'
STATIONS: Mapping[str, str] = MappingProxyType({OPERATOR: 'operator', OBSERVER: 'observer'})
NO_ROLES: Mapping[str, tuple[str, ...]] = MappingProxyType({})


def secret_of(name: str, number: int = 0) -> bytes:
    """Return a reproducible private key; each `number` gives the name another one."""
    return Random(f'{name}/{number}').randbytes(32)


def holder(name: str, role: str = 'robot', number: int = 0) -> KeyHolder:
    """Return the member whose private key is `secret_of(name, number)`."""
    return KeyHolder(name, Signer(secret_of(name, number)).public_key, role)


def swarm_keys(
    robots: Sequence[str],
    stations: Mapping[str, str] = STATIONS,
    roles: Mapping[str, tuple[str, ...]] = NO_ROLES,
    *,
    dealt_for: str = '',
) -> dict[str, Keys]:
    """
    Return the keys of each robot and station, as `VirtualSwarm(keys=...)` takes them.

    :param stations: the role of each station.
    :param dealt_for: name of the swarm, if a dealer makes the robots' keys.
    """
    own = dict(stations) if dealt_for else {**dict.fromkeys(robots, 'robot'), **stations}
    members = tuple(holder(name, role) for name, role in own.items())
    found, public = {}, None
    if dealt_for:
        found = deal(dealt_for, robots, (len(robots) - 1) // 3, Random(0).randbytes)
        public = found[robots[0]].public
    found |= {name: Keys(name, public, secret_of(name)) for name in own}
    return {name: replace(keys, members=members, roles=roles) for name, keys in found.items()}


def stranger_keys(name: str, like: Keys, number: int = 0) -> Keys:
    """Return a key that the swarm has not admitted, with the same files as the member `like`."""
    return replace(like, robot=name, signing_key=secret_of(name, number), coin_share=None)


def write_keys_section(
    directory: Path,
    swarm: str,
    robots: Sequence[str],
    stations: Mapping[str, str] = STATIONS,
    roles: Mapping[str, tuple[str, ...]] = NO_ROLES,
) -> str:
    """Write everybody's own key into `directory`/keys, and return the lines for swarm.yaml."""
    lines = [f'keys: {{folder: {json.dumps(str(directory / "keys"))}}}', 'members:']
    for name, role in {**dict.fromkeys(robots, 'robot'), **stations}.items():
        write_own_key(directory / 'keys', swarm, name, secret_of(name))
        lines.append(f'  {name}: {{key: {holder(name).key.hex()}, role: {role}}}')
    if roles:
        lines.append(f'roles: {json.dumps(dict(roles))}')
    return '\n'.join(lines) + '\n'
