"""
The replicated schedules. The leader computes the times, so replicas need no clock or time zone.

One entry both passes an occurrence and begins its mission or task, and only if the schedule is
unchanged since the leader read it. So no failover can repeat or lose an occurrence.
"""

from __future__ import annotations

from collections.abc import Callable
from enum import IntEnum
from typing import TYPE_CHECKING, Annotated, Any, Protocol, Self

import numpy as np

from swarm_consensus.core.base.bounds import Bounds, Kinds
from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.state import replicated_type as base
from swarm_consensus.features.missions.protocol.bounds import Name, Payload
from swarm_consensus.features.missions.protocol.operations import BeginMission, CancelMission
from swarm_consensus.features.tasks.protocol.itinerary import AddTaskWithPlaces
from swarm_consensus.features.tasks.protocol.operations import CancelTask

if TYPE_CHECKING:
    from swarm_consensus.features.missions.protocol.table import Missions
    from swarm_consensus.features.tasks.protocol.book import TaskBook

SCHEDULES_MAX, NAME_CHARACTERS_MAX = 100, 64
# In the year 8307, which leaves room for later occurrences in a `datetime`.
TIME_MS_MAX = 2 * 10**14
TimeMs = Annotated[int, Bounds(maximum=TIME_MS_MAX)]
_Name = Annotated[str, Bounds(length_max=NAME_CHARACTERS_MAX)]
_Perform = Callable[[Any], Any]


class _State(Protocol):
    """The parts of the replicated state that schedules read."""

    index: int
    tasks: TaskBook

    @property
    def missions_used(self) -> bool: ...

    @property
    def missions(self) -> Missions: ...


# The numbers of these enums are stored in the log and in snapshots.


class OverlapPolicy(IntEnum):
    """What an occurrence does while the one before it runs."""

    SKIP = 0
    BUFFER_ONE = 1
    CANCEL_OTHER = 2
    ALLOW_ALL = 3


class ScheduleAction(IntEnum):
    """The changes up to TRIGGER are those of srv/ChangeSchedule.srv; the leader makes the rest."""

    DELETE = 1
    PAUSE = 2
    RESUME = 3
    TRIGGER = 4
    START = 5  # count from `time_ms`
    OCCUR = 6  # the occurrence at `time_ms` is due
    MISS = 7  # the occurrences up to `time_ms` are too old
    FLUSH = 8  # begin the buffered occurrence
    RETIRE = 9  # swarm.yaml no longer has the schedule


class SchedulePhase(IntEnum):
    """In the last two, the schedule waits for START; only RESUMED lets that turn it back."""

    ACTIVE = 0
    PAUSED = 1
    STARTING = 2
    RESUMED = 3


class ScheduleStatus(IntEnum):
    """Result of an operation."""

    DONE = 0
    SESSION_EXPIRED = 1
    NOT_FOUND = 2
    EXISTS = 3
    FULL = 4
    FROM_FILE = 5
    STALE = 6
    SKIPPED = 7
    FAILED = 8


@value
class ScheduleSpec:
    """A valid `ScheduleSettings`; it begins `task` if there is one, and otherwise `mission`."""

    every_ms: TimeMs
    cron: Name
    time_zone: Name
    overlap: OverlapPolicy
    catch_up_ms: TimeMs
    mission: Name
    input: Payload
    task: AddTaskWithPlaces | None


@value
class DefineSchedule:
    """Create a schedule. One from swarm.yaml also replaces a schedule of the same name."""

    name: _Name
    spec: ScheduleSpec
    from_file: bool = False


@value
class UpdateSchedule:
    """Change a schedule; the leader's changes apply only to the row with this `revision`."""

    name: _Name
    action: ScheduleAction
    revision: int = 0
    time_ms: TimeMs = 0


@value
class ScheduleCommand(base.OperationCommand):
    """Log command for one operation on a schedule."""

    operation: Annotated[
        DefineSchedule | UpdateSchedule, Kinds(((1, DefineSchedule), (2, UpdateSchedule)))
    ]


@value
class ScheduleOutcome(base.OperationOutcome):
    """Result of a `ScheduleCommand`, with the id of what a trigger began."""

    status: ScheduleStatus
    started: str = ''


@value
class ScheduleRow:
    """
    One schedule; msg/ScheduleState.msg explains most fields.

    :param revision: log index of its last change.
    :param passed_ms: all occurrences up to this time are dealt with.
    """

    name: _Name
    spec: ScheduleSpec
    from_file: bool
    revision: int = 0
    phase: SchedulePhase = SchedulePhase.STARTING
    passed_ms: TimeMs = 0
    last: str = ''
    buffered: str = ''
    started: int = 0
    skipped: int = 0
    missed: int = 0
    failed: int = 0
    problem: str = ''


@value
class SchedulesImage:
    """State image of the schedules, sorted by name."""

    rows: Annotated[tuple[ScheduleRow, ...], Bounds(length_max=SCHEDULES_MAX)]


def utc_text(time_ms: int) -> str:
    """Format a time as in 2026-01-05T06:15:00Z."""
    # Unlike `gmtime`, this does not depend on the leap seconds of the machine's time zone.
    return f'{np.datetime64(time_ms // 1000, "s")}Z'


def is_running(state: _State, work: str) -> bool:
    """Return whether a task or mission with this id has not ended."""
    return work in state.tasks.live or (state.missions_used and work in state.missions.running)


