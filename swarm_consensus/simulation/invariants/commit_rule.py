"""
A leader commits only entries of its own term by counting; older ones follow (Raft paper, 5.4.2).

An older entry held by a majority can still be overwritten (figure 8), so this is a violation even
if no overwrite happens in the run.
"""

from __future__ import annotations

from swarm_consensus.simulation.checks.facts import Facts, RobotFacts
from swarm_consensus.simulation.invariants.invariant import Invariant


class CommitRule(Invariant):
    """Invariant that tracks the last term and commit index of each leader."""

    name = 'commit rule'

    def __init__(self, facts: Facts) -> None:
        super().__init__(facts)
        self._seen: dict[str, tuple[int, int]] = {}

    def looked(self, robot: RobotFacts) -> None:
        """Check that a leader's commit index advances to an entry of its own term."""
        term, commit = self._seen.get(robot.name, (0, 0))
        self._seen[robot.name] = (robot.leading, robot.commit)
        if not robot.leading or robot.leading != term or robot.commit == commit:
            return
        of = robot.term_at(robot.commit)
        if of != term:
            self.broken(
                f'{robot.name} leads term {term} and commits up to {robot.commit}, an entry of '
                f'term {of}'
            )

    def crashed(self, robot: RobotFacts) -> None:
        """Discard the state recorded for the crashed robot."""
        self._seen.pop(robot.name, None)
