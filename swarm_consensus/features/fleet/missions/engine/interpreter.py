"""
Replays a mission's code from its history and reports the next commands.

Events are processed one at a time. A fact is delivered to the code, which runs until it waits
again; the commands that it issues are queued. A command in the history must match the head of that
queue. Otherwise the code has diverged from the history, so the run halts and none of its pending
commands may be executed.

The interpreter uses no clock or randomness, so every robot gets the same queue from the same
history.
"""

from __future__ import annotations

from collections.abc import Callable, Coroutine, Sequence
import hashlib
from typing import Any

from swarm_consensus.features.fleet.missions.engine.context import Mission
from swarm_consensus.features.fleet.missions.engine.errors import (
    Halted,
    MissionError,
    NonDeterminismError,
)
from swarm_consensus.features.fleet.missions.engine.handles import ActivityHandle, ChildHandle
from swarm_consensus.features.fleet.missions.engine.loop import RunawayError
from swarm_consensus.features.fleet.missions.engine.matching import matches_except_rounding
from swarm_consensus.features.fleet.missions.engine.payload import pack, unpack
from swarm_consensus.features.fleet.missions.engine.places import begin_of, place_text, waits_at
from swarm_consensus.features.fleet.missions.engine.robots import RobotHandle
from swarm_consensus.features.fleet.missions.engine.run import MissionExecution
from swarm_consensus.features.fleet.missions.engine.texts import describe
from swarm_consensus.features.fleet.missions.protocol.events import (
    COMMAND_TYPES,
    ActivityCancelled,
    ActivityCompleted,
    ActivityFailed,
    ActivityLost,
    ActivityStarted,
    ActivityTimedOut,
    CancelRequested,
    ChildEnded,
    ContinueAdvised,
    MissionCommandEvent,
    MissionStarted,
    Recorded,
    SideEffectRecorded,
    SignalReceived,
    TimerFired,
    VersionMarked,
    WorkerChanged,
)

MissionFunction = Callable[[Mission, Any], Coroutine[Any, Any, object]]

# Facts that are not delivered to the code, except for those about a reserved robot.
_UNHEARD = frozenset({WorkerChanged, ActivityStarted})


