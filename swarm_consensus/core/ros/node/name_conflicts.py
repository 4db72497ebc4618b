"""
Detection of robots from two swarms that use the same names on one network.

A robot's topics and services are in its namespace. If two swarms with default names share a
network, requests and beliefs reach both robots, and subscribers cannot tell their decisions apart.
Both robots therefore reject requests, drop messages and publish nothing under these names until one
of them is gone, and report which swarms they belong to.

DDS tracks the publishers of each topic, so detecting a second `swarm_status` publisher is cheap.
Only then does this node subscribe to identify it. The publisher may be stale: DDS still lists a
killed process for a few seconds.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
import threading
import time
from typing import Any

from rclpy.clock import Clock, ClockType
from rclpy.lifecycle import LifecycleNode
from rclpy.qos import DurabilityPolicy, QoSProfile
from rclpy.subscription import Subscription
from rclpy.timer import Timer

from swarm_consensus.core.base.reasons import SAME_NAMESPACE
from swarm_consensus.core.ros.convert import refuse
from swarm_consensus.core.ros.patches.parking import YieldingFuture
from swarm_consensus.core.ros.processes.domains import domain_for
from swarm_consensus.msg import SwarmStatus

STATUS = 'swarm_status'
# Minimum interval between checks: each takes tens of microseconds, and there may be thousands of
# requests per second.
CHECK_S = 0.05
# Time allowed for a new status publisher to identify itself; DDS sends its latest status
# immediately.
IDENTIFY_S = 1.0


def is_own(topic: str) -> bool:
    """Return whether a name is private to this robot; absolute names are shared."""
    return not topic.startswith('/') and topic != STATUS


class NameConflicts:
    """
    Detects another robot with the same names and silences this one meanwhile.

    Use it only in the executor thread, except for `is_muted`, `have_publishers_changed`,
    `can_skip_check` and guarded publishers.

    :param swarm: name of this robot's swarm.
    :ivar conflict: description of the conflict and its fix; '' if there is no conflict.
    :ivar fenced: why a recovery keeps this robot from serving requests; '' if it does not.
    """

    def __init__(self, node: LifecycleNode, swarm: str, robot: str) -> None:
        self._node = node
        self._own_identity = (swarm, robot)
        self._topic = node.resolve_topic_name(STATUS)
        self._checked_at = 0.0
        self._cleared_at = 0.0
        self._publisher_count = 1
        self._subscription: Subscription | None = None
        # Completes once other publishers are identified; None if no identification is pending.
        self._identified: YieldingFuture[None] | None = None
        self._timer: Timer | None = None
        self._lock = threading.Lock()
        self._guarded: list[tuple[Callable[[Any], object], deque[Any]]] = []
        self.conflict = ''
        self.fenced = ''

    @property
    def is_muted(self) -> bool:
        """Return whether this robot has suspended traffic under its own names."""
        return bool(self.conflict) or self._identified is not None

    def start_watching(self, settle_s: float) -> None:
        """
        Start watching; called on activation.

        :param settle_s: time allowed for discovery before this robot accepts requests.
        """
        if settle_s:
            self._suspend_traffic(settle_s)

    def destroy(self) -> None:
        """Destroy the entities; the publishers may already be destroyed."""
        self._guarded.clear()
        self._resume_traffic()
        self._set_subscribed(False)

    # -- conflict detection ------------------------------------------------------------------------

    @property
    def have_publishers_changed(self) -> bool:
        """Return whether the publisher count changed since the last `check`; thread-safe."""
        return bool(self._node.handle.get_count_publishers(self._topic) != self._publisher_count)

    def can_skip_check(self) -> bool:
        """Return whether a message can be accepted without calling `check`; thread-safe."""
        now = time.monotonic()
        if now - self._cleared_at >= CHECK_S:
            if self.have_publishers_changed:
                return False
            self._cleared_at = now
        return not self.is_muted

    def check(self) -> bool:
        """Check who publishes our status; returns whether this robot is silent."""
        now = time.monotonic()
        if now - self._checked_at < CHECK_S:
            return self.is_muted
        self._checked_at = now
        writers = self._node.handle.get_count_publishers(self._topic)
        if writers != self._publisher_count:
            self._publisher_count = writers
            self._set_subscribed(writers > 1)
            if writers > 1 and not self.conflict:
                self._suspend_traffic(IDENTIFY_S)
            elif writers <= 1 and self.conflict:
                self._node.get_logger().info('the namespace conflict is resolved')
                self._unmute_and_flush(lambda: setattr(self, 'conflict', ''))
        return self.is_muted

    def _set_subscribed(self, wanted: bool) -> None:
        if self._subscription is not None and not wanted:
            self._node.destroy_subscription(self._subscription)
            self._subscription = None
        elif self._subscription is None and wanted:
            latched = all(
                info.qos_profile.durability is DurabilityPolicy.TRANSIENT_LOCAL
                for info in self._node.get_publishers_info_by_topic(self._topic)
            )
            durability = DurabilityPolicy.TRANSIENT_LOCAL if latched else DurabilityPolicy.VOLATILE
            self._subscription = self._node.create_subscription(
                SwarmStatus,
                self._topic,
                self._on_status,
                QoSProfile(depth=10, durability=durability),
            )

    def _on_status(self, status: SwarmStatus) -> None:
        other = (status.swarm, status.robot)
        # Ignore a status delivered after its robot is gone; that conflict would never clear.
        if other == self._own_identity or self.conflict or self._subscription is None:
            return
        swarm, robot = self._own_identity
        self.conflict = SAME_NAMESPACE.format(
            robot=robot,
            swarm=swarm,
            other=status.robot,
            other_swarm=status.swarm,
            namespace=self._node.get_namespace(),
            domain=domain_for(swarm),
        )
        self._node.get_logger().error(self.conflict)
        self._resume_traffic()

    # -- while other publishers are unidentified ---------------------------------------------------

    def _suspend_traffic(self, seconds: float) -> None:
        if self._identified is None:
            self._identified = YieldingFuture()
        if self._timer is not None:
            self._node.destroy_timer(self._timer)
        clock = Clock(clock_type=ClockType.STEADY_TIME)
        self._timer = self._node.create_timer(seconds, self._resume_traffic, clock=clock)

    def _resume_traffic(self) -> None:
        """Resume after the other robot has identified itself or the timeout has expired."""
        if self._timer is not None:
            self._node.destroy_timer(self._timer)
            self._timer = None
        certain = self._identified
        if certain is not None:
            self._unmute_and_flush(lambda: setattr(self, '_identified', None))
            certain.set_result(None)

    # -- guards ------------------------------------------------------------------------------------

    async def refusal_reason(self, urgent: bool = False) -> str:
        """
        Wait until other publishers are identified; return the refusal reason or ''.

        :param urgent: whether the request concerns a stop, which a fenced robot still serves.
        """
        self.check()
        while self._identified is not None:
            await self._identified
            self._checked_at = 0.0
            self.check()
        return self.conflict or ('' if urgent else self.fenced)

    def guard_service(
        self, callback: Callable[[Any, Any], Any], urgent: bool = False
    ) -> Callable[[Any, Any], Any]:
        """Return a callback that refuses requests while `refusal_reason` gives a reason."""

        async def answer(request: Any, response: Any) -> Any:
            reason = await self.refusal_reason(urgent)
            return refuse(response, reason) if reason else await callback(request, response)

        return answer

    def guard_subscription(self, callback: Callable[[Any], object]) -> Callable[[Any], None]:
        """Return a callback that drops messages which may be meant for another robot."""

        def take(message: Any) -> None:
            if not self.check():
                callback(message)

        return take

    def guard_publisher(self, publisher: Any, qos: QoSProfile) -> Any:
        """Make a publisher buffer latched messages and drop others while the robot is silent."""
        publish = publisher.publish
        latched = qos.durability is DurabilityPolicy.TRANSIENT_LOCAL
        waiting: deque[Any] = deque(maxlen=qos.depth if latched else 0)
        self._guarded.append((publish, waiting))

        def publish_or_hold(message: Any) -> None:
            if self.is_muted:
                with self._lock:
                    if self.is_muted:
                        waiting.append(message)
                        return
            publish(message)

        publisher.publish = publish_or_hold
        return publisher

    def _unmute_and_flush(self, take_away: Callable[[], None]) -> None:
        """Clear one reason for silence; if it was the last, publish the buffered messages."""
        with self._lock:
            take_away()
            if not self.is_muted:
                for publish, waiting in self._guarded:
                    while waiting:
                        publish(waiting.popleft())
