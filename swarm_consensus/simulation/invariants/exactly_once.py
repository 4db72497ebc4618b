"""
A request takes effect once, however often it is sent, and its responses report that effect.

A refusal is final; a response with an unknown outcome guarantees nothing.
"""

from __future__ import annotations

from swarm_consensus.core.raft.entry import Entry
from swarm_consensus.simulation.checks.facts import Facts, RobotFacts
from swarm_consensus.simulation.checks.oracle import Oracle
from swarm_consensus.simulation.checks.register import Register
from swarm_consensus.simulation.invariants.invariant import Invariant


class ExactlyOnce(Invariant):
    """Invariant that compares each request's effect in the log with the client's response."""

    name = 'exactly-once'

    def __init__(self, facts: Facts, oracle: Oracle) -> None:
        super().__init__(facts)
        self._oracle = oracle
        self._never: set[str] = set()

    def applied(self, robot: RobotFacts, entry: Entry, first: bool) -> None:
        """Check that no permanently refused request takes effect."""
        if not first:
            return
        command = self._oracle.commit(entry)
        if command is not None and command.request_id in self._never:
            self.broken(f'{command.request_id} was refused for good, and is committed: {entry}')

    def answered(self, request_id: str, done: bool, index: int, register: Register) -> None:
        """
        Check that a response matches the request's effect.

        :param done: whether the response reports that the request changed its subject.
        :param index: log index; only meaningful if `done` is set.
        :param register: state of the subject according to the response; a refusal may omit the
            choice.
        """
        effect = self._oracle.effects.get(request_id)
        told = (done, register)
        if effect is None:
            self.broken(f'{request_id} was answered with {told}, and was never applied')
        expected = effect.register if register[1] or done else (effect.register[0], register[1])
        if told != (effect.done, expected) or (done and index != effect.index):
            self.broken(f'{request_id} was answered with {told} at {index}, and did {effect}')

    def refused(self, request_id: str) -> None:
        """Check that a request refused on every attempt never enters the log."""
        self._never.add(request_id)
        effect = self._oracle.effects.get(request_id)
        if effect is not None:
            self.broken(f'{request_id} was refused for good, and had done {effect}')