class ScheduleTable(base.ReplicatedType):
    """The schedules, by name in `rows`."""

    command = ScheduleCommand
    outcome = ScheduleOutcome
    image = SchedulesImage

    def __init__(self) -> None:
        self.rows: dict[str, ScheduleRow] = {}

    def apply_in(
        self, state: _State, command: ScheduleCommand, perform: _Perform
    ) -> tuple[ScheduleOutcome, bool]:
        """Apply an operation, with the mission or task that it begins or cancels."""
        asked, status = command.operation, ScheduleStatus
        row = self.rows.get(asked.name)
        if isinstance(asked, DefineSchedule):
            if row and not asked.from_file:
                return ScheduleOutcome(status.EXISTS), False
            if not row and len(self.rows) >= SCHEDULES_MAX:
                return ScheduleOutcome(status.FULL), False
            new = ScheduleRow(asked.name, asked.spec, asked.from_file)
            if row:
                times = {(x.every_ms, x.cron, x.time_zone) for x in (row.spec, asked.spec)}
                new = replace(_restarted(row) if len(times) > 1 else row, spec=asked.spec)
            self.rows[asked.name] = replace(new, from_file=asked.from_file, revision=state.index)
            return ScheduleOutcome(status.DONE), True
        if row is None:
            return ScheduleOutcome(status.NOT_FOUND), False
        if asked.action > ScheduleAction.TRIGGER and asked.revision != row.revision:
            return ScheduleOutcome(status.STALE), False
        if asked.action is ScheduleAction.DELETE and row.from_file:
            return ScheduleOutcome(status.FROM_FILE), False
        if asked.action in (ScheduleAction.DELETE, ScheduleAction.RETIRE):
            del self.rows[asked.name]
            return ScheduleOutcome(status.DONE), True
        new = self.rows[asked.name] = replace(
            _updated(state, row, asked, perform), revision=state.index
        )
        work = _work(state, asked)
        if asked.action is ScheduleAction.TRIGGER and work not in (new.last, new.buffered):
            busy = is_running(state, new.last) and new.failed == row.failed
            return ScheduleOutcome(status.SKIPPED if busy else status.FAILED), True
        return ScheduleOutcome(status.DONE, work * (new.last == work)), True

    def expired(self, index: int) -> ScheduleOutcome:
        """Return the outcome of a command whose result has expired."""
        return ScheduleOutcome(ScheduleStatus.SESSION_EXPIRED)

    def new_generation(self) -> None:
        """Continue from the present, since the old generation may have begun what seems due."""
        self.rows = {name: replace(_restarted(row), buffered='') for name, row in self.rows.items()}

    def to_image(self) -> SchedulesImage | None:
        """Return the state image, or None if there are no schedules."""
        return SchedulesImage(tuple(x for _, x in sorted(self.rows.items()))) if self.rows else None

    @classmethod
    def restored(cls, image: SchedulesImage, index: int) -> Self:
        """Restore the table from an image."""
        self = cls()
        self.rows = {row.name: row for row in image.rows}
        return self


def _restarted(row: ScheduleRow) -> ScheduleRow:
    return replace(row, phase=SchedulePhase.STARTING) if row.phase is SchedulePhase.ACTIVE else row


def _work(state: _State, asked: UpdateSchedule) -> str:
    triggered = asked.action is ScheduleAction.TRIGGER
    return f'{asked.name}@' + (f'trigger-{state.index}' if triggered else utc_text(asked.time_ms))


def _updated(
    state: _State, row: ScheduleRow, asked: UpdateSchedule, perform: _Perform
) -> ScheduleRow:
    match asked.action:
        case ScheduleAction.PAUSE:
            skipped = row.skipped + bool(row.buffered)
            return replace(row, phase=SchedulePhase.PAUSED, buffered='', skipped=skipped)
        case ScheduleAction.RESUME:
            paused = row.phase is SchedulePhase.PAUSED
            return replace(row, phase=SchedulePhase.RESUMED) if paused else row
        case ScheduleAction.START:
            return replace(row, phase=SchedulePhase.ACTIVE, passed_ms=asked.time_ms)
        case ScheduleAction.MISS:
            problem = f'it missed its occurrences up to {utc_text(asked.time_ms)}'
            return replace(row, passed_ms=asked.time_ms, missed=row.missed + 1, problem=problem)
        case ScheduleAction.OCCUR:
            row = replace(row, passed_ms=asked.time_ms)
    policy, work = row.spec.overlap, _work(state, asked)
    if row.buffered and not is_running(state, row.last):
        row = _begun(replace(row, buffered=''), row.buffered, perform)
    if asked.action is ScheduleAction.FLUSH:
        return row
    if policy is OverlapPolicy.ALLOW_ALL or not is_running(state, row.last):
        return _begun(row, work, perform)
    if policy is OverlapPolicy.CANCEL_OTHER:
        cancel = CancelTask if row.last in state.tasks.live else CancelMission
        perform(cancel(row.last, f'replaced by {work}'))
    elif policy is OverlapPolicy.SKIP or row.buffered:
        return replace(row, skipped=row.skipped + 1)
    return replace(row, buffered=work, skipped=row.skipped + bool(row.buffered))


def _begun(row: ScheduleRow, work: str, perform: _Perform) -> ScheduleRow:
    if (task := row.spec.task) is None:
        status = perform(BeginMission(work, row.spec.mission, row.spec.input)).status
    else:
        add = replace(task.add, task=replace(task.add.task, task=work))
        status = perform(replace(task, add=add)).status
    if status.name == 'DONE':
        return replace(row, last=work, started=row.started + 1, problem='')
    return replace(row, failed=row.failed + 1, problem=f'{work} was refused: {status.name}')
