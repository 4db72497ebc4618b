"""Collects evidence and mission steps for the event log; the Raft log keeps neither."""

from __future__ import annotations

from collections.abc import Iterable

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decisions.types import Decision
from swarm_consensus.features.event_log.trail_messages import (
    EvidenceNotification,
    StepsNotification,
    Vote,
)
from swarm_consensus.features.missions.protocol.events import Recorded
from swarm_consensus.features.missions.protocol.table import Missions


@value
class _Position:
    """Number of events collected from a run; `history` is the run's live event list."""

    serial: int
    run: int
    history: list[Recorded]
    count: int


class AuditTrail:
    """
    Pending notifications for one robot's event log.

    :param missions: the missions as restored from the snapshot on disk.
    :ivar enabled: whether the event log has requested notifications.
    :ivar news: collected notifications that have not been emitted yet.
    """

    def __init__(self, missions: Missions) -> None:
        self.enabled = False
        self.news: list[EvidenceNotification | StepsNotification] = []
        # An earlier boot has already reported the closed missions.
        self._positions = {
            row.mission: _Position(row.begun, row.run, row.history, len(row.history))
            for row in missions.rows()
            if row.status.closed
        }

    def decided(
        self, decision: Decision, labels: tuple[str, ...], votes: Iterable[Vote], *, exact: bool
    ) -> None:
        """Record the evidence behind a decision."""
        if self.enabled:
            self.news.append(EvidenceNotification(decision, labels, tuple(votes), exact))

    def touched(self, missions: Missions, names: Iterable[str]) -> None:
        """Collect the new history events of the named missions."""
        if not self.enabled:
            return
        for name in names:
            row, before = missions.get(name), self._positions.pop(name, None)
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

    def installed(self, missions: Missions) -> None:
        """Drop the missions that are missing from an installed snapshot."""
        self.touched(missions, [name for name in self._positions if missions.get(name) is None])

    def _collect(self, mission: str, at: _Position) -> None:
        if events := tuple(at.history[at.count :]):
            self.news.append(StepsNotification(mission, at.serial, at.run, at.count + 1, events))
