"""
A linearizable read sees everything committed before it started; every read sees a valid state.

This detects a stale read as soon as it is answered. At the end of the run, the black-box checker
(simulation/checks/linearizability.py) verifies that all responses fit one order.
"""

from __future__ import annotations

from collections.abc import Sequence

from swarm_consensus.core.decisions.requests import READ_VALUE_BYTES_MAX
from swarm_consensus.core.decisions.types import Decision
from swarm_consensus.simulation.checks.facts import Facts
from swarm_consensus.simulation.checks.oracle import KEY, Oracle
from swarm_consensus.simulation.checks.register import UNDECIDED, Register
from swarm_consensus.simulation.invariants.invariant import Invariant


class ReadLinearizability(Invariant):
    """Invariant that records the commit index at the start of each read."""

    name = 'read linearizability'

    def __init__(self, facts: Facts, oracle: Oracle) -> None:
        super().__init__(facts)
        self._oracle = oracle
        self._begun: dict[int, int] = {}

    def begun(self, key: int) -> None:
        """Record the start of a linearizable read."""
        self._begun[key] = len(self.facts.committed)

    def answered(
        self, key: int, subject: str, index: int, decisions: Sequence[Decision], history_from: int
    ) -> None:
        """
        Check that the response is fresh if required, and shows the state at its index.

        :param index: number of entries applied at the time of the response.
        :param history_from: first index of the decision log, for reads of that log.
        """
        self._hold_fresh(key, subject, index)
        if subject:
            seen = [register_of(decision) for decision in decisions] or [UNDECIDED]
            expected = [self._oracle.register(subject, index)]
        else:
            seen = [register_of(decision) for decision in decisions]
            expected = [
                register
                for at, _, register in self._oracle.decisions()
                if history_from <= at <= index
            ]
            size = sum(len(decision.value) for decision in decisions)
            if size > READ_VALUE_BYTES_MAX // 2:
                # Large responses are truncated.
                expected = expected[: len(seen)]
        if seen != expected:
            self.broken(f'read {key} of {subject!r} at {index} saw {seen} for {expected}')

    def ranged(self, key: int, name: str, index: int, seen: Register) -> None:
        """Check that a read of a key is fresh and shows the state at its index."""
        self._hold_fresh(key, name, index)
        expected = self._oracle.register(KEY + name, index)
        if seen != expected:
            self.broken(f'read {key} of key {name!r} at {index} saw {seen} for {expected}')

    def _hold_fresh(self, key: int, name: str, index: int) -> None:
        begun = self._begun.pop(key, 0)
        if index < begun:
            self.broken(f'read {key} of {name!r} saw {index} entries, {begun} were committed')


def register_of(decision: Decision) -> Register:
    """Return the register that a decision reports."""
    return decision.revision, decision.choice
