"""
Terminates a process that hangs after its node has finished.

If the middleware deadlocks during teardown, the process stays alive and neither a launcher nor
systemd restarts the node. The GIL may be held at that point, so a C library timer calls `_exit`
without running any Python.
"""

from __future__ import annotations

from collections.abc import Callable
import ctypes
import faulthandler
import os
import sys
import threading
import time

# Teardown takes half a second, or a few seconds on an overloaded machine.
DEADLINE_S = 30
_SIGEV_THREAD = 2
_STDERR = 2


class _Notification(ctypes.Structure):
    """Linux's `struct sigevent`, padded to cover the remaining fields."""

    _fields_ = (
        ('argument', ctypes.c_long),
        ('signal', ctypes.c_int),
        ('how', ctypes.c_int),
        ('function', ctypes.c_void_p),
        ('rest', ctypes.c_byte * 64),
    )


class ExitDeadline:
    """Deadline for process exit; it has no effect on systems other than Linux."""

    def __init__(self) -> None:
        self._timer: ctypes.c_void_p | None = None

    def start(self, code: int) -> None:
        """After `DEADLINE_S`, print all threads' tracebacks and exit with this code."""
        if sys.platform != 'linux':
            return
        self.cancel()
        library = _library()
        timer = ctypes.c_void_p()
        call = _Notification(code, 0, _SIGEV_THREAD, ctypes.cast(library._exit, ctypes.c_void_p))
        # One-shot timer, with an extra second to print the tracebacks.
        once = (ctypes.c_long * 4)(0, 0, DEADLINE_S + 1, 0)
        if library.timer_create(
            time.CLOCK_MONOTONIC, ctypes.byref(call), ctypes.byref(timer)
        ) or library.timer_settime(timer, 0, once, None):
            reason = os.strerror(ctypes.get_errno())
            print(f'shutting down without a timeout: {reason}', file=sys.stderr)
            return
        self._timer = timer
        faulthandler.dump_traceback_later(DEADLINE_S, file=_STDERR)

    def cancel(self) -> None:
        """Cancel the deadline; this does nothing if it was not started."""
        if self._timer is not None:
            faulthandler.cancel_dump_traceback_later()
            _library().timer_delete(self._timer)
            self._timer = None


class CleanupThread(threading.Thread):
    """
    Runs slow native cleanup. Python waits for it at exit, but a node does not (`skip_cleanup`).

    A daemon thread would abort the process if it returned from Rust during interpreter shutdown.
    """

    def __init__(self, cleanup: Callable[[], None]) -> None:
        super().__init__(target=cleanup, name='cleanup', daemon=False)


def skip_cleanup(code: int) -> None:
    """Exit immediately with this code if a `CleanupThread` is still running."""
    if any(isinstance(each, CleanupThread) for each in threading.enumerate()):
        sys.stdout.flush()
        sys.stderr.flush()
        os._exit(code)


def _library() -> ctypes.CDLL:
    return ctypes.CDLL('librt.so.1', use_errno=True)
