"""Custody: a robot sends an echo only after the echoed value is on its disk."""

from __future__ import annotations

from swarm_consensus.features.agreed.protocol.messages import InstanceMessage, Statement
from swarm_consensus.simulation.adversary.checks.check import CheckedSwarm, PropertyCheck


class Custody(PropertyCheck):
    """Check that tracks which values each robot has persisted."""

    name = 'custody'

    def __init__(self, swarm: CheckedSwarm) -> None:
        super().__init__(swarm)
        self._held: set[tuple[int, int, int]] = set()

    def wrote(self, robot: int, statement: Statement, held: dict[int, bytes]) -> None:
        """Record the persisted values."""
        self._held.update((robot, statement.epoch, proposer) for proposer in held)

    def said(self, robot: int, receivers: tuple[int, ...], message: InstanceMessage) -> None:
        """Check that the value of each echo was persisted."""
        if isinstance(message, Statement):
            for proposer, _ in message.echoes:
                if (robot, message.epoch, proposer) not in self._held:
                    self.broken(
                        f'robot {robot} echoes the value of {proposer} in epoch '
                        f'{message.epoch}, and has not written it'
                    )
