"""
A thread that takes the serialized messages of a sensor, but only those that are needed.

rclpy copies a message three times when it takes it. While the consumer is busy, large messages
therefore stay in DDS, where each replaces the one before. Their sequence numbers show how many were
skipped. Without these numbers, with several publishers or with a depth above 1, every message is
taken.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
import threading
import time
from typing import Any

from rclpy.context import Context
from rclpy.event_handler import QoSSubscriptionEventType, UnsupportedEventTypeError
from rclpy.guard_condition import GuardCondition
from rclpy.impl.implementation_singleton import rclpy_implementation as _rclpy
from rclpy.qos import HistoryPolicy
from rclpy.subscription import Subscription

from swarm_consensus.core.base.values import value
from swarm_consensus.core.storage.turns import start_thread

# Taking a smaller message costs about as much as waking up for it.
LARGE_BYTES = 64 << 10
# Each report of diagnostics, once a second, must see that the sensor still sends.
PAUSE_S_MAX = 0.9


@value
class Delivery:
    """
    One serialized message.

    :param age_ns: how long it has waited in DDS.
    :param skipped: the number of earlier messages that arrived, but were replaced in DDS.
    """

    data: bytes
    age_ns: int
    skipped: int


class SensorReader:
    """
    Reads one subscription at a time, from `start` to `stop`.

    :param receive: called in this thread or in that of `resume`, never in both at once. It returns
        whether the consumer needs no further message until it calls `resume`.
    :param failed: called with an exception that ends the thread.
    :ivar pause_s: a message is taken after this time even without `resume`.
    :ivar lost: the number of messages that DDS has reported as lost, in all subscriptions.
    :ivar message_bytes: the size of the last message; 0 before the first.
    """

    def __init__(
        self,
        context: Context,
        receive: Callable[[Delivery], bool],
        failed: Callable[[Exception], None],
    ) -> None:
        self.pause_s = PAUSE_S_MAX
        self.lost = 0
        self.message_bytes = 0
        self._context = context
        self._receive = receive
        self._failed = failed
        self._thread: threading.Thread | None = None
        self._wake_condition: Any = None
        # Guards the fields below, and each call of `receive`.
        self._condition = threading.Condition()
        self._subscription: Subscription | None = None
        self._keeps_only_newest = False
        self._loss_event: Any = None
        self._paused_until_s = 0.0
        # Of the last message; None if the next one cannot be compared with it.
        self._sequence: int | None = None
        # Reported losses for which no gap in the sequence numbers has been seen yet.
        self._unmatched_losses = 0

    def start(self, subscription: Subscription) -> None:
        """Read a subscription that the executor does not read."""
        kind = QoSSubscriptionEventType.RCL_SUBSCRIPTION_MESSAGE_LOST
        qos = subscription.qos_profile
        with self._condition:
            self._subscription = subscription
            self._keeps_only_newest = (qos.history, qos.depth) == (HistoryPolicy.KEEP_LAST, 1)
            self._paused_until_s = 0.0
            self._sequence = None
            # EventsExecutor crashes if a subscription is destroyed while it receives such events,
            # so they are polled. Not every middleware has them.
            with suppress(UnsupportedEventTypeError):
                self._loss_event = _rclpy.EventHandle(subscription.handle, kind)
        self._wake_condition = GuardCondition(None, None, self._context)
        self._thread = start_thread('sensor', lambda: self._run(subscription), self._failed)

    def stop(self) -> None:
        """Join the thread; the subscription may then be destroyed."""
        assert self._thread is not None
        with self._condition:
            self._subscription = None
            self._condition.notify()
        self._wake_condition.trigger()
        self._thread.join()
        self._wake_condition.destroy()
        if self._loss_event is not None:
            self._loss_event.destroy_when_not_in_use()
            self._loss_event = None

    def resume(self) -> None:
        """Deliver the waiting message before returning, or else the next one when it arrives."""
        with self._condition:
            if self._paused_until_s:
                self._paused_until_s = 0.0
                self._take()
                if not self._paused_until_s:
                    self._condition.notify()

    def _run(self, subscription: Subscription) -> None:
        with self._context.handle:
            # The counts are: subscriptions, guard conditions, timers, clients, services and events.
            wait_set = _rclpy.WaitSet(1, 1, 0, 0, 0, 0, self._context.handle)
        try:
            while self._wait_for_end_of_pause():
                wait_set.clear_entities()
                wait_set.add_subscription(subscription.handle)
                wait_set.add_guard_condition(self._wake_condition.handle)
                wait_set.wait(-1)
                with self._condition:
                    self._take()
        finally:
            wait_set.destroy_when_not_in_use()

    def _wait_for_end_of_pause(self) -> bool:
        """Return False if the reader is stopped."""
        with self._condition:
            while self._subscription is not None:
                remaining_s = self._paused_until_s - time.monotonic()
                if remaining_s <= 0:
                    return True
                self._condition.wait(remaining_s)
        return False

    def _take(self) -> None:
        if self._subscription is None:
            return
        handle = self._subscription.handle
        taken = handle.take_message(self._subscription.msg_type, True)
        # With Fast DDS, a loss ends each wait until it is read.
        self._count_losses()
        if taken is None:
            return
        data, info = taken
        self.message_bytes = len(data)
        is_single = handle.get_publisher_count() <= 1
        skipped = self._count_skipped(info['publication_sequence_number'] if is_single else None)
        received_ns = info['received_timestamp']
        age_ns = max(0, time.time_ns() - received_ns) if received_ns else 0
        is_satisfied = self._receive(Delivery(data, age_ns, skipped))
        may_skip = self._keeps_only_newest and self._sequence is not None
        pauses = is_satisfied and may_skip and len(data) >= LARGE_BYTES
        self._paused_until_s = time.monotonic() + self.pause_s if pauses else 0.0

    def _count_losses(self) -> None:
        status = None if self._loss_event is None else self._loss_event.take_event()
        if status is not None:
            self.lost += status.total_count_change
            self._unmatched_losses += status.total_count_change

    def _count_skipped(self, sequence: int | None) -> int:
        """Return how many messages before this one were neither taken nor lost."""
        previous = self._sequence
        self._sequence = sequence
        if sequence is None or previous is None or sequence <= previous:
            self._unmatched_losses = 0
            return 0
        gap = sequence - previous - 1
        lost = min(gap, self._unmatched_losses)
        self._unmatched_losses -= lost
        return gap - lost
