"""Limits on the CPU time and the memory that one input may use."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
import resource
import signal

CPU_S_MAX = 5.0
MEMORY_BYTES_MAX = 512 << 20


class TooSlow(BaseException):
    """An input used up its CPU time. No `except Exception` in a decoder catches this."""


def _too_slow(*_: object) -> None:
    raise TooSlow(f'more than {CPU_S_MAX:g} s of CPU time')


def run_limited(run: Callable[[bytes], None], data: bytes) -> None:
    """Run a target in the main thread; raise `TooSlow` or MemoryError at a limit."""
    mapped = int(Path('/proc/self/statm').read_bytes().split()[5]) * resource.getpagesize()
    before = resource.getrlimit(resource.RLIMIT_DATA)
    signal.signal(signal.SIGPROF, _too_slow)
    resource.setrlimit(resource.RLIMIT_DATA, (mapped + MEMORY_BYTES_MAX, before[1]))
    signal.setitimer(signal.ITIMER_PROF, CPU_S_MAX)
    try:
        run(data)
    finally:
        signal.setitimer(signal.ITIMER_PROF, 0)
        resource.setrlimit(resource.RLIMIT_DATA, before)
