"""A user coroutine that awaits the client does not busy-wait, in any executor."""

from __future__ import annotations

from collections.abc import Callable, Iterator
import threading
from typing import Any

import pytest
import rclpy
from rclpy.executors import MultiThreadedExecutor, SingleThreadedExecutor
from swarm_testing.executors import shut_down
from swarm_testing.polling import spin_until
from swarm_testing.resumed import Counted

from swarm_consensus.client import RobotNotFoundError, SwarmClient
from swarm_consensus.core.ros.context import make_executor
from swarm_consensus.core.ros.patches import polling_future
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.core.ros.patches.polling_future import SLEEP_MAX_S, PollingFuture

# Whether rclpy's executors suspend waiting coroutines, as they do since 7.1.9 and 9.1.4.
RCLPY_PARKS = next(iter(rclpy.Future().__await__())) is not None
WAIT_S = 0.5
# Sleeps are short at first, and are skipped when the executor had other work.
RESUMED_MAX = 2 * WAIT_S / SLEEP_MAX_S + 100


def make_events_executor(context: Any) -> Any:
    experimental = pytest.importorskip('rclpy.experimental', reason='there is none before Kilted')
    return experimental.EventsExecutor(context=context)


KINDS: dict[str, Callable[[Any], Any]] = {
    'ours': make_executor,
    'single': lambda context: SingleThreadedExecutor(context=context),
    'multi': lambda context: MultiThreadedExecutor(2, context=context),
    'events': make_events_executor,
}


class Home:
    """A user's node in an executor of the given kind."""

    def __init__(self, kind: str) -> None:
        self.context = rclpy.Context()
        rclpy.init(args=[], context=self.context)
        self.executor = KINDS[kind](self.context)
        self.node = rclpy.create_node('behaviour', context=self.context, enable_rosout=False)
        self.executor.add_node(self.node)

    def sleep_in_turn(self, condition: Callable[[], Any]) -> None:
        """Spin until a condition holds."""
        spin_until(self.executor, condition)

    def future(self) -> PollingFuture[Any]:
        return PollingFuture(self.node)

    def end(self) -> None:
        shut_down(self.executor)
        destroy_last_node(self.node)
        self.context.try_shutdown()


@pytest.fixture(params=list(KINDS))
def kind(request: pytest.FixtureRequest) -> str:
    return str(request.param)


@pytest.fixture
def home(kind: str, ros_environment: dict[str, str]) -> Iterator[Home]:
    home = Home(kind)
    yield home
    home.end()


@pytest.fixture
def rests(monkeypatch: pytest.MonkeyPatch) -> list[float]:
    """The durations for which waiting coroutines have slept."""
    rests: list[float] = []
    sleep_until_woken = polling_future.sleep_until_woken

    def noted(wake_up: threading.Event, seconds: float) -> None:
        rests.append(seconds)
        sleep_until_woken(wake_up, seconds)

    monkeypatch.setattr(polling_future, 'sleep_until_woken', noted)
    return rests


@pytest.mark.parametrize('count', [1, 50])
def test_awaiting_coroutine_is_resumed_only_once(
    home: Home, kind: str, rests: list[float], count: int
) -> None:
    futures = [home.future() for _ in range(count)]
    waits = [Counted(future) for future in futures]
    answers: list[object] = []

    async def wait(counted: Counted[object]) -> None:
        answers.append(await counted)

    for counted in waits:
        home.executor.create_task(wait, counted)

    def answer() -> None:
        for number, future in enumerate(futures):
            home.executor.create_task(future.set_result, number)

    timer = threading.Timer(WAIT_S, answer)
    timer.start()
    home.sleep_in_turn(lambda: len(answers) == count)
    timer.join()
    assert sorted(answers) == list(range(count))
    assert max(counted.resumed for counted in waits) < RESUMED_MAX
    if kind == 'ours' or RCLPY_PARKS:
        assert {counted.resumed for counted in waits} == {1}
    # No sleep is added in an executor that blocks on its own.
    assert bool(rests) == (kind == 'events' and not RCLPY_PARKS)


def test_future_can_be_set_from_another_thread(home: Home) -> None:
    future = home.future()

    async def wait() -> object:
        return await future

    task = home.executor.create_task(wait)
    timer = threading.Timer(WAIT_S, future.set_result, ('set',))
    timer.start()
    home.sleep_in_turn(task.done)
    assert task.result() == 'set'


def test_future_propagates_errors_and_returns_none_if_cancelled(home: Home) -> None:
    failing, cancelled = home.future(), home.future()
    seen: list[object] = []

    async def wait() -> None:
        try:
            await failing
        except KeyError as error:
            seen.append(error)
        seen.append(await cancelled)

    home.executor.create_task(wait)
    error = KeyError('lost')
    home.executor.create_task(failing.set_exception, error)
    home.sleep_in_turn(lambda: seen)
    home.executor.create_task(cancelled.cancel)
    home.sleep_in_turn(lambda: len(seen) == 2)
    assert seen == [error, None]


def test_awaiting_completed_future_does_not_suspend(home: Home) -> None:
    future = home.future()
    future.set_result(1)
    counted = Counted(future)

    async def wait() -> object:
        return await counted

    task = home.executor.create_task(wait)
    home.sleep_in_turn(task.done)
    assert (task.result(), counted.resumed) == (1, 0)


def test_client_calls_and_watches_do_not_busy_wait(home: Home, kind: str) -> None:
    """Waiting for a missing robot to be discovered does not busy-wait either."""
    client = SwarmClient(home.node, robot='nobody', discovery_timeout=WAIT_S)
    asked = Counted(client.propose('sign', 'stop'))
    decisions = client.decisions('sign')
    watched = Counted(anext(decisions))
    ended: list[str] = []

    async def ask() -> None:
        with pytest.raises(RobotNotFoundError):
            await asked
        ended.append('asked')
        decisions.close()

    async def watch() -> None:
        with pytest.raises(StopAsyncIteration):
            await watched
        ended.append('watched')

    home.executor.create_task(ask)
    home.executor.create_task(watch)
    home.sleep_in_turn(lambda: len(ended) == 2)
    client.close()
    assert ended == ['asked', 'watched']
    assert max(asked.resumed, watched.resumed) < RESUMED_MAX
    if kind == 'ours' or RCLPY_PARKS:
        assert asked.resumed == watched.resumed == 1
