"""
Distinguishes an orderly change of the leader from a loss of the quorum.

In both cases a robot has no leader for a moment. A handover is recognized in two ways:

- The term rises while the robot is in contact with a quorum. That takes a transfer, or an early
  election after a majority has found the leader gone (core/log/raft/election.py).
- The leader has announced that it leaves.

It becomes a loss if no leader follows in time.
"""

from __future__ import annotations

from collections.abc import Collection

from swarm_consensus.core.log.raft.quorum import has_quorum
from swarm_consensus.core.log.raft.raft import Raft

# Time for two elections, in election timeouts, since the first may end in a split vote.
ELECTION_TIMEOUTS = 4


class HandoverWatch:
    """
    Observes whether a robot is between two leaders of a handover.

    :param election_ns: the election timeout.
    """

    def __init__(self, raft: Raft, election_ns: int) -> None:
        self._raft = raft
        self._election_ns = election_ns
        # The term and its leader, if the robot had a quorum at the previous call.
        self._contact: tuple[int, str] | None = None
        self._began_ns: int | None = None

    def is_in_progress(self, alive: Collection[str], left: Collection[str], now_ns: int) -> bool:
        """Return whether a handover is under way; call it at every tick and change of the term."""
        raft = self._raft
        if raft.has_quorum:
            self._contact = (raft.term, raft.leader)
            self._began_ns = None
            return False
        if self._contact is not None:
            term, leader = self._contact
            self._contact = None
            if raft.term > term or leader in left:
                self._began_ns = now_ns
        if self._began_ns is not None:
            # Even with too few voters, wait as long as for a silent leader: when a whole swarm
            # shuts down, its robots leave within that time.
            timeouts = ELECTION_TIMEOUTS if has_quorum(raft.membership, set(alive)) else 1
            if now_ns - self._began_ns >= timeouts * self._election_ns:
                self._began_ns = None
        return self._began_ns is not None
