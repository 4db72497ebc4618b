"""Base class of the invariants, with their event hooks."""

from __future__ import annotations

from typing import NoReturn

from swarm_consensus.core.raft.effects import Persist
from swarm_consensus.core.raft.entry import Entry
from swarm_consensus.core.raft.messages import Message
from swarm_consensus.simulation.checks.facts import Facts, InvariantBroken, RobotFacts


class Invariant:
    """
    A rule that must always hold under any fault; the default hooks do nothing.

    :param facts: the observed state. It is updated after the rules are notified of an event, so a
        rule sees the previous state.
    """

    name = ''

    def __init__(self, facts: Facts) -> None:
        self.facts = facts

    def broken(self, text: str) -> NoReturn:
        """Raise InvariantBroken for this rule."""
        raise InvariantBroken(self.name, text)

    def booted(self, robot: RobotFacts) -> None:
        """Handle a robot's boot; its facts are already updated."""

    def crashed(self, robot: RobotFacts) -> None:
        """Handle a robot's crash."""

    def told(self, robot: RobotFacts, receiver: str, message: Message) -> None:
        """Handle an election message sent by a robot."""

    def wrote(self, robot: RobotFacts, persist: Persist) -> None:
        """Handle a write that has become durable."""

    def looked(self, robot: RobotFacts) -> None:
        """Handle a step that changed a robot's state; its facts are already updated."""

    def applied(self, robot: RobotFacts, entry: Entry, first: bool) -> None:
        """
        Handle a robot applying an entry.

        :param first: whether it is the first robot to do so; the entry is already in
            `facts.committed`.
        """
