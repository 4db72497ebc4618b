"""
Times writes that start on a schedule, whether or not the earlier ones have ended.

A program that waited for each write would take few samples of a stall. Later writes also let TCP
detect a loss before its timeout.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
import time

TIMEOUT_S = 10.0
# Not a multiple of any system's timer, to avoid phase locking.
PERIOD_S = 0.0313

# Makes a number of writes. Returns the seconds of each, and TIMEOUT_S for one that failed.
Writer = Callable[[int], list[float]]


async def time_writes(write: Callable[[str], Awaitable[bool]], count: int) -> list[float]:
    """
    Return the seconds of each of `count` writes, with TIMEOUT_S for a failed write.

    :param write: writes to a key, and returns whether that succeeded.
    """

    async def timed(key: str) -> float:
        began_s = time.monotonic()
        try:
            async with asyncio.timeout(TIMEOUT_S):
                done = await write(key)
        except TimeoutError:
            done = False
        return time.monotonic() - began_s if done else TIMEOUT_S

    tasks = []
    first_s = time.monotonic()
    for number in range(count):
        await asyncio.sleep(first_s + number * PERIOD_S - time.monotonic())
        tasks.append(asyncio.create_task(timed(f'load/{number}')))
    return await asyncio.gather(*tasks)
