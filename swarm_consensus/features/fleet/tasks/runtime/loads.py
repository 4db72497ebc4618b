"""Resumes an open transport whose load is, or may be, on this robot."""

from __future__ import annotations

from swarm_consensus.core.base.units import MS_PER_S, SECOND
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.features.fleet.tasks.messages import TaskStop
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Worker
from swarm_consensus.features.fleet.tasks.protocol.itinerary import DISOWNED, PICKUP
from swarm_consensus.features.fleet.tasks.protocol.operations import Award, Report, ReportKind
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord
from swarm_consensus.features.fleet.tasks.protocol.state import with_tasks
from swarm_consensus.features.fleet.tasks.runtime.commands import TASKS
from swarm_consensus.features.fleet.tasks.runtime.held_tasks import FinalReport
from swarm_consensus.features.fleet.tasks.runtime.late_reports import LateReports

# Minimum time between two proposals or queries of the worker.
RETRY_NS = SECOND
# After n failures the next attempt waits for 2^n s, but at most for 2^BACKOFF_MAX s.
BACKOFF_MAX = 6


class LoadRecovery:
    """Reports the outcome of a step that the log has missed, or claims the rest of the trip."""

    def __init__(self, core: Core, late: LateReports) -> None:
        self._robot = core.config.robot
        self._incarnation = core.boot.incarnation
        self._state = with_tasks(core.state)
        self._proposals = core.proposals
        self._late = late
        self._due_ns = 0

    @property
    def task(self) -> str:
        """The transport whose load this robot has, or may have; empty if there is none."""
        return self._state.tasks.loads.get(self._robot, '')

    def step(
        self, worker: Worker | None, latest_award: int, now_ns: int, outputs: list[Output]
    ) -> None:
        """
        Propose what is due.

        :param worker: the worker, if it is on duty and free.
        :param latest_award: the highest award that this boot has ordered the worker to start.
        """
        name = self.task
        if not name or now_ns < self._due_ns:
            return
        record = self._state.tasks.live[name]
        if record.holders or self._state.controls.is_held_back(self._state.tasks, name):
            return
        self._due_ns = now_ns + RETRY_NS
        trip = self._state.tasks.itineraries[name]
        this_boot = (self._robot, self._incarnation)
        outcome = self._late.settled(trip)
        if trip.step == PICKUP and record.robots == (this_boot,) and latest_award < trip.since:
            # This boot was awarded the pickup, and lost it before it ordered the worker to start.
            outcome = FinalReport(ReportKind.STOPPED_UNTOUCHED, 'the pickup never began')
        if outcome is not None:
            report = Report(
                task=name,
                award=trip.since,
                robot=self._robot,
                kind=outcome.kind,
                reason=outcome.reason,
            )
            self._proposals.propose(TASKS, report, lambda _: None)
        elif trip.step == PICKUP:
            # A worker that has outlived this robot's previous boot repeats its report.
            outputs.append(TaskStop(name, trip.since, 'the outcome of the pickup is unknown'))
        elif trip.resumable and record.reason != DISOWNED and self._may_resume(record, worker):
            award = Award(name, record.revision, (this_boot,))
            self._proposals.propose(TASKS, award, lambda _: None)

    def _may_resume(self, record: TaskRecord, worker: Worker | None) -> bool:
        """Return whether the worker can continue a transport, and its backoff has passed."""
        if worker is None or not worker.suits(record.task):
            return False
        if not record.failures:
            return True
        backoff_s = 1 << min(record.failures, BACKOFF_MAX)
        waited_ms = self._state.keyvalue.leases.time_ms - record.changed_ms
        return waited_ms >= backoff_s * MS_PER_S
