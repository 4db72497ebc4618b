"""Handles for awaiting or cancelling a mission's running steps."""

from __future__ import annotations

from swarm_consensus.features.fleet.missions.engine.commands import Engine
from swarm_consensus.features.fleet.missions.engine.errors import (
    ActivityError,
    ActivityTimedOutError,
    ActivityUnknownError,
    Cancelled,
    ChildError,
    MissionError,
)
from swarm_consensus.features.fleet.missions.engine.loop import Future
from swarm_consensus.features.fleet.missions.engine.payload import unpack
from swarm_consensus.features.fleet.missions.protocol.activity_policy import FLEET_STOP
from swarm_consensus.features.fleet.missions.protocol.events import (
    ActivityCancelled,
    ActivityCancelRequested,
    ActivityCompleted,
    ActivityFailed,
    ActivityLost,
    ActivityTimedOut,
    ChildCancelRequested,
    ChildEnded,
    MissionStatus,
    Timeout,
    TimerCancelled,
)

ANY_STEP = 0


class _Handle(Future[object]):
    """
    Handle of a running step.

    :ivar number: number of the step's command.
    """

    __slots__ = ('_asked', '_engine', '_name', '_wait', 'number')

    def __init__(self, engine: Engine, number: int, name: str, wait: bool) -> None:
        super().__init__()
        self._engine = engine
        self._name = name
        self._wait = wait
        self._asked = False
        self.number = number
        engine.wait_for(number, self)


class ActivityHandle(_Handle):
    """
    Handle of a running activity.

    :param wait: whether a cancellation waits until the activity has ended.
    """

    __slots__ = ('_lost',)

    def __init__(self, engine: Engine, number: int, name: str, wait: bool) -> None:
        super().__init__(engine, number, name, wait)
        self._lost: MissionError | None = None

    def lose(self, error: MissionError) -> None:
        """Abandon the activity: cancel it and raise the given error in its awaiter."""
        if not self._done:
            self._lost = error
            self.cancel()

    def cancel(self) -> None:
        """Request cancellation; await the handle to know when the activity has ended."""
        if self._done or self._asked:
            return
        self._asked = True
        engine = self._engine
        engine.emit(ActivityCancelRequested(engine.number(), self.number))
        if not self._wait:
            engine.forget(self.number)
            self.fail(self._lost or Cancelled(f"activity '{self._name}' was asked to end"))

    def close_by(self, timer: TimerHandle, seconds: float) -> None:
        """Abandon the activity and its retries if a timer expires before it ends."""

        def rang() -> None:
            if timer.error is None:
                text = f"activity '{self._name}' ran out of schedule-to-close time, {seconds:g} s"
                self.lose(ActivityTimedOutError(text, True))

        timer.limits = self.number
        timer.when_done(rang)
        self.when_done(timer.cancel)

    def completed(self, event: ActivityCompleted) -> None:
        """Resolve the handle with the activity's result."""
        self.resolve(unpack(event.result, f"the result of '{self._name}'"))

    def ended(
        self, event: ActivityFailed | ActivityTimedOut | ActivityLost | ActivityCancelled
    ) -> None:
        """Fail the handle after a final failure, timeout, loss or cancellation."""
        what = f"activity '{self._name}'"
        if self._lost is not None and isinstance(event, ActivityCancelled | ActivityLost):
            self.fail(self._lost)
        elif isinstance(event, ActivityCancelled):
            self.fail(Cancelled(f'{what} was cancelled'))
        elif isinstance(event, ActivityFailed):
            error = ActivityUnknownError if event.kind == FLEET_STOP else ActivityError
            self.fail(error(f'{what}: {event.message}', event.kind))
        elif isinstance(event, ActivityTimedOut):
            started = event.timeout is not Timeout.SCHEDULE_TO_START or event.attempt > 1
            which = event.timeout.name.lower().replace('_', '-')
            self.fail(ActivityTimedOutError(f'{what} ran out of {which} time', started))
        else:
            self.fail(ActivityUnknownError(f'{what} was begun, and how far it came is not known'))


class TimerHandle(_Handle):
    """
    Handle of a running timer.

    :ivar limits: number of the activity that this timer limits, or ANY_STEP; None for a plain
        sleep. A timeout pauses while a stop blocks its step.
    """

    __slots__ = ('limits',)

    def __init__(self, engine: Engine, number: int, name: str, wait: bool) -> None:
        super().__init__(engine, number, name, wait)
        self.limits: int | None = None

    def cancel(self) -> None:
        """Cancel the timer."""
        if self._done:
            return
        engine = self._engine
        engine.emit(TimerCancelled(engine.number(), self.number))
        engine.forget(self.number)
        self.fail(Cancelled('the timer was cancelled'))


class ChildHandle(_Handle):
    """Handle of a running child mission."""

    __slots__ = ()

    def cancel(self) -> None:
        """Request cancellation; await the handle to know when the activity has ended."""
        if self._done or self._asked:
            return
        self._asked = True
        engine = self._engine
        engine.emit(ChildCancelRequested(engine.number(), self.number))

    def ended(self, event: ChildEnded) -> None:
        """Complete the handle with the child's outcome."""
        what = f"child '{self._name}'"
        if event.status is MissionStatus.COMPLETED:
            self.resolve(unpack(event.result, f'the result of {what}'))
        elif event.status is MissionStatus.CANCELLED and self._asked:
            self.fail(Cancelled(f'{what} was cancelled'))
        else:
            kind = event.kind or event.status.name
            self.fail(ChildError(f'{what}: {event.message or event.status.name}', kind))
