"""
The worker roster: replicated descriptions of the workers, their failures, and who is suspect.

A failure report does not say whether the robot or the task is at fault; only another robot's result
does. A failed task therefore goes to robots that have not tried it, and a robot is suspect only
once another has done a task that it could not do. docs/wire.md specifies the rules.

An empty roster changes no result of the task book, so entries stored before it keep their meaning.
"""

from __future__ import annotations

from collections.abc import Iterable
import math
from typing import Self

from swarm_consensus.core.base.images import ImageError
from swarm_consensus.core.base.units import MS_PER_S
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.log.state.replicated_type import ReplicatedType
from swarm_consensus.features.fleet.tasks.protocol.allocation.distances import TaskDistances
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker
from swarm_consensus.features.fleet.tasks.protocol.book import ROBOTS_MAX, Changes, TaskBook
from swarm_consensus.features.fleet.tasks.protocol.itinerary import DROPOFF
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    Operation,
    Report,
    ReportKind,
    TaskResult,
)
from swarm_consensus.features.fleet.tasks.protocol.operator_controls import OperatorControls
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord, TaskStatus
from swarm_consensus.features.fleet.tasks.protocol.roster_values import (
    NOT_ABSENT,
    STOP_CODE,
    CountHandBack,
    DescribeAward,
    DescribeWorker,
    RosterCommand,
    RosterImage,
    RosterOperation,
    RosterOutcome,
    RosterRow,
    Setback,
)

# The limits below are part of the state machine, so they are identical on every robot.
# Number of setbacks that are kept for each robot.
SETBACKS_MAX = 8
# Two failures or three hand-backs in a row make a robot suspect.
FAILURE_WEIGHT = 3
HAND_BACK_WEIGHT = 2
SUSPECT_WEIGHT = 6
# The first suspension has this length, and each further one doubles it up to the maximum.
SUSPENSION_MS = 30_000
SUSPENSION_MS_MAX = 600_000
_DOUBLINGS_MAX = 16
# How long a task without attempts left waits for a robot that is not on duty.
ABSENCE_MS = 300_000


