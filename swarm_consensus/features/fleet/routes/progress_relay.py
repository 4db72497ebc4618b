"""Carries the progress of each robot to the leader, which writes it to the log in batches."""

from __future__ import annotations

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.features.fleet.routes.protocol import operations as ops
from swarm_consensus.features.fleet.routes.protocol.agent_leader import ProgressBatcher


class ProgressRelay:
    """Sends this robot's reports and, while it leads, collects those of all robots."""

    def __init__(self, core: Core) -> None:
        self._core = core
        # The term in which this robot leads, or None. Each term has a new batcher.
        self.leading_term: int | None = None
        self.batcher = ProgressBatcher()

    def follow_leadership(self) -> None:
        """Start a new batcher if this robot has gained or lost the leadership."""
        raft = self._core.raft
        term = raft.term if raft.leader == self._core.config.robot else None
        if term != self.leading_term:
            self.leading_term = term
            self.batcher = ProgressBatcher()

    def send_report(self, report: ops.RouteProgress, now_ns: int) -> None:
        """Pass a report of this robot to the leader, if there is one."""
        if self.leading_term:
            self.batcher.receive(now_ns / SECOND, report)
        elif leader := self._core.raft.leader:
            self._core.sender.offer(report, (leader,))
