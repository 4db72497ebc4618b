"""
Waits in real time: each asks repeatedly, and returns the first answer for which `holds` is true.

After `WAIT_S` it fails and shows the last answer, so let `ask` return the state that you check.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
import inspect
import time
from typing import Any, TypeVar

from swarm_testing.patience import WAIT_S

T = TypeVar('T')

PERIOD_S = 0.02
# A request costs a robot more than a look at a variable costs the test.
REQUEST_PERIOD_S = 0.1


def wait_until(
    ask: Callable[[], T],
    holds: Callable[[T], object] = bool,
    *,
    pause: Callable[[float], object] = time.sleep,
    period_s: float = PERIOD_S,
    timeout_s: float = WAIT_S,
) -> T:
    """
    Block until the answer holds.

    :param pause: lets up to `period_s` pass between two questions, and may do work meanwhile.
    """
    deadline_s = time.monotonic() + timeout_s
    while not holds(answer := ask()):
        assert time.monotonic() < deadline_s, _timed_out(timeout_s, answer)
        pause(period_s)
    return answer


def spin_until(executor: Any, ask: Callable[[], T], *, timeout_s: float = WAIT_S) -> T:
    """Spin an rclpy executor until the answer is true."""
    return wait_until(ask, pause=executor.spin_once, timeout_s=timeout_s)


async def until(
    ask: Callable[[], Awaitable[T] | T],
    holds: Callable[[T], object] = bool,
    *,
    timeout_s: float = WAIT_S,
) -> T:
    """Wait in asyncio until the answer holds. `ask` may be a request, which is then awaited."""
    answer: Any = None
    try:
        async with asyncio.timeout(timeout_s) as timeout:
            while True:
                asked = ask()
                is_request = inspect.isawaitable(asked)
                answer = await asked if is_request else asked
                if holds(answer):
                    return answer
                await asyncio.sleep(REQUEST_PERIOD_S if is_request else PERIOD_S)
    except TimeoutError as error:
        if timeout.expired():
            raise AssertionError(_timed_out(timeout_s, answer)) from error
        raise


def _timed_out(timeout_s: float, answer: object) -> str:
    return f'timed out after {timeout_s:g} s; the last answer: {answer}'