class WorkerRoster(ReplicatedType):
    """
    Replicated state of the workers.

    :ivar rows: the workers, by robot.
    :ivar failures: the robots that have failed each live task.
    :ivar awards: the reason for the latest award of each live task.
    """

    command = RosterCommand
    outcome = RosterOutcome
    image = RosterImage

    def __init__(self) -> None:
        self.rows: dict[str, RosterRow] = {}
        self.failures: dict[str, tuple[str, ...]] = {}
        self.awards: dict[str, DescribeAward] = {}

    def suspended(self, robot: str) -> bool:
        """Return whether a robot is suspect and must not take tasks at present."""
        return robot in self.rows and bool(self.rows[robot].suspended_until_ms)

    def contested(self) -> set[str]:
        """Return the tasks for which `preferred` may name robots; some may have ended."""
        rows = [row for row in self.rows.values() if len(row.setbacks) > 1]
        return {*self.failures, *[each.task for row in rows for each in row.setbacks]}

    def untried(self, task: Task, now_ms: int) -> list[str]:
        """Return the robots that could do a task, have not failed it, and are not suspect."""
        failed = self.failures.get(task.task, ())
        return [
            robot
            for robot, row in sorted(self.rows.items())
            if robot not in failed and _could_do(row, task, now_ms)
        ]

    def preferred(
        self, book: TaskBook, record: TaskRecord, now_ms: int, distances: TaskDistances
    ) -> tuple[str, ...]:
        """Return the only robots that may bid for a contested task; () if all may."""
        untried = self.untried(record.task, now_ms)
        # `untried` is part of the state machine, so it cannot use a map.
        present = [
            robot
            for robot in untried
            if robot in book.robots_on_duty
            and (worker := self.rows[robot].description.worker) is not None
            and distances.in_range(worker, book.planned(record))
            and distances.in_time(worker, book.planned(record), now_ms)
        ]
        without_setbacks = [robot for robot in present if not self.rows[robot].setbacks]
        team_size = record.task.robots
        if len(without_setbacks) >= team_size:
            return tuple(without_setbacks)
        if len(present) >= team_size:
            return tuple(present)
        if record.failures >= record.attempts_max and len(untried) >= team_size:
            # A task without attempts left waits for the absent robots that have not tried it.
            return tuple(untried)
        return ()

    # -- the task book -----------------------------------------------------------------------------

    def apply_to_book(
        self,
        book: TaskBook,
        index: int,
        now_ms: int,
        operation: Operation,
        controls: OperatorControls | None = None,
    ) -> tuple[TaskResult, Changes]:
        """Apply an operation to the task book, and record its effect on the workers."""
        retry = False
        if self.rows and isinstance(operation, Report):
            retry = self._note_report(book, operation, now_ms)
        if controls is not None and isinstance(operation, Report):
            operation = controls.hold_back(book, operation, now_ms)
        result, changes = book.apply(index, now_ms, operation, retry=retry)
        self.note_ends(changes, now_ms)
        return result, changes

    def _note_report(self, book: TaskBook, report: Report, now_ms: int) -> bool:
        """Record a holder's success or failure; return whether a failed task deserves a retry."""
        robot = report.robot
        record = book.live.get(report.task)
        if record is None or record.award != report.award or robot not in record.holders:
            return False
        kind = report.kind.plain
        if kind is ReportKind.FAILED and record.status != TaskStatus.STOPPING:
            failed_by = self.failures.get(record.name, ())
            self.failures[record.name] = tuple(sorted({*failed_by, robot}))
            self._add_setback(robot, Setback(record.name, failed=True), now_ms)
            return self._deserves_retry(record, now_ms)
        is_last_step = book.step_of(record.name) in ('', DROPOFF)
        if kind is ReportKind.DONE and is_last_step and robot in self.rows:
            # A completed task clears the robot's setbacks and suspensions.
            row = self.rows[robot]
            self.rows[robot] = RosterRow(row.description, row.since_ms, row.absent_ms)
        return False

    def elapse_with_book(self, book: TaskBook, index: int, now_ms: int) -> Changes:
        """Advance committed time in the task book and here; return the changed tasks."""
        changes = book.elapse(index, now_ms)
        for robot, row in self.rows.items():
            present = robot in book.robots_on_duty or row.description.code == STOP_CODE
            if present != row.present:
                row = replace(row, absent_ms=NOT_ABSENT if present else now_ms)
                self.rows[robot] = row
            if row.suspended_until_ms > 0 and now_ms >= row.suspended_until_ms:
                self.rows[robot] = replace(row, suspended_until_ms=0)
        for name in sorted(self.failures.keys() & book.live.keys()):
            record = book.live[name]
            exhausted = record.status is TaskStatus.OPEN and record.failures >= record.attempts_max
            if exhausted and not book.carried(name) and not self._deserves_retry(record, now_ms):
                changes = book.give_up(record)
        self.note_ends(changes, now_ms)
        return changes

    def _deserves_retry(self, record: TaskRecord, now_ms: int) -> bool:
        """Return whether a task stays open even if it has no attempts left."""
        # A task with a single attempt must never be repeated. The limit on the number of robots
        # keeps a large swarm from trying an impossible task on every one of them.
        return (
            record.attempts_max > 1
            and len(self.failures[record.name]) < 2 * record.attempts_max
            and len(self.untried(record.task, now_ms)) >= record.task.robots
        )

    def note_ends(self, changes: Iterable[TaskRecord], now_ms: int) -> None:
        """Judge the robots that had setbacks with tasks that have now ended."""
        for record in changes:
            if not record.status.ended:
                continue
            name = record.name
            self.failures.pop(name, None)
            self.awards.pop(name, None)
            for robot, row in self.rows.items():
                if any(each.task == name for each in row.setbacks):
                    self.rows[robot] = _judged(_after_end(row, record), now_ms)

    def _add_setback(self, robot: str, setback: Setback, now_ms: int) -> None:
        row = self.rows.get(robot)
        if row is not None:
            row = replace(row, setbacks=(*row.setbacks, setback)[-SETBACKS_MAX:])
            on_probation = row.suspensions > 0 and not row.suspended_until_ms
            self.rows[robot] = _suspended(row, now_ms) if on_probation else _judged(row, now_ms)

    # -- commands and images -----------------------------------------------------------------------

    def apply_command(
        self, book: TaskBook, now_ms: int, command: RosterCommand
    ) -> tuple[RosterOutcome, bool]:
        """Apply a command; it replaces `apply`, which has no access to the task book."""
        applied = self._apply_operation(book, now_ms, command.operation)
        return RosterOutcome(applied), applied

    def _apply_operation(self, book: TaskBook, now_ms: int, operation: RosterOperation) -> bool:
        """Return whether the operation was applied."""
        if isinstance(operation, DescribeWorker):
            return self._describe(operation, now_ms)
        record = book.live.get(operation.task)
        if record is None:
            return False
        if isinstance(operation, CountHandBack):
            self._add_setback(operation.robot, Setback(operation.task, failed=False), now_ms)
            return True
        if record.award != operation.award:
            return False
        self.awards[operation.task] = operation
        return True

    def _describe(self, description: DescribeWorker, now_ms: int) -> bool:
        row = self.rows.get(description.robot)
        if row is None and len(self.rows) >= ROBOTS_MAX:
            return False
        if row is None:
            row = RosterRow(description, now_ms)
        elif row.description.availability is not description.availability:
            row = replace(row, since_ms=now_ms)
        self.rows[description.robot] = replace(row, description=description)
        return True

    def is_addition(self, command: RosterCommand) -> bool:
        """Return False: the rows describe robots and tasks that exist already."""
        return False

    def expired_outcome(self, index: int) -> RosterOutcome:
        """Return the outcome of a command whose result has expired."""
        return RosterOutcome(False)

    def to_image(self) -> RosterImage | None:
        """Return the state image, or None if the roster is empty."""
        if not self.rows and not self.awards:
            return None
        return RosterImage(
            tuple([row for _, row in sorted(self.rows.items())]),
            tuple(sorted(self.failures.items())),
            tuple([award for _, award in sorted(self.awards.items())]),
        )

    @classmethod
    def restored(cls, image: RosterImage, index: int) -> Self:
        """
        Restore the roster from an image.

        :raises ImageError: the image has duplicates or is not sorted.
        """
        self = cls()
        self.rows = {row.description.robot: row for row in image.rows}
        self.failures = dict(image.failures)
        self.awards = {award.task: award for award in image.awards}
        if self.to_image() != image:
            raise ImageError('the worker roster has duplicates or is out of order')
        return self


