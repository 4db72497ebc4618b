"""The leader's measurement of lease time (features/keyvalue/protocol/leases.py)."""

from __future__ import annotations

from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.log.state.commands import ELAPSED_MS_MAX


class LeaseClock:
    """
    Lease clock of one robot; runs only while the robot is leader and leases exist.

    It measures from when this robot applied the last time advance, which is later than the interval
    that the advance covered. If this robot proposed that advance in its current term as leader, it
    continues from the end of that interval instead.

    :param period_ns: interval between time advances.
    :param time_ms: committed time at boot.
    :ivar advanced_ns: local time at which committed time last changed; 0 if it has not.
    :ivar _term: term in which the clock runs; 0 if it is stopped.
    :ivar _previous: log index of the time advance from which it measures.
    :ivar _in_flight: request id of the in-flight time advance; '' if there is none.
    :ivar _counted_to_ns: end of the interval that the in-flight advance covers.
    """

    def __init__(self, period_ns: int, time_ms: int = 0) -> None:
        self.advanced_ns = 0
        self._time_ms = time_ms
        self._period_ns = period_ns
        self._term = 0
        self._previous = 0
        self._since_ns = 0
        self._in_flight = ''
        self._counted_to_ns = 0

    @property
    def due_ns(self) -> int | None:
        """Return when the next time advance is due, or None if none is scheduled."""
        if not self._term or self._in_flight:
            return None
        return self._since_ns + self._period_ns

    def poll(self, now_ns: int, term: int, leases: bool, previous: int) -> int:
        """
        Return the milliseconds by which to advance time now; 0 if no advance is due.

        :param term: term in which this robot is leader; 0 if it is not the leader.
        :param leases: whether any leases exist.
        :param previous: log index of the last applied time advance.
        """
        if not term or not leases:
            self._term = 0
            return 0
        if term != self._term or previous != self._previous:
            self._term = term
            self._previous = previous
            self._since_ns = now_ns
            self._in_flight = ''
        if self._in_flight or now_ns - self._since_ns < self._period_ns:
            return 0
        return min((now_ns - self._since_ns) // MILLISECOND, ELAPSED_MS_MAX)

    def on_proposed(self, request_id: str, now_ns: int, elapsed_ms: int) -> None:
        """Record that the advance returned by `poll` was proposed."""
        self._in_flight = request_id
        whole = elapsed_ms < ELAPSED_MS_MAX
        self._counted_to_ns = self._since_ns + elapsed_ms * MILLISECOND if whole else now_ns

    def on_applied(self, request_id: str, index: int, term: int) -> None:
        """Record that a time advance was applied at the given index and term."""
        if request_id == self._in_flight and term == self._term:
            self._previous = index
            self._since_ns = self._counted_to_ns
            self._in_flight = ''

    def on_time_committed(self, time_ms: int, now_ns: int) -> None:
        """Record the committed time; followers call this too."""
        if time_ms != self._time_ms:
            self._time_ms = time_ms
            self.advanced_ns = now_ns

    def on_proposal_ended(self, request_id: str) -> None:
        """Record that a proposal has finished; uncommitted time carries over."""
        if request_id == self._in_flight:
            self._in_flight = ''
