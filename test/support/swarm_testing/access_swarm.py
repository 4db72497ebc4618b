"""A simulated swarm with keys, in which an operator admits and revokes keys."""

from __future__ import annotations

from dataclasses import replace
import itertools

from swarm_consensus.core.runtime_types.config import SECOND
from swarm_consensus.core.transport.keyring import Keyring
from swarm_consensus.features.access.history.changes import digest, signed
from swarm_consensus.features.access.history.messages import KeyringChange
from swarm_consensus.features.access.messages import (
    KeyChangeRequest,
    KeyChangeResponse,
    KeyReport,
    KeyReportRequest,
    KeyReportResponse,
)
from swarm_consensus.simulation.network import Faults
from swarm_testing.keyed_swarm import OPERATOR, holder, secret_of, stranger_keys, swarm_keys
from swarm_testing.virtual_swarm import Swarm, names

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
    number, previous = (1, b'') if after is None else (after.number + 1, digest(SWARM, after))
    new = holder(name, number=key).key if role else b''
    change = KeyringChange(number, previous, name, new, role, revoke, author)
    return signed(swarm, change, secret_of(author))


class AccessSwarm(Swarm):
    """
    Robots r1..rN with their own keys and open membership, after they have elected a leader.

    :ivar keys: the keys with which a robot is added to the world.
    """

    def __init__(
        self,
        robots: int = 3,
        seed: int = 1,
        faults: Faults = Faults(),  # noqa: B008
        *,
        dealt: bool = False,
        **changes: object,
    ) -> None:
        self.keys = swarm_keys(names(robots), dealt_for=SWARM if dealt else '')
        self.keys |= {name: stranger_keys(name, self.keys['r1']) for name in ('scout', 'rover')}
        self._requests = itertools.count(1_000_000)
        super().__init__(robots, seed, faults, keys=self.keys, open_membership=True, **changes)
        self.elect()
        self.run(1.0)

    def add_guest(self, name: str) -> None:
        """Boot 'scout' or 'rover', whose keys the files do not name."""
        self.world.add(replace(self.world.config('r1'), robot=name))

    def keyring(self, robot: str) -> Keyring:
        """Return the keyring of a running robot."""
        return self.world.runtime(robot).keyring

    def report(self, robot: str) -> KeyReport:
        """Return the keys as a robot knows them."""
        self.world.put(robot, KeyReportRequest(next(self._requests), 0, True))
        return self.outputs(robot, KeyReportResponse)[-1].report

    def draft(self, robot: str, name: str, **fields: object) -> KeyringChange:
        """Return a change that follows the last one that a robot knows."""
        return key_change((None, *self.report(robot).changes)[-1], name, **fields)

    def submit(self, robot: str, change: KeyringChange) -> int:
        """Send a change to a robot and return the response key."""
        key = next(self._requests)
        self.world.put(robot, KeyChangeRequest(key, change, 5 * SECOND))
        return key

    def answer(self, robot: str, key: int) -> KeyChangeResponse:
        """Advance time until a change is answered."""
        for _ in range(600):
            for response in self.outputs(robot, KeyChangeResponse):
                if response.key == key:
                    return response
            self.run(0.01)
        raise AssertionError(f'{robot} did not answer')

    def commit(self, robot: str, name: str, **fields: object) -> KeyChangeResponse:
        """Sign and submit the next change, and return the response."""
        return self.answer(robot, self.submit(robot, self.draft(robot, name, **fields)))

    def admit(self, robot: str, name: str, role: str = 'robot') -> None:
        """Admit a key through a robot."""
        response = self.commit(robot, name, role=role)
        assert response.status.answered, response

    def revoke(self, robot: str, name: str) -> None:
        """Revoke a key through a robot."""
        response = self.commit(robot, name, revoke=self.keyring(robot).key(name))
        assert response.status.answered, response
