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
import math
import threading
import time
from typing import Any

from rclpy.context import Context
from rclpy.event_handler import QoSSubscriptionEventType, UnsupportedEventTypeError
from rclpy.guard_condition import GuardCondition
from rclpy.impl.implementation_singleton import rclpy_implementation as _rclpy
from rclpy.qos import HistoryPolicy, ReliabilityPolicy
from rclpy.subscription import Subscription

from swarm_consensus.core.base.values import value
from swarm_consensus.core.storage.turns import start_thread

# Taking a smaller message costs about as much as waking up for it.
LARGE_BYTES = 64 << 10
# Each report of diagnostics, once a second, must see that the sensor still sends.
PAUSE_S_MAX = 0.9
# Restarts of a driver explain an overlap of publishers this long, or this many changes.
OVERLAP_S_MAX = 2.0
CHANGES_MAX = 3
# Publishers no longer take turns after this time without a change between them.
TURN_S_MAX = 3.0


@value
class TakenMessage:
    """
    One serialized message.

    :param age_ns: how long it has waited in DDS.
    :param skipped: the number of earlier messages that arrived, but were replaced in DDS.
    """

    data: bytes
    age_ns: int
    skipped: int


class SequenceGaps:
    """
    Divides the gaps in a publisher's sequence numbers into lost and skipped messages.

    All times are system times, as in the message info of DDS.

    :ivar lost: the number of lost messages so far.
    """

    def __init__(self) -> None:
        self.lost = 0
        # Of the last message; None if the next one cannot be compared with it.
        self._sequence: int | None = None
        self._received_ns = 0
        # When the queue was first found empty after the last message.
        self._empty_ns: int | None = None
        # Reported losses for which no gap has been seen yet.
        self._unmatched_losses = 0

    def restart(self) -> None:
        """Forget the last message, since the next one belongs to another subscription."""
        self._sequence = None

    def on_reported_loss(self, count: int) -> None:
        """Count the messages of a message-lost event."""
        self.lost += count
        self._unmatched_losses += count

    def on_empty_queue(self, now_ns: int) -> None:
        """Note that the reader waits for a message."""
        if self._empty_ns is None:
            self._empty_ns = now_ns

    def on_message(self, sequence: int | None, received_ns: int, *, is_repaired: bool) -> int:
        """
        Return how many messages before this one arrived, but were not taken.

        :param is_repaired: whether the messages have fragments, which DDS repeats if they are lost.
        """
        skipped = 0
        if sequence is None or self._sequence is None or sequence <= self._sequence:
            self._unmatched_losses = 0
        else:
            gap = sequence - self._sequence - 1
            reported = min(gap, self._unmatched_losses)
            self._unmatched_losses -= reported
            unfinished = int((gap - reported + 1) * self._waiting_share(received_ns))
            unfinished = min(unfinished, gap - reported) if is_repaired else 0
            self.lost += unfinished
            skipped = gap - reported - unfinished
        self._sequence = sequence
        self._received_ns = received_ns
        self._empty_ns = None
        return skipped

    def _waiting_share(self, received_ns: int) -> float:
        """
        Return for which part of the time since the last message the reader has waited.

        Fast DDS replaces a message whose fragments are still being repeated, and reports no loss.
        A whole message would have ended the wait, so this part of a gap is taken as lost.
        """
        if self._empty_ns is None or not self._received_ns < self._empty_ns < received_ns:
            return 0.0
        return (received_ns - self._empty_ns) / (received_ns - self._received_ns)


