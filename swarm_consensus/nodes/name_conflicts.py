"""
Two robots with the same names on one network, from two swarms.

Topics and services of a robot are in its namespace. Where two swarms with the default names share a
network, a request reaches both robots, and so does a belief, and whoever listens to the decisions
of one hears those of the other. Nobody can tell then whose they are. So both robots refuse
requests, drop messages and publish nothing under these names until one of them is gone, and say
which swarms they belong to.

DDS knows who writes to a topic, so it costs little to see that somebody else publishes our
`swarm_status`. Only then this node subscribes to it, and reads there who that is. It may be nobody:
a process that was killed stays known to DDS for some seconds.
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

from swarm_consensus.composition.domains import domain_for
from swarm_consensus.decision.types import Level, Status, no_answer
from swarm_consensus.msg import Decision, SwarmStatus
from swarm_consensus.nodes import convert
from swarm_consensus.nodes.parking import YieldingFuture

STATUS = 'swarm_status'
# Least time between two checks: one takes some tens of microseconds, and there may be thousands of
# requests a second.
CHECK_S = 0.05
# Time in which a new publisher of our topic says who it is: DDS sends its newest status at once.
IDENTIFY_S = 1.0


def is_own(topic: str) -> bool:
    """Return whether a name belongs to this robot alone; an absolute one is for all."""
    return not topic.startswith('/') and topic != STATUS


def refuse(response: Any, reason: str) -> Any:
    """Fill the response of any service so that it says no; what else it has stays empty."""
    fields = response.get_fields_and_field_types()
    if 'decision' in fields:
        decision = no_answer('', Level.COMMITTED, Status.REFUSED, reason)
        response.decision = convert.decision_to_message(decision, Decision().stamp)
    if 'status' in fields:
        response.status = int(Status.REFUSED)
    if 'reason' in fields:
        response.reason = reason
    return response


class NameConflicts:
    """
    Watches whether another robot has the names of this one, and keeps this one silent meanwhile.

    For the executor's thread, except `silent`, `changed` and what a guarded publisher does.

    :param swarm: of this robot.
    :ivar conflict: which two swarms share the names, and what to do; '' while there is none.
    """

    def __init__(self, node: LifecycleNode, swarm: str, robot: str) -> None:
        self._node = node
        self._own = (swarm, robot)
        self._topic = node.resolve_topic_name(STATUS)
        self._checked_at = 0.0
        self._writers = 1
        self._subscription: Subscription | None = None
        # Done when it is known who else is there; None: it is known.
        self._certain: YieldingFuture[None] | None = None
        self._timer: Timer | None = None
        self._lock = threading.Lock()
        self._guarded: list[tuple[Callable[[Any], object], deque[Any]]] = []
        self.conflict = ''

    @property
    def silent(self) -> bool:
        """Return whether this robot takes and publishes nothing under its names."""
        return bool(self.conflict) or self._certain is not None

    def begin(self, settle_s: float) -> None:
        """
        Begin to watch, at an activation.

        :param settle_s: how long the others have to find this robot before it takes requests.
        """
        if settle_s:
            self._suspend(settle_s)

    def destroy(self) -> None:
        """Destroy the entities; the publishers may be gone."""
        self._guarded.clear()
        self._resume()
        self._subscribe(False)

    # -- who is there -----------------------------------------------------------------------------

    @property
    def changed(self) -> bool:
        """Return whether `check` would find other publishers than before; for any thread."""
        return bool(self._node.handle.get_count_publishers(self._topic) != self._writers)

    def check(self) -> bool:
        """Check who publishes our status; returns whether this robot is silent."""
        now = time.monotonic()
        if now - self._checked_at < CHECK_S:
            return self.silent
        self._checked_at = now
        writers = self._node.handle.get_count_publishers(self._topic)
        if writers != self._writers:
            self._writers = writers
            self._subscribe(writers > 1)
            if writers > 1 and not self.conflict:
                self._suspend(IDENTIFY_S)
            elif writers <= 1 and self.conflict:
                self._node.get_logger().info('the names of this robot are its own again')
                self._publish_held(lambda: setattr(self, 'conflict', ''))
        return self.silent

    def _subscribe(self, wanted: bool) -> None:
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
        # A status may be handed over after its robot is gone; nothing would end that conflict.
        if other == self._own or self.conflict or self._subscription is None:
            return
        (swarm, robot), (its_swarm, its_robot) = self._own, other
        self.conflict = (
            f"robot '{robot}' of swarm '{swarm}' and robot '{its_robot}' of swarm '{its_swarm}' "
            f'have the same namespace {self._node.get_namespace()} on one network: requests to one '
            'reach both, so both refuse them. Give each swarm a DDS domain of its own (this one: '
            f'`network: {{domain_id: {domain_for(swarm)}}}` in swarm.yaml), or its robots other '
            'names'
        )
        self._node.get_logger().error(self.conflict)
        self._resume()

    # -- while it is not known who is there -------------------------------------------------------

    def _suspend(self, seconds: float) -> None:
        if self._certain is None:
            self._certain = YieldingFuture()
        if self._timer is not None:
            self._node.destroy_timer(self._timer)
        clock = Clock(clock_type=ClockType.STEADY_TIME)
        self._timer = self._node.create_timer(seconds, self._resume, clock=clock)

    def _resume(self) -> None:
        """Go on: the other robot has said who it is, or had the time to."""
        if self._timer is not None:
            self._node.destroy_timer(self._timer)
            self._timer = None
        certain = self._certain
        if certain is not None:
            self._publish_held(lambda: setattr(self, '_certain', None))
            certain.set_result(None)

    # -- what is guarded --------------------------------------------------------------------------

    async def refusal(self) -> str:
        """Wait until it is known who is there; return why requests are refused, or ''."""
        self.check()
        while self._certain is not None:
            await self._certain
            self._checked_at = 0.0
            self.check()
        return self.conflict

    def guard_service(self, callback: Callable[[Any, Any], Any]) -> Callable[[Any, Any], Any]:
        """Return a callback that refuses requests while there is a conflict."""

        async def answer(request: Any, response: Any) -> Any:
            reason = await self.refusal()
            return refuse(response, reason) if reason else await callback(request, response)

        return answer

    def guard_subscription(self, callback: Callable[[Any], object]) -> Callable[[Any], None]:
        """Return a callback that drops messages which may be meant for another robot."""

        def take(message: Any) -> None:
            if not self.check():
                callback(message)

        return take

    def guard_publisher(self, publisher: Any, qos: QoSProfile) -> Any:
        """Have a publisher hold latched messages, and drop others, while this robot is silent."""
        publish = publisher.publish
        latched = qos.durability is DurabilityPolicy.TRANSIENT_LOCAL
        waiting: deque[Any] = deque(maxlen=qos.depth if latched else 0)
        self._guarded.append((publish, waiting))

        def publish_or_hold(message: Any) -> None:
            if self.silent:
                with self._lock:
                    if self.silent:
                        waiting.append(message)
                        return
            publish(message)

        publisher.publish = publish_or_hold
        return publisher

    def _publish_held(self, take_away: Callable[[], None]) -> None:
        """Take away one reason to be silent; where none is left, publish what was held back."""
        with self._lock:
            take_away()
            if not self.silent:
                for publish, waiting in self._guarded:
                    while waiting:
                        publish(waiting.popleft())
