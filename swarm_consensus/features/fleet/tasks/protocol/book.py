"""
The task book: all live tasks with their holders, and the most recently ended tasks.

Invariants, and why they hold:

1. A task's holders all come from one award, and a task is awarded only if it has no holders
   (`_award`). Two awards of a task are therefore never executed concurrently.
2. A robot stops being a holder in three ways: it reports that it has stopped; a later boot of it
   goes on duty, which happens only once the earlier boot has no work left
   (features/fleet/tasks/runtime/duty.py); or its duty expires in committed time. The robot times
   its duty on its own clock from the renewal request and stops before it expires, even when
   disconnected.
3. If a multi-robot task loses a robot, the others stop before the task reopens. The holders of a
   cancelled task also stop first. Meanwhile the task is STOPPING.
4. While a robot has or may have the load of a transport (itinerary.py), it is awarded no other
   task, no other robot is awarded the transport, and only a delivery or a person ends it.

Committed time is the clock of the key-value leases (features/keyvalue/protocol/leases.py). Like a
lease, a duty starts counting down at the first time advance after its renewal.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Iterable, Mapping, Set
from functools import lru_cache
import heapq
import math
from typing import Annotated, Any

from swarm_consensus.core.base.bounds import SIGNED, Bounds
from swarm_consensus.core.base.geometry.types import Point3
from swarm_consensus.core.base.images import ImageError
from swarm_consensus.core.base.values import fields_of, replace, value
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import (
    NUMBER_MAX,
    TIME_MS_MAX,
    PlannedTask,
    Task,
)
from swarm_consensus.features.fleet.tasks.protocol.groups import TaskGroups
from swarm_consensus.features.fleet.tasks.protocol.itinerary import (
    APPROACH,
    DROPOFF,
    PICKUP,
    TRANSPORT,
    AddTaskWithPlaces,
    Itinerary,
    LoadResolution,
    LoadState,
    ResolveTransport,
    TaskPlace,
)
from swarm_consensus.features.fleet.tasks.protocol.itinerary_table import ItineraryTable
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    DEFAULT_CANCEL_REASON,
    REASON_CHARACTERS_MAX,
    TTL_MS_MAX,
    AddTask,
    Award,
    CancelTask,
    LimitTasks,
    Operation,
    Renew,
    Report,
    ReportKind,
    TaskMove,
    TaskResult,
    TaskResultStatus,
)
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord, TaskStatus

# Task book limits; part of the state machine, so identical on every robot.
TASKS_MAX = 10_000
ENDED_MAX = 5_000
ROBOTS_MAX = 4_096
# Placeholder end time of a duty whose countdown has not started.
_NOT_BEGUN = -1

# Robot, incarnation, ttl in ms, end in ms of committed time or -1.
DutyRow = tuple[str, int, int, Annotated[int, SIGNED]]
Changes = list[TaskRecord]


@value
class BookImage:
    """
    State image of a task book; equal books have equal images.

    :param records: live tasks sorted by name, followed by ended tasks in the order in which they
        ended.
    :param duties: duties, sorted by robot name.
    """

    records: Annotated[tuple[TaskRecord, ...], Bounds(length_max=TASKS_MAX + ENDED_MAX)] = ()
    duties: Annotated[tuple[DutyRow, ...], Bounds(length_max=ROBOTS_MAX)] = ()


class _Duty:
    """Lease that allows a robot to hold tasks."""

    __slots__ = ('end_ms', 'incarnation', 'tasks', 'ttl_ms')

    def __init__(self, incarnation: int, ttl_ms: int, end_ms: int) -> None:
        self.incarnation = incarnation
        self.ttl_ms = ttl_ms
        self.end_ms = end_ms
        self.tasks: set[str] = set()


class TaskBook:
    """
    Replicated state of all tasks and duties.

    :ivar itineraries: the itineraries, by task.
    :ivar loads: the task whose load each robot has, or may have.
    :ivar _live: tasks that have not ended.
    :ivar _ended: ended tasks, in the order in which they ended.
    :ivar groups: the live tasks by group.
    """

    def __init__(self, table: ItineraryTable | None = None) -> None:
        self._table = table or ItineraryTable()
        self.itineraries: Mapping[str, Itinerary] = self._table.rows
        self.loads: Mapping[str, str] = self._table.loads
        self._live: dict[str, TaskRecord] = {}
        self._ended: OrderedDict[str, TaskRecord] = OrderedDict()
        self._duties: dict[str, _Duty] = {}
        self.groups = TaskGroups()
        # Live tasks that can expire in committed time, and a time before which each does not.
        self._timed: dict[str, float] = {}
        # None of them expires before this time.
        self._expiry_ms = math.inf
        # The name of the live task that each log entry has added last.
        self._added: dict[int, str] = {}
        # The log entry that is being applied: its index, its committed time and its changes.
        self._index = 0
        self._now_ms = 0
        self._changes: Changes = []

    @property
    def live(self) -> Mapping[str, TaskRecord]:
        """Return a read-only view of the tasks that have not ended."""
        return self._live

    @property
    def needs_time(self) -> bool:
        """Return whether the book needs committed time to advance."""
        return bool(self._duties or self._live)

    def record(self, name: str) -> TaskRecord | None:
        """Return a task, or None if the name is unknown or the task was evicted."""
        return self._live.get(name) or self._ended.get(name)

    def added_at(self, index: int) -> TaskRecord | None:
        """Return a live task that a log entry has added, if there is one."""
        return self._live.get(self._added.get(index, ''))

    def records(self) -> tuple[TaskRecord, ...]:
        """Return all tasks in the order of `BookImage`."""
        return (*[record for _, record in sorted(self._live.items())], *self._ended.values())

    def newest_ended(self) -> Iterable[TaskRecord]:
        """Return the ended tasks, newest first."""
        return reversed(self._ended.values())

    def page(
        self, prefix: str = '', after: str = '', *, ended: bool, count_max: int
    ) -> tuple[tuple[TaskRecord, ...], bool]:
        """
        Return a page of tasks sorted by name, and whether more follow.

        A task that stays in the book appears in exactly one of the consecutive pages, even if its
        status changes.

        :param prefix: name prefix to match.
        :param after: return only names that sort after this one.
        :param ended: whether to include ended tasks.
        """
        rows = (self._live, self._ended) if ended else (self._live,)
        names = (n for row in rows for n in row if n > after and n.startswith(prefix))
        found = heapq.nsmallest(count_max + 1, names)
        records = [self._live.get(name) or self._ended[name] for name in found[:count_max]]
        return tuple(records), len(found) > count_max

    def on_duty(self, robot: str, incarnation: int) -> bool:
        """Return whether the given boot of a robot is on duty."""
        duty = self._duties.get(robot)
        return duty is not None and duty.incarnation == incarnation

    @property
    def duties(self) -> dict[str, int]:
        """Return the incarnations of the robots that are on duty, by name."""
        return {robot: duty.incarnation for robot, duty in sorted(self._duties.items())}

    @property
    def robots_on_duty(self) -> Set[str]:
        """Return a live view of the names of the robots that are on duty."""
        return self._duties.keys()

    def tasks_of(self, robot: str) -> tuple[str, ...]:
        """Return the tasks that a robot holds, sorted by name."""
        return tuple(sorted(self._duties[robot].tasks)) if robot in self._duties else ()

    def is_busy(self, robot: str) -> bool:
        """Return whether a robot holds a task, or may have a load."""
        return robot in self.loads or bool(self.tasks_of(robot))

    def blocked(self, task: Task) -> bool:
        """Return whether the task's group has live tasks of a lower order."""
        first_order = self.groups.first_order(task.group)
        return first_order is not None and first_order < task.order

    def step_of(self, name: str) -> str:
        """Return the current step of a transport; empty for other tasks."""
        return self.itineraries[name].step if name in self.itineraries else ''

    def carried(self, name: str) -> bool:
        """Return whether a robot has, or may have, the load of a task."""
        trip = self.itineraries.get(name)
        return trip is not None and (trip.carried or trip.unconfirmed)

    def carried_tasks(self) -> list[str]:
        """Return the live tasks for which `carried` is true."""
        names = {*self.loads.values(), *self._table.unconfirmed}
        return sorted(name for name in names if name in self._live)

    def held(self) -> list[TaskRecord]:
        """Return the tasks that robots hold, sorted by name."""
        names = {name for duty in self._duties.values() for name in duty.tasks}
        return [self._live[name] for name in sorted(names)]

    def planned(self, record: TaskRecord) -> Task:
        """Return what is left of a task: a transport has a destination until its pickup."""
        task = record.task
        if self.step_of(task.task) not in (APPROACH, PICKUP):
            return task
        _, dropoff = self.itineraries[task.task].places
        return _transport(task, dropoff.position)

    # -- operations -------------------------------------------------------------------------------

    def apply(
        self, index: int, now_ms: int, operation: Operation, *, retry: bool = False
    ) -> tuple[TaskResult, Changes]:
        """
        Apply one operation.

        :param index: log index of the operation.
        :param now_ms: committed time.
        :param retry: whether a failed task reopens even if it has no attempts left.
        :returns: the result and the changed tasks, in order.
        """
        self._begin_entry(index, now_ms)
        if isinstance(operation, AddTask):
            result = self._add(operation)
        elif isinstance(operation, CancelTask):
            result = self._cancel(operation)
        elif isinstance(operation, Renew):
            result = self._renew(operation)
        elif isinstance(operation, Award):
            result = self._award(operation)
        elif self.step_of(operation.task):
            result = self._report_step(operation, retry)
        else:
            result = self._report(operation, retry)
        return result, self._changes

    def elapse(self, index: int, now_ms: int) -> Changes:
        """Advance committed time and return the changed tasks, in order."""
        self._begin_entry(index, now_ms)
        for robot, duty in sorted(self._duties.items()):
            if duty.end_ms == _NOT_BEGUN:
                duty.end_ms = min(now_ms + duty.ttl_ms, TIME_MS_MAX)
            elif duty.end_ms <= now_ms:
                self._end_duty(robot, f"robot '{robot}' has not renewed its duty in time")
        if now_ms < self._expiry_ms:
            return self._changes
        for name in sorted(name for name, time_ms in self._timed.items() if time_ms <= now_ms):
            record = self._live[name]
            if record.status is TaskStatus.OPEN and self._expires(record):
                self._change(record, TaskStatus.EXPIRED, 'nobody could begin it in time')
        self._expiry_ms = min(self._timed.values(), default=math.inf)
        return self._changes

    def give_up(self, record: TaskRecord) -> Changes:
        """Fail an open task during `elapse`; return all tasks that this entry has changed."""
        self._change(record, TaskStatus.FAILED, record.reason)
        return self._changes

    def move(
        self, index: int, now_ms: int, moves: Iterable[TaskMove]
    ) -> tuple[TaskResult, Changes]:
        """Move tasks to new locations, ignoring tasks that have ended."""
        self._begin_entry(index, now_ms)
        for move in moves:
            record = self._live.get(move.task)
            if record is not None:
                task = replace(record.task, x_m=move.x_m, y_m=move.y_m, z_m=move.z_m)
                self._change(replace(record, task=task), record.status, record.reason)
        return self._result(TaskResultStatus.DONE), self._changes

    def limit(self, index: int, now_ms: int, operation: LimitTasks) -> tuple[TaskResult, Changes]:
        """Replace the limits of live tasks; those that are too late expire in `elapse`."""
        self._begin_entry(index, now_ms)
        for new in operation.limits:
            record = self._live[new.task]
            task = replace(
                record.task,
                opens_ms=new.opens_ms,
                closes_ms=new.closes_ms,
                deadline_ms=new.deadline_ms,
            )
            self._change(replace(record, task=task), record.status, record.reason)
            self._watch_expiry(task)
        return self._result(TaskResultStatus.DONE), self._changes

    def note_places(self, name: str, places: tuple[TaskPlace, ...], priority: int) -> None:
        """Store the itinerary of the task that this entry has added."""
        self._table.put(Itinerary(name, places, since=self._index, priority=priority))

    def new_generation(self) -> None:
        """Let every live transport wait for a person, since its load may have moved."""
        for name in filter(self.step_of, self._live):
            self._table.put(replace(self.itineraries[name], unconfirmed=True))

    def resolve(
        self, index: int, now_ms: int, operation: ResolveTransport
    ) -> tuple[TaskResult, Changes]:
        """Apply a person's report of where a load is; the result is as for `apply`."""
        self._begin_entry(index, now_ms)
        name = operation.task
        if (record := self._live.get(name)) is None:
            return self._missing(name), []
        has_carrier = name in self.loads.values()
        needs_carrier = operation.resolution is LoadResolution.ON_ROBOT
        if not self.carried(name) or (needs_carrier and not has_carrier):
            return self._result(TaskResultStatus.INVALID, name), []
        if record.holders:
            return self._result(TaskResultStatus.CONFLICT, name), []
        self._resolve(record, operation)
        return self._result(TaskResultStatus.DONE, name), self._changes

    def _resolve(self, record: TaskRecord, operation: ResolveTransport) -> None:
        trip = replace(self.itineraries[record.name], unconfirmed=False)
        if operation.resolution is LoadResolution.DELIVERED:
            load = LoadState.DELIVERED
            then = TaskStatus.DONE
        elif operation.resolution is LoadResolution.GIVE_UP:
            load = LoadState.ABANDONED
            then = TaskStatus.CANCELLED if trip.cancelled else TaskStatus.FAILED
        elif operation.resolution is LoadResolution.ON_ROBOT:
            trip = replace(trip, cancelled=False)
            load = LoadState.ON_ROBOT
            then = TaskStatus.OPEN
        else:
            if operation.resolution is LoadResolution.AT_PLACE:
                trip = replace(trip, places=(operation.place, trip.places[1]))
            load = LoadState.WAITING
            then = TaskStatus.OPEN
        record = self._set_load(replace(record, failures=0), trip, load)
        self._stop(record, then, operation.reason_for(trip))

    def _begin_entry(self, index: int, now_ms: int) -> None:
        self._index = index
        self._now_ms = now_ms
        self._changes = []

    def _result(self, status: TaskResultStatus, name: str = '') -> TaskResult:
        record = self.record(name)
        return TaskResult(status, self._index, 0 if record is None else record.revision)

    def _add(self, operation: AddTask) -> TaskResult:
        task = operation.task
        if self.record(task.task) is not None:
            return self._result(TaskResultStatus.EXISTS, task.task)
        if len(self._live) >= TASKS_MAX:
            return self._result(TaskResultStatus.FULL)
        now_ms = self._now_ms
        if task.opens_ms or task.closes_ms or task.deadline_ms:
            task = replace(
                task,
                opens_ms=_absolute(task.opens_ms, now_ms),
                closes_ms=_absolute(task.closes_ms, now_ms),
                deadline_ms=_absolute(task.deadline_ms, now_ms),
            )
        record = TaskRecord(
            task=task,
            revision=1,
            status=TaskStatus.OPEN,
            added_index=self._index,
            changed_index=self._index,
            added_ms=now_ms,
            changed_ms=now_ms,
            attempts_max=operation.attempts_max,
        )
        self._insert(record)
        self._changes.append(record)
        return self._result(TaskResultStatus.DONE, task.task)

    def _cancel(self, operation: CancelTask) -> TaskResult:
        record = self._live.get(operation.task)
        if record is None:
            return self._missing(operation.task)
        reason = operation.reason or DEFAULT_CANCEL_REASON
        if self.carried(record.name):
            self._table.put(replace(self.itineraries[record.name], cancelled=True))
        self._stop(record, TaskStatus.CANCELLED, reason)
        return self._result(TaskResultStatus.DONE, operation.task)

    def _renew(self, operation: Renew) -> TaskResult:
        robot = operation.robot
        duty = self._duties.get(robot)
        if duty is not None and duty.incarnation > operation.incarnation:
            return self._result(TaskResultStatus.NOT_ON_DUTY)
        if duty is not None and duty.incarnation < operation.incarnation:
            self._end_duty(robot, f"robot '{robot}' was booted anew")
            duty = None
        if not operation.ttl_ms:
            if duty is not None:
                self._end_duty(robot, f"robot '{robot}' has gone off duty")
            return self._result(TaskResultStatus.DONE)
        if duty is None:
            if len(self._duties) >= ROBOTS_MAX:
                return self._result(TaskResultStatus.FULL)
            self._duties[robot] = _Duty(operation.incarnation, operation.ttl_ms, _NOT_BEGUN)
        else:
            duty.ttl_ms = operation.ttl_ms
            duty.end_ms = _NOT_BEGUN
        return self._result(TaskResultStatus.DONE)

    def _award(self, operation: Award) -> TaskResult:
        name = operation.task
        record = self._live.get(name)
        if record is None:
            return self._missing(name)
        if record.status is not TaskStatus.OPEN or record.revision != operation.revision:
            return self._result(TaskResultStatus.CONFLICT, name)
        robots = [robot for robot, _ in operation.robots]
        if len(robots) != record.task.robots or len(set(robots)) != len(robots):
            return self._result(TaskResultStatus.INVALID, name)
        if not all(self.on_duty(robot, boot) for robot, boot in operation.robots):
            return self._result(TaskResultStatus.NOT_ON_DUTY, name)
        if any(self.loads.get(robot, name) != name for robot in robots):
            return self._result(TaskResultStatus.CONFLICT, name)
        if self.carried(name):
            trip = self.itineraries[name]
            if not trip.resumable or robots != [trip.carrier]:
                return self._result(TaskResultStatus.CONFLICT, name)
        elif self.blocked(record.task):
            return self._result(TaskResultStatus.BLOCKED, name)
        assert not record.holders
        for robot in robots:
            self._duties[robot].tasks.add(name)
        self._change(
            replace(
                record, award=self._index, robots=operation.robots, holders=tuple(robots), done=()
            ),
            TaskStatus.AWARDED,
            '',
        )
        return self._result(TaskResultStatus.DONE, name)

    def accepts(self, report: Report) -> bool:
        """Return whether a report is about the present step of a live transport."""
        record = self._live[report.task]
        trip = self.itineraries[report.task]
        return _is_of_holder(report, record) or _is_late_report_of_carrier(report, record, trip)

    def _report_step(self, report: Report, retry: bool) -> TaskResult:
        """Apply a report about a transport."""
        name = report.task
        if (record := self._live.get(name)) is None:
            return self._missing(name)
        trip = self.itineraries[name]
        held = _is_of_holder(report, record)
        if not self.accepts(report):
            return self._result(TaskResultStatus.CONFLICT, name)

        kind = report.kind
        if kind is ReportKind.DONE and trip.step == DROPOFF:
            record = self._set_load(record, trip, LoadState.DELIVERED)
        elif kind is ReportKind.DONE:
            if trip.step == PICKUP:
                record = self._set_load(record, trip, LoadState.ON_ROBOT)
            if held and self._award_next_step(record, trip, report.robot):
                return self._result(TaskResultStatus.DONE, name)
            # The step is done but the transport is not, so the robot hands it back.
            kind = ReportKind.STOPPED
        elif kind.untouched and trip.step == PICKUP:
            record = self._set_load(record, trip, LoadState.WAITING)
        elif not held:
            # This late report says nothing new about the load.
            return self._result(TaskResultStatus.CONFLICT, name)

        if held:
            return self._report(replace(report, kind=kind), retry)
        then = TaskStatus.DONE if kind is ReportKind.DONE else TaskStatus.OPEN
        self._stop(record, then, report.reason)
        return self._result(TaskResultStatus.DONE, name)

    def _award_next_step(self, record: TaskRecord, finished: Itinerary, robot: str) -> bool:
        """
        Let the holder of a transport continue, if it may; return whether it does.

        :param finished: the itinerary at the step that the robot has finished.
        """
        if record.status is TaskStatus.STOPPING or finished.unconfirmed:
            return False
        if finished.step == PICKUP:
            reason = f'the load is on {robot}'
        elif robot in self.loads:
            # A robot carries one load at a time.
            return False
        else:
            record = self._set_load(record, replace(finished, carrier=robot), LoadState.PICKING_UP)
            reason = f'{robot} picks up the load'
        self._change(replace(record, award=self._index), TaskStatus.STARTED, reason)
        return True

    def _set_load(self, record: TaskRecord, trip: Itinerary, load: LoadState) -> TaskRecord:
        """Change the state of a load, and move its task to the place of the next step."""
        if load is not trip.load:
            trip = replace(trip, load=load, since=self._index)
        self._table.put(trip)
        task = _at(record.task, trip.place)
        if trip.step == DROPOFF:
            task = replace(task, opens_ms=0, closes_ms=0)
        record = replace(record, task=task)
        self._live[record.name] = record
        return record

    def _report(self, report: Report, retry: bool) -> TaskResult:
        name = report.task
        robot = report.robot
        record = self._live.get(name)
        if record is None:
            return self._missing(name)
        if record.award != report.award or robot not in record.holders:
            return self._result(TaskResultStatus.CONFLICT, name)
        if report.kind is ReportKind.STARTED:
            if record.status is TaskStatus.AWARDED:
                self._change(record, TaskStatus.STARTED, report.reason)
            return self._result(TaskResultStatus.DONE, name)
        left = tuple([each for each in record.holders if each != robot])
        self._duties[robot].tasks.discard(name)
        if report.kind is ReportKind.DONE:
            done = (*record.done, robot)
            record = replace(record, holders=left, done=done)
            if len(done) == record.task.robots:
                # The task is done even if it was STOPPING: the stop came too late.
                self._change(record, TaskStatus.DONE, report.reason)
            elif record.status is TaskStatus.STOPPING:
                self._stop(record, record.then, record.reason)
            else:
                self._change(record, record.status, record.reason)
        elif report.kind.plain is ReportKind.FAILED and record.status is not TaskStatus.STOPPING:
            reason = report.reason or f"robot '{robot}' has failed"
            failures = record.failures + 1
            final = failures >= record.attempts_max and not retry
            then = TaskStatus.FAILED if final else TaskStatus.OPEN
            self._stop(replace(record, holders=left, failures=failures), then, reason)
        else:
            self._release(record, robot, report.reason or f"robot '{robot}' has stopped")
        return self._result(TaskResultStatus.DONE, name)

    def _missing(self, name: str) -> TaskResult:
        ended = name in self._ended
        status = TaskResultStatus.ENDED if ended else TaskResultStatus.NOT_FOUND
        return self._result(status, name)

    # -- changes ----------------------------------------------------------------------------------

    def _end_duty(self, robot: str, reason: str) -> None:
        duty = self._duties.pop(robot)
        for name in sorted(duty.tasks):
            self._release(self._live[name], robot, reason)

    def _release(self, record: TaskRecord, robot: str, reason: str) -> None:
        """Remove a holder; the task reopens, unless it is already stopping for another reason."""
        left = tuple([each for each in record.holders if each != robot])
        record = replace(record, holders=left)
        if record.status is TaskStatus.STOPPING:
            self._stop(record, record.then, record.reason)
        else:
            self._stop(record, TaskStatus.OPEN, reason)

    def _stop(self, record: TaskRecord, then: TaskStatus, reason: str) -> None:
        """Change a task to status `then` once it has no holders."""
        if (trip := self.itineraries.get(record.name)) is not None:
            if trip.carried:
                then = TaskStatus.OPEN
            elif trip.cancelled and then is not TaskStatus.DONE:
                then = TaskStatus.CANCELLED
        if record.holders:
            self._change(replace(record, then=then), TaskStatus.STOPPING, reason)
        else:
            freed = replace(record, award=0, done=(), then=TaskStatus.OPEN)
            late = then is TaskStatus.OPEN and self._expires(record)
            if late:
                reason = f'{reason}; it is too late to begin it again'[:REASON_CHARACTERS_MAX]
            self._change(freed, TaskStatus.EXPIRED if late else then, reason)

    def _expires(self, record: TaskRecord) -> bool:
        return is_too_late(record.task, self._now_ms) and not self.carried(record.name)

    def _change(self, record: TaskRecord, status: TaskStatus, reason: str) -> None:
        record = replace(
            record,
            revision=record.revision + 1,
            status=status,
            reason=reason,
            changed_index=self._index,
            changed_ms=self._now_ms,
        )
        self._changes.append(record)
        if not status.ended:
            self._live[record.name] = record
            return
        self._remove(record)
        self._ended[record.name] = record
        if len(self._ended) > ENDED_MAX:
            evicted, _ = self._ended.popitem(last=False)
            self._table.rows.pop(evicted, None)
            self._table.unconfirmed.discard(evicted)

    def _insert(self, record: TaskRecord) -> None:
        task = record.task
        self._live[task.task] = record
        self._added[record.added_index] = task.task
        self.groups.add(task)
        self._watch_expiry(task)

    def _watch_expiry(self, task: Task) -> None:
        if task.closes_ms or task.deadline_ms:
            expiry_ms = min(task.closes_ms or math.inf, task.deadline_ms or math.inf)
            self._timed[task.task] = expiry_ms
            self._expiry_ms = min(self._expiry_ms, expiry_ms)

    def _remove(self, record: TaskRecord) -> None:
        task = record.task
        del self._live[task.task]
        self._added.pop(record.added_index, None)
        self._timed.pop(task.task, None)
        self.groups.remove(task)

    # -- state images ------------------------------------------------------------------------------

    def image(self) -> BookImage:
        """Return the state image of the book."""
        duties = [
            (robot, duty.incarnation, duty.ttl_ms, duty.end_ms)
            for robot, duty in sorted(self._duties.items())
        ]
        return BookImage(self.records(), tuple(duties))

    @classmethod
    def restored(
        cls, image: BookImage, index: int, now_ms: int, table: ItineraryTable | None = None
    ) -> TaskBook:
        """
        Restore a book from a state image.

        :param index: log index of the image.
        :param now_ms: committed time.
        :raises ImageError: if the image is inconsistent.
        """
        self = cls(table)
        self._restore_duties(image.duties, now_ms)
        before = ''
        ended_before = 0
        for record in image.records:
            name = record.name
            if self.record(name) is not None:
                raise ImageError(f"duplicate task '{name}'")
            if not 0 < record.added_index <= record.changed_index <= index:
                raise ImageError(f"task '{name}' changed at invalid index {record.changed_index}")
            if record.status.ended:
                if record.holders or record.changed_index < ended_before:
                    raise ImageError(f"task '{name}' has ended out of order, or has holders")
                ended_before = record.changed_index
                self._ended[name] = record
                continue
            if self._ended or name <= before:
                raise ImageError(f"task '{name}' is out of order after '{before}'")
            before = name
            self._check_holders(record)
            self._insert(record)
        if len(self._live) > TASKS_MAX or len(self._ended) > ENDED_MAX:
            raise ImageError(f'too many tasks: {len(self._live)} live, {len(self._ended)} ended')
        for name, trip in self.itineraries.items():
            if name not in self._live and (trip.carried or name not in self._ended):
                raise ImageError(f"the itinerary of '{name}' has no live task")
        return self

    def _restore_duties(self, rows: Iterable[DutyRow], now_ms: int) -> None:
        before = ''
        for robot, incarnation, ttl_ms, end_ms in rows:
            if robot <= before:
                raise ImageError(f"robot '{robot}' is out of order after '{before}'")
            if not 0 < ttl_ms <= TTL_MS_MAX:
                raise ImageError(f"the duty of '{robot}' has a ttl of {ttl_ms} ms")
            if end_ms != _NOT_BEGUN and not now_ms < end_ms <= now_ms + ttl_ms:
                raise ImageError(f"the duty of '{robot}' ends at {end_ms} ms, now is {now_ms} ms")
            before = robot
            self._duties[robot] = _Duty(incarnation, ttl_ms, end_ms)

    def _check_holders(self, record: TaskRecord) -> None:
        held = record.status is not TaskStatus.OPEN
        if bool(record.award) != held or bool(record.holders) != held:
            raise ImageError(f"task '{record.name}' is {record.status.name} with wrong holders")
        boots = dict(record.robots)
        for robot in record.holders:
            if robot not in boots or not self.on_duty(robot, boots[robot]):
                raise ImageError(f"'{robot}' has task '{record.name}' and is not on duty")
            self._duties[robot].tasks.add(record.name)


