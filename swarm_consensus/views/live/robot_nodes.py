"""Finds the consensus_nodes in the ROS graph, and subscribes to their public topics."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial
import math
from typing import Any

from nav_msgs.msg import Odometry
from rclpy.node import Node
from rclpy.qos import DurabilityPolicy, QoSProfile, ReliabilityPolicy

from swarm_consensus.core.base.geometry.types import Point3
from swarm_consensus.msg import Decision, Measurement, RadioStatus, StopState, SwarmStatus, ZoneView
from swarm_consensus.views.live.graph import MESSAGES, topics_of
from swarm_consensus.views.subjects import SUBJECTS_MAX

_LATCHED_TYPES = (RadioStatus, SwarmStatus, Decision, StopState)
# A robot has these topics only if a subject needs them.
_OPTIONAL_TYPES = (Measurement, ZoneView)
_LATCHED = QoSProfile(
    depth=100, reliability=ReliabilityPolicy.RELIABLE, durability=DurabilityPolicy.TRANSIENT_LOCAL
)
# An observer must not block a robot or cause retransmissions.
_NEWEST = QoSProfile(depth=10, reliability=ReliabilityPolicy.BEST_EFFORT)
# One image gives a view of each zone at once, and a short queue would always lose the same ones.
_BURST = QoSProfile(depth=SUBJECTS_MAX, reliability=ReliabilityPolicy.BEST_EFFORT)


@dataclass(slots=True)
class RobotNode:
    """
    A consensus_node in the graph; its first status identifies the robot and swarm.

    :param heard_s: observer's time of its last status.
    :param early_radio: a radio status that waits for the first status of its boot.
    :param odom_m: odometry position in `odom_frame`; None if none was received yet.
    :param worker_m: position reported for tasks; `worker_s` is its observer's time.
    """

    namespace: str
    name: str
    is_discovered: bool = False
    topics: set[str] = field(default_factory=set)
    robot: str = ''
    swarm: str = ''
    heard_s: float = -math.inf
    early: list[Decision] = field(default_factory=list)
    early_radio: RadioStatus | None = None
    odom_m: Point3 | None = None
    odom_frame: str = ''
    worker_m: Point3 | None = None
    worker_s: float = -math.inf


class RobotNodes:
    """
    The nodes found so far, and the subscriptions to them.

    :param callbacks: by message type, for this package's topics and for `Odometry`.
    :param odom: odometry topic relative to each robot's namespace; '' disables it.
    """

    def __init__(
        self, node: Node, callbacks: Mapping[Any, Callable[[RobotNode, Any], None]], odom: str
    ) -> None:
        self._node = node
        self._callbacks = callbacks
        self._odom = odom
        self._types = {MESSAGES + kind.__name__: kind for kind in callbacks if kind is not Odometry}
        # Replaced as a whole, since other threads read it.
        self._found: dict[tuple[str, str], RobotNode] = {}
        self._subscriptions: list[Any] = []

    def all(self) -> list[RobotNode]:
        """Return the nodes of all swarms; any thread may call this."""
        return list(self._found.values())

    def discover(self) -> None:
        """Subscribe to the topics that have appeared since the last call."""
        for name, namespace in self._node.get_node_names_and_namespaces():
            found = self._found.get((namespace, name))
            if found is not None and found.is_discovered:
                continue
            topics = topics_of(self._node, name, namespace)
            if not topics:
                continue
            if found is None:
                found = RobotNode(namespace, name)
                self._found = {**self._found, (namespace, name): found}
                if self._odom:
                    self._subscribe(found, f'{namespace.rstrip("/")}/{self._odom}', Odometry)
            # One more look finds an optional topic, if it was announced last.
            found.is_discovered = all(
                kind in {topics.get(topic) for topic in found.topics}
                for kind, message_type in self._types.items()
                if message_type not in _OPTIONAL_TYPES
            )
            for topic, kind in topics.items():
                if kind in self._types and topic not in found.topics:
                    found.topics.add(topic)
                    self._subscribe(found, topic, self._types[kind])

    def close(self) -> None:
        """Remove all subscriptions."""
        while self._subscriptions:
            self._node.destroy_subscription(self._subscriptions.pop())

    def _subscribe(self, sender: RobotNode, topic: str, kind: Any) -> None:
        receive = partial(self._callbacks[kind], sender)
        qos = _LATCHED if kind in _LATCHED_TYPES else _BURST if kind is ZoneView else _NEWEST
        self._subscriptions.append(self._node.create_subscription(kind, topic, receive, qos))
