"""Repeats a request of the asyncio client until its answer meets a condition."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
import time
from typing import TypeVar

from swarm_testing.patience import WAIT_S

T = TypeVar('T')

PERIOD_S = 0.1


async def until(ask: Callable[[], Awaitable[T]], holds: Callable[[T], object]) -> T:
    """Return the first answer for which `holds` is true; fail with the last one after `WAIT_S`."""
    deadline_s = time.monotonic() + WAIT_S
    while not holds(answer := await ask()):
        assert time.monotonic() < deadline_s, answer
        await asyncio.sleep(PERIOD_S)
    return answer
