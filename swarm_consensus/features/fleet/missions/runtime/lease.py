"""
The lease under which a robot works on missions.

It is held while the robot has mission work, and otherwise left to expire. Leases from an earlier
boot are revoked immediately, so that dependent work does not have to wait.
"""

from __future__ import annotations

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.log.proposals import Proposals
from swarm_consensus.core.log.state.replicated import Outcome
from swarm_consensus.features.keyvalue.protocol.operations import (
    Grant,
    KeepAlive,
    Result,
    ResultStatus,
    Revoke,
)
from swarm_consensus.features.keyvalue.runtime import KEY_VALUE

RETRY_NS = SECOND // 5


class MissionLease:
    """
    Mission lease of one robot.

    :param ttl_ns: lifetime of the lease without a keep-alive.
    :ivar lease: lease id; 0 if there is none.
    """

    def __init__(self, proposals: Proposals, ttl_ns: int) -> None:
        self.lease = 0
        self._proposals = proposals
        self._ttl_ns = ttl_ns
        self._asking = False
        self._next_ns = 0
        # The lease is guaranteed to be valid until this time on the local clock.
        self._sure_until_ns = 0
        self._revoking: set[int] = set()
        self._known: set[int] = set()

    @property
    def due_ns(self) -> int | None:
        """Return when the next keep-alive is due, or None while a response is pending."""
        return None if self._asking else self._next_ns

    def sure(self, now_ns: int) -> bool:
        """Return whether the lease is certainly valid: no peer can have seen it expire."""
        return self.lease != 0 and now_ns < self._sure_until_ns

    def hold(self, now_ns: int) -> None:
        """Acquire or renew the lease when due."""
        if self._asking or now_ns < self._next_ns:
            return
        self._asking = True
        asked_ns = now_ns

        def ended(outcome: Outcome | None) -> None:
            self._asking = False
            if not isinstance(outcome, Result):
                self._next_ns = asked_ns + RETRY_NS
            elif outcome.status is ResultStatus.DONE:
                self.lease = outcome.lease
                self._known.add(outcome.lease)
                self._sure_until_ns = asked_ns + self._ttl_ns
                self._next_ns = asked_ns + self._ttl_ns // 3
            else:
                # The lease has expired, or the lease table is full.
                self._next_ns = asked_ns + (RETRY_NS if self.lease == 0 else 0)
                self.lease = 0

        if self.lease:
            self._proposals.propose(KEY_VALUE, KeepAlive(self.lease), ended)
        else:
            self._proposals.propose(KEY_VALUE, Grant(self._ttl_ns // MILLISECOND), ended)

    def known(self, lease: int) -> bool:
        """Return whether a lease belongs to this boot."""
        return lease in self._known

    def end(self, lease: int) -> None:
        """Revoke a lease of an earlier boot."""
        if lease in self._revoking:
            return
        self._revoking.add(lease)
        self._proposals.propose(KEY_VALUE, Revoke(lease), lambda _: self._revoking.discard(lease))
