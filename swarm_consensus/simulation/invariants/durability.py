"""
Committed entries are on the disks of a quorum; term and commit index never decrease.

An entry applied before a quorum has persisted it could still be lost, even if it survives this run.
The check therefore detects premature acknowledgements immediately.
"""

from __future__ import annotations

from swarm_consensus.core.raft.entry import Entry, Membership
from swarm_consensus.simulation.checks.facts import Facts, RobotFacts
from swarm_consensus.simulation.invariants.invariant import Invariant


class Durability(Invariant):
    """
    Invariant that checks disks when an entry is first applied, and tracks term and commit index.
    """

    name = 'durability'

    def __init__(self, facts: Facts) -> None:
        super().__init__(facts)
        self._seen: dict[str, tuple[int, int]] = {}

    def booted(self, robot: RobotFacts) -> None:
        """Record the term and commit index at boot."""
        self._seen[robot.name] = (robot.term, robot.commit)

    def looked(self, robot: RobotFacts) -> None:
        """Check that term and commit index do not decrease while a robot runs."""
        term, commit = self._seen[robot.name]
        if robot.term < term or robot.commit < commit:
            self.broken(
                f'{robot.name} was at term {term}, commit {commit}, and is at term {robot.term}, '
                f'commit {robot.commit}'
            )
        self._seen[robot.name] = (robot.term, robot.commit)

    def applied(self, robot: RobotFacts, entry: Entry, first: bool) -> None:
        """Check that a quorum has the entry on disk when the first robot applies it."""
        if not first or robot.probe is None:
            return
        holders = {name for name, other in self.facts.robots.items() if other.holds(entry)}
        # The entry was committed under either the current membership or the one at its index.
        membership = robot.probe.membership
        then = robot.probe.membership_at(entry.index)
        if not (_is_quorum(membership, holders) or _is_quorum(then, holders)):
            self.broken(
                f'{robot.name} applies {entry}, which only {", ".join(sorted(holders))} of '
                f'{membership} have on disk'
            )


def _is_quorum(membership: Membership, holders: set[str]) -> bool:
    halves = [membership.voters, membership.outgoing] if membership.joint else [membership.voters]
    return all(2 * len(holders.intersection(half)) > len(half) for half in halves)