def placed(operation: AddTaskWithPlaces) -> AddTask:
    """Return the operation that adds the task at its first place."""
    task = _at(operation.add.task, operation.places[0])
    if len(operation.places) == 2 and TRANSPORT not in task.capabilities:
        task = replace(task, capabilities=(*task.capabilities, TRANSPORT))
    return replace(operation.add, task=task)


def _at(task: Task, place: TaskPlace) -> Task:
    return replace(task, x_m=place.x, y_m=place.y, z_m=place.z)


def _absolute(time_ms: int, now_ms: int) -> int:
    return min(now_ms + time_ms, TIME_MS_MAX) if time_ms else 0


def is_too_late(task: Task, now_ms: int) -> bool:
    """Return whether a task may no longer begin at a committed time."""
    closed = task.closes_ms > 0 and now_ms > task.closes_ms
    overdue = task.deadline_ms > 0 and now_ms >= task.deadline_ms
    return closed or overdue


def _is_of_holder(report: Report, record: TaskRecord) -> bool:
    return record.award == report.award and report.robot in record.holders


def _is_late_report_of_carrier(report: Report, record: TaskRecord, trip: Itinerary) -> bool:
    """Return whether the carrier reports on its current step after it has lost the task."""
    return (
        trip.carried
        and trip.carrier == report.robot
        and not record.holders
        and report.award >= trip.since
    )


@lru_cache(256)
def _transport(task: Task, destination: Point3) -> PlannedTask:
    """Return a transport as robots bid for it; its work is done at both ends."""
    fields: dict[str, Any] = fields_of(task) | {'work': min(2 * task.work, NUMBER_MAX)}
    return PlannedTask(**fields, destination=destination)
