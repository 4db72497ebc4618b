"""
Finds out which robots must be started for a quorum.

A robot that was switched off early does not know to whom the votes went afterwards. So robots
without a quorum tell each other their voters, and believe the most up-to-date log. This only serves
the finding; Raft does not use it.
"""

from __future__ import annotations

from typing import Any

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.membership.messages import VOTES_FORMAT, KnownVoters
from swarm_consensus.core.runtime.core import Core
from swarm_consensus.core.runtime.features import Feature
from swarm_consensus.core.runtime.formats import known_format
from swarm_consensus.core.runtime_types.events import Output
from swarm_consensus.core.transport.guard import Receipt

# The period of the messages. The first one waits as long, since an election is over by then.
PERIOD_NS = 5 * SECOND
# A peer's voters count for this long.
VALID_NS = 6 * PERIOD_NS


class QuorumAdvice(Feature):
    """Supplies `RobotStatus.newest_voters`."""

    messages = (KnownVoters,)

    def __init__(self, core: Core) -> None:
        self._core = core
        self._sends = known_format(core.config) >= VOTES_FORMAT
        self._due_ns = core.boot.time_ns + PERIOD_NS
        # The message of the peer with the newest log, and when it last came.
        self._heard: KnownVoters | None = None
        self._heard_ns = 0

    def receive(
        self, receipt: Receipt[object], message: KnownVoters, now_ns: int, outputs: list[Output]
    ) -> None:
        """Keep a peer's voters, unless its log is older than the newest known."""
        if message.voters and message.log_end >= self._newest_voters().log_end:
            self._heard = message
            self._heard_ns = now_ns
            # One sender is enough for all in its range.
            self._due_ns = now_ns + 2 * PERIOD_NS

    def on_tick(self, now_ns: int, outputs: list[Output]) -> None:
        """Send this robot's voters while it has no quorum."""
        raft = self._core.raft
        if raft.has_quorum or now_ns - self._heard_ns > VALID_NS:
            self._heard = None
        if raft.has_quorum:
            self._due_ns = now_ns + PERIOD_NS
        elif self._sends and raft.last_index and now_ns >= self._due_ns:
            self._due_ns = now_ns + PERIOD_NS
            self._core.sender.offer(self._own_voters(), ())

    def status(self) -> dict[str, Any]:
        """Return the groups of voters, each of which needs a majority."""
        newest = self._newest_voters()
        return {'newest_voters': tuple(filter(None, (newest.voters, newest.outgoing)))}

    def _own_voters(self) -> KnownVoters:
        raft = self._core.raft
        membership = raft.membership
        return KnownVoters(raft.last_term, raft.last_index, membership.voters, membership.outgoing)

    def _newest_voters(self) -> KnownVoters:
        own = self._own_voters()
        return self._heard if self._heard and self._heard.log_end > own.log_end else own
