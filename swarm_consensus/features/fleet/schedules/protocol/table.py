"""
The replicated schedules. The leader computes the times, so replicas need no clock or time zone.

One entry both passes an occurrence and begins its mission or task, and only if the schedule is
unchanged since the leader read it. So no failover can repeat or lose an occurrence.
"""

from __future__ import annotations

from collections.abc import Callable
from enum import IntEnum
from typing import TYPE_CHECKING, Annotated, Any, Self

import numpy as np

from swarm_consensus.core.base.bounds import Bounds, Kinds
from swarm_consensus.core.base.units import MS_PER_S
from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.log.state import replicated_type as base
from swarm_consensus.features.fleet.missions.protocol.bounds import Name, Payload
from swarm_consensus.features.fleet.missions.protocol.operations import BeginMission, CancelMission
from swarm_consensus.features.fleet.missions.protocol.state import StateWithMissions
from swarm_consensus.features.fleet.tasks.protocol.itinerary import AddTaskWithPlaces
from swarm_consensus.features.fleet.tasks.protocol.operations import CancelTask

if TYPE_CHECKING:
    pass

SCHEDULES_MAX = 100
NAME_CHARACTERS_MAX = 64
# This time is in the year 8307, which leaves room for later occurrences in a `datetime`.
TIME_MS_MAX = 2 * 10**14
TimeMs = Annotated[int, Bounds(maximum=TIME_MS_MAX)]
_Name = Annotated[str, Bounds(length_max=NAME_CHARACTERS_MAX)]
_Perform = Callable[[Any], Any]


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

    @property
    def by_leader(self) -> bool:
        """Whether the leader derives this action from the row, instead of a user asking for it."""
        return self > ScheduleAction.TRIGGER


class SchedulePhase(IntEnum):
    """Whether a schedule has occurrences."""

    ACTIVE = 0
    PAUSED = 1
    STARTING = 2  # waits for START, which does not turn `passed_ms` back
    RESUMED = 3  # waits for START, which may turn `passed_ms` back if the clocks were corrected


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
    :param passed_ms: all occurrences up to this time have been handled.
    :param last: the id of the last mission or task that it began.
    :param buffered: the id of the mission or task that begins when `last` has ended, or ''.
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
    return f'{np.datetime64(time_ms // MS_PER_S, "s")}Z'


def is_running(state: StateWithMissions, work: str) -> bool:
    """Return whether a task or mission with this id has not ended."""
    return work in state.tasks.live or (state.missions_used and work in state.missions.running)


class ScheduleTable(base.ReplicatedType):
    """The schedules, by name in `rows`."""

    command = ScheduleCommand
    outcome = ScheduleOutcome
    image = SchedulesImage

    def __init__(self) -> None:
        self.rows: dict[str, ScheduleRow] = {}

    def sorted_rows(self) -> tuple[ScheduleRow, ...]:
        """Return the schedules, sorted by name."""
        return tuple(self.rows[name] for name in sorted(self.rows))

    def apply_with_state(
        self, state: StateWithMissions, command: ScheduleCommand, perform: _Perform
    ) -> tuple[ScheduleOutcome, bool]:
        """Apply an operation, with the mission or task that it begins or cancels."""
        asked = command.operation
        if (refusal := self._refusal(asked)) is not None:
            return ScheduleOutcome(refusal), False
        if isinstance(asked, DefineSchedule):
            self._define(asked, state.index)
            return ScheduleOutcome(ScheduleStatus.DONE), True
        if asked.action in (ScheduleAction.DELETE, ScheduleAction.RETIRE):
            del self.rows[asked.name]
            return ScheduleOutcome(ScheduleStatus.DONE), True
        before = self.rows[asked.name]
        after = replace(_updated(state, before, asked, perform), revision=state.index)
        self.rows[asked.name] = after
        return _outcome(state, asked, before, after), True

    def _refusal(self, asked: DefineSchedule | UpdateSchedule) -> ScheduleStatus | None:
        """Return why an operation is refused; None if it applies."""
        row = self.rows.get(asked.name)
        if isinstance(asked, DefineSchedule):
            if row is not None and not asked.from_file:
                return ScheduleStatus.EXISTS
            if row is None and len(self.rows) >= SCHEDULES_MAX:
                return ScheduleStatus.FULL
            return None
        if row is None:
            return ScheduleStatus.NOT_FOUND
        if asked.action.by_leader and asked.revision != row.revision:
            return ScheduleStatus.STALE
        if asked.action is ScheduleAction.DELETE and row.from_file:
            return ScheduleStatus.FROM_FILE
        return None

    def _define(self, asked: DefineSchedule, index: int) -> None:
        """Add a schedule, or replace the definition of one and keep its counts."""
        row = self.rows.get(asked.name)
        if row is None:
            row = ScheduleRow(asked.name, asked.spec, asked.from_file)
        elif not _have_same_times(row.spec, asked.spec):
            row = _restarted(row)
        row = replace(row, spec=asked.spec, from_file=asked.from_file, revision=index)
        self.rows[asked.name] = row

    def is_addition(self, command: ScheduleCommand) -> bool:
        """Return whether a command adds a schedule or an occurrence."""
        asked = command.operation
        occurrences = (ScheduleAction.TRIGGER, ScheduleAction.OCCUR)
        return isinstance(asked, DefineSchedule) or asked.action in occurrences

    def expired_outcome(self, index: int) -> ScheduleOutcome:
        """Return the outcome of a command whose result has expired."""
        return ScheduleOutcome(ScheduleStatus.SESSION_EXPIRED)

    def new_generation(self) -> None:
        """Continue from the present, since the old generation may have begun what seems due."""
        self.rows = {name: replace(_restarted(row), buffered='') for name, row in self.rows.items()}

    def to_image(self) -> SchedulesImage | None:
        """Return the state image, or None if there are no schedules."""
        return SchedulesImage(self.sorted_rows()) if self.rows else None

    @classmethod
    def restored(cls, image: SchedulesImage, index: int) -> Self:
        """Restore the table from an image."""
        self = cls()
        self.rows = {row.name: row for row in image.rows}
        return self


