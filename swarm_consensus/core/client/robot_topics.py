"""A client's publishers, and its subscriptions to a robot's topics, which follow a failover."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from functools import partial, wraps
import threading
from typing import Any, TypeVar

from rclpy.callback_groups import CallbackGroup
from rclpy.clock import Clock, ClockType
from rclpy.node import Node
from rclpy.publisher import Publisher
from rclpy.qos import DurabilityPolicy, QoSProfile, ReliabilityPolicy
from rclpy.subscription import Subscription

from swarm_consensus.core.client.failover import RobotFailover
from swarm_consensus.core.client.refusals import TopicRefusals
from swarm_consensus.core.ros.message_fields import fit
from swarm_consensus.core.ros.qos import NO_EVENTS
from swarm_consensus.msg import SwarmStatus

T = TypeVar('T')

FAILOVER_CHECK_PERIOD_S = 0.25
_failed: ContextVar[Callable[[Exception], object] | None] = ContextVar('failed', default=None)


@contextmanager
def errors_to(failed: Callable[[Exception], object]) -> Iterator[None]:
    """Pass callback errors of the subscriptions created in this block to `failed`."""
    token = _failed.set(failed)
    try:
        yield
    finally:
        _failed.reset(token)


def guarded(callback: Callable[..., object]) -> Callable[..., object]:
    """Return a callback whose errors go to the enclosing `errors_to`, if there is one."""
    failed = _failed.get()
    if failed is None:
        return callback

    # rclpy inspects the signature to choose the arguments.
    @wraps(callback)
    def receive(*arguments: Any) -> None:
        try:
            callback(*arguments)
        except Exception as error:  # noqa: BLE001 -- raised by the iterator that it feeds
            failed(error)

    return receive


class RobotTopics:
    """
    Subscribes to topics of robots, and publishes on them.

    :param prefixes: topic name prefixes, one per robot.
    :param group: the client's own callback group.
    """

    def __init__(
        self, node: Node, robots: RobotFailover, prefixes: Sequence[str], group: CallbackGroup
    ) -> None:
        self.refusals = TopicRefusals(node, group)
        self._node = node
        self._robots = robots
        self._prefixes = prefixes
        self._publishers: dict[str, Publisher] = {}

    def subscribe(
        self,
        kind: Any,
        name: str,
        callback: Callable[[Any], object],
        group: CallbackGroup,
        *,
        depth: int,
        past: bool = True,
        latched: bool = True,
        moved: Callable[[], object] | None = None,
    ) -> Callable[[], None]:
        """
        Subscribe to a topic of the current robot; return an unsubscribe function.

        After a failover, the new robot's past messages are delivered too, so the callback can catch
        up. A refusal of the topic goes to the enclosing `errors_to`, or else to the log.

        :param past: also receive messages published before the subscription.
        :param latched: False if robots keep no history on this topic; a subscription that requested
            history would receive nothing.
        :param moved: called after a failover, before the new robot's first message.
        """
        callback = guarded(callback)
        refused = _failed.get() or (lambda error: self._node.get_logger().error(str(error)))

        def begin(past: bool) -> Callable[[], None]:
            index = self._robots.current
            subscription = self.subscribe_at(
                index, kind, name, callback, group, depth=depth, past=past
            )
            unwatch = self.refusals.watch(subscription.topic_name, refused)

            def end() -> None:
                unwatch()
                self._node.destroy_subscription(subscription)

            return end

        unsubscribers = [begin(past and latched)]
        # `moved` or another thread may unsubscribe during a move, which empties `unsubscribers`.
        lock = threading.RLock()

        def resubscribe() -> None:
            with lock:
                if not unsubscribers:
                    return
                unsubscribers[0]()
                if moved is not None:
                    moved()
                if unsubscribers:
                    unsubscribers[0] = begin(latched)

        unregister = self._robots.add_failover_callback(resubscribe)

        def stop() -> None:
            unregister()
            with lock:
                unsubscribers.pop()()

        return stop

    def watch_robots(self, group: CallbackGroup) -> Callable[[], None]:
        """Track the robots' status and fail over as needed; return a function that stops that."""
        statuses = []
        for index in range(len(self._prefixes)):
            on_status = partial(self._robots.on_status, index)
            statuses.append(
                self.subscribe_at(
                    index, SwarmStatus, 'swarm_status', on_status, group, depth=1, past=True
                )
            )
        timer = self._node.create_timer(
            FAILOVER_CHECK_PERIOD_S,
            self._robots.fail_over_if_unhealthy,
            callback_group=group,
            clock=Clock(clock_type=ClockType.STEADY_TIME),
        )

        def stop() -> None:
            self._node.destroy_timer(timer)
            for subscription in statuses:
                self._node.destroy_subscription(subscription)

        return stop

    def subscribe_at(
        self,
        index: int,
        kind: Any,
        name: str,
        callback: Callable[[Any], object],
        group: CallbackGroup,
        *,
        depth: int,
        past: bool,
    ) -> Subscription:
        """
        Subscribe to a topic of one specific robot, regardless of failover.

        :param index: index of the robot in the client's list.
        :param past: as for `subscribe`.
        """
        durability = DurabilityPolicy.TRANSIENT_LOCAL if past else DurabilityPolicy.VOLATILE
        return self._node.create_subscription(
            kind,
            self._prefixes[index] + name,
            callback,
            QoSProfile(depth=depth, reliability=ReliabilityPolicy.RELIABLE, durability=durability),
            callback_group=group,
            event_callbacks=NO_EVENTS,
        )

    def skip_unknown(self, convert: Callable[[Any], T], what: str) -> Callable[[Any], T | None]:
        """
        Wrap `convert` so that unknown messages are skipped with a warning.

        :param convert: raises ValueError for values that only newer versions know.
        :param what: description of the message, used in the warning.
        """
        warned = False

        def converted(message: Any) -> T | None:
            nonlocal warned
            try:
                return convert(message)
            except ValueError as error:
                if not warned:
                    warned = True
                    robot = self._robots.namespaces[self._robots.current]
                    self._node.get_logger().warning(
                        f'{what} of {robot} is skipped: {error}; does that robot run a newer '
                        'version?'
                    )
                return None

        return converted

    def publisher_for(self, name: str, message: Any, depth: int) -> Publisher:
        """Return the publisher of a message; raise ValueError if it cannot be published."""
        if self._robots.can_fail_over:
            names = ', '.join(self._robots.namespaces)
            raise ValueError(
                f'this call needs a single robot, but the client is connected to {names}: create '
                'a client for that robot'
            )
        fit(message)
        if name not in self._publishers:
            qos = QoSProfile(depth=depth, reliability=ReliabilityPolicy.RELIABLE)
            self._publishers[name] = self._node.create_publisher(
                type(message), self._prefixes[0] + name, qos
            )
        return self._publishers[name]

    def close(self) -> None:
        """Destroy the publishers, and stop watching for refusals."""
        self.refusals.close()
        while self._publishers:
            self._node.destroy_publisher(self._publishers.popitem()[1])
