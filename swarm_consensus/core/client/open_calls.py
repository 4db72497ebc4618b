"""
The pending calls of a client, and the timer that drives them.

The timer runs only while calls are pending. Everything runs in the client's own mutually exclusive
callback group, so awaiting a call in a user callback cannot block the callback that completes it.
"""

from __future__ import annotations

from collections.abc import Callable
import os
import threading
import time
from typing import Any, TypeVar

from rclpy.callback_groups import CallbackGroup
from rclpy.clock import Clock, ClockType
from rclpy.node import Node

from swarm_consensus.core.client.calls import TICK_S, Call
from swarm_consensus.core.loop.values.client_errors import (
    ClientClosedError,
    RobotNotFoundError,
    forked_client_error,
)
from swarm_consensus.core.ros.patches.polling_future import PollingFuture

T = TypeVar('T')


class Delay(Call[None]):
    """
    A call that only waits for a given time.

    :param seconds: duration of the pause.
    """

    def __init__(self, seconds: float) -> None:
        super().__init__(seconds, 0.0, RobotNotFoundError)
        self._end_s = time.monotonic() + seconds

    def advance(self, now: float) -> None:
        if now >= self._end_s:
            self.finish(self.timeout_result)

    def fail(self, error: Exception) -> None:
        # Wake the sleeper without an error; its next call reports the failure.
        self.future.cancel()

    def is_ready(self) -> bool:
        return True

    def send(self, _left: float) -> None:
        """Do nothing; a pause sends no request."""

    def timeout_result(self) -> None:
        return None

    def discard_pending(self) -> None:
        """Do nothing; a pause has no pending requests."""


class OpenCalls:
    """
    The pending calls of a client.

    :param group: callback group of the timer and all calls.
    :param before_tick: receives waiting responses, before a tick times out their calls.
    """

    def __init__(
        self, node: Node, group: CallbackGroup, before_tick: Callable[[], object] = lambda: None
    ) -> None:
        self._before_tick = before_tick
        self._node = node
        self._pid = os.getpid()
        self._lock = threading.RLock()
        self._open: dict[PollingFuture[Any], Call[Any]] = {}
        self._ticking = False
        self._closed = False
        # Use the steady clock, so that deadlines expire even when simulated time is paused.
        self._timer = node.create_timer(
            TICK_S,
            self._tick,
            callback_group=group,
            clock=Clock(clock_type=ClockType.STEADY_TIME),
            autostart=False,
        )

    @property
    def is_inherited(self) -> bool:
        """Whether this process is a forked child of the one that created the client."""
        return os.getpid() != self._pid

    def check_open(self) -> None:
        """Raise ClientClosedError if the client is closed, or belongs to another process."""
        if self.is_inherited:
            raise forked_client_error()
        if self._closed:
            raise ClientClosedError('the client was closed')

    def start(self, call: Call[T]) -> PollingFuture[T]:
        """
        Start a call.

        :raises ClientClosedError: the client was closed.
        """
        with self._lock:
            self.check_open()
            self._open[call.future] = call
            if not self._ticking:
                # Resetting the timer costs a wake-up, so do it only once for consecutive calls.
                self._ticking = True
                self._timer.reset()
        call.future.node = self._node
        call.future.add_done_callback(self._on_call_done)
        call.run_guarded(call.advance, time.monotonic())
        return call.future

    def pause(self, seconds: float) -> PollingFuture[None]:
        """Return a future that completes after a delay, in the client's callback group."""
        return self.start(Delay(seconds))

    def _tick(self) -> None:
        with self._lock:
            if self._closed:
                # An executor may still run a timer that has just been destroyed.
                return
            calls = tuple(self._open.values())
            if not calls:
                # Cancel the timer only here: if an executor finds it cancelled between the wait and
                # the call, the callback group is blocked forever.
                self._timer.cancel()
                self._ticking = False
        self._before_tick()
        now = time.monotonic()
        for call in calls:
            if now >= call.idle_until:
                call.run_guarded(call.advance, now)

    def _on_call_done(self, future: PollingFuture[Any]) -> None:
        with self._lock:
            call = self._open.pop(future, None)
        # If the caller cancelled, the pending requests have not been dropped yet.
        if call is not None and future.cancelled():
            call.discard_pending()

    def close(self) -> None:
        """Fail all pending calls with ClientClosedError."""
        with self._lock:
            if self._closed:
                return
            self._closed = True
            calls = tuple(self._open.values())
        for call in calls:
            call.fail(ClientClosedError('the client was closed before an answer came'))
            # Retrieve the exception so rclpy does not log it; the call may never be awaited.
            call.future.exception()
        self._node.destroy_timer(self._timer)
