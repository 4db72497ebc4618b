"""Tests of the routing and ordering of responses to pending runtime requests."""

from __future__ import annotations

from collections.abc import Callable, Coroutine
from types import SimpleNamespace
from typing import Any

import pytest

from swarm_consensus.core.base.calls import duration_ns
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.ros.node.runtime_requests import RuntimeRequests


class Executor:
    """Fake executor that runs its tasks on demand."""

    def __init__(self) -> None:
        self.tasks: list[Callable[[], object]] = []

    def create_task(self, callback: Callable[[], object]) -> None:
        self.tasks.append(callback)

    def run(self) -> None:
        while self.tasks:
            self.tasks.pop(0)()


class Driver:
    """Fake runtime that only records its inputs."""

    def __init__(self) -> None:
        self.inputs: list[Any] = []

    def put(self, item: Any) -> None:
        self.inputs.append(item)


class Waiter:
    """A manually stepped coroutine that waits for one response."""

    def __init__(self, coroutine: Coroutine[Any, None, Any]) -> None:
        self._coroutine = coroutine
        self.response: Any = 'none yet'
        self.go_on()

    def go_on(self) -> None:
        try:
            self._coroutine.send(None)
        except StopIteration as end:
            self.response = end.value


@pytest.fixture
def executor() -> Executor:
    return Executor()


@pytest.fixture
def requests(executor: Executor) -> RuntimeRequests:
    node: Any = SimpleNamespace(executor=executor)
    return RuntimeRequests(node)


def ask(requests: RuntimeRequests, at_once: bool = False) -> Waiter:
    return Waiter(requests.ask(lambda key: key, at_once=at_once))


def respond(requests: RuntimeRequests, key: int, text: str) -> None:
    requests.respond(SimpleNamespace(key=key, text=text))


def test_response_is_routed_to_its_requester(requests: RuntimeRequests, executor: Executor):
    driver: Any = Driver()
    requests.begin(driver)
    first, second = (ask(requests) for _ in range(2))
    assert driver.inputs == [1, 2]
    respond(requests, 2, 'to the second')
    respond(requests, 7, 'to nobody')
    assert len(executor.tasks) == 1, 'one task takes all that is there'
    executor.run()
    first.go_on()
    second.go_on()
    assert first.response == 'none yet'
    assert second.response.text == 'to the second'


def test_immediate_response_bypasses_executor(requests: RuntimeRequests, executor: Executor):
    driver: Any = Driver()
    requests.begin(driver)
    waiter = ask(requests, at_once=True)
    respond(requests, 1, 'now')
    waiter.go_on()
    assert waiter.response.text == 'now'
    assert not executor.tasks


def test_queued_responses_keep_their_order(requests: RuntimeRequests, executor: Executor):
    """The last feedback of a goal comes before its result."""
    seen: list[Any] = []
    requests.call_in_order(seen.append, 'feedback')
    requests.call_in_order(seen.append, 'result')
    assert seen == [], 'only the thread of the executor calls back'
    executor.run()
    requests.call_in_order(seen.append, 'later')
    executor.run()
    assert seen == ['feedback', 'result', 'later']


def test_requests_end_without_response_when_runtime_is_stopped(
    requests: RuntimeRequests, executor: Executor
):
    assert ask(requests).response is None
    driver: Any = Driver()
    requests.begin(driver)
    answered, waiting = (ask(requests) for _ in range(2))
    respond(requests, 1, 'in time')
    requests.end()
    answered.go_on()
    waiting.go_on()
    assert answered.response.text == 'in time', 'what was there already is handed over'
    assert waiting.response is None


def test_an_interrupted_change_is_unknown_and_a_later_one_refused(requests: RuntimeRequests):
    def change() -> Waiter:
        return Waiter(requests.change(lambda key: key, lambda status, _: status))

    driver: Any = Driver()
    requests.begin(driver)
    interrupted = change()
    requests.end()
    interrupted.go_on()
    assert (interrupted.response, change().response) == (Status.UNKNOWN, Status.REFUSED)


@pytest.mark.parametrize(
    ('seconds', 'expected'),
    [(1.5, 1_500_000_000), (0.0, 0), (-1.0, 0), (float('nan'), 0), (1e300, 86_400 * 10**9)],
)
def test_durations_of_requests_are_bounded(seconds: float, expected: int):
    assert duration_ns(seconds) == expected
