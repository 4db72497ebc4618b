"""
Startup query that asks the peers what they hold of this robot's streams.

The disk may be new or restored from an older image, and offsets must never be reused.
"""

from __future__ import annotations

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.event_log.protocol.holders import ReplicationView
from swarm_consensus.features.event_log.store.partition import NEVER

# Timeout for the peers' responses.
ANSWER_NS = 5 * SECOND
ASK_NS = SECOND // 4


class CopyQuery:
    """
    The startup query of one boot.

    :param number: ID that matches responses to this query.
    """

    def __init__(self, number: int, now_ns: int) -> None:
        self.number = number
        self._ask_ns = now_ns
        self._until_ns = NEVER
        self._answered: set[str] = set()

    def answered(self, robot: str) -> None:
        """Record a robot's response."""
        self._answered.add(robot)

    def is_due(self, view: ReplicationView, now_ns: int) -> bool:
        """Return whether to send or resend the query now, and if so restart the timer."""
        if not view.members or now_ns < self._ask_ns:
            return False
        self._ask_ns = now_ns + ASK_NS
        return True

    def verdict(self, view: ReplicationView, holders: set[str], now_ns: int) -> bool | None:
        """
        Return whether the peers' holdings are certain, or None if it is too early.

        :param holders: other robots assigned to hold the streams.
        """
        if not view.members:
            return None
        if self._until_ns == NEVER:
            self._until_ns = now_ns + ANSWER_NS
        if holders.union(view.heard) <= self._answered or now_ns >= self._until_ns:
            return holders <= self._answered
        return None
