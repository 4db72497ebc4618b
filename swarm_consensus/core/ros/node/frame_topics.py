"""
Frame topics, read and written directly by the runtime thread.

All traffic between robots passes through here, so no message objects are created (serialized.py)
and no other thread is woken. The runtime thread waits on the subscriptions in its own wait set, so
the executor must not have them too. Direct frames use inbox topics (inbox_topics.py). The same
wait set can serve other subscriptions whose messages only go to the runtime (`watch`).
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from copy import copy
from functools import partial
import time
from typing import Any

from rclpy.guard_condition import GuardCondition
from rclpy.impl.implementation_singleton import rclpy_implementation as _rclpy
from rclpy.lifecycle import LifecycleNode
from rclpy.qos import QoSProfile, ReliabilityPolicy
from rclpy.qos_overriding_options import QoSOverridingOptions
from rclpy.subscription import Subscription
from rclpy.utilities import get_rmw_implementation_identifier

from swarm_consensus.core.loop.values.events import Arrival, FrameArrived, FramesOutOfReach
from swarm_consensus.core.radio.link.inbox_topics import (
    InboxPublishers,
    detours_over_control,
    group_topic,
    inbox_topic,
)
from swarm_consensus.core.radio.wire.frame import Frame, FrameHeader, TrafficClass, direct_receiver
from swarm_consensus.core.ros.convert import FRAME_TOPICS
from swarm_consensus.core.ros.patches.packet_marks import DdsMarker, Publish, link_marks
from swarm_consensus.core.ros.serialized import frame_from_serialized, frame_to_serialized
from swarm_consensus.msg import Frame as FrameMessage

_CONTROL = FRAME_TOPICS[TrafficClass.ELECTION]
_BULK = FRAME_TOPICS[TrafficClass.BULK]
# Topics for direct frames below each shared topic. Beliefs use the bulk inbox.
_DIRECT_TOPICS = {_CONTROL: (group_topic, inbox_topic), _BULK: (inbox_topic,)}
# A leader receives responses from all robots concurrently, so queue depth scales with their number.
_INBOX_DEPTH_PER_ROBOT = 2


class FrameTopics:
    """
    Frame publishers and subscriptions: the runtime's `Transport` and `Inbox` ports.

    Only the runtime thread may call `send`, `wait` and `take`. `wake` is thread-safe. Call the
    other methods only while the runtime is stopped.

    :param node: node that owns the entities.
    :param robot: the name of this robot.
    :param robots: all robots that the configuration names.
    :param receivers: robots that are expected to receive direct frames regularly.
    :param reaches: returns whether a robot is in range; None accepts all frames that DDS delivers.
    :param clock: monotonic clock in seconds.
    :param dscp: whether to mark the packets of frames.
    """

    def __init__(
        self,
        node: LifecycleNode,
        qos: QoSProfile,
        robot: str,
        robots: Sequence[str],
        receivers: Sequence[str],
        reaches: Callable[[str], bool] | None = None,
        clock: Callable[[], float] = time.monotonic,
        *,
        dscp: bool = True,
    ) -> None:
        self._node = node
        self._reaches = reaches
        overridable = QoSOverridingOptions.with_default_policies()
        self._publishers = {
            topic: node.create_lifecycle_publisher(
                FrameMessage, topic, qos, qos_overriding_options=overridable
            )
            for topic in sorted(set(FRAME_TOPICS.values()))
        }
        # Most urgent topic first.
        topics = dict.fromkeys(topic for _, topic in sorted(FRAME_TOPICS.items()))
        self.subscriptions: list[Subscription] = []
        for topic in topics:
            shared = node.create_subscription(
                FrameMessage,
                topic,
                _unused_callback,
                qos,
                qos_overriding_options=overridable,
                raw=True,
            )
            self.subscriptions.append(shared)
            for name_of in _DIRECT_TOPICS.get(topic, ()):
                # An inbox follows the remapping and the QoS overrides of its shared topic.
                name = name_of(shared.topic_name, robot)
                deeper = copy(shared.qos_profile)
                deeper.depth += _INBOX_DEPTH_PER_ROBOT * len(robots)
                self.subscriptions.append(
                    node.create_subscription(FrameMessage, name, _unused_callback, deeper, raw=True)
                )
        self._marker = self._create_marker(robot, robots, dscp=dscp)
        self._inboxes: dict[str, InboxPublishers] = {}
        for topic, grouped in ((_CONTROL, set(robots) - {robot}), (_BULK, set())):
            model = self._publishers[topic]
            self._inboxes[topic] = InboxPublishers(
                node,
                model.topic_name,
                model.qos_profile,
                receivers,
                others=grouped,
                clock=clock,
                marker=self._marker,
            )
        self._by_class = {
            int(each): (self._while_active(topic), self._inboxes.get(topic, self._inboxes[_BULK]))
            for each, topic in FRAME_TOPICS.items()
        }
        # Origin of our own frames, which DDS also delivers back to us.
        self._own_origin: tuple[int, int, str, int] | None = None
        self._handles = [subscription.handle for subscription in self.subscriptions]
        self._by_pointer = {handle.pointer: handle for handle in self._handles}
        # The subscriptions that the next `take` reads: after a wait, only those with frames.
        self._readable = self._handles
        # The watched subscriptions and their callbacks, by handle.
        self._watched: dict[Any, tuple[Subscription, Callable[[bytes], None]]] = {}
        self._wake_condition = GuardCondition(None, None, node.context)
        self._wait_set = self._new_wait_set()

    def _create_marker(self, robot: str, robots: Sequence[str], *, dscp: bool) -> DdsMarker:
        is_reliable = any(
            publisher.qos_profile.reliability != ReliabilityPolicy.BEST_EFFORT
            for publisher in self._publishers.values()
        )
        # rmw_zenoh sends all topics through one connection, from a thread of its own.
        is_enabled = dscp and get_rmw_implementation_identifier() != 'rmw_zenoh_cpp'
        return DdsMarker(link_marks(robot, robots, is_enabled=is_enabled, is_reliable=is_reliable))

    def _while_active(self, topic: str) -> Publish:
        """Return a function that publishes on a shared topic, unless the node is inactive."""
        publisher = self._publishers[topic]
        publish = self._marker.publish_function(publisher.handle)
        return lambda data: publish(data) if publisher.is_activated else None

    def _new_wait_set(self) -> Any:
        context = self._node.context.handle
        with context:
            # The counts are: subscriptions, guard conditions, timers, clients, services and events.
            return _rclpy.WaitSet(len(self._handles), 1, 0, 0, 0, 0, context)

    def watch(self, subscription: Subscription, callback: Callable[[bytes], None]) -> None:
        """
        Let `take` pass the serialized messages of a subscription to a callback.

        :param subscription: has the callback group `Polled`; its owner destroys it.
        """
        handle = subscription.handle
        self._watched[handle] = subscription, callback
        self._by_pointer[handle.pointer] = handle
        # First, so that a flood of frames cannot starve it.
        self._handles.insert(0, handle)
        self._wait_set.destroy_when_not_in_use()
        self._wait_set = self._new_wait_set()

    def destroy(self) -> None:
        """Destroy the entities."""
        self._wait_set.destroy_when_not_in_use()
        self._wake_condition.destroy()
        self._handles = []
        self._readable = []
        self._by_pointer.clear()
        self._watched.clear()
        for inboxes in self._inboxes.values():
            inboxes.destroy()
        for subscription in self.subscriptions:
            self._node.destroy_subscription(subscription)
        for publisher in self._publishers.values():
            self._node.destroy_publisher(publisher)

    def send(self, frames: Sequence[Frame]) -> None:
        """Publish frames."""
        for frame in frames:
            to_all, inboxes = self._by_class[frame.header.traffic_class]
            self._own_origin = _origin(frame.header)
            data = frame_to_serialized(*frame)
            if receiver := direct_receiver(frame.header):
                if detours_over_control(frame.header.traffic_class, len(frame.batch)):
                    to_all = partial(self._inboxes[_CONTROL].send, receiver, to_all=to_all)
                inboxes.send(receiver, data, to_all)
            else:
                to_all(data)

    def wait(self, timeout_s: float) -> None:
        """Block until a frame arrives, `wake` is or was called, or the timeout expires."""
        wait_set = self._wait_set
        with wait_set:
            wait_set.clear_entities()
            for handle in self._handles:
                wait_set.add_subscription(handle)
            wait_set.add_guard_condition(self._wake_condition.handle)
            wait_set.wait(int(timeout_s * 1e9))
            ready = wait_set.get_ready_entities('subscription')
        self._readable = [self._by_pointer[pointer] for pointer in ready]

    def wake(self) -> None:
        """Interrupt the current wait, or else the next one."""
        self._wake_condition.trigger()

    def take(self, count_max: int) -> list[Arrival]:
        """
        Return the available frames, most urgent topic first.

        This robot's own frames are dropped, as the guard would do.
        """
        taken: list[Arrival] = []
        out_of_reach = 0
        readable = self._readable
        self._readable = self._handles
        for handle in readable:
            if handle in self._watched:
                _drain_subscription(*self._watched[handle])
                continue
            while len(taken) + out_of_reach < count_max:
                found = handle.take_message(FrameMessage, True)
                if found is None:
                    break
                frame = frame_from_serialized(found[0])
                if isinstance(frame, FrameArrived):
                    if _origin(frame.header) == self._own_origin:
                        continue
                    if self._reaches is not None and not self._reaches(frame.header.sender):
                        out_of_reach += 1
                        continue
                taken.append(frame)
        if out_of_reach:
            taken.append(FramesOutOfReach(out_of_reach))
        return taken

    def discard_received(self) -> None:
        """Drop the messages that arrived while the runtime was stopped."""
        for handle in self._handles:
            kind = self._watched[handle][0].msg_type if handle in self._watched else FrameMessage
            while handle.take_message(kind, True) is not None:
                pass

    def problems(self) -> tuple[str, ...]:
        """Return why frames are not marked; the node reports the problems of its participant."""
        return (self._marker.problem,) if self._marker.problem else ()


def _drain_subscription(subscription: Subscription, callback: Callable[[bytes], None]) -> None:
    """Pass on the waiting messages; the limit keeps a flood from blocking the runtime."""
    for _ in range(max(1, subscription.qos_profile.depth)):
        found = subscription.handle.take_message(subscription.msg_type, True)
        if found is None:
            return
        callback(found[0])


def _origin(header: FrameHeader) -> tuple[int, int, str, int]:
    """Return the fields by which a guard recognises a frame of its own robot."""
    return header.version, header.swarm, header.sender, header.nonce


def _unused_callback(_data: bytes) -> None:
    raise AssertionError('the executor must not run a subscription of the runtime')
