"""
Runs a robot's runtime in its own thread, on a real clock.

Middleware callbacks only enqueue inputs and return, so a slow disk sync never blocks the executor.
Frames do not pass through other threads: the runtime thread waits for them directly. It sleeps
until an input or frame arrives or a protocol timer is due. A standby thread takes over only during
slow writes (disk_wait.py). Evidence grows older while it waits in any queue.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Sequence
import threading
import time
from typing import Protocol

from swarm_consensus.core.base.backlog import Backlog
from swarm_consensus.core.decide.runtime.waited_inputs import input_after_wait
from swarm_consensus.core.loop.disk_wait import STAND_IN_S_MAX, WatchedStorage
from swarm_consensus.core.loop.values.events import Input, Notice, Output
from swarm_consensus.core.loop.values.ports import Clock, Inbox
from swarm_consensus.core.ros.processes.progress import PROGRESS

# Maximum inputs per step, so that a flood does not starve timers and disk writes.
STEP_INPUTS_MAX = 256
# Maximum number of frames buffered during a slow write; the middleware buffers some more.
KEPT_MAX = 16_384
# Writes that take at least this long are reported.
STALL_WARNING_S = 0.5

# An input, and the time since which it waits.
_Queued = tuple[Input, int]


class MonotonicClock:
    """The operating system's monotonic clock."""

    def now_ns(self) -> int:
        """Return the nanoseconds since an arbitrary origin."""
        return time.monotonic_ns()


class Steppable(Protocol):
    """Interface that the driver requires of a runtime."""

    def step(self, inputs: Sequence[Input]) -> list[Output]:
        """Process the inputs, run all due work and return the outputs."""

    def flush(self) -> None:
        """Send the messages held back for batching."""

    def sleep_ns(self) -> int:
        """Return how long the runtime can sleep if no input arrives."""

    @property
    def disk(self) -> WatchedStorage | None:
        """The storage, which signals when it is writing; None if the runtime has none."""

    def send_keepalive(self) -> None:
        """Send a heartbeat; called from another thread while `disk` is writing."""

    def announce_shutdown(self) -> None:
        """Notify the peers that this robot is leaving; only `close` may follow."""

    def close(self) -> None:
        """Release the storage."""


