"""An operator who admits and revokes keys in a virtual swarm."""

from __future__ import annotations

from dataclasses import replace

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.radio.keys.keyring import Keyring
from swarm_consensus.features.admin.access.history.changes import digest, signed
from swarm_consensus.features.admin.access.history.messages import KeyringChange
from swarm_consensus.features.admin.access.messages import (
    KeyChangeRequest,
    KeyChangeResponse,
    KeyReport,
    KeyReportRequest,
    KeyReportResponse,
)
from swarm_consensus.simulation.network import Faults
from swarm_testing.keyed_swarm import OPERATOR, holder, secret_of, stranger_keys, swarm_keys
from swarm_testing.virtual_swarm import VirtualSwarm, names

SWARM = 'zoo'


def key_change(
    after: KeyringChange | None,
    name: str,
    *,
    role: str = '',
    revoke: bytes = b'',
    key: int = 0,
    author: str = OPERATOR,
    swarm: str = SWARM,
) -> KeyringChange:
    """Return the signed change that follows `after`; with `role`, it admits key number `key`."""
    number, previous = (1, b'') if after is None else (after.number + 1, digest(swarm, after))
    new = holder(name, number=key).key if role else b''
    change = KeyringChange(number, previous, name, new, role, revoke, author)
    return signed(swarm, change, secret_of(author))


def start_with_keys(
    robots: int = 3,
    seed: int = 1,
    faults: Faults = Faults(),  # noqa: B008
    *,
    dealt: bool = False,
    **changes: object,
) -> VirtualSwarm:
    """Return robots with their own keys and open membership, after they have elected a leader."""
    keys = swarm_keys(names(robots), dealt_for=SWARM if dealt else '')
    keys |= {name: stranger_keys(name, keys['r1']) for name in ('scout', 'rover')}
    swarm = VirtualSwarm(robots, seed, faults, keys=keys, open_membership=True, **changes)
    swarm.elect()
    swarm.run(1.0)
    return swarm


def add_guest(swarm: VirtualSwarm, name: str) -> None:
    """Boot 'scout' or 'rover', whose keys the files do not name."""
    swarm.world.add(replace(swarm.world.config('r1'), robot=name))


def keyring_of(swarm: VirtualSwarm, robot: str) -> Keyring:
    """Return the keyring of a running robot."""
    return swarm.runtime(robot).keyring


def key_report(swarm: VirtualSwarm, robot: str) -> KeyReport:
    """Return the keys as a robot knows them."""
    key = swarm.request(robot, KeyReportRequest, 0, True)
    return swarm.wait_for(key, KeyReportResponse, 0).report


def draft_change(swarm: VirtualSwarm, robot: str, name: str, **fields: object) -> KeyringChange:
    """Return a change that follows the last one that a robot knows."""
    return key_change((None, *key_report(swarm, robot).changes)[-1], name, **fields)


def submit_change(swarm: VirtualSwarm, robot: str, change: KeyringChange) -> int:
    """Send a change to a robot and return the response key."""
    return swarm.request(robot, KeyChangeRequest, change, 5 * SECOND)


def await_change(swarm: VirtualSwarm, key: int) -> KeyChangeResponse:
    """Advance time until a change is answered."""
    return swarm.wait_for(key, KeyChangeResponse, 6, step_s=0.01)


def commit_change(
    swarm: VirtualSwarm, robot: str, name: str, **fields: object
) -> KeyChangeResponse:
    """Sign and submit the next change, and return the response."""
    change = draft_change(swarm, robot, name, **fields)
    return await_change(swarm, submit_change(swarm, robot, change))


def admit(swarm: VirtualSwarm, robot: str, name: str, role: str = 'robot') -> None:
    """Admit a key through a robot."""
    response = commit_change(swarm, robot, name, role=role)
    assert response.status.answered, response


def revoke(swarm: VirtualSwarm, robot: str, name: str) -> None:
    """Revoke a key through a robot."""
    response = commit_change(swarm, robot, name, revoke=keyring_of(swarm, robot).key(name))
    assert response.status.answered, response
