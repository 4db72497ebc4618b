"""
The replicated receipts and events of dispatch. docs/wire.md specifies the rules.

A receipt is the hash of the request that created a task or mission. It is valid for as long as the
swarm keeps that work, and tells a repeated request from another one with the same name.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Annotated, Any, Self

from swarm_consensus.core.base.bounds import Bounds, Kinds
from swarm_consensus.core.base.images import ImageError
from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.state.replicated_type import (
    OperationCommand,
    OperationOutcome,
    ReplicatedType,
)
from swarm_consensus.features.fleet.dispatch.protocol.dates import (
    DATES_FORMAT,
    DatedTask,
    TaskDates,
    corrected_limits,
)
from swarm_consensus.features.fleet.dispatch.protocol.journal import (
    EVENTS_MAX,
    NOT_RECORDED,
    RESTORED,
    JournalKind,
    JournalRow,
    WorkJournal,
)
from swarm_consensus.features.fleet.missions.protocol.bounds import MISSIONS_MAX
from swarm_consensus.features.fleet.missions.protocol.events import (
    MissionCancelled,
    MissionFailed,
    MissionStatus,
)
from swarm_consensus.features.fleet.missions.protocol.operations import BeginMission
from swarm_consensus.features.fleet.missions.protocol.rows import MissionRow
from swarm_consensus.features.fleet.tasks.protocol.book import ENDED_MAX, TASKS_MAX
from swarm_consensus.features.fleet.tasks.protocol.control_values import AddTaskWithTerms
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    AddTaskAtObject,
    LimitTasks,
    TaskLimits,
    TaskResultStatus,
)
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord, TaskStatus

HASH_BYTES = 16
# The receipts of forgotten work are dropped after this many new ones.
PRUNE_EVERY = 1_000
_RECEIPTS_MAX = TASKS_MAX + ENDED_MAX + MISSIONS_MAX + PRUNE_EVERY

_Hash = Annotated[bytes, Bounds(length_max=HASH_BYTES)]
_STATUSES: dict[JournalKind, set[int]] = {
    JournalKind.GAP: {0},
    JournalKind.TASK: set(TaskStatus),
    JournalKind.MISSION: set(MissionStatus),
}
NewWork = AddTaskWithTerms | AddTaskAtObject | BeginMission


@value
class Dispatch:
    """Operation that creates work, unless its name is in use."""

    work: Annotated[
        NewWork, Kinds(((1, AddTaskWithTerms), (2, AddTaskAtObject), (3, BeginMission)))
    ]
    request_hash: _Hash
    dates: Annotated[TaskDates | None, Bounds(omit_zero=True)] = None


@value
class DispatchCommand(OperationCommand):
    """
    Log command of dispatch. Without an operation, it starts the journal.

    :param clock_ms: the wall clock of most voters, by which the limits of tasks are corrected.
    """

    operation: Dispatch | None
    clock_ms: Annotated[int, Bounds(maximum=2**53, omit_zero=True)] = 0

    def operation_format(self) -> int:
        """Return the first format that has the operation."""
        return DATES_FORMAT if self.clock_ms or (self.operation and self.operation.dates) else 1


@value
class DispatchResult(OperationOutcome):
    """Result of a `DispatchCommand`; with DONE, `index` is that of the entry that created it."""

    status: TaskResultStatus
    index: int = 0
    repeated: bool = False


@value
class WorkReceipt:
    """A receipt. `serial` is a task's `added_index` or a mission's `begun`: names are reused."""

    kind: JournalKind
    name: str
    serial: int
    index: int
    request_hash: _Hash


@value
class DispatchImage:
    """State image of the table; receipts are sorted by kind and name, and `dated` by name."""

    created: int
    receipts: Annotated[tuple[WorkReceipt, ...], Bounds(length_max=_RECEIPTS_MAX)]
    first_event: int
    events: Annotated[tuple[JournalRow, ...], Bounds(length_max=EVENTS_MAX)]
    dated: Annotated[tuple[DatedTask, ...], Bounds(length_max=TASKS_MAX, omit_zero=True)] = ()


class DispatchTable(ReplicatedType):
    """
    Replicated state of dispatch; `state` is the `ReplicatedState` that contains it.

    :ivar dated: the live tasks that have dates, by name.
    """

    command = DispatchCommand
    outcome = DispatchResult
    image = DispatchImage

    def __init__(self) -> None:
        self.journal = WorkJournal()
        self.dated: dict[str, DatedTask] = {}
        self._receipts: dict[tuple[JournalKind, str], WorkReceipt] = {}
        self._created = 0

    def existing(
        self, state: Any, kind: JournalKind, name: str, request_hash: bytes
    ) -> DispatchResult | None:
        """Return the result of a request whose name is in use, or None if the name is free."""
        serial = _serial(state, kind, name)
        if not serial:
            return None
        receipt = self._receipts.get((kind, name))
        if receipt and receipt.serial == serial and receipt.request_hash == request_hash:
            return DispatchResult(TaskResultStatus.DONE, receipt.index, repeated=True)
        return DispatchResult(TaskResultStatus.EXISTS)

    def late_limits(self, state: Any, clock_ms: int) -> tuple[TaskLimits, ...]:
        """Return the limits that a command with this wall clock would set."""
        now_ms = state.keyvalue.leases.time_ms
        return tuple(corrected_limits(self.dated, state.tasks, now_ms, clock_ms))

    def apply_with_state(
        self, state: Any, command: DispatchCommand, perform: Callable[[Any], Any]
    ) -> tuple[DispatchResult, bool]:
        """Apply one command."""
        if not self.journal.rows:
            self.journal.append(
                JournalRow(JournalKind.GAP, state.index, _check(state), NOT_RECORDED)
            )
        if command.clock_ms:
            perform(LimitTasks(self.late_limits(state, command.clock_ms)))
        if (operation := command.operation) is None:
            return DispatchResult(TaskResultStatus.DONE, state.index), True
        kind, name = _identity(operation.work)
        if result := self.existing(state, kind, name, operation.request_hash):
            return result, False
        perform(operation.work)
        serial = _serial(state, kind, name)
        if not serial:
            return DispatchResult(TaskResultStatus.FULL), False
        receipt = WorkReceipt(kind, name, serial, state.index, operation.request_hash)
        self._receipts[kind, name] = receipt
        if operation.dates and kind is JournalKind.TASK:
            self.dated[name] = DatedTask(name, serial, operation.dates)
        self._created += 1
        if self._created % PRUNE_EVERY == 0:
            self._receipts = {
                key: row
                for key, row in self._receipts.items()
                if _serial(state, *key) == row.serial
            }
        return DispatchResult(TaskResultStatus.DONE, state.index), True

    def on_work_changed(
        self, state: Any, tasks: Sequence[TaskRecord], missions: Sequence[MissionRow]
    ) -> None:
        """Record the changes of an entry, once the journal has started."""
        if self.journal.rows:
            for record in tasks:
                self.journal.append(task_event(state, record))
                if record.status.ended:
                    self.dated.pop(record.name, None)
            for row in missions:
                self.journal.append(mission_event(state, row))

    def new_generation(self) -> None:
        """Record a gap."""
        if self.journal.rows:
            last = self.journal.rows[-1]
            self.journal.append(JournalRow(JournalKind.GAP, last.index, last.check, RESTORED))

    def is_addition(self, command: DispatchCommand) -> bool:
        """Return whether a command adds work."""
        return command.operation is not None

    def expired_outcome(self, index: int) -> DispatchResult:
        """Return the outcome of a command whose result has expired."""
        return DispatchResult(TaskResultStatus.SESSION_EXPIRED)

    def to_image(self) -> DispatchImage | None:
        """Return the state image, or None before the first command."""
        if not self.journal.rows:
            return None
        receipts = tuple(self._receipts[key] for key in sorted(self._receipts))
        events = tuple(self.journal.rows)
        dated = tuple(self.dated[name] for name in sorted(self.dated))
        return DispatchImage(self._created, receipts, self.journal.first, events, dated)

    @classmethod
    def restored(cls, image: DispatchImage, index: int) -> Self:
        """Restore the table from an image; raise ImageError if that is invalid."""
        self = cls()
        self.journal = WorkJournal(image.first_event, image.events)
        self._receipts = {(row.kind, row.name): row for row in image.receipts}
        self._created = image.created
        self.dated = {row.task: row for row in image.dated}
        if self.to_image() != image or not all(x.status in _STATUSES[x.kind] for x in image.events):
            raise ImageError('the dispatch table has invalid, duplicate or unsorted rows')
        return self


def task_event(state: Any, record: TaskRecord) -> JournalRow:
    """Return the present state of a task as an event."""
    book = state.tasks
    step = book.step_of(record.name)
    return JournalRow(
        kind=JournalKind.TASK,
        index=record.changed_index,
        check=_check(state),
        reason=record.reason,
        name=record.name,
        status=int(record.status),
        robots=tuple(robot for robot, _ in record.robots),
        load=book.itineraries[record.name].load if step else None,
        awaits=(step,) if state.controls.awaits_confirmation(book, record.name) else (),
    )


def mission_event(state: Any, row: MissionRow) -> JournalRow:
    """Return the present state of a mission as an event."""
    last = row.history[-1].event
    return JournalRow(
        kind=JournalKind.MISSION,
        index=state.index,
        check=_check(state),
        reason=last.message if isinstance(last, MissionFailed | MissionCancelled) else row.reason,
        name=row.mission,
        status=int(row.status),
        awaits=() if row.status.closed else state.controls.signals(row.mission, row.begun).awaited,
    )


def _check(state: Any) -> int:
    return int(state.digest[:8], 16)


def _identity(work: NewWork) -> tuple[JournalKind, str]:
    if isinstance(work, BeginMission):
        return JournalKind.MISSION, work.mission
    add = work.add if isinstance(work, AddTaskAtObject) else work.add.add
    return JournalKind.TASK, add.task.task


def _serial(state: Any, kind: JournalKind, name: str) -> int:
    """Return the `WorkReceipt.serial` of the work with a name, or 0 if there is none."""
    if kind is JournalKind.TASK:
        record = state.tasks.record(name)
        return record.added_index if record else 0
    row = state.missions.get(name)
    return row.begun if row else 0
