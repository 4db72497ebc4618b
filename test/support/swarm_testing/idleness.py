"""
Detects polling and busy loops without measuring CPU time, which depends on the machine.

A thread that polls wakes up often. A thread in a busy loop never sleeps. `bench/robot_cost.py`
measures the CPU time of idle nodes.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import suppress
from pathlib import Path
import time

from swarm_testing.patience import WAIT_S

# A single sample could catch a busy thread while it waits for the GIL.
ASLEEP_SAMPLES = 10
SAMPLE_PERIOD_S = 0.005


def threads_of(pid: int | str = 'self') -> set[Path]:
    """Return the /proc directories of a process's threads."""
    return set(Path(f'/proc/{pid}/task').iterdir())


def _status_values(threads: Collection[Path], field: str) -> Iterator[str]:
    for thread in threads:
        with suppress(FileNotFoundError, ProcessLookupError):  # The thread has exited.
            yield (thread / 'status').read_text().partition(f'\n{field}:')[2].split()[0]


def _wake_ups(threads: Collection[Path]) -> int:
    return sum(map(int, _status_values(threads, 'voluntary_ctxt_switches')))


def wait_until_asleep(threads: Collection[Path], timeout_s: float = WAIT_S) -> None:
    """Wait until all threads sleep in several consecutive samples."""
    deadline_s = time.monotonic() + timeout_s
    asleep = 0
    while asleep < ASLEEP_SAMPLES:
        states = set(_status_values(threads, 'State'))
        assert states - {'Z'}, 'all threads have exited'
        assert time.monotonic() < deadline_s, 'a thread never sleeps'
        asleep = asleep + 1 if states == {'S'} else 0
        time.sleep(SAMPLE_PERIOD_S)


def assert_idle(threads: Collection[Path], *, wake_ups_per_s_max: float, seconds: float) -> None:
    """Observe threads for at least `seconds`, and fail if they poll or never sleep."""
    wait_until_asleep(threads)
    began_s, before = time.monotonic(), _wake_ups(threads)
    time.sleep(seconds)
    rate = (_wake_ups(threads) - before) / (time.monotonic() - began_s)
    assert rate <= wake_ups_per_s_max, f'{rate:.0f} wake-ups per second'
    wait_until_asleep(threads)
