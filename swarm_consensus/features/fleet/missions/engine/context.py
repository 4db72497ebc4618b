"""
The API for mission authors.

A mission is an ordinary `async def` function of `(mission, input)`. It may be replayed from its
history at any time, on another robot, so it must be deterministic: it acts only through activities
and gets information only from `mission`. Use `mission.now()` for time and `mission.random` for
randomness. Do not use files, sensors or threads, or depend on the order of a `set`.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Coroutine, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import asdict
from random import Random
from typing import Any, NoReturn

from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.missions.engine.errors import (
    ActivityError,
    Cancelled,
    Continued,
    HistoryFullError,
    TaskError,
    TimedOutError,
)
from swarm_consensus.features.fleet.missions.engine.handles import (
    ANY_STEP,
    ActivityHandle,
    ChildHandle,
    TimerHandle,
)
from swarm_consensus.features.fleet.missions.engine.loop import Future, MissionTask
from swarm_consensus.features.fleet.missions.engine.payload import pack
from swarm_consensus.features.fleet.missions.engine.places import caller
from swarm_consensus.features.fleet.missions.engine.robots import RobotBlock, RobotHandle, place
from swarm_consensus.features.fleet.missions.engine.run import MissionExecution
from swarm_consensus.features.fleet.missions.engine.searches import (
    FinishedSearch,
    plan_search,
    read_search,
)
from swarm_consensus.features.fleet.missions.protocol.activity_policy import (
    ANY_ROBOT,
    OFF_DUTY,
    ROBOT_ACTIVITY,
    SEARCH_ACTIVITY,
    TASK_ACTIVITY,
    Delivery,
    Retry,
)
from swarm_consensus.features.fleet.missions.protocol.bounds import (
    ATTEMPTS_MAX,
    DURATION_MS_MAX,
    FACTOR_PERCENT_MAX,
    FACTOR_PERCENT_MIN,
    FINAL_KINDS_MAX,
    HISTORY_EVENTS_ADVISED,
    HISTORY_EVENTS_MAX,
    ID_CHARACTERS_MAX,
    NAME_CHARACTERS_MAX,
)
from swarm_consensus.features.fleet.missions.protocol.events import (
    ActivityScheduled,
    ChildStarted,
    SideEffectRecorded,
    TimerStarted,
)
from swarm_consensus.features.fleet.missions.protocol.tasks import task_operation
from swarm_consensus.features.fleet.search.listing import SearchGap
from swarm_consensus.features.fleet.search.protocol.rows import SearchPhase, SeenObject
from swarm_consensus.features.fleet.site.locations import Location, find_location
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task as Search

_RETRY = Retry()
# The activity that holds a robot is retried every time the robot restarts.
_ROBOT_RETRY = Retry(ATTEMPTS_MAX, 0, FACTOR_PERCENT_MIN, 0, (OFF_DUTY,))


def checked_name(name: str, what: str) -> str:
    """Validate and return the name of a step, a child or a change."""
    if not isinstance(name, str) or not 0 < len(name) <= NAME_CHARACTERS_MAX:
        raise ValueError(f'the name of {what} has 1 to {NAME_CHARACTERS_MAX} characters')
    name.encode()
    return name


def check_step(robot: str, delivery: Delivery, retry: Retry) -> None:
    """Validate the robot, delivery mode and retry policy of a step."""
    if not isinstance(robot, str) or len(robot) > ID_CHARACTERS_MAX:
        raise ValueError(f'the name of a robot has {ID_CHARACTERS_MAX} characters at most')
    robot.encode()
    if not isinstance(delivery, Delivery):
        raise ValueError(f'delivery is {delivery!r}; it is one of Delivery')
    if not (
        1 <= retry.attempts_max <= ATTEMPTS_MAX
        and 0 <= retry.first_ms <= DURATION_MS_MAX
        and 0 <= retry.longest_ms <= DURATION_MS_MAX
        and FACTOR_PERCENT_MIN <= retry.factor_percent <= FACTOR_PERCENT_MAX
        and len(retry.final_kinds) <= FINAL_KINDS_MAX
    ):
        raise ValueError(
            f'{retry}: attempts_max is from 1 to {ATTEMPTS_MAX}, times from 0 to a year, '
            f'factor_percent from {FACTOR_PERCENT_MIN} to {FACTOR_PERCENT_MAX}, and there are '
            f'{FINAL_KINDS_MAX} final kinds at most'
        )
    for kind in retry.final_kinds:
        checked_name(kind, 'a final kind')


def milliseconds(seconds: float, what: str) -> int:
    """Convert seconds to milliseconds, rounding up."""
    if not 0 <= seconds <= DURATION_MS_MAX / 1000:
        raise ValueError(f'{what} is {seconds:g} s; it must be from 0 to a year')
    return -int(-seconds * 1000 // 1)


@value
class FinishedTask:
    """A task that is DONE: its name, the robots that did it, and the reason in their report."""

    task: str
    robots: tuple[str, ...]
    reason: str


class Mission:
    """The interface through which mission code accesses its mission."""

    def __init__(self, engine: MissionExecution) -> None:
        self._engine = engine

    # -- mission state -----------------------------------------------------------------------------

    @property
    def id(self) -> str:
        """Return the name of this mission in the swarm."""
        return self._engine.mission_id

    @property
    def run(self) -> int:
        """Return the run number, starting at 1; each `continue_as_new` increments it."""
        return self._engine.run_number

    @property
    def random(self) -> Random:
        """Return a random generator that gives the same numbers on replay."""
        self._engine.may_ask()
        return self._engine.random

    @property
    def history_length(self) -> int:
        """Return how many events this run has so far."""
        return self._engine.position

    @property
    def continue_advised(self) -> bool:
        """Return whether to call `continue_as_new` soon, because a limit of histories is near."""
        return self._engine.continue_advised or self._engine.position >= HISTORY_EVENTS_ADVISED

    @property
    def cancel_requested(self) -> bool:
        """Return whether cancellation of the mission was requested."""
        return self._engine.cancel_requested

    def now(self) -> float:
        """Return the swarm's committed time in seconds; it is not wall-clock time."""
        return self._engine.now_ms / 1000

    # -- steps ------------------------------------------------------------------------------------

    def activity(
        self,
        name: str,
        input: object = None,
        *,
        robot: str = '',
        delivery: Delivery = Delivery.AT_LEAST_ONCE,
        schedule_to_start: float = 0.0,
        schedule_to_close: float = 0.0,
        start_to_close: float = 0.0,
        heartbeat: float = 0.0,
        retry: Retry = _RETRY,
        wait_cancelled: bool = True,
    ) -> ActivityHandle:
        """
        Schedule an activity; await the returned handle for its result.

        It starts immediately, even if it is not awaited. Activities still running when the mission
        ends are cancelled first.

        :param name: name under which the activity is registered on the robots.
        :param input: a JSON-serializable value, like the result.
        :param robot: robot that runs it; '' for the mission's worker, ANY_ROBOT for any capable
            robot.
        :param delivery: whether it may be repeated if its outcome is unknown.
        :param schedule_to_start: maximum seconds until it starts; 0 means no limit.
        :param schedule_to_close: maximum seconds for all attempts, even if its robot is lost; 0
            means no limit.
        :param start_to_close: maximum seconds for one attempt; 0 means no limit.
        :param heartbeat: maximum seconds between heartbeats; 0 disables the check.
        :param retry: retry policy for errors.
        :param wait_cancelled: whether a cancellation waits until the activity has ended.
        :raises ActivityError: when awaited, if the activity failed permanently.
        """
        engine = self._engine
        self._may_step()
        check_step(robot, delivery, retry)
        number = engine.number()
        command = ActivityScheduled(
            number,
            checked_name(name, 'an activity'),
            pack(input, f"the input of '{name}'"),
            robot,
            delivery,
            milliseconds(schedule_to_start, 'schedule_to_start'),
            milliseconds(start_to_close, 'start_to_close'),
            milliseconds(heartbeat, 'heartbeat'),
            retry,
        )
        milliseconds(schedule_to_close, 'schedule_to_close')
        engine.emit(command)
        handle = ActivityHandle(engine, number, name, wait_cancelled)
        if schedule_to_close:
            handle.close_by(self.sleep(schedule_to_close), schedule_to_close)
        return handle

    def robot(
        self,
        at: str | Sequence[float],
        *,
        capabilities: Sequence[str] = (),
        payload: float = 0.0,
        work: float = 0.0,
        worth: float = 1.0,
        schedule_to_start: float = 0.0,
        patience: float = 30.0,
    ) -> RobotBlock:
        """
        Reserve a robot for a block: `async with mission.robot(at=(x, y)) as robot:`.

        Task allocation selects the robot. It does nothing else until the block ends, and the
        reservation survives restarts of any robot.

        :param at: where the robot is needed: a position in m, or the name of a location.
        :param capabilities: capabilities that the robot must all have.
        :param payload: mass that it must be able to carry, in kg.
        :param work: amount of work; this and `worth` mean the same as for a task.
        :param schedule_to_start: maximum seconds to find a robot; 0 means no limit.
        :param patience: seconds that the robot may be unreachable before it counts as lost.
        :raises TimedOutError: on entering the block, if no robot was found in time.
        :raises RobotLostError: when awaiting one of its steps, if the robot is lost or off duty.
        """
        # Validate here, so that the mission's author sees the error.
        x, y, z = (0.0, 0.0, 0.0) if isinstance(at, str) else place(at)
        Search('robot', x, y, z, work, worth, payload, tuple(capabilities))
        wanted = {
            'at': [x, y, z],
            'capabilities': list(capabilities),
            'payload': payload,
            'work': work,
            'worth': worth,
        }
        start_ms = milliseconds(schedule_to_start, 'schedule_to_start')
        milliseconds(patience, 'patience')

        async def begin() -> RobotHandle:
            if isinstance(at, str):
                location = await self.location(at)
                wanted['at'] = [location.x, location.y, 0.0]
            data = pack(wanted, 'what is wanted of a robot')
            engine = self._engine
            self._may_step()
            number = engine.number()
            engine.emit(
                ActivityScheduled(
                    number,
                    ROBOT_ACTIVITY,
                    data,
                    ANY_ROBOT,
                    Delivery.AT_LEAST_ONCE,
                    start_ms,
                    0,
                    0,
                    _ROBOT_RETRY,
                )
            )
            return RobotHandle(engine, number)

        return RobotBlock(self, begin, patience)

    async def task(
        self, at: str | Sequence[float], *, to: str | Sequence[float] = '', **options: object
    ) -> FinishedTask:
        """
        Add a task exactly once and wait for its end.

        A cancellation cancels the task, and waits until it has ended.

        :param at: a position in m, or the name of a location.
        :param to: the same for the destination; the task is then a transport.
        :param options: `name`, and those of `tasks.add` except for groups (docs/missions.md).
        :raises TaskError: the task failed, expired, was refused or was cancelled externally.
        """
        places: list[Sequence[object]] = []
        for each in (at, to) if len(to) else (at,):
            if isinstance(each, str):
                found = await self.location(each)
                places.append((found.x, found.y, 0.0, found.name, found.heading))
            else:
                places.append(place(each))
        given = {**options, 'places': places}
        # Validate here, so that the mission's author sees the error.
        task_operation(pack(given, 'the task'), 'mission.task')
        try:
            done: Any = await self.activity(TASK_ACTIVITY, given, robot=ANY_ROBOT)
        except ActivityError as error:
            raise TaskError(str(error).partition(': ')[2], error.kind) from None
        return FinishedTask(done[0], tuple(done[1]), done[2])

    async def search(
        self, label: str = '', area: Sequence[float] = (), *, limit: float = 3600.0
    ) -> FinishedSearch:
        """
        Start a search exactly once and wait for its end; a cancellation cancels it.

        :param label: '' finds all objects.
        :param area: x, y, x, y of two opposite corners in m; () for the whole site.
        :param limit: seconds after which it ends as TIMED_OUT.
        :raises MissionError: the search is invalid or refused, or its result is no longer stored.
        """
        given = await self.side_effect(lambda: plan_search(self._engine.core, label, area, limit))
        number: Any = await self.activity(SEARCH_ACTIVITY, given, robot=ANY_ROBOT)
        result: Any = await self.side_effect(lambda: read_search(self._engine.core, number))
        name, phase, share, found, gaps, notes = result
        found = tuple(SeenObject(*x) for x in found)
        gaps = tuple(SearchGap(*x) for x in gaps)
        return FinishedSearch(name, SearchPhase(phase), share, found, gaps, tuple(notes))

    async def location(self, name: str) -> Location:
        """
        Return a location of the site. It is recorded, so a changed site does not affect replay.

        :raises MissionError: there is no such location; the message has the nearest name.
        """
        found: Any = await self.side_effect(
            lambda: asdict(find_location(self._engine.locations, name))
        )
        return Location(**found)

    def sleep(self, seconds: float) -> TimerHandle:
        """Start a durable timer, which keeps running even while the mission has no worker."""
        engine = self._engine
        self._may_step()
        number = engine.number()
        engine.emit(TimerStarted(number, milliseconds(seconds, 'the time')))
        return TimerHandle(engine, number, 'timer', True)

    def child(self, name: str, input: object = None) -> ChildHandle:
        """
        Start a child mission; await the returned handle for its result.

        :raises ChildError: when awaited, if the child failed or was cancelled externally.
        """
        engine = self._engine
        self._may_step()
        number = engine.number()
        data = pack(input, f"the input of '{name}'")
        engine.emit(ChildStarted(number, checked_name(name, 'a child'), data))
        return ChildHandle(engine, number, name, True)

    def side_effect(self, function: Callable[[], object]) -> Future[object]:
        """
        Call a function now and record its value, which is reused on replay.

        Use it for quick reads that differ between robots, such as a file name; use activities for
        everything else. It is called again if the robot fails before the value is committed.

        :raises MissionError: when awaited, if the function raised; `kind` is the exception type.
        """
        engine = self._engine
        self._may_step()
        number = engine.number()
        engine.emit(SideEffectRecorded(number, engine.side_effect(function)))
        future: Future[object] = _Recorded()
        engine.wait_for(number, future)
        return future

    # -- signals and queries -----------------------------------------------------------------------

    def wait_signal(self, name: str) -> Future[object]:
        """Wait for the next signal with this name, including any that arrived earlier."""
        self._engine.may_ask()
        return self._engine.signals.receive(name)

    def on_signal(self, name: str, handler: Callable[[Any], object]) -> None:
        """Register a function or coroutine function as the handler of a signal."""
        self._engine.may_ask()
        self._engine.signals.handle(name, handler)

    def on_query(self, name: str, answer: Callable[[Any], object]) -> None:
        """Register a query handler, which must not modify any state."""
        self._engine.handle_query(name, answer)

    def wait_until(self, condition: Callable[[], object]) -> Future[None]:
        """Wait until a condition on the mission's own variables is true."""
        self._engine.may_ask()
        return self._engine.condition(condition)

    # -- concurrency -------------------------------------------------------------------------------

    def spawn(self, coroutine: Coroutine[Any, Any, Any]) -> MissionTask[Any]:
        """Run a coroutine concurrently; await the returned task for its result."""
        try:
            self._engine.may_ask()
        except BaseException:
            coroutine.close()
            raise
        return self._engine.course.spawn(coroutine)

    async def gather(self, *parts: Awaitable[Any], return_errors: bool = False) -> list[Any]:
        """
        Wait for all awaitables and return their results in order.

        :param return_errors: return errors as results. Otherwise the first error cancels the others
            and is raised once they have all ended.
        """
        futures = [self._future(part) for part in parts]
        done: Future[None] = _Parts(futures)
        left = len(futures)

        def one_done(future: Future[Any]) -> None:
            nonlocal left
            left -= 1
            if not left:
                done.resolve(None)
            elif future.failed and not return_errors:
                done.cancel()

        for future in futures:
            future.when_done(lambda future=future: one_done(future))  # type: ignore[misc]
        if not futures:
            done.resolve(None)
        await done
        if return_errors:
            return [future.result() if future.error is None else future.error for future in futures]
        for failed in (True, False):
            for future in futures:
                if future.error is not None and (future.failed or not failed):
                    raise future.error
        return [future.result() for future in futures]

    async def select(self, *parts: Awaitable[Any]) -> tuple[int, Future[Any]]:
        """
        Wait for the first awaitable to finish; the others keep running.

        :returns: its index and its future, whose `result()` may raise.
        """
        futures = [self._future(part) for part in parts]
        if not futures:
            raise ValueError('there is nothing to select from')
        first: Future[None] = Future()
        for future in futures:
            future.when_done(lambda: first.resolve(None))
        await first
        return next((n, future) for n, future in enumerate(futures) if future.done)

    async def within(self, seconds: float, part: Awaitable[Any]) -> Any:
        """
        Wait for an awaitable with a timeout.

        :raises TimedOutError: the timeout expired; the awaitable was cancelled and has ended.
        """
        future = self._future(part)
        if future.done:
            return future.result()
        timer = self.sleep(seconds)
        timer.limits = future.number if isinstance(future, ActivityHandle) else ANY_STEP
        try:
            await self.select(future, timer)
        finally:
            with self.shield():
                if not timer.done:
                    timer.cancel()
                elif not future.done:
                    future.cancel()
                    await _ended(future)
        if isinstance(future.error, Cancelled):
            raise TimedOutError(f'not done within {seconds:g} s')
        return future.result()

    # -- cancellation and completion ---------------------------------------------------------------

    @contextmanager
    def shield(self) -> Iterator[None]:
        """Protect a block from cancellation, so that it runs to completion."""
        task = self._engine.loop.current
        if task is None:
            raise RuntimeError('a shield is for the code of a mission')
        task.shield += 1
        try:
            yield
        finally:
            task.shield -= 1

    def compensate(
        self, what: str | Callable[[], object], input: object = None, **options: Any
    ) -> None:
        """
        Register an undo action for failure or cancellation; they run in reverse order.

        A compensation is not interrupted, and its failure does not prevent the others.

        :param what: an activity name, with `input` and options as for `activity`, or a coroutine
            function.
        """
        self._engine.may_ask()
        if isinstance(what, str):
            name = what
            pack(input, f"the input of '{name}'")

            def what() -> object:
                return self.activity(name, input, **options)

        self._engine.course.compensate(what, caller())

    def continue_as_new(self, input: object = None) -> NoReturn:
        """
        Restart with a new input and an empty history; unread signals carry over.

        Registered compensations are discarded, so pass them on in the input.
        """
        self._engine.may_ask()
        raise Continued(pack(input, 'the input of the new run'))

    # -- versioning --------------------------------------------------------------------------------

    def version(self, change: str, minimum: int, maximum: int) -> int:
        """
        Return which version of a changed code path this run must use.

        :param change: name of the change.
        :param minimum: lowest version that the code supports; 0 is the code before the change.
        :param maximum: current version; runs that reach this point for the first time get it.
        """
        self._engine.may_ask()
        if not 0 <= minimum <= maximum:
            raise ValueError(f'versions {minimum} to {maximum}; they are numbers from 0')
        return self._engine.version(checked_name(change, 'a change'), minimum, maximum)

    # -- internals ---------------------------------------------------------------------------------

    def _may_step(self) -> None:
        engine = self._engine
        engine.may_ask()
        if engine.position >= HISTORY_EVENTS_MAX and not self._engine.course.ending:
            raise HistoryFullError(
                f'the history of this run has {engine.position} events, of {HISTORY_EVENTS_MAX}; '
                'call mission.continue_as_new before that, as soon as mission.continue_advised'
            )

    def _future(self, part: Awaitable[Any]) -> Future[Any]:
        if isinstance(part, Future):
            return part
        if isinstance(part, Coroutine):
            return self.spawn(part)
        raise TypeError(f'a mission cannot wait for a {type(part).__name__}')


class _Recorded(Future[object]):
    """Future of a side effect, which has already happened and cannot be cancelled."""

    __slots__ = ()

    def cancel(self) -> None:
        """Do nothing; the value arrives with the next commit."""


class _Parts(Future[None]):
    """A group of futures; cancelling it cancels them all and waits until they end."""

    __slots__ = ('_asked', '_futures')

    def __init__(self, futures: list[Future[Any]]) -> None:
        super().__init__()
        self._futures = futures
        self._asked = False

    def cancel(self) -> None:
        """Cancel every part."""
        if not self._asked:
            self._asked = True
            for future in self._futures:
                if not future.done:
                    future.cancel()


def _ended(future: Future[Any]) -> Future[None]:
    """Return a future that resolves when another one ends, with or without an error."""
    ended: Future[None] = Future()
    future.when_done(lambda: ended.resolve(None))
    return ended
