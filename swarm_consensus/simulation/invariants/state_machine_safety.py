"""
No two robots apply different entries at an index (Raft paper, 5.4.3), and none skips one.

Equal logs must also produce equal states, so digests are compared whenever two robots reach the
same index.
"""

from __future__ import annotations

from swarm_consensus.core.raft.entry import Entry
from swarm_consensus.simulation.checks.facts import Facts, RobotFacts
from swarm_consensus.simulation.invariants.invariant import Invariant


class StateMachineSafety(Invariant):
    """Invariant that compares the applied entry and the state digest at each index."""

    name = 'state machine safety'

    def __init__(self, facts: Facts) -> None:
        super().__init__(facts)
        self._digests: dict[int, tuple[str, str]] = {}

    def applied(self, robot: RobotFacts, entry: Entry, first: bool) -> None:
        """Check that the entry equals the one first applied at its index."""
        known = self.facts.committed[entry.index - 1]
        if known is not entry and known != entry:
            self.broken(f'{robot.name} applies {entry}, another robot applied {known}')

    def looked(self, robot: RobotFacts) -> None:
        """Check that the state matches that of other robots at the same index."""
        if robot.probe is None or not robot.applied:
            return
        digest = robot.probe.digest
        known, other = self._digests.setdefault(robot.applied, (digest, robot.name))
        if known != digest:
            self.broken(
                f'{robot.name} has digest {digest} at index {robot.applied}, {other} had {known}'
            )