def distance_m(worker: Worker, task: Task) -> float:
    """Return the straight distance from a worker to a task."""
    # Unlike `math.dist`, these operations round identically on all platforms.
    x_m = worker.x_m - task.x_m
    y_m = worker.y_m - task.y_m
    z_m = worker.z_m - task.z_m
    return math.sqrt(x_m * x_m + y_m * y_m + z_m * z_m)


def in_time(worker: Worker, task: Task, now_ms: int) -> bool:
    """Return whether a worker that sets off now meets a task's closing time and deadline."""
    begin_ms = now_ms + MS_PER_S * distance_m(worker, task) / worker.speed_mps
    end_ms = begin_ms + MS_PER_S * task.work / worker.rate
    return task.allows(begin_ms, end_ms)


def _could_do(row: RosterRow, task: Task, now_ms: int) -> bool:
    """Return whether a robot is not suspect, not long absent, and able to do a task."""
    worker = row.description.worker
    if worker is None or row.suspensions:
        return False
    if not row.present and now_ms - row.absent_ms >= ABSENCE_MS:
        return False
    return (
        worker.suits(task)
        and distance_m(worker, task) <= worker.range_m
        and in_time(worker, task, now_ms)
    )


def _after_end(row: RosterRow, ended: TaskRecord) -> RosterRow:
    """Confirm the setbacks with a task that is done; drop them if no robot could do it."""
    setbacks = []
    for setback in row.setbacks:
        if setback.task != ended.name:
            setbacks.append(setback)
        elif ended.status is TaskStatus.DONE:
            setbacks.append(replace(setback, confirmed=True))
    return replace(row, setbacks=tuple(setbacks))


def _judged(row: RosterRow, now_ms: int) -> RosterRow:
    """Return the row, suspended if its setbacks make the robot suspect for the first time."""
    weight = sum(FAILURE_WEIGHT if each.failed else HAND_BACK_WEIGHT for each in row.setbacks)
    suspect = weight >= SUSPECT_WEIGHT and any(each.confirmed for each in row.setbacks)
    return _suspended(row, now_ms) if suspect and not row.suspensions else row


def _suspended(row: RosterRow, now_ms: int) -> RosterRow:
    doublings = min(row.suspensions, _DOUBLINGS_MAX)
    length_ms = min(SUSPENSION_MS << doublings, SUSPENSION_MS_MAX)
    return replace(row, suspensions=row.suspensions + 1, suspended_until_ms=now_ms + length_ms)
