"""
Waits in real time: each asks repeatedly, and returns the first answer for which `holds` is true.

After `WAIT_S` it fails and shows the last answer, so let `ask` return the state that you check.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterator
import inspect
import time
from typing import Any, TypeVar

from swarm_consensus.core.loop.values.client_errors import NoAnswerError
from swarm_testing.patience import WAIT_S

T = TypeVar('T')

# The pause doubles after each question: short waits end soon, and long ones cost the robots little.
PAUSE_MIN_S = 0.02
PAUSE_MAX_S = 0.1


def wait_until(
    ask: Callable[[], T],
    holds: Callable[[T], object] = bool,
    *,
    pause: Callable[[float], object] = time.sleep,
    timeout_s: float = WAIT_S,
) -> T:
    """
    Block until the answer holds.

    :param pause: lets up to the given seconds pass, and may do work meanwhile.
    """
    deadline_s = time.monotonic() + timeout_s
    pauses_s = _pauses_s()
    while not holds(answer := ask()):
        assert time.monotonic() < deadline_s, _timed_out(timeout_s, answer)
        pause(next(pauses_s))
    return answer


def spin_until(executor: Any, ask: Callable[[], T], *, timeout_s: float = WAIT_S) -> T:
    """Spin an rclpy executor until the answer is true."""
    return wait_until(ask, pause=lambda _: executor.spin_once(PAUSE_MIN_S), timeout_s=timeout_s)


async def until(
    ask: Callable[[], Awaitable[T] | T],
    holds: Callable[[T], object] = bool,
    *,
    timeout_s: float = WAIT_S,
) -> T:
    """Wait in asyncio until the answer holds. `ask` may be a request, which is then awaited."""
    answer: Any = None
    pauses_s = _pauses_s()
    try:
        async with asyncio.timeout(timeout_s) as timeout:
            while True:
                try:
                    asked = ask()
                    answer = await asked if inspect.isawaitable(asked) else asked
                    if holds(answer):
                        return answer
                except NoAnswerError as unserved:
                    # A later read may be served.
                    answer = unserved
                await asyncio.sleep(next(pauses_s))
    except TimeoutError as error:
        if timeout.expired():
            raise AssertionError(_timed_out(timeout_s, answer)) from error
        raise


async def until_decided(ask: Callable[[], Awaitable[T]]) -> T:
    """Repeat a request of the client, since an election can happen at any time."""
    return await until(ask, lambda answer: answer.status.name == 'DECIDED')


def _pauses_s() -> Iterator[float]:
    pause_s = PAUSE_MIN_S
    while True:
        yield pause_s
        pause_s = min(2 * pause_s, PAUSE_MAX_S)


def _timed_out(timeout_s: float, answer: object) -> str:
    return f'timed out after {timeout_s:g} s; the last answer: {answer}'
