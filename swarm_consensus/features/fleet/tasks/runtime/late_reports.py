"""
Late reports for tasks that the log no longer, or not yet, shows as held by this robot.

A robot may finish a task but report too late, because it was disconnected or its consensus_node was
down. If no other robot has been awarded the task, it need not be repeated: this robot claims it and
reports the result.
"""

from __future__ import annotations

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.log.state.replicated import Outcome
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.features.fleet.tasks.messages import TaskEnded
from swarm_consensus.features.fleet.tasks.protocol.itinerary import PICKUP, Itinerary
from swarm_consensus.features.fleet.tasks.protocol.operations import Award, ReportKind
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord, TaskStatus
from swarm_consensus.features.fleet.tasks.protocol.state import with_tasks
from swarm_consensus.features.fleet.tasks.runtime.commands import TASKS
from swarm_consensus.features.fleet.tasks.runtime.held_tasks import FinalReport

# Maximum number of stored reports; the oldest is dropped first.
REPORTS_MAX = 100
# Delay before retrying an award that was not committed.
RETRY_NS = SECOND // 4


class LateReports:
    """Late task reports of one robot."""

    def __init__(self, core: Core) -> None:
        self._robot = core.config.robot
        self._incarnation = core.boot.incarnation
        self._state = with_tasks(core.state)
        self._proposals = core.proposals
        # Latest report for each task.
        self._reports: dict[str, TaskEnded] = {}
        self._claim_at_ns = 0

    def note(self, report: TaskEnded) -> None:
        """Store a report, unless the task has ended."""
        record = self._state.tasks.record(report.task)
        before = self._reports.get(report.task)
        newer = before is None or before.award < report.award
        if not newer and self._state.tasks.step_of(report.task):
            # A restarted worker knows less about a step than the first report did.
            return
        if record is None or not record.status.ended:
            self._reports.pop(report.task, None)
            self._reports[report.task] = report
            if len(self._reports) > REPORTS_MAX:
                del self._reports[next(iter(self._reports))]

    def drop(self, task: str) -> None:
        """Forget a task that has ended."""
        self._reports.pop(task, None)

    def find(self, record: TaskRecord) -> FinalReport | None:
        """Return the stored outcome of a newly awarded task, or None if it must be run."""
        report = self._reports.get(record.name)
        if report is not None and (report.award == record.award or self._done(report, record)):
            return FinalReport(report.kind, report.reason)
        book = self._state.tasks
        return self.settled(book.itineraries[record.name]) if book.carried(record.name) else None

    def settled(self, trip: Itinerary) -> FinalReport | None:
        """Return the stored outcome of a transport's current step, if it locates the load."""
        report = self._reports.get(trip.task)
        if report is None or report.award < trip.since:
            return None
        if report.kind is ReportKind.DONE or (trip.step == PICKUP and report.kind.untouched):
            return FinalReport(report.kind, report.reason)
        return None

    def claim(self, now_ns: int) -> None:
        """Claim an open task that this robot has already completed; call only while on duty."""
        if not self._reports or now_ns < self._claim_at_ns:
            return
        live = self._state.tasks.live
        for name, report in self._reports.items():
            record = live.get(name)
            if record and record.status is TaskStatus.OPEN and self._done(report, record):
                self._claim_at_ns = now_ns + RETRY_NS
                award = Award(name, record.revision, ((self._robot, self._incarnation),))
                self._proposals.propose(TASKS, award, _nothing)
                return

    def _done(self, report: TaskEnded, record: TaskRecord) -> bool:
        """Return whether a report from an earlier award shows that the whole task is done."""
        # Award numbers are log indexes; this rules out an earlier task with the same name.
        same_task = record.added_index < report.award
        # A report covers only one step of a transport, or one robot's part of a team's task.
        whole_task = record.task.robots == 1 and not self._state.tasks.step_of(record.name)
        return same_task and whole_task and report.kind is ReportKind.DONE


def _nothing(outcome: Outcome | None) -> None:
    """Ignore the outcome; the book shows who holds the task."""