def _have_same_times(first: ScheduleSpec, second: ScheduleSpec) -> bool:
    return (
        first.every_ms == second.every_ms
        and first.cron == second.cron
        and first.time_zone == second.time_zone
    )


def _restarted(row: ScheduleRow) -> ScheduleRow:
    """Make an active schedule continue from the present, without its overdue occurrences."""
    return replace(row, phase=SchedulePhase.STARTING) if row.phase is SchedulePhase.ACTIVE else row


def _work_id(state: StateWithMissions, asked: UpdateSchedule) -> str:
    """Return the id for the mission or task of an occurrence."""
    if asked.action is ScheduleAction.TRIGGER:
        return f'{asked.name}@trigger-{state.index}'
    return f'{asked.name}@{utc_text(asked.time_ms)}'


def _outcome(
    state: StateWithMissions, asked: UpdateSchedule, before: ScheduleRow, after: ScheduleRow
) -> ScheduleOutcome:
    """Return the outcome of an update. Only a trigger reports that its work did not begin."""
    work = _work_id(state, asked)
    if after.last == work:
        return ScheduleOutcome(ScheduleStatus.DONE, started=work)
    if asked.action is not ScheduleAction.TRIGGER or after.buffered == work:
        return ScheduleOutcome(ScheduleStatus.DONE)
    if is_running(state, after.last) and after.failed == before.failed:
        return ScheduleOutcome(ScheduleStatus.SKIPPED)
    return ScheduleOutcome(ScheduleStatus.FAILED)


def _updated(
    state: StateWithMissions, row: ScheduleRow, asked: UpdateSchedule, perform: _Perform
) -> ScheduleRow:
    """Return a row after an action that does not remove it."""
    match asked.action:
        case ScheduleAction.PAUSE:
            return replace(_skip_buffered(row), phase=SchedulePhase.PAUSED)
        case ScheduleAction.RESUME:
            paused = row.phase is SchedulePhase.PAUSED
            return replace(row, phase=SchedulePhase.RESUMED) if paused else row
        case ScheduleAction.START:
            return replace(row, phase=SchedulePhase.ACTIVE, passed_ms=asked.time_ms)
        case ScheduleAction.MISS:
            problem = f'it missed its occurrences up to {utc_text(asked.time_ms)}'
            return replace(row, passed_ms=asked.time_ms, missed=row.missed + 1, problem=problem)
        case ScheduleAction.FLUSH:
            return _flush(state, row, perform)
        case ScheduleAction.OCCUR:
            row = replace(row, passed_ms=asked.time_ms)
    # OCCUR and TRIGGER add an occurrence, which must not overtake a buffered one.
    row = _flush(state, row, perform)
    return _add_occurrence(state, row, _work_id(state, asked), perform)


def _flush(state: StateWithMissions, row: ScheduleRow, perform: _Perform) -> ScheduleRow:
    """Begin the buffered occurrence if the one before it has ended."""
    if row.buffered and not is_running(state, row.last):
        return _begin(state, replace(row, buffered=''), row.buffered, perform)
    return row


def _skip_buffered(row: ScheduleRow) -> ScheduleRow:
    return replace(row, buffered='', skipped=row.skipped + 1) if row.buffered else row


def _add_occurrence(
    state: StateWithMissions, row: ScheduleRow, work: str, perform: _Perform
) -> ScheduleRow:
    """Begin, buffer or skip an occurrence, as the overlap policy says."""
    policy = row.spec.overlap
    if policy is OverlapPolicy.ALLOW_ALL or not is_running(state, row.last):
        return _begin(state, row, work, perform)
    if policy is OverlapPolicy.CANCEL_OTHER:
        cancel = CancelTask if row.last in state.tasks.live else CancelMission
        perform(cancel(row.last, f'replaced by {work}'))
        # The cancelled work may need time to end, so the new occurrence waits in the buffer.
        return replace(_skip_buffered(row), buffered=work)
    if policy is OverlapPolicy.BUFFER_ONE and not row.buffered:
        return replace(row, buffered=work)
    return replace(row, skipped=row.skipped + 1)


def _begin(state: StateWithMissions, row: ScheduleRow, work: str, perform: _Perform) -> ScheduleRow:
    """Begin the mission or task of a schedule with the id `work`, and count the result."""
    if (task := row.spec.task) is None:
        status = perform(BeginMission(work, row.spec.mission, row.spec.input)).status
    else:
        add = replace(task.add, task=replace(task.add.task, task=work))
        status = perform(state.controls.relocated(replace(task, add=add))).status
    # Missions and tasks have different enums for their results.
    if status.name == 'DONE':
        return replace(row, last=work, started=row.started + 1, problem='')
    return replace(row, failed=row.failed + 1, problem=f'{work} was refused: {status.name}')
