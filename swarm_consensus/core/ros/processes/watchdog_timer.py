"""
Runs the watchdogs of a node in one thread, which goes on while the executor is blocked.

The watchdogs take turns, so a check must not block: it would delay the others, and `StallWatch`
would take the delay for a stall. Work that can block, such as a disk write, needs another thread.
"""

from __future__ import annotations

from collections.abc import Iterable
import threading
import time
import traceback
from typing import Protocol


class Watchdog(Protocol):
    """
    A periodic check.

    :ivar period_s: pause before each check.
    """

    period_s: float

    def check(self) -> None:
        """Check once, without blocking."""


class WatchdogTimer:
    """Calls each watchdog at its own period until `close`. One that raises is not called again."""

    def __init__(self, watchdogs: Iterable[Watchdog]) -> None:
        self._due_s = {each: time.monotonic() + each.period_s for each in watchdogs}
        self._closed = threading.Event()
        self._thread = threading.Thread(target=self._run, name='watchdogs', daemon=True)
        self._thread.start()

    def close(self) -> None:
        """Stop the checks, and wait for the one that is running."""
        self._closed.set()
        self._thread.join()

    def _run(self) -> None:
        while self._due_s:
            watchdog = min(self._due_s, key=lambda each: self._due_s[each])
            if self._closed.wait(self._due_s[watchdog] - time.monotonic()):
                return
            try:
                watchdog.check()
            except Exception:  # noqa: BLE001 -- printed; the other watchdogs must go on
                traceback.print_exc()
                del self._due_s[watchdog]
            else:
                # Checks that a suspended process has missed are not repeated.
                self._due_s[watchdog] = time.monotonic() + watchdog.period_s