class PublisherTurns:
    """Notices that several publishers send at the same time. An idle one does not count."""

    def __init__(self) -> None:
        self._publisher: object = None
        self._sequence: int | None = None
        self._changes = 0
        self._first_change_s = -math.inf
        self._last_change_s = -math.inf

    def on_message(self, publisher: object, sequence: int | None, now_s: float) -> None:
        """Note the id of a message's publisher and its number; each is None if it is unknown."""
        # Jazzy has no ids. There, the numbers go back whenever the publisher with fewer follows.
        goes_back = bool(sequence and self._sequence and sequence <= self._sequence)
        if goes_back or publisher != self._publisher:
            if now_s - self._last_change_s > TURN_S_MAX:
                self._changes = 0
                self._first_change_s = now_s
            self._changes += 1
            self._last_change_s = now_s
        self._publisher = publisher
        self._sequence = sequence

    def are_several(self, now_s: float) -> bool:
        """Return whether publishers have taken turns for longer than a restart explains."""
        is_recent = now_s - self._last_change_s <= TURN_S_MAX
        overlap_s = self._last_change_s - self._first_change_s
        return is_recent and overlap_s > OVERLAP_S_MAX and self._changes > CHANGES_MAX


class SensorReader:
    """
    Reads one subscription at a time, from `start` to `stop`.

    :param receive: called in this thread or in that of `resume`, never in both at once. It returns
        whether the consumer needs no further message until it calls `resume`.
    :param failed: called with an exception that ends the thread.
    :ivar pause_s: a message is taken after this time even without `resume`.
    :ivar message_bytes: the size of the last message; 0 before the first.
    """

    def __init__(
        self,
        context: Context,
        receive: Callable[[TakenMessage], bool],
        failed: Callable[[Exception], None],
    ) -> None:
        self.pause_s = PAUSE_S_MAX
        self.message_bytes = 0
        self._context = context
        self._receive = receive
        self._failed = failed
        self._thread: threading.Thread | None = None
        self._wake_condition: Any = None
        # Guards the fields below, and each call of `receive`.
        self._condition = threading.Condition()
        self._subscription: Subscription | None = None
        self._loss_event: Any = None
        self._paused_until_s = 0.0
        self._gaps = SequenceGaps()
        self._turns = PublisherTurns()

    @property
    def lost(self) -> int:
        """Return the number of lost messages, in all subscriptions."""
        return self._gaps.lost

    @property
    def has_several_senders(self) -> bool:
        """Return whether the messages come from several publishers in turn."""
        with self._condition:
            return self._turns.are_several(time.monotonic())

    def start(self, subscription: Subscription) -> None:
        """Read a subscription that the executor does not read."""
        kind = QoSSubscriptionEventType.RCL_SUBSCRIPTION_MESSAGE_LOST
        with self._condition:
            self._subscription = subscription
            self._paused_until_s = 0.0
            self._gaps.restart()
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

    def _take_loss_count(self) -> int:
        """Return how many lost messages the middleware has reported since the last call."""
        if self._loss_event is None:
            return 0
        try:
            status = self._loss_event.take_event()
        except _rclpy.RCLError:
            # Some versions of rmw_zenoh fail if there is no event. A broken subscription also
            # fails in `take_message`, which ends the reader.
            return 0
        return 0 if status is None else int(status.total_count_change)

    def _take(self) -> None:
        if self._subscription is None:
            return
        handle = self._subscription.handle
        qos = self._subscription.qos_profile
        taken = handle.take_message(self._subscription.msg_type, True)
        # With Fast DDS, a loss ends each wait until it is read.
        self._gaps.on_reported_loss(self._take_loss_count())
        if taken is None:
            self._gaps.on_empty_queue(time.time_ns())
            return
        data, info = taken
        self.message_bytes = len(data)
        is_large = len(data) >= LARGE_BYTES
        received_ns = info['received_timestamp']
        sequence = info['publication_sequence_number']
        if handle.get_publisher_count() > 1:
            self._turns.on_message(info.get('publisher_gid'), sequence, time.monotonic())
            sequence = None
        is_reliable = qos.reliability == ReliabilityPolicy.RELIABLE
        skipped = self._gaps.on_message(sequence, received_ns, is_repaired=is_reliable and is_large)
        age_ns = max(0, time.time_ns() - received_ns) if received_ns else 0
        is_satisfied = self._receive(TakenMessage(data, age_ns, skipped))
        keeps_only_newest = qos.history == HistoryPolicy.KEEP_LAST and qos.depth == 1
        pauses = is_satisfied and is_large and keeps_only_newest and sequence is not None
        self._paused_until_s = time.monotonic() + self.pause_s if pauses else 0.0
