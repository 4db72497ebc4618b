"""
Runtime clock for `use_sim_time`, which advances and pauses with /clock.

A simulation may run at any speed, so a sleeping thread cannot rely on the wall clock. The /clock
message wakes it instead.
"""

from __future__ import annotations

import threading

from rclpy.clock import Clock as RosClock
from rclpy.clock import JumpThreshold, TimeJump
from rclpy.duration import Duration

from swarm_consensus.core.loop.values.events import Arrival
from swarm_consensus.core.loop.values.ports import Inbox

# Maximum wall-clock sleep between checks.
SLEEP_S_MAX = 1.0


class SimulatedClock:
    """
    A monotonic clock derived from ROS time, which jumps back when a simulation restarts.

    It is paused until the first /clock message and does not count the time before it.

    :param clock: the node's ROS clock.
    """

    def __init__(self, clock: RosClock) -> None:
        self._clock = clock
        self._lock = threading.Lock()
        self._ros_ns = 0
        self._elapsed_ns = 0
        self._now_ns()

    @property
    def has_time(self) -> bool:
        """Return whether simulated time is available."""
        return bool(self._clock.now().nanoseconds)

    def now_ns(self) -> int:
        """Return the simulated nanoseconds elapsed since this clock was created."""
        with self._lock:
            return self._now_ns()

    def _now_ns(self) -> int:
        ros_ns = int(self._clock.now().nanoseconds)
        # ROS time is 0 until the first /clock message arrives.
        if self._ros_ns and ros_ns > self._ros_ns:
            self._elapsed_ns += ros_ns - self._ros_ns
        self._ros_ns = ros_ns
        return self._elapsed_ns


class SimulatedInbox:
    """
    Inbox wrapper whose timeouts use simulated time.

    :param inbox: wrapped inbox that receives the frames.
    :param clock: clock for timeouts.
    :param ros_clock: underlying ROS clock, which reports /clock updates.
    """

    def __init__(self, inbox: Inbox, clock: SimulatedClock, ros_clock: RosClock) -> None:
        self._inbox = inbox
        self._clock = clock
        self._due_ns: int | None = None
        self._jumps = ros_clock.create_jump_callback(
            JumpThreshold(
                min_forward=Duration(nanoseconds=1),
                min_backward=Duration(nanoseconds=-1),
                on_clock_change=True,
            ),
            post_callback=self._on_time_jump,
        )

    @property
    def has_time(self) -> bool:
        """Return whether simulated time is available."""
        return self._clock.has_time

    def close(self) -> None:
        """Stop listening for time updates."""
        self._jumps.unregister()

    def wait(self, timeout_s: float) -> None:
        """Sleep until a frame arrives, `wake` is or was called, or the timeout expires."""
        due_ns = self._clock.now_ns() + round(timeout_s * 1e9)
        self._due_ns = due_ns
        try:
            # From here on, a time update sees the deadline and wakes this thread.
            if self._clock.now_ns() < due_ns:
                self._inbox.wait(SLEEP_S_MAX)
        finally:
            self._due_ns = None

    def wake(self) -> None:
        """See `Inbox`."""
        self._inbox.wake()

    def take(self, count_max: int) -> list[Arrival]:
        """See `Inbox`."""
        return self._inbox.take(count_max)

    def _on_time_jump(self, _jump: TimeJump) -> None:
        # Read the clock on every jump, so that a backward jump is not missed.
        now_ns = self._clock.now_ns()
        due_ns = self._due_ns
        if due_ns is not None and now_ns >= due_ns:
            self._inbox.wake()
