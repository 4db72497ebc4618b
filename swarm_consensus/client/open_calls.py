"""
All calls of a client that are under way, and the timer that serves them.

The timer runs only while there are any. Everything happens in one mutually exclusive callback group
of the client's own, so that awaiting a call from a callback of the user's node cannot block the
callback that would end it.
"""

from __future__ import annotations

import threading
import time
from typing import Any, TypeVar

from rclpy.callback_groups import CallbackGroup
from rclpy.clock import Clock, ClockType
from rclpy.node import Node

from swarm_consensus.client.calls import TICK_S, Call
from swarm_consensus.client.errors import ClientClosedError, RobotNotFoundError
from swarm_consensus.client.polling_future import PollingFuture

T = TypeVar('T')


class Pause(Call[None]):
    """
    Nothing but time that passes.

    :param seconds: how long.
    """

    def __init__(self, seconds: float) -> None:
        super().__init__(seconds, 0.0, RobotNotFoundError)
        self._end_s = time.monotonic() + seconds

    def advance(self, now: float) -> None:
        if now >= self._end_s:
            self.finish(self.unanswered)

    def fail(self, error: Exception) -> None:
        # Whoever waits goes on, and is told by the next call.
        self.future.cancel()

    def is_ready(self) -> bool:
        return True

    def send(self, _left: float) -> None:
        """There is nobody to ask."""

    def unanswered(self) -> None:
        return None

    def drop(self) -> None:
        """Nothing is pending."""


class Calls:
    """
    All calls of a client that are under way.

    :param group: callback group of everything here.
    """

    def __init__(self, node: Node, group: CallbackGroup) -> None:
        self._node = node
        self._lock = threading.RLock()
        self._open: dict[Call[Any], None] = {}
        self._ticking = False
        self._closed = False
        # The steady clock: deadlines hold also where simulated time stands still.
        self._timer = node.create_timer(
            TICK_S,
            self._tick,
            callback_group=group,
            clock=Clock(clock_type=ClockType.STEADY_TIME),
            autostart=False,
        )

    def check_open(self) -> None:
        """Raise ClientClosedError where the client was closed."""
        if self._closed:
            raise ClientClosedError('the client was closed')

    def start(self, call: Call[T]) -> PollingFuture[T]:
        """
        Make a call.

        :raises ClientClosedError: the client was closed.
        """
        with self._lock:
            self.check_open()
            self._open[call] = None
            if not self._ticking:
                # Setting the timer costs a wake-up: who asks again and again needs it once.
                self._ticking = True
                self._timer.reset()
        call.future.node = self._node
        call.future.add_done_callback(lambda _: self._ended(call))
        call.attempt(call.advance, time.monotonic())
        return call.future

    def pause(self, seconds: float) -> PollingFuture[None]:
        """Return a future that is done after a time, in the group of the client."""
        return self.start(Pause(seconds))

    def _tick(self) -> None:
        with self._lock:
            if self._closed:
                # An executor may have the timer at hand that is destroyed meanwhile.
                return
            calls = tuple(self._open)
            if not calls:
                # Only from here: an executor that finds a timer cancelled between its wait and
                # its call never lets anything of the callback group run again.
                self._timer.cancel()
                self._ticking = False
        now = time.monotonic()
        for call in calls:
            call.attempt(call.advance, now)

    def _ended(self, call: Call[Any]) -> None:
        with self._lock:
            self._open.pop(call, None)
        # Where the one who waited cancelled, nothing else has dropped it yet.
        call.drop()

    def close(self) -> None:
        """End all calls; each raises ClientClosedError where it is awaited."""
        with self._lock:
            if self._closed:
                return
            self._closed = True
            calls = tuple(self._open)
        for call in calls:
            call.fail(ClientClosedError('the client was closed before an answer came'))
            # Who closes the client need not await it; else rclpy complains of that.
            call.future.exception()
        self._node.destroy_timer(self._timer)
