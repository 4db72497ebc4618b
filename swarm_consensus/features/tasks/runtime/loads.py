"""Resumes an open transport whose load is, or may be, on this robot."""

from __future__ import annotations

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.runtime.core import Core
from swarm_consensus.core.runtime_types.events import Output
from swarm_consensus.features.tasks.messages import TaskStop
from swarm_consensus.features.tasks.protocol.allocation.values import Worker
from swarm_consensus.features.tasks.protocol.itinerary import PICKUP
from swarm_consensus.features.tasks.protocol.operations import Award, Report, ReportKind
from swarm_consensus.features.tasks.runtime.commands import TASKS
from swarm_consensus.features.tasks.runtime.late_reports import LateReports

RETRY_NS = SECOND
# Each failure doubles the delay before the next attempt, up to 2 to this power, in seconds.
BACKOFF_MAX = 6


class LoadRecovery:
    """Reports the outcome of a step that the log has missed, or claims the rest of the trip."""

    def __init__(self, core: Core, late: LateReports) -> None:
        self._robot, self._incarnation = core.config.robot, core.incarnation
        self._state, self._proposals, self._late = core.state, core.proposals, late
        self._due_ns = 0

    @property
    def task(self) -> str:
        """The transport whose load this robot has, or may have; empty if there is none."""
        return self._state.tasks.loads.get(self._robot, '')

    def step(self, worker: Worker | None, begun: int, now_ns: int, outputs: list[Output]) -> None:
        """
        Propose what is due.

        :param worker: the worker, if it is on duty and free.
        :param begun: the highest award that this boot has told the worker to start.
        """
        book, name = self._state.tasks, self.task
        if not name or now_ns < self._due_ns or book.live[name].holders:
            return
        self._due_ns = now_ns + RETRY_NS
        record, trip = book.live[name], book.itineraries[name]
        boot = self._robot, self._incarnation
        outcome = self._late.settled(trip)
        if trip.step == PICKUP and record.robots == (boot,) and begun < trip.since:
            outcome = ReportKind.STOPPED_UNTOUCHED, 'the pickup never began'
        waited_ms = self._state.keyvalue.leases.time_ms - record.changed_ms
        backed_off = not record.failures or waited_ms >= 1000 << min(record.failures, BACKOFF_MAX)
        if outcome is not None:
            report = Report(name, trip.since, self._robot, *outcome)
            self._proposals.propose(TASKS, report, lambda _: None)
        elif trip.step == PICKUP:
            # A worker that has outlived this robot's previous boot repeats its report.
            outputs.append(TaskStop(name, trip.since, 'the outcome of the pickup is unknown'))
        elif trip.resumable and backed_off and worker is not None and worker.suits(record.task):
            award = Award(name, record.revision, (boot,))
            self._proposals.propose(TASKS, award, lambda _: None)
