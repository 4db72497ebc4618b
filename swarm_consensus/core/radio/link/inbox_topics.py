"""
Inbox topics, which carry a direct frame to its receiver only.

Every robot subscribes to two topics of its own. DDS announces each publisher to all participants,
so a robot creates inbox publishers only where needed: at startup for its ring neighbours and if
either robot is an initial voter, otherwise once it sends there regularly. Other direct frames take
a *detour* over a connected topic: the pieces of bulk transfers use a shared topic, the rest the
receiver's group topic.

Content filters are not an option. Cyclone DDS and Jazzy's rclpy lack them; Fast DDS applies at most
32 at the writer and adds 16 bytes per filter to every packet.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from hashlib import sha256
import re
from typing import Any

from rclpy.impl.implementation_singleton import rclpy_implementation as _rclpy
from rclpy.node import Node
from rclpy.qos import QoSProfile

from swarm_consensus.core.members.ring import ring_neighbours
from swarm_consensus.core.radio.wire.frame import TrafficClass
from swarm_consensus.core.ros.patches.packet_marks import DdsMarker, Publish
from swarm_consensus.msg import Frame as FrameMessage

# Part of the wire format.
GROUPS = 16
# Limits the number of publishers in a swarm where all robots vote.
VOTERS_PREPARED_MAX = 7
# A publisher is created after this much traffic within the window. Announcing one costs about as
# much as sending these bytes to all robots.
REGULAR_BYTES = 4_000
REGULAR_FRAMES = 12
WINDOW_S = 30.0
# A subscription drops frames until it discovers their publisher, and the publisher cannot detect
# that. A new publisher therefore stays unused while DDS may still be resending a lost announcement.
DISCOVERY_S = 3.0
# Larger transfers switch to the inbox sooner: resending pieces is cheaper than broadcasting them.
TRANSFER_BYTES = 32_000
TRANSFER_DISCOVERY_S = 0.2
# A smaller batch of bulk data is a request or a short response, and no piece of a transfer.
REQUEST_BYTES_MAX = 700

_TOKEN = re.compile(r'[A-Za-z][A-Za-z0-9_]{0,63}')


def inbox_topic(shared_topic: str, robot: str) -> str:
    """Return the name of a robot's inbox below a shared topic."""
    token = robot if _TOKEN.fullmatch(robot) else 'x' + sha256(robot.encode()).hexdigest()[:16]
    return f'{shared_topic}/to/{token}'


def group_topic(shared_topic: str, robot: str) -> str:
    """Return the name of the topic that a robot shares with the others of its group."""
    return f'{shared_topic}/group/g{sha256(robot.encode()).digest()[0] % GROUPS}'


def detours_over_control(traffic_class: int, batch_bytes: int) -> bool:
    """
    Return whether a direct frame of a bulk topic takes the control topics while it has no inbox.

    Its own detour reaches all robots. That suits the first pieces of a transfer, but not the
    beliefs and requests that all robots may send at the same time.
    """
    if traffic_class == TrafficClass.BULK:
        return batch_bytes <= REQUEST_BYTES_MAX
    return traffic_class == TrafficClass.BELIEF


def expected_receivers(robot: str, robots: Sequence[str], voters_max: int) -> list[str]:
    """Return the robots that get publishers at startup, so a new leader creates none."""
    voters = robots[: min(voters_max or VOTERS_PREPARED_MAX, VOTERS_PREPARED_MAX)]
    expected = robots if robot in voters else (*voters, *ring_neighbours(robot, robots))
    return [each for each in dict.fromkeys(expected) if each != robot]


@dataclass(slots=True)
class _Detour:
    """Detoured traffic for one inbox since the window start or publisher creation."""

    since_s: float
    frames: int = 0
    size: int = 0
    publish: Publish | None = None


class InboxPublishers:
    """
    Publishers for the inboxes below one shared topic. Not thread-safe.

    :param topic: the shared topic, after remapping.
    :param receivers: robots whose publishers are created immediately.
    :param others: robots whose group publishers are created immediately.
    :param clock: monotonic clock, in seconds.
    """

    def __init__(
        self,
        node: Node,
        topic: str,
        qos: QoSProfile,
        receivers: Iterable[str],
        others: Iterable[str],
        clock: Callable[[], float],
        marker: DdsMarker,
    ) -> None:
        self._node = node
        self._topic = topic
        self._qos = qos
        self._clock = clock
        self._marker = marker
        self._handles: dict[str, Any] = {}
        self._detours: dict[str, _Detour] = {}
        self._ready = {
            robot: self._create_publisher(inbox_topic(topic, robot)) for robot in receivers
        }
        groups = {group_topic(topic, robot) for robot in others if robot not in self._ready}
        self._groups = {group: self._create_publisher(group) for group in sorted(groups)}

    def destroy(self) -> None:
        """Destroy the publishers."""
        self._ready.clear()
        self._groups.clear()
        self._detours.clear()
        while self._handles:
            self._handles.popitem()[1].destroy_when_not_in_use()

    def has_inbox(self, robot: str) -> bool:
        """Return whether a robot has a publisher here, or DDS knows its inbox."""
        return robot in self._ready or self._is_subscribed(robot)

    def prune(self) -> None:
        """Destroy the publishers of the inboxes that DDS no longer knows."""
        for robot in {*self._ready, *self._detours}:
            if not self._is_subscribed(robot):
                self._ready.pop(robot, None)
                self._detours.pop(robot, None)
                if (handle := self._handles.pop(inbox_topic(self._topic, robot), None)) is not None:
                    handle.destroy_when_not_in_use()

    def _is_subscribed(self, robot: str) -> bool:
        return bool(self._node.count_subscribers(inbox_topic(self._topic, robot)))

    def send(self, robot: str, data: bytes, to_all: Publish) -> None:
        """
        Publish a serialized frame for a robot, unless DDS knows no such robot.

        :param to_all: publishes on the shared topic of the frame's class.
        """
        publish = self._ready.get(robot)
        if publish is not None:
            publish(data)
        elif self._is_subscribed(robot):
            self._count_detour(robot, len(data))
            detour = self._groups.get(group_topic(self._topic, robot), to_all)
            self._ready.get(robot, detour)(data)

    def _count_detour(self, robot: str, size: int) -> None:
        """Count a frame, and create or enable the robot's publisher when due."""
        now_s = self._clock()
        detour = self._detours.get(robot)
        if detour is None or (detour.publish is None and now_s - detour.since_s > WINDOW_S):
            detour = _Detour(now_s)
            self._detours[robot] = detour
        detour.frames += 1
        detour.size += size
        if detour.publish is None:
            if detour.frames >= REGULAR_FRAMES or detour.size >= REGULAR_BYTES:
                publish = self._create_publisher(inbox_topic(self._topic, robot))
                self._detours[robot] = _Detour(now_s, publish=publish)
            return
        delay_s = TRANSFER_DISCOVERY_S if detour.size >= TRANSFER_BYTES else DISCOVERY_S
        if now_s - detour.since_s >= delay_s:
            self._ready[robot] = detour.publish
            del self._detours[robot]

    def _create_publisher(self, topic: str) -> Publish:
        # Node.create_publisher would change lists that the executor's thread iterates over.
        qos = self._qos.get_c_qos_profile()
        with self._node.handle:
            handle = _rclpy.Publisher(self._node.handle, FrameMessage, topic, qos)
        self._handles[topic] = handle
        return self._marker.publish_function(handle)