class Driver:
    """
    The thread that runs a runtime.

    :param open_runtime: runtime factory; called in the thread, because the storage belongs to the
        thread that opened it.
    :param inbox: source of incoming frames.
    :param deliver: called in the thread with the outputs of each step.
    :param failed: called once in the thread with the exception that stopped it; no output follows.
    :param patience_s: write duration after which the standby thread takes over, and the interval
        between its heartbeats; the heartbeat period is a good value.
    :param clock: the clock of the runtime, if it is not the monotonic one.
    """

    def __init__(
        self,
        open_runtime: Callable[[], Steppable],
        inbox: Inbox,
        deliver: Callable[[list[Output]], None],
        failed: Callable[[Exception], None],
        patience_s: float = 0.1,
        clock: Clock | None = None,
    ) -> None:
        self._now_ns = (clock or MonotonicClock()).now_ns
        self._backlog = Backlog(self._now_ns())
        self._open_runtime = open_runtime
        self._runtime: Steppable | None = None
        self._deliver = deliver
        self._on_failure = failed
        self._inbox = inbox
        self._patience_s = patience_s
        self._inputs: deque[_Queued] = deque()
        # Set by the standby thread: buffered frames, the start of a stall, and any error.
        self._buffered_frames: deque[_Queued] = deque()
        self._stall_start_s: float | None = None
        self._standby_error: Exception | None = None
        self._ended = threading.Event()
        # Set before the final queue check, so a producer that enqueues an item and then reads False
        # knows that the item will be seen.
        self._asleep = False
        self._stopping = False
        self._turns = 0
        self._opened = threading.Event()
        self._open_error: Exception | None = None
        self._thread = threading.Thread(target=self._run, name='runtime', daemon=True)

    def start(self, timeout_s: float = 30.0) -> None:
        """
        Start the thread and wait until the runtime is open.

        :raises Exception: any exception raised while opening, e.g. a StorageError.
        :raises TimeoutError: if the runtime does not open in time.
        """
        self._thread.start()
        if not self._opened.wait(timeout_s):
            raise TimeoutError(f'the storage did not open within {timeout_s} s')
        if self._open_error is not None:
            raise self._open_error

    @property
    def waiting(self) -> int:
        """Return the number of queued inputs."""
        return len(self._inputs)

    def put(self, item: Input) -> None:
        """Queue an input for the runtime; never blocks."""
        self._inputs.append((item, self._now_ns()))
        if self._asleep:
            # One wake-up covers all inputs that arrive until the thread is awake.
            self._asleep = False
            self._inbox.wake()

    def flush(self) -> None:
        """Flush now instead of before the next sleep; call from `deliver`, in the thread."""
        if self._runtime is not None and not self._inputs:
            self._runtime.flush()

    def stop(self, timeout_s: float = 10.0) -> None:
        """
        Stop the thread after the current step, discarding queued inputs.

        :raises TimeoutError: if the step does not finish in time.
        """
        self._stopping = True
        self._inbox.wake()
        if self._thread.is_alive() and self._thread is not threading.current_thread():
            self._thread.join(timeout_s)
            if self._thread.is_alive():
                raise TimeoutError(f'the runtime did not end within {timeout_s} s')

    def _run(self) -> None:
        try:
            runtime = self._open_runtime()
        except Exception as error:  # noqa: BLE001 -- handed to the caller of start()
            self._open_error = error
            self._opened.set()
            return
        self._runtime = runtime
        self._opened.set()
        disk = runtime.disk
        standby = threading.Thread(
            target=self._watch_slow_writes, args=(runtime, disk), name='stand-in', daemon=True
        )
        if disk is not None:
            standby.start()
        try:
            with PROGRESS.watching(
                'runtime',
                lambda: self._turns,
                wake=self._inbox.wake,
                is_slow_work=lambda: disk is not None and disk.write_number != 0,
            ):
                self._loop(runtime)
            runtime.announce_shutdown()
        except Exception as error:  # noqa: BLE001 -- a broken invariant: stop at once and say so
            self._on_failure(error)
        finally:
            self._ended.set()
            if disk is not None:
                disk.writing.set()
                standby.join()
            runtime.close()

    def _loop(self, runtime: Steppable) -> None:
        while not self._stopping:
            self._turns += 1
            if not self._inputs and not self._buffered_frames:
                runtime.flush()
                sleep_ns = runtime.sleep_ns()
                self._asleep = True
                if not self._inputs and not self._stopping and sleep_ns > 0:
                    self._backlog.note_running(self._now_ns())
                    self._inbox.wait(sleep_ns * 1e-9)
                    self._backlog.note_running(self._now_ns(), sleep_ns)
                self._asleep = False
            if self._stopping:
                return
            inputs = self._take_inputs()
            if not inputs and runtime.sleep_ns() > 0:
                # Spurious wake-up: DDS delivered our own frame.
                continue
            outputs = runtime.step(inputs)
            if self._standby_error is not None:
                raise self._standby_error
            if self._stall_start_s is not None:
                outputs.append(_stall_notice(time.monotonic() - self._stall_start_s))
                self._stall_start_s = None
            if outputs:
                self._deliver(outputs)

    def _take_inputs(self) -> list[Input]:
        # The inbox is read first, because it may queue local inputs.
        arrived = [] if self._buffered_frames else self._take_frames()
        now_ns = self._now_ns()
        # Local requests go first: they are few, while frames may arrive in a flood.
        taken = _pop_oldest(self._inputs, STEP_INPUTS_MAX, now_ns) if self._inputs else []
        if self._buffered_frames:
            taken += _pop_oldest(self._buffered_frames, STEP_INPUTS_MAX - len(taken), now_ns)
        taken += arrived
        return taken

    def _take_frames(self, sleep_ns: int = 0) -> Sequence[Input]:
        frames = self._inbox.take(STEP_INPUTS_MAX)
        waited_ns = self._backlog.note_running(self._now_ns(), sleep_ns)
        return [input_after_wait(frame, waited_ns) for frame in frames] if waited_ns else frames

    # -- while the disk is slow -----------------------------------------------------------------

    def _watch_slow_writes(self, runtime: Steppable, disk: WatchedStorage) -> None:
        """Wait for a slow write and send heartbeats until it completes."""
        waited_s = 0.0

        def send_keepalive() -> None:
            runtime.send_keepalive()
            if waited_s >= STALL_WARNING_S:
                self._stall_start_s = time.monotonic() - waited_s
            if len(self._buffered_frames) < KEPT_MAX:
                frames = self._take_frames(sleep_ns=round(self._patience_s * 1e9))
                now_ns = self._now_ns()
                self._buffered_frames += [(frame, now_ns) for frame in frames]

        while True:
            disk.writing.wait()
            # Clear before checking `_ended`: shutdown sets both events, and must not be missed.
            disk.writing.clear()
            if self._ended.is_set():
                return
            number = disk.write_number
            waited_s = 0.0
            while waited_s < STAND_IN_S_MAX:
                # Wait even if the write has finished; otherwise every fast write would wake this
                # thread.
                if self._ended.wait(self._patience_s):
                    return
                waited_s += self._patience_s
                try:
                    if not number or not disk.run_during_write(number, send_keepalive):
                        break
                except Exception as error:  # noqa: BLE001 -- the runtime's thread ends with it
                    self._standby_error = error
                    return


def _stall_notice(stalled_s: float) -> Notice:
    text = f'a disk write took {stalled_s:.1f} s; this robot made no decisions during that time'
    return Notice(text, warning=True)


def _pop_oldest(queue: deque[_Queued], count_max: int, now_ns: int) -> list[Input]:
    """Pop the oldest items from a queue that other threads may append to."""
    queued = [queue.popleft() for _ in range(min(len(queue), count_max))]
    return [input_after_wait(item, now_ns - since_ns) for item, since_ns in queued]
