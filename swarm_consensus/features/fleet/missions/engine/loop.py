"""
Deterministic event loop for mission code, with its own futures and tasks instead of asyncio.

Tasks resume in the order in which their futures complete. Between two facts, the loop runs until no
task is ready.

Cancellation is a persistent state: once a task is cancelled, everything that it awaits, now or
later, is cancelled too, except inside a shield. Clean-up therefore belongs in a shield and cannot
hang by accident elsewhere.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Coroutine, Generator
from contextlib import suppress
from typing import Any, Generic, TypeVar

from swarm_consensus.features.fleet.missions.engine.errors import Cancelled

ValueT = TypeVar('ValueT')

# Maximum number of steps after one fact before the code counts as an infinite loop.
STEPS_MAX = 100_000


class RunawayError(Exception):
    """The code keeps running without waiting for anything."""


class Future(Generic[ValueT]):
    """
    A result that becomes available later.

    :ivar retrieved: whether the result or error has been retrieved.
    """

    __slots__ = ('_callbacks', '_done', '_error', '_value', 'retrieved')

    def __init__(self) -> None:
        self._done = False
        self._value: Any = None
        self._error: BaseException | None = None
        self._callbacks: list[Callable[[], None]] | None = None
        self.retrieved = False

    @property
    def done(self) -> bool:
        """Return whether the future has completed, successfully or not."""
        return self._done

    @property
    def failed(self) -> bool:
        """Return whether the future failed with an error other than cancellation."""
        return self._error is not None and not isinstance(self._error, Cancelled)

    @property
    def error(self) -> BaseException | None:
        """Return the future's exception, or None."""
        self.retrieved = True
        return self._error

    def result(self) -> ValueT:
        """
        Return the result, or raise the future's exception.

        :raises RuntimeError: the future is not done yet.
        """
        if not self._done:
            raise RuntimeError('it has not ended yet; await it')
        self.retrieved = True
        if self._error is not None:
            raise self._error
        return self._value  # type: ignore[no-any-return]

    def resolve(self, value: ValueT) -> None:
        """Set the result, unless the future is already done."""
        self._end(value, None)

    def fail(self, error: BaseException) -> None:
        """Set an exception, unless the future is already done."""
        self._end(None, error)

    def cancel(self) -> None:
        """Request cancellation, which may not be immediate."""
        self.fail(Cancelled('cancelled'))

    def when_done(self, callback: Callable[[], None]) -> None:
        """Register a completion callback; it runs immediately if the future is done."""
        if self._done:
            callback()
        elif self._callbacks is None:
            self._callbacks = [callback]
        else:
            self._callbacks.append(callback)

    def _end(self, value: Any, error: BaseException | None) -> None:
        if self._done:
            return
        self._done = True
        self._value = value
        self._error = error
        callbacks = self._callbacks
        self._callbacks = None
        for callback in callbacks or ():
            callback()

    def __await__(self) -> Generator[Future[Any], None, ValueT]:
        if not self._done:
            yield self
        return self.result()


class MissionTask(Future[ValueT]):
    """
    A running coroutine.

    :ivar cancelled: whether cancellation was requested.
    :ivar shield: nesting depth of the active shields.
    """

    __slots__ = ('_loop', '_ready', 'cancelled', 'coroutine', 'shield', 'waits_for')

    def __init__(
        self, loop: MissionLoop, coroutine: Coroutine[Any, Any, ValueT], shield: int
    ) -> None:
        super().__init__()
        self._loop = loop
        self._ready = False
        self.coroutine = coroutine
        self.cancelled = False
        self.shield = shield
        self.waits_for: Future[Any] | None = None

    @property
    def must_end(self) -> bool:
        """Return whether the task was cancelled and is not shielded."""
        return self.cancelled and not self.shield

    def cancel(self) -> None:
        """Request cancellation."""
        if self._done:
            return
        self.cancelled = True
        if self.waits_for is not None and not self.shield:
            self.waits_for.cancel()

    def wake(self) -> None:
        """Schedule the task to run."""
        if not self._ready and not self._done:
            self._ready = True
            self._loop.ready.append(self)

    def step(self) -> None:
        """Run the task until it next waits."""
        self._ready = False
        self.waits_for = None
        error: BaseException | None = None
        while True:
            try:
                if error is None:
                    given = self.coroutine.send(None)
                else:
                    raised = error
                    error = None
                    given = self.coroutine.throw(raised)
            except StopIteration as end:
                self.resolve(end.value)
                return
            # Any exception from the user's code becomes the task's outcome.
            except BaseException as raised:  # noqa: BLE001
                self.fail(raised)
                return
            if not isinstance(given, Future):
                error = RuntimeError(
                    'a mission can only await what `mission` gives it; put other waiting into an '
                    'activity'
                )
                continue
            if self.must_end and not given.done:
                given.cancel()
            if not given.done:
                break
        self.waits_for = given
        given.when_done(self.wake)


class MissionLoop:
    """
    All tasks of a mission.

    :ivar ready: tasks that are ready to run, in order.
    :ivar current: the task that is running.
    :ivar tasks: unfinished tasks, in start order.
    """

    def __init__(self) -> None:
        self.ready: deque[MissionTask[Any]] = deque()
        self.current: MissionTask[Any] | None = None
        self.tasks: dict[int, MissionTask[Any]] = {}
        self._begun = 0

    def spawn(self, coroutine: Coroutine[Any, Any, ValueT]) -> MissionTask[ValueT]:
        """Start a task, which inherits the shield of its parent."""
        current = self.current
        task = MissionTask(self, coroutine, current.shield if current is not None else 0)
        task.cancelled = current is not None and current.cancelled
        self._begun += 1
        number = self._begun
        self.tasks[number] = task

        def ended() -> None:
            self.tasks.pop(number, None)

        task.when_done(ended)
        task.wake()
        return task

    def run(self) -> None:
        """
        Run tasks until none is ready.

        :raises RunawayError: the step limit was exceeded.
        """
        ready = self.ready
        steps = 0
        while ready:
            task = ready.popleft()
            self.current = task
            task.step()
            steps += 1
            if steps > STEPS_MAX:
                self.current = None
                raise RunawayError(f'{STEPS_MAX} steps without waiting for anything')
        self.current = None

    def close(self, error: BaseException) -> None:
        """
        Tear down all tasks in reverse start order.

        :param error: exception to raise where each task waits.
        """
        for task in reversed(list(self.tasks.values())):
            self.current = task
            # The code is being discarded, so ignore whatever its clean-up raises or awaits.
            with suppress(BaseException):
                task.coroutine.throw(error)
            with suppress(BaseException):
                task.coroutine.close()
            self.current = None
        self.tasks.clear()
        self.ready.clear()
