"""
The table of all missions, updated by operations and committed time.

The caller supplies the committed time and the live leases, which are part of the same replicated
state.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

from swarm_consensus.core.base.images import ImageError
from swarm_consensus.features.fleet.missions.protocol import bounds, history_limits
from swarm_consensus.features.fleet.missions.protocol.activities import Activities
from swarm_consensus.features.fleet.missions.protocol.bounds import ID_CHARACTERS_MAX
from swarm_consensus.features.fleet.missions.protocol.events import (
    CLOSING_TYPES,
    ActivityCancelRequested,
    ActivityScheduled,
    CancelRequested,
    ChildCancelRequested,
    ChildEnded,
    ChildStarted,
    Event,
    MissionCancelled,
    MissionCommandEvent,
    MissionCompleted,
    MissionContinued,
    MissionFailed,
    MissionStarted,
    MissionStatus,
    Recorded,
    SignalReceived,
    TimerCancelled,
    TimerFired,
    TimerStarted,
    VersionMarked,
    WorkerChanged,
    event_bytes,
)
from swarm_consensus.features.fleet.missions.protocol.operations import (
    PAUSE_MS,
    AppendCommands,
    AttemptHeartbeat,
    BeginMission,
    CancelMission,
    ClaimMission,
    EndActivity,
    ForgetMission,
    Halt,
    MissionResult,
    MissionResultStatus,
    Operation,
    Pause,
    Signal,
    StartActivity,
)
from swarm_consensus.features.fleet.missions.protocol.rows import MissionRow, MissionsImage
from swarm_consensus.features.fleet.missions.protocol.tasks import TaskSteps
from swarm_consensus.features.fleet.missions.protocol.timers import TimerKind, Timers

Alive = Callable[[int], bool]

_DONE = MissionResultStatus.DONE
_STATUS: dict[type, MissionStatus] = {
    MissionCompleted: MissionStatus.COMPLETED,
    MissionFailed: MissionStatus.FAILED,
    MissionCancelled: MissionStatus.CANCELLED,
}


class Missions:
    """
    The missions of a swarm.

    :ivar timers: the missions' timers.
    :ivar activities: the missions' activity handling.
    :ivar tasks: the steps that are tasks.
    :ivar bounds_each_start: whether `schedule_to_start` applies to every attempt
        rather than only the first.
    :ivar bounds_parents: whether the limits apply when a child ends.
    :ivar advises: whether a large history gets `ContinueAdvised`, as from format 35.
    """

    def __init__(self) -> None:
        self.timers = Timers()
        self.activities = Activities(self)
        self.tasks = TaskSteps(self._end_step)
        self.time_ms = 0
        self.bounds_each_start = False
        self.bounds_parents = False
        self.advises = False
        self._rows: dict[str, MissionRow] = {}
        self._open: dict[str, MissionRow] = {}
        self._ended_order: dict[str, None] = {}
        self._begun = 0
        self._ended = 0
        self._bytes = 0
        self._open_bytes = 0
        self._touched: dict[str, None] = {}
        self._progressed: dict[MissionRow, None] = {}

    def __len__(self) -> int:
        return len(self._rows)

    @property
    def used(self) -> bool:
        """Whether any mission was ever started."""
        return self._begun > 0

    @property
    def running(self) -> dict[str, MissionRow]:
        """Return the unfinished missions by ID, oldest first; do not modify them."""
        return self._open

    def get(self, mission: str) -> MissionRow | None:
        """Return a mission; do not modify it."""
        return self._rows.get(mission)

    def tasks_of_oldest(self, begun_max: int) -> Iterator[str]:
        """Yield the tasks of the missions up to a place in the start order, and of descendants."""
        for task, row in self.tasks.missions().items():
            # A parent's name may have been reused by a later mission.
            while (parent := self._open.get(row.parent)) and parent.begun < row.begun:
                row = parent
            if row.begun <= begun_max:
                yield task

    def rows(self) -> Iterator[MissionRow]:
        """Yield all missions sorted by ID; do not modify them."""
        for mission in sorted(self._rows):
            yield self._rows[mission]

    @property
    def was_touched(self) -> bool:
        """Whether any mission has changed since `take_touched`."""
        return bool(self._touched)

    def take_touched(self) -> tuple[str, ...]:
        """Return the missions that have changed since the last call."""
        touched = tuple(self._touched)
        self._touched.clear()
        return touched

    def note_progress(self, row: MissionRow) -> None:
        """Note that the present entry has changed a mission's status or awaited signals."""
        self._progressed[row] = None

    def take_progressed(self) -> tuple[MissionRow, ...]:
        """Return the missions of `note_progress`, at the end of an entry."""
        rows = tuple(self._progressed)
        self._progressed.clear()
        return rows

    # -- operations -------------------------------------------------------------------------------

    def apply(self, index: int, operation: Operation, time_ms: int, alive: Alive) -> MissionResult:
        """
        Apply an operation.

        :param index: log index of the operation's entry.
        :param time_ms: committed time.
        :param alive: returns whether a lease exists.
        """
        self.time_ms = time_ms
        if isinstance(operation, BeginMission):
            status = self._begin(operation, alive)
            row = self._rows.get(operation.mission)
        else:
            attempt = isinstance(operation, StartActivity | EndActivity | AttemptHeartbeat)
            mission = operation.attempt.mission if attempt else operation.mission  # type: ignore[union-attr]
            row = self._rows.get(mission)
            if row is None:
                return MissionResult(MissionResultStatus.NOT_FOUND, index)
            if isinstance(operation, ForgetMission):
                status = self._forget(row)
            elif row.status.closed:
                status = MissionResultStatus.CLOSED
            elif isinstance(operation, StartActivity | EndActivity | AttemptHeartbeat):
                status = self.activities.apply(row, operation, alive)
            else:
                status = self._change(row, operation, alive)
        if status is _DONE and row is not None and not row.status.closed:
            self._hold_bounds(row)
        if row is None:
            return MissionResult(status, index)
        return MissionResult(status, index, row.epoch, len(row.history))

    def _change(
        self,
        row: MissionRow,
        operation: AppendCommands | ClaimMission | Signal | CancelMission | Halt | Pause,
        alive: Alive,
    ) -> MissionResultStatus:
        if isinstance(operation, AppendCommands):
            return self._append(row, operation, alive)
        if isinstance(operation, ClaimMission):
            return self._claim(row, operation, alive)
        if isinstance(operation, Halt):
            return self._halt(row, operation)
        if isinstance(operation, Pause):
            for number in operation.numbers if operation.run == row.run else ():
                self.timers.arm(row.mission, TimerKind.PAUSE, number, PAUSE_MS)
            return _DONE
        if isinstance(operation, CancelMission):
            if not row.cancel_asked:
                self.ask_to_end(row, operation.reason)
            return _DONE
        signal = SignalReceived(operation.name, operation.payload)
        if (
            len(row.history) >= bounds.HISTORY_EVENTS_MAX
            or row.size + event_bytes(signal) > bounds.HISTORY_BYTES_LIMIT // 2
            or not self._make_room(event_bytes(signal))
        ):
            return MissionResultStatus.FULL
        self.record(row, signal)
        return _DONE

    def _begin(self, asked: BeginMission, alive: Alive) -> MissionResultStatus:
        if not asked.mission or not asked.name:
            return MissionResultStatus.INVALID
        if asked.mission in self._rows:
            return MissionResultStatus.EXISTS
        return self._create(
            asked.mission,
            MissionStarted(asked.name, asked.input, 1),
            asked.robot if alive(asked.lease) else '',
            asked.lease,
        )

    def _create(
        self, mission: str, started: MissionStarted, robot: str, lease: int
    ) -> MissionResultStatus:
        while self._ended_order and len(self._rows) >= bounds.MISSIONS_MAX:
            self._drop(next(iter(self._ended_order)))
        if len(self._rows) >= bounds.MISSIONS_MAX or not self._make_room(event_bytes(started)):
            return MissionResultStatus.FULL
        self._begun += 1
        row = MissionRow(mission, started.name, self._begun)
        row.parent = started.parent
        row.parent_number = started.parent_number
        self._rows[mission] = row
        self._open[mission] = row
        self.note_progress(row)
        self.record(row, started)
        if robot:
            self._employ(row, robot, lease)
        return _DONE

    def _employ(self, row: MissionRow, robot: str, lease: int) -> None:
        row.worker = robot
        row.lease = lease
        row.epoch += 1
        self.record(row, WorkerChanged(robot, row.epoch))

    def _claim(self, row: MissionRow, asked: ClaimMission, alive: Alive) -> MissionResultStatus:
        if asked.epoch != row.epoch:
            return MissionResultStatus.CONFLICT
        if not asked.robot or not alive(asked.lease):
            return MissionResultStatus.INVALID
        if row.status is MissionStatus.NONDETERMINISTIC:
            if asked.code in row.codes:
                return MissionResultStatus.FENCED
            self.note_progress(row)
        elif alive(row.lease) and (row.worker != asked.robot or row.lease == asked.lease):
            return MissionResultStatus.FENCED
        row.status = MissionStatus.RUNNING
        row.reason = ''
        self._employ(row, asked.robot, asked.lease)
        return _DONE

    def _halt(self, row: MissionRow, asked: Halt) -> MissionResultStatus:
        if asked.epoch != row.epoch:
            return MissionResultStatus.FENCED
        row.status = MissionStatus.NONDETERMINISTIC
        self.note_progress(row)
        row.reason = asked.reason
        row.codes = (*row.codes, asked.code)[-bounds.CODES_MAX :]
        self._touched[row.mission] = None
        return _DONE

    def _append(self, row: MissionRow, asked: AppendCommands, alive: Alive) -> MissionResultStatus:
        if asked.epoch != row.epoch:
            return MissionResultStatus.FENCED
        if row.status is not MissionStatus.RUNNING or asked.commands != row.commands:
            return MissionResultStatus.CONFLICT
        if not asked.events or not self._sound(row, asked):
            return MissionResultStatus.INVALID
        last = asked.events[-1]
        if type(last) in CLOSING_TYPES and asked.length != len(row.history):
            return MissionResultStatus.CONFLICT
        row.codes = ()
        for event in asked.events:
            if not isinstance(event, VersionMarked):
                row.commands += 1
            self.record(row, event)
            self._carry_out(row, event)
        for number in asked.begun:
            if alive(row.lease):
                self.activities.begin(row, number, row.worker, row.lease)
        return _DONE

    @staticmethod
    def _sound(row: MissionRow, asked: AppendCommands) -> bool:
        """Return whether the commands are valid and continue the history's numbering."""
        number = row.commands
        own: set[int] = set()
        for place, event in enumerate(asked.events):
            if type(event) in CLOSING_TYPES and place != len(asked.events) - 1:
                return False
            if isinstance(event, VersionMarked):
                continue
            number += 1
            if event.number != number:
                return False
            if isinstance(event, ActivityScheduled) and event.robot in ('', '*', row.worker):
                own.add(number)
        return own.issuperset(asked.begun) and len(set(asked.begun)) == len(asked.begun)

    def _carry_out(self, row: MissionRow, event: MissionCommandEvent) -> None:
        mission = row.mission
        if isinstance(event, ActivityScheduled):
            self.activities.schedule(row, event)
            self.tasks.track(row, row.activities[event.number])
        elif isinstance(event, ActivityCancelRequested):
            self.tasks.cancel(row, event.activity)
            self.activities.ask_to_end(row, event.activity)
        elif isinstance(event, TimerStarted):
            self.timers.arm(mission, TimerKind.TIMER, event.number, event.duration_ms)
        elif isinstance(event, TimerCancelled):
            self.timers.disarm(mission, TimerKind.TIMER, event.timer)
        elif isinstance(event, ChildStarted):
            self._begin_child(row, event)
        elif isinstance(event, ChildCancelRequested):
            child = self._open.get(row.children.get(event.child, ''))
            if child is not None and not child.cancel_asked:
                self.ask_to_end(child, f"its parent '{mission}' asked it to end")
        elif isinstance(event, MissionContinued):
            self._continue(row, event)
        elif type(event) in _STATUS:
            self._end(row, event)

    # -- events ------------------------------------------------------------------------------------

    def record(self, row: MissionRow, event: Event) -> None:
        """Append an event to a history."""
        size = event_bytes(event)
        row.history.append(Recorded(self.time_ms, event))
        row.size += size
        self._bytes += size
        if not row.status.closed:
            self._open_bytes += size
        self._touched[row.mission] = None

    def touch(self, row: MissionRow) -> None:
        """Mark a mission as changed without adding to its history."""
        self._touched[row.mission] = None

    def ask_to_end(self, row: MissionRow, reason: str) -> None:
        """Request cancellation of a mission."""
        row.cancel_asked = True
        self.record(row, CancelRequested(reason))

    def elapse(self, time_ms: int, alive: Alive) -> None:
        """Advance committed time to `time_ms`, and handle due timers and expired leases."""
        self.timers.postpone_paused(time_ms - self.time_ms)
        self.time_ms = time_ms
        for mission, what, number in self.timers.elapse(time_ms):
            row = self._open.get(mission)
            if row is None or what == TimerKind.PAUSE:
                continue
            if what == TimerKind.TIMER:
                self.record(row, TimerFired(number))
            else:
                self.activities.rang(row, TimerKind(what), number)
            self._hold_bounds(row)
        self.leases_ended(alive)

    def leases_ended(self, alive: Alive) -> None:
        """Handle the workers and attempts whose leases have ended."""
        for row in tuple(self._open.values()):
            if row.lease and not alive(row.lease):
                row.lease = 0
                self._touched[row.mission] = None
            if self.activities.lose(row, alive):
                self._hold_bounds(row)

    def _end_step(self, row: MissionRow, number: int, event: Event) -> None:
        del row.activities[number]
        self.record(row, event)
        self._hold_bounds(row)

    def _begin_child(self, row: MissionRow, event: ChildStarted) -> None:
        child = f'{row.mission}/{row.run}.{event.number}'
        status = MissionResultStatus.FULL
        if len(child) <= ID_CHARACTERS_MAX and child not in self._rows:
            started = MissionStarted(event.name, event.input, 1, row.mission, event.number)
            status = self._create(child, started, '', 0)
        if status is _DONE:
            row.children[event.number] = child
            return
        message = 'there is no room for it, its name is too long, or there is one of this name'
        self.record(row, ChildEnded(event.number, MissionStatus.FAILED, b'', 'NotBegun', message))

    def _continue(self, row: MissionRow, event: MissionContinued) -> None:
        self._leave(row)
        self._bytes -= row.size
        self._open_bytes -= row.size
        row.size = 0
        row.advised_size = 0
        row.commands = 0
        row.history = []
        row.activities = {}
        row.run += 1
        started = MissionStarted(row.name, event.input, row.run, row.parent, row.parent_number)
        self.record(row, started)
        self.record(row, WorkerChanged(row.worker, row.epoch))
        for signal in event.signals:
            self.record(row, signal)
        if row.cancel_asked:
            self.record(row, CancelRequested('it was asked to end in the run before'))

    def _leave(self, row: MissionRow) -> None:
        """Clear a finished run's timers and cancel its tasks and children."""
        self.timers.disarm_all(row.mission)
        for number in sorted(row.activities):
            self.tasks.cancel(row, number, ended=True)
        for number in sorted(row.children):
            child = self._open.get(row.children[number])
            if child is not None and not child.cancel_asked:
                self.ask_to_end(child, f"its parent '{row.mission}' has ended")
        row.children = {}

    def _end(self, row: MissionRow, event: Event) -> None:
        self._leave(row)
        row.status = _STATUS[type(event)]
        self.note_progress(row)
        row.lease = 0
        row.reason = ''
        row.activities = {}
        self._ended += 1
        row.ended = self._ended
        del self._open[row.mission]
        self._open_bytes -= row.size
        self._ended_order[row.mission] = None
        parent = self._open.get(row.parent)
        if parent is not None and parent.children.get(row.parent_number) == row.mission:
            del parent.children[row.parent_number]
            result = event.result if isinstance(event, MissionCompleted) else b''
            kind = event.kind if isinstance(event, MissionFailed) else ''
            message = '' if isinstance(event, MissionCompleted) else event.message  # type: ignore[union-attr]
            self.record(parent, ChildEnded(row.parent_number, row.status, result, kind, message))
            if self.bounds_parents:
                self._hold_bounds(parent)
        while len(self._ended_order) > bounds.CLOSED_MAX:
            self._drop(next(iter(self._ended_order)))

    def _make_room(self, size: int) -> bool:
        """Return whether `size` bytes fit, evicting finished missions if necessary."""
        while self._ended_order and self._bytes + size > bounds.MISSIONS_BYTES_MAX:
            self._drop(next(iter(self._ended_order)))
        return self._bytes + size <= bounds.MISSIONS_BYTES_MAX

    def _hold_bounds(self, row: MissionRow) -> None:
        """Advise a mission that has grown to continue, and fail those beyond the limits."""
        if row.status.closed:
            return
        if message := history_limits.own_excess(row):
            self._fail(row, message)
            return
        if self.advises and (
            advice := history_limits.advice_for(row, len(self._open), self._open_bytes)
        ):
            self.record(row, advice)
            row.advised_size = row.size
        self._make_room(0)
        while message := history_limits.common_excess(self._open_bytes):
            if not self.advises:
                self._fail(row, message)
                return
            self._fail(history_limits.first_to_fail(self._open.values()), message)

    def _fail(self, row: MissionRow, message: str) -> None:
        row.commands += 1
        event = MissionFailed(row.commands, 'HistoryFull', message)
        self.record(row, event)
        self._end(row, event)

    def _forget(self, row: MissionRow) -> MissionResultStatus:
        if not row.status.closed:
            return MissionResultStatus.CONFLICT
        self._drop(row.mission)
        return _DONE

    def _drop(self, mission: str) -> None:
        row = self._rows.pop(mission)
        del self._ended_order[mission]
        self._bytes -= row.size
        self._touched[mission] = None

    # -- images -----------------------------------------------------------------------------------

    def image(self) -> MissionsImage:
        """Return the state image of all missions."""
        return MissionsImage(
            self._begun,
            self._ended,
            tuple([row.image() for row in self.rows()]),
            self.timers.rows(),
        )

    @classmethod
    def restored(cls, image: MissionsImage, time_ms: int) -> Missions:
        """
        Restore the missions from an image.

        :raises ImageError: the image is inconsistent.
        """
        self = cls()
        self.time_ms = time_ms
        self._begun = image.begun
        self._ended = image.ended
        before = ''
        for each in image.missions:
            if each.mission <= before:
                raise ImageError(f"mission '{each.mission}' after '{before}'")
            before = each.mission
            row = MissionRow.restored(each)
            self._rows[each.mission] = row
            self._bytes += row.size
            self._touched[row.mission] = None
        for row in sorted(self._rows.values(), key=lambda each: each.begun):
            if not row.status.closed:
                self._open[row.mission] = row
                self._open_bytes += row.size
                for activity in row.activities.values():
                    self.tasks.track(row, activity)
        for row in sorted(self._rows.values(), key=lambda each: each.ended):
            if row.status.closed:
                self._ended_order[row.mission] = None
        if any(each[0] not in self._open for each in image.timers):
            raise ImageError('a timer belongs to a mission that is not open')
        self.timers = Timers.restored(image.timers)
        return self
