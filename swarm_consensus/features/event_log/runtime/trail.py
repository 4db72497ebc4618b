"""Collects evidence and mission steps for the event log; the Raft log keeps neither."""

from __future__ import annotations

from collections.abc import Iterable

from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.types import Decision, Vote
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import NEVER, Feature
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.features.event_log.messages import (
    EvidenceNotification,
    TrailQueue,
    TrailRequest,
)


class EventLogTrail(Feature):
    """Runtime feature that feeds the `evidence` and `mission_steps` streams."""

    needs_disk = False
    dormant = True

    def __init__(self, core: Core) -> None:
        self._core = core
        self._queue = core.shared(TrailQueue)

    def handle(self, request: TrailRequest, now_ns: int, outputs: list[Output]) -> None:
        """Start collecting."""
        if not self._queue.is_enabled:
            self._core.coordinator.vote_listeners.append(self._on_decided)
        self._queue.is_enabled = True
        self.dormant = False

    def ticks_until_due(self, now_ns: int) -> int:
        """Return 1 while notifications are pending."""
        return 1 if self._queue.notifications else NEVER

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Emit the pending notifications."""
        if self._queue.notifications:
            outputs += self._queue.notifications
            self._queue.notifications.clear()

    def _on_decided(
        self,
        decision: Decision,
        policy: Policy,
        votes: Iterable[Vote],
        exact: bool,
        *,
        is_return: bool = False,
    ) -> None:
        tuned = None if policy == self._core.coordinator.policies.untuned[policy.name] else policy
        self._queue.notifications.append(
            EvidenceNotification(decision, policy.labels, tuple(votes), exact, tuned, is_return)
        )
