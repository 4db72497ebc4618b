"""
Runs a robot's runtime in a thread of its own, on a real clock.

Callbacks of the middleware only put inputs into the queue here and return; the runtime works at
its own pace, so a disk that syncs slowly never blocks the executor. Frames do not pass through
other threads at all: this one waits for them itself. It sleeps until an input or a frame comes or
a timer of the protocols is due. Only while its disk is slow a second thread stands in for it
(disk_wait.py).
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Sequence
import threading
import time
from typing import Protocol

from swarm_consensus.runtime.disk_wait import AttendedStorage
from swarm_consensus.runtime.events import Input, Notice, Output
from swarm_consensus.runtime.ports import Inbox

# Inputs taken in one step, so that timers and the disk get their turn in a flood.
STEP_INPUTS_MAX = 256
# Frames kept for a runtime that waits for its disk; the middleware keeps some more.
KEPT_MAX = 16_384
# A disk that works longer on one write is as good as broken: then nobody stands in any more.
STAND_IN_S_MAX = 10.0
# A write that took so long is told of.
STALL_TOLD_S = 0.5


class MonotonicClock:
    """The clock of the operating system that never runs backward."""

    def now_ns(self) -> int:
        """Return the nanoseconds since an arbitrary origin."""
        return time.monotonic_ns()


class Steppable(Protocol):
    """What the driver needs of a runtime."""

    def step(self, inputs: Sequence[Input]) -> list[Output]:
        """Take inputs in, do everything that is due, return what is to be told."""

    def flush(self) -> None:
        """Send what waited for more to go with it."""

    def sleep_ns(self) -> int:
        """Return how long nothing is due unless an input comes."""

    @property
    def disk(self) -> AttendedStorage:
        """The storage, which tells when it writes."""

    def stand_in(self) -> None:
        """Show the others that this robot is there; from another thread, while `disk` writes."""

    def farewell(self) -> None:
        """Tell the others that this robot leaves; only `close` follows."""

    def close(self) -> None:
        """Release the storage."""


class Driver:
    """
    The thread of a runtime.

    :param open_runtime: makes the runtime; called in the thread, because the storage belongs to
        the thread that opened it.
    :param inbox: where frames come in.
    :param deliver: called in the thread with the outputs of each step.
    :param failed: called in the thread, once, with what ended it; no output follows.
    :param patience_s: how long a write may take before somebody stands in for the runtime, and
        between two signs of life; a heartbeat serves well.
    """

    def __init__(
        self,
        open_runtime: Callable[[], Steppable],
        inbox: Inbox,
        deliver: Callable[[list[Output]], None],
        failed: Callable[[Exception], None],
        patience_s: float = 0.1,
    ) -> None:
        self._open_runtime = open_runtime
        self._runtime: Steppable | None = None
        self._deliver = deliver
        self._failed = failed
        self._inbox = inbox
        self._patience_s = patience_s
        self._inputs: deque[Input] = deque()
        # By whom stands in: frames that came, how long a write has taken, and what went wrong.
        self._kept: deque[Input] = deque()
        self._stalled_s = 0.0
        self._stand_in_error: Exception | None = None
        self._ended = threading.Event()
        # Said before the queue is looked at for the last time, so whoever puts something in and
        # finds it unsaid knows that it will be seen.
        self._asleep = False
        self._stopping = False
        self._opened = threading.Event()
        self._open_error: Exception | None = None
        self._thread = threading.Thread(target=self._run, name='runtime', daemon=True)

    def start(self, timeout_s: float = 30.0) -> None:
        """
        Start the thread and wait until the runtime is open.

        :raises Exception: what opening raised, e.g. a StorageError.
        :raises TimeoutError: not open in time.
        """
        self._thread.start()
        if not self._opened.wait(timeout_s):
            raise TimeoutError(f'the storage did not open within {timeout_s} s')
        if self._open_error is not None:
            raise self._open_error

    @property
    def waiting(self) -> int:
        """Return how many inputs wait for the runtime to take them in."""
        return len(self._inputs)

    def put(self, item: Input) -> None:
        """Hand an input to the runtime; never blocks."""
        self._inputs.append(item)
        if self._asleep:
            # Once for all that comes until the thread is awake.
            self._asleep = False
            self._inbox.wake()

    def flush(self) -> None:
        """Send now what would be sent before the thread sleeps; for `deliver`, in the thread."""
        if self._runtime is not None and not self._inputs:
            self._runtime.flush()

    def stop(self, timeout_s: float = 10.0) -> None:
        """
        End the thread after the step it is in; what is queued is not looked at any more.

        :raises TimeoutError: the step did not end in time.
        """
        self._stopping = True
        self._inbox.wake()
        if self._thread.is_alive() and self._thread is not threading.current_thread():
            self._thread.join(timeout_s)
            if self._thread.is_alive():
                raise TimeoutError(f'the runtime did not end within {timeout_s} s')

    def _run(self) -> None:
        try:
            self._runtime = runtime = self._open_runtime()
        except Exception as error:  # noqa: BLE001 -- handed to the caller of start()
            self._open_error = error
            self._opened.set()
            return
        self._opened.set()
        disk = runtime.disk
        deputy = threading.Thread(
            target=self._stand_by, args=(runtime, disk), name='stand-in', daemon=True
        )
        deputy.start()
        try:
            self._loop(runtime)
            runtime.farewell()
        except Exception as error:  # noqa: BLE001 -- a broken invariant: stop at once and say so
            self._failed(error)
        finally:
            self._ended.set()
            disk.writing.set()
            deputy.join()
            runtime.close()

    def _loop(self, runtime: Steppable) -> None:
        while not self._stopping:
            if not self._inputs and not self._kept:
                runtime.flush()
                timeout_s = runtime.sleep_ns() * 1e-9
                self._asleep = True
                if not self._inputs and not self._stopping and timeout_s > 0:
                    self._inbox.wait(timeout_s)
                self._asleep = False
            if self._stopping:
                return
            inputs = self._take()
            if not inputs and runtime.sleep_ns() > 0:
                # Woken for nothing: by a frame of our own that came back.
                continue
            outputs = runtime.step(inputs)
            if self._stand_in_error is not None:
                raise self._stand_in_error
            if self._stalled_s:
                outputs += self._tell_stall()
            if outputs:
                self._deliver(outputs)

    def _take(self) -> list[Input]:
        # Requests of this robot's own users first: they are few, frames may come in a flood.
        taken = _oldest(self._inputs, STEP_INPUTS_MAX) if self._inputs else []
        if self._kept:
            taken += _oldest(self._kept, STEP_INPUTS_MAX - len(taken))
        else:
            taken += self._inbox.take(STEP_INPUTS_MAX)
        return taken

    # -- while the disk is slow -----------------------------------------------------------------

    def _stand_by(self, runtime: Steppable, disk: AttendedStorage) -> None:
        """Wait for a write that takes long, and stand in for the runtime until it is over."""

        def stand_in() -> None:
            runtime.stand_in()
            if len(self._kept) < KEPT_MAX:
                self._kept += self._inbox.take(STEP_INPUTS_MAX)

        while True:
            disk.writing.wait()
            # In this order: the end is said by both, and clearing must not take that back.
            disk.writing.clear()
            if self._ended.is_set():
                return
            number, waited_s = disk.write_number, 0.0
            while waited_s < STAND_IN_S_MAX:
                # Also where the write is over already: else each quick one would wake this thread.
                if self._ended.wait(self._patience_s):
                    return
                waited_s += self._patience_s
                try:
                    if not number or not disk.meanwhile(number, stand_in):
                        break
                except Exception as error:  # noqa: BLE001 -- the runtime's thread ends with it
                    self._stand_in_error = error
                    return
                self._stalled_s = waited_s

    def _tell_stall(self) -> list[Output]:
        stalled_s, self._stalled_s = self._stalled_s, 0.0
        if stalled_s < STALL_TOLD_S:
            return []
        text = f'the disk took {stalled_s:.1f} s for a write; nothing was decided here meanwhile'
        return [Notice(text, warning=True)]


def _oldest(queue: deque[Input], count_max: int) -> list[Input]:
    """Take the first items out of a queue that other threads may add to."""
    return [queue.popleft() for _ in range(min(len(queue), count_max))]