class Interpreter(MissionExecution):
    """
    One run of a mission, replayed from its history.

    :param function: the mission function.
    :param mission_id: ID of the mission.
    """

    def __init__(self, function: MissionFunction, mission_id: str) -> None:
        super().__init__(function, mission_id)
        self.mission = Mission(self)
        self._matched = 0
        # Number of history events scanned, including those not yet processed.
        self._scanned = 0
        self._taken_down = False

    # -- interface for the worker ------------------------------------------------------------------

    @property
    def commands(self) -> int:
        """Return how many numbered commands of the history have been processed."""
        return self._matched

    @property
    def closed(self) -> bool:
        """Return whether the closing event of this run has been processed."""
        return self.course.closed and not self._pending

    def advance(self, history: Sequence[Recorded], events_max: int | None = None) -> bool:
        """
        Process the history from the current position.

        :param history: the complete history; earlier events must not have changed.
        :param events_max: maximum number of events to process now; None means all.
        :returns: whether all events are processed or the run has halted.
        """
        self._scan(history)
        end = len(history)
        if events_max is not None:
            end = min(end, self.position + events_max)
        while self.position < end and self.problem is None:
            recorded = history[self.position]
            self.position += 1
            try:
                self._take(recorded)
            except NonDeterminismError as problem:
                self.stop(problem)
            except RunawayError as error:
                self.stop(NonDeterminismError(self._where(), self.position, str(error)))
            if self.problem is not None and not self._taken_down:
                self.close()
        return self.problem is not None or self.position >= len(history)

    def query(self, name: str, argument: bytes) -> bytes:
        """
        Run a query handler, which must not modify any state.

        :raises MissionError: there is no such query, or the handler raised.
        """
        asked = self._queries.get(name)
        if asked is None:
            known = ', '.join(sorted(self._queries)) or 'none'
            raise MissionError(f"there is no query '{name}'; there are: {known}", 'NoQuery')
        self._querying = True
        try:
            return pack(asked(unpack(argument, 'the argument')), f"the answer to '{name}'")
        # An exception in the user's handler fails only this query.
        except Exception as error:
            raise MissionError(f'{type(error).__name__}: {error}', 'QueryFailed') from error
        finally:
            self._querying = False

    def stop(self, problem: NonDeterminismError) -> None:
        """Halt the run permanently."""
        if self.problem is None:
            self.problem = problem
            self.close()

    def close(self) -> None:
        """Tear down the mission code; the interpreter is unusable afterwards."""
        self._halted = True
        self._taken_down = True
        self.loop.close(Halted())

    # -- history ----------------------------------------------------------------------------------

    def _scan(self, history: Sequence[Recorded]) -> None:
        for place in range(self._scanned, len(history)):
            event = history[place].event
            if type(event) is VersionMarked:
                self._markers.setdefault(event.change, event.version)
            elif type(event) in COMMAND_TYPES:
                self._commands_known += 1
        self._scanned = len(history)

    def _take(self, recorded: Recorded) -> None:
        event = recorded.event
        kind = type(event)
        if kind in _UNHEARD and not (
            isinstance(event, ActivityStarted)
            and isinstance(self.waiting.get(event.activity), RobotHandle)
        ):
            return
        if kind in COMMAND_TYPES:
            self._match(event)  # type: ignore[arg-type]
            if kind is not SideEffectRecorded:
                return
        elif self.course.root is None and kind is not MissionStarted:
            raise NonDeterminismError(
                self._where(), self.position, f'the history begins with {describe(event)}'
            )
        self.now_ms = recorded.time_ms
        self._refused = 0
        _TAKE[kind](self, event)
        self._settle()

    def _settle(self) -> None:
        """Run until no task can make progress."""
        self.loop.run()
        while self._conditions and self._check_conditions():
            self.loop.run()

    def _check_conditions(self) -> bool:
        for entry in self._conditions:
            condition, future = entry
            if future.done:
                self._conditions.remove(entry)
                return True
            try:
                met = condition()
            # Pass an exception from the user's condition to its awaiter.
            except Exception as error:  # noqa: BLE001
                self._conditions.remove(entry)
                future.fail(error)
                return True
            if met:
                self._conditions.remove(entry)
                future.resolve(None)
                return True
        return False

    def _match(self, event: MissionCommandEvent) -> None:
        pending = self._pending
        if type(event) is VersionMarked:
            if pending and pending[0][0] == event:
                pending.popleft()
            return
        if not pending:
            waits = 'has ended' if self.course.closed else 'asks for nothing and waits'
            raise NonDeterminismError(
                self._where(),
                self.position,
                f'the code {waits}, but event {self.position} of its history is {describe(event)}',
            )
        command, place = pending[0]
        if not matches_except_rounding(command, event):
            raise NonDeterminismError(
                place_text(place),
                self.position,
                f'the code asks for {describe(command)}, but event {self.position} of its '
                f'history is {describe(event)}',
            )
        pending.popleft()
        self._matched += 1

    # -- facts ------------------------------------------------------------------------------------

    def _started(self, event: MissionStarted) -> None:
        if self.course.root is not None:
            raise NonDeterminismError(self._where(), self.position, 'the history begins twice')
        self.run_number = event.run
        seed = hashlib.blake2b(f'{self.mission_id}/{event.run}'.encode(), digest_size=16)
        self.random.seed(int.from_bytes(seed.digest(), 'big'))
        self.course.begin(self.mission, event.input)

    def _activity_completed(self, event: ActivityCompleted) -> None:
        handle = self.waiting.pop(event.activity, None)
        if isinstance(handle, ActivityHandle):
            handle.completed(event)

    def _activity_ended(
        self, event: ActivityFailed | ActivityTimedOut | ActivityLost | ActivityCancelled
    ) -> None:
        if not isinstance(event, ActivityCancelled) and not event.final:
            held = self.waiting.get(event.activity)
            if isinstance(held, RobotHandle):
                held.interrupted()
            return
        handle = self.waiting.pop(event.activity, None)
        if isinstance(handle, ActivityHandle):
            handle.ended(event)

    def _activity_started(self, event: ActivityStarted) -> None:
        held = self.waiting.get(event.activity)
        if isinstance(held, RobotHandle):
            held.started(event)

    def _timer_fired(self, event: TimerFired) -> None:
        handle = self.waiting.pop(event.timer, None)
        if handle is not None:
            handle.resolve(None)

    def _child_ended(self, event: ChildEnded) -> None:
        handle = self.waiting.pop(event.child, None)
        if isinstance(handle, ChildHandle):
            handle.ended(event)

    def _side_effect(self, event: SideEffectRecorded) -> None:
        handle = self.waiting.pop(event.number, None)
        given = unpack(event.value, 'the side effect')
        if handle is None or not isinstance(given, dict):
            return
        if 'error' in given:
            kind, message = given['error']
            handle.fail(MissionError(message, kind))
        else:
            handle.resolve(given['value'])

    def _signalled(self, event: SignalReceived) -> None:
        self.signals.arrived(event)

    def _advised(self, event: ContinueAdvised) -> None:
        self.continue_advised = True

    def _cancel(self, event: CancelRequested) -> None:
        if self.cancel_requested:
            return
        self.cancel_requested = True
        self.cancel_reason = event.reason
        for task in tuple(self.loop.tasks.values()):
            task.cancel()

    def _where(self) -> str:
        """Return the source location where the code waits, or else where it starts."""
        if self.course.root is not None and not self.course.root.done:
            places = [waits_at(task.coroutine) for task in self.loop.tasks.values()]
            found = [place_text(place) for place in places if place is not None]
            if found:
                return ', '.join(dict.fromkeys(found))
        return place_text(begin_of(self.function))


_TAKE: dict[type, Callable[[Interpreter, Any], None]] = {
    MissionStarted: Interpreter._started,
    ActivityStarted: Interpreter._activity_started,
    ActivityCompleted: Interpreter._activity_completed,
    ActivityFailed: Interpreter._activity_ended,
    ActivityTimedOut: Interpreter._activity_ended,
    ActivityLost: Interpreter._activity_ended,
    ActivityCancelled: Interpreter._activity_ended,
    TimerFired: Interpreter._timer_fired,
    ChildEnded: Interpreter._child_ended,
    SideEffectRecorded: Interpreter._side_effect,
    SignalReceived: Interpreter._signalled,
    CancelRequested: Interpreter._cancel,
    ContinueAdvised: Interpreter._advised,
}
