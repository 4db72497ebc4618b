"""
Schedules the deletion of chunks that no model needs.

The log determines the current parameters, but a freshly booted robot does not know yet how much of
its log is committed. Each cleanup is therefore preceded by a linearizable read, which ensures that
all earlier decisions are applied locally. A robot that cannot reach a majority deletes nothing.
"""

from __future__ import annotations

from collections.abc import Callable

from swarm_consensus.core.raft.raft import Raft
from swarm_consensus.core.runtime.config import SECOND

# Delay between cleanups and after boot. It lets peers re-announce their contributions, whose chunks
# may already be stored here.
PERIOD_NS = 120 * SECOND
RETRY_NS = 10 * SECOND


class ModelCleanup:
    """
    Cleanup schedule of one robot; the first cleanup follows its boot.

    :param new_read: returns a new read request id.
    :ivar due_ns: time of the next cleanup attempt; None if there is nothing new to clean up.
    """

    def __init__(self, raft: Raft, new_read: Callable[[], str], now_ns: int) -> None:
        self._raft = raft
        self._new_read = new_read
        self._earliest_ns = now_ns + PERIOD_NS
        self.due_ns: int | None = self._earliest_ns
        # Id of the in-flight read; '' if there is none.
        self._request_id = ''
        self._confirmed = False

    def want(self) -> None:
        """Schedule a cleanup because chunks may have become unused."""
        self.due_ns = self._earliest_ns

    def begins(self, now_ns: int) -> bool:
        """Return whether to clean up now; start the preceding read when it is due."""
        if self._confirmed:
            self._confirmed = False
            self._earliest_ns = now_ns + PERIOD_NS
            self.due_ns = None
            return True
        if self.due_ns is not None and self.due_ns <= now_ns:
            self.due_ns = now_ns + RETRY_NS
            if not self._request_id:
                self._request_id = self._new_read()
                self._raft.read(self._request_id)
        return False

    def read_confirmed(self, request_id: str) -> None:
        """Record that all decisions before the read are applied locally."""
        if request_id == self._request_id:
            self._request_id = ''
            self._confirmed = True

    def read_failed(self, request_id: str) -> None:
        """Record that no majority was reachable; the read is retried later."""
        if request_id == self._request_id:
            self._request_id = ''
