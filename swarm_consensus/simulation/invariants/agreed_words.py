"""
A robot never contradicts itself in an agreement, even across reboots.

A robot that lost its disk counts as faulty in the agreements in progress at that time.
"""

from __future__ import annotations

from swarm_consensus.features.agreed.protocol.messages import Piece, Statement
from swarm_consensus.features.agreed.protocol.slots import Slot, slots
from swarm_consensus.simulation.checks.facts import Facts, RobotFacts
from swarm_consensus.simulation.invariants.invariant import Invariant


class AgreedWords(Invariant):
    """Invariant that records all agreement messages of each robot."""

    name = 'agreed words'

    def __init__(self, facts: Facts) -> None:
        super().__init__(facts)
        # The content of each slot, by robot and then by subject and epoch.
        self._said: dict[str, dict[tuple[str, int], dict[Slot, object]]] = {}

    def booted(self, robot: RobotFacts) -> None:
        """Discard the recorded messages of a robot that has lost its disk."""
        assert robot.probe is not None
        if robot.probe.forgot_what_it_said:
            self._said.pop(robot.name, None)

    def said(self, robot: RobotFacts, message: object) -> None:
        """Check a robot's message against all its earlier ones."""
        if isinstance(message, Statement):
            filled = dict(slots(message))
        elif isinstance(message, Piece):
            filled = self._input(robot, message)
        else:
            return
        where = message.subject, message.epoch
        before = self._said.setdefault(robot.name, {}).setdefault(where, {})
        for slot, content in filled.items():
            if before.setdefault(slot, content) != content:
                self.broken(
                    f'{robot.name} contradicts itself in epoch {message.epoch} of '
                    f'{message.subject!r}: {slot} was {before[slot]!r} and is {content!r}'
                )

    def _input(self, robot: RobotFacts, piece: Piece) -> dict[Slot, object]:
        """Return the input slot that a piece fills; empty if it relays another robot's input."""
        probe = robot.probe
        if probe is None or probe.place != piece.proposer:
            return {}
        return {('input',): probe.pieces.root(piece)}
