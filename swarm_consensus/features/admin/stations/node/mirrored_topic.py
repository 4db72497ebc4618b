"""
One topic of a robot on the station's graph. It is requested only while it has a subscriber.

A DDS publisher cannot forget its history, so it is replaced when that would be stale. It also sends
whatever it publishes to volatile subscribers, so the robot's history is requested only if every
subscribing node asks for it.
"""

from __future__ import annotations

from collections.abc import Callable
import hashlib
import time

from rclpy.event_handler import PublisherEventCallbacks
from rclpy.node import Node
from rclpy.publisher import Publisher
from rclpy.qos import DurabilityPolicy

from swarm_consensus.core.ros.qos import latched_qos, reliable_qos
from swarm_consensus.features.admin.stations.endpoints import LIVE_ONLY, WITH_HISTORY, Endpoint
from swarm_consensus.features.admin.stations.messages import CallEnded, CallStatus
from swarm_consensus.features.admin.stations.node.calls import StationCalls

# Pause before a topic is requested again. Robots count refusals, so these are repeated less often.
RETRY_S = 0.5
RETRY_REFUSED_S = 5.0
_NO_EVENTS = PublisherEventCallbacks(use_default_callbacks=False)


class RecentMessages:
    """
    Recognizes the messages that a robot repeats when a latched topic is requested again.

    :param depth: how many messages the topic keeps.
    """

    def __init__(self, depth: int) -> None:
        self._count_max = 2 * depth
        self._digests: dict[bytes, None] = {}
        # Digest of the last message before the interruption, until it has been repeated.
        self._repeated_until: bytes | None = None

    def __bool__(self) -> bool:
        return bool(self._digests)

    def expect_history(self) -> None:
        """Note that the next messages may be repetitions."""
        self._repeated_until = next(reversed(self._digests), None)

    def add(self, data: bytes) -> bool:
        """Record a message; return False if it is a repetition."""
        digest = hashlib.blake2b(data, digest_size=12).digest()
        if self._repeated_until is not None and digest in self._digests:
            if digest == self._repeated_until:
                self._repeated_until = None
            return False
        self._digests.pop(digest, None)
        self._digests[digest] = None
        if len(self._digests) > self._count_max:
            del self._digests[next(iter(self._digests))]
        return True


class MirroredTopic:
    """
    The publisher of a topic, and the call that feeds it.

    :param node: the node that stands for the robot.
    :param admits: whether a message of the robot is published; None for all.
    :raises ValueError: the type of the topic is not installed.
    :ivar refusal: why the robot refuses the topic; '' if it does not, or nothing subscribes.
    :ivar problem: why the subscribers get less than they ask for, if the robot does not refuse.
    """

    def __init__(
        self,
        node: Node,
        robot: str,
        endpoint: Endpoint,
        calls: StationCalls,
        admits: Callable[[bytes], bool] | None,
    ) -> None:
        self._admits = admits
        self._node, self._robot, self._endpoint, self._calls = node, robot, endpoint, calls
        self._type = endpoint.load_type()
        offer = endpoint.offer
        self._qos = (latched_qos if offer.latched else reliable_qos)(offer.depth)
        # The history of such a topic consists of events. That of other latched topics is a state.
        self._has_events = offer.latched and not offer.newest_only
        self._publisher: Publisher | None = None
        self._recent = RecentMessages(offer.depth)
        self._call: int | None = None
        self._retry_at = 0.0
        # Whether the publisher gets the robot's history; None while the topic is not requested.
        self._history: bool | None = None
        self.refusal = self.problem = ''

    @property
    def in_use(self) -> bool:
        """Whether the topic had a subscriber at the last `update`."""
        return self._history is not None

    @property
    def has_subscriber(self) -> bool:
        """Whether a subscriber is matched now."""
        return self._publisher is not None and self._publisher.get_subscription_count() > 0

    def advertise(self, *, rebooted: bool = False) -> None:
        """
        Create the publisher, because the robot is heard.

        :param rebooted: whether the robot has a new history, which no subscriber has seen.
        """
        if rebooted and self.in_use:
            self.withdraw()
            self._history = self._endpoint.offer.latched
        if self._publisher is None:
            self._publisher = self._node.create_publisher(
                self._type, self._endpoint.name, self._qos, event_callbacks=_NO_EVENTS
            )
        self._retry_at = 0.0

    def withdraw(self) -> None:
        """End the call, and destroy the publisher with its history."""
        self._cancel()
        if self._publisher is not None:
            self._node.destroy_publisher(self._publisher)
        self._publisher = self._history = None
        self._recent = RecentMessages(self._qos.depth)
        self.refusal = self.problem = ''

    def suspend(self, wanted: bool) -> None:
        """
        Withdraw the topic of a robot that is not heard.

        Events that have subscribers stay. They could not be published again without duplicates.
        """
        if wanted and self._has_events and self._recent:
            self._cancel()
        else:
            self.withdraw()

    def update(self, wanted: bool) -> None:
        """Request the topic or stop doing so, while the robot is heard."""
        if not wanted:
            self._stop()
            return
        if self._has_events and not self._history:
            self._choose_history()
        elif self._history is None:
            self._history = self._endpoint.offer.latched
        if self._call is None and time.monotonic() >= self._retry_at:
            if self._history:
                self._recent.expect_history()
            payload = WITH_HISTORY if self._history else LIVE_ONLY
            self._call = self._calls.open(
                self._robot, self._endpoint, payload, self._on_item, self._on_end
            )
            if self.refusal:
                # A topic without messages counts as granted once no refusal has arrived.
                self._retry_at = time.monotonic() + RETRY_REFUSED_S
        elif self._call is not None and time.monotonic() >= self._retry_at:
            self.refusal = ''

    def _stop(self) -> None:
        if self._recent:
            self.withdraw()
            self.advertise()
        else:
            self._cancel()
            self._history, self._retry_at = None, 0.0
            self.refusal = self.problem = ''

    def _choose_history(self) -> None:
        """Switch to the robot's history if that gives no subscriber old or repeated messages."""
        found = self._node.get_subscriptions_info_by_topic(self._endpoint.name)
        nodes = {(each.node_name, each.node_namespace) for each in found}
        asking = {
            (each.node_name, each.node_namespace)
            for each in found
            if each.qos_profile.durability is DurabilityPolicy.TRANSIENT_LOCAL
        }
        if asking and asking == nodes and not self._recent:
            self._stop()
            self._history = True
            return
        self._history = False
        self.problem = (
            'has no latched messages, because its first subscriber was volatile' if asking else ''
        )

    def _cancel(self) -> None:
        if self._call is not None:
            self._calls.cancel(self._call)
            self._call = None

    def _on_item(self, data: bytes) -> None:
        assert self._publisher is not None
        self.refusal = ''
        if self._admits is not None and not self._admits(data):
            return
        if not self._endpoint.offer.latched or self._recent.add(data):
            self._publisher.publish(data)

    def _on_end(self, end: CallEnded) -> None:
        self._call = None
        refused = end.status is CallStatus.REFUSED
        self.refusal = end.reason if refused else ''
        self._retry_at = time.monotonic() + (RETRY_REFUSED_S if refused else RETRY_S)
