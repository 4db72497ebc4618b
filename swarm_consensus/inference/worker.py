"""
A thread that always processes the newest frame.

The queue has one slot per subject. A new frame replaces a waiting frame of the same subject, so
frames are never more than one run old and no backlog builds up. Subjects are served in arrival
order. When all slots are full, the oldest waiting frame is dropped.

The rate limit applies to the mean. A limit on each interval would drift against a camera of the
same rate, whose frames would then wait for half a period on average.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable
import math
import threading
import time
from typing import Generic, TypeVar

from swarm_consensus.core.ros.processes.progress import PROGRESS

Frame = TypeVar('Frame')

# A run may begin this part of a period early, if the one before it was that late.
EARLY_PERIODS_MAX = 0.5
# A camera may be slightly faster than its nominal rate.
RATE_TOLERANCE = 1.01


class InferenceWorker(Generic[Frame]):
    """
    Runs `process` on the newest frame of each subject, at most `rate_max` times a second.

    :param process: called in the worker thread; an exception stops the worker.
    :param failed: called in the worker thread with the exception from `process`.
    :param slots: maximum number of waiting subjects, >= 1.
    :param rate_max: maximum rate in Hz; 0 means no limit.
    :param due: called in the worker thread when the next run may begin; it may `put` a newer frame.
    """

    def __init__(
        self,
        process: Callable[[Frame], None],
        failed: Callable[[Exception], None],
        *,
        slots: int = 1,
        rate_max: float = 0.0,
        due: Callable[[], None] = lambda: None,
    ) -> None:
        self._process = process
        self._failed = failed
        self._due = due
        self._slots = slots
        self._rate_max = rate_max
        self._superseded = 0
        self._waiting: OrderedDict[str, Frame] = OrderedDict()
        self._condition = threading.Condition()
        self._thread: threading.Thread | None = None
        self._running = False
        self._busy_since: float | None = None
        # When the last run would have begun at an even rate.
        self._planned_s = -math.inf
        self._held_until_s = -math.inf

    @property
    def busy_s(self) -> float:
        """Return how long the current frame has been processed; 0 if the worker is idle."""
        since = self._busy_since
        return 0.0 if since is None else time.monotonic() - since

    @property
    def superseded(self) -> int:
        """Return the number of frames that were replaced or dropped."""
        return self._superseded

    @property
    def running(self) -> bool:
        """Return whether the worker accepts frames."""
        return self._running

    def start(self) -> None:
        """Start the thread unless it is already running."""
        if self._thread is None:
            self._running = True
            self._thread = threading.Thread(target=self._run, name='inference', daemon=True)
            self._thread.start()

    def stop(self) -> None:
        """Finish the current run, discard the waiting frames and join the thread."""
        with self._condition:
            self._running = False
            self._superseded += len(self._waiting)
            self._waiting.clear()
            self._condition.notify()
        if self._thread is not None:
            self._thread.join()
            self._thread = None

    def set_rate_max(self, rate_max: float) -> None:
        """Set the rate limit in Hz; 0 disables it."""
        with self._condition:
            self._rate_max = rate_max
            self._condition.notify()

    def hold_until(self, time_s: float) -> None:
        """Begin no run before a time of the monotonic clock; a later call replaces it."""
        with self._condition:
            self._held_until_s = time_s
            self._condition.notify()

    def put(self, subject: str, frame: Frame) -> None:
        """Queue a frame without blocking; it is ignored if the worker is stopped."""
        with self._condition:
            if not self._running:
                return
            if subject in self._waiting:
                # The new frame keeps the old one's queue position, so its subject does not starve.
                self._superseded += 1
            elif len(self._waiting) >= self._slots:
                self._waiting.popitem(last=False)
                self._superseded += 1
            self._waiting[subject] = frame
            self._condition.notify()

    def _run(self) -> None:
        try:
            # An accelerator may compile the model during a run.
            with PROGRESS.watching(
                'inference', lambda: self._busy_since, is_slow_work=lambda: True
            ):
                self._process_frames()
        except Exception as error:  # noqa: BLE001 -- handed on, not swallowed
            self._failed(error)

    def _process_frames(self) -> None:
        self._planned_s = -math.inf
        while (frame := self._wait_for_frame()) is not None:
            begun_s = time.monotonic()
            period_s = self._period_s
            earliest_s = begun_s - EARLY_PERIODS_MAX * period_s
            self._planned_s = max(self._planned_s + period_s, earliest_s)
            self._busy_since = begun_s
            self._process(frame)
            self._busy_since = None
            # Release the frame now rather than when the next arrives; it may be megabytes.
            del frame

    def _wait_for_frame(self) -> Frame | None:
        """Wait for the rate limit and for a frame; return None when the worker stops."""
        while self._wait_until_due():
            self._due()
            with self._condition:
                self._condition.wait_for(lambda: self._waiting or not self._running)
                # The limit may have been lowered meanwhile.
                if self._running and self._remaining_s() <= 0:
                    return self._waiting.popitem(last=False)[1]
        return None

    def _wait_until_due(self) -> bool:
        """Return False if the worker stops."""
        with self._condition:
            while self._running and (remaining_s := self._remaining_s()) > 0:
                self._condition.wait(remaining_s)
            return self._running

    def _remaining_s(self) -> float:
        return max(self._planned_s + self._period_s, self._held_until_s) - time.monotonic()

    @property
    def _period_s(self) -> float:
        rate_max = self._rate_max
        return 1.0 / (RATE_TOLERANCE * rate_max) if rate_max > 0 else 0.0
