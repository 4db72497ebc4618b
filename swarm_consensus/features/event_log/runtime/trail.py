"""Collects evidence and mission steps for the event log; the Raft log keeps neither."""

from __future__ import annotations

from collections.abc import Iterable

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decisions.policy import Policy
from swarm_consensus.core.decisions.types import Decision, Vote
from swarm_consensus.core.runtime.core import Core
from swarm_consensus.core.runtime.features import NEVER, Feature
from swarm_consensus.core.runtime_types.events import Output
from swarm_consensus.features.event_log.messages import (
    EvidenceNotification,
    StepsNotification,
    TrailRequest,
)
from swarm_consensus.features.missions.protocol.events import Recorded
from swarm_consensus.features.missions.runtime.observer import MissionObserver


@value
class _Position:
    """Number of events collected from a run; `history` is the run's live event list."""

    serial: int
    run: int
    history: list[Recorded]
    count: int


class EventLogTrail(Feature):
    """Runtime feature that feeds the `evidence` and `mission_steps` streams."""

    needs_disk = False
    dormant = True

    def __init__(self, core: Core) -> None:
        self._core = core
        self._state = core.state
        self._news: list[EvidenceNotification | StepsNotification] = []
        self._positions: dict[str, _Position] = {}

    def on_boot(self) -> None:
        """Skip the closed missions, which an earlier boot has already reported."""
        self._positions = {
            row.mission: _Position(row.begun, row.run, row.history, len(row.history))
            for row in self._state.missions.rows()
            if row.status.closed
        }

    def handle(self, request: TrailRequest, now_ns: int, outputs: list[Output]) -> None:
        """Start collecting."""
        self._core.coordinator.on_evidence = self._decided
        self._core.shared(MissionObserver).touched = self._touched
        self.dormant = False

    def idle_ticks(self, now_ns: int) -> int:
        """Return 1 while notifications are pending."""
        return 1 if self._news else NEVER

    def on_snapshot_installed(self, now_ns: int, outputs: list[Output]) -> None:
        """Drop the missions that are missing from an installed snapshot."""
        if not self.dormant:
            self._touched([name for name in self._positions if not self._state.missions.get(name)])

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Emit the pending notifications."""
        if self._news:
            outputs += self._news
            self._news.clear()

    def _decided(
        self, decision: Decision, policy: Policy, votes: Iterable[Vote], exact: bool
    ) -> None:
        tuned = None if policy == self._core.coordinator.policies.untuned[policy.name] else policy
        self._news.append(EvidenceNotification(decision, policy.labels, tuple(votes), exact, tuned))

    def _touched(self, names: Iterable[str]) -> None:
        """Collect the new history events of the named missions."""
        for name in names:
            row, before = self._state.missions.get(name), self._positions.pop(name, None)
            count = 0
            if before is not None:
                if row is not None and (row.begun, row.run) == (before.serial, before.run):
                    count = before.count
                else:
                    # Collect the last events of a run that was superseded or immediately removed.
                    self._collect(name, before)
            if row is not None:
                self._collect(name, _Position(row.begun, row.run, row.history, count))
                self._positions[name] = _Position(row.begun, row.run, row.history, len(row.history))

    def _collect(self, mission: str, at: _Position) -> None:
        if events := tuple(at.history[at.count :]):
            self._news.append(StepsNotification(mission, at.serial, at.run, at.count + 1, events))
