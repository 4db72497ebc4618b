"""The transforms and the localisation of a robot, for a measurement_node that needs them."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
import threading
import time
from typing import Any

from geometry_msgs.msg import PoseWithCovarianceStamped
from rclpy.callback_groups import CallbackGroup
from rclpy.qos import QoSProfile
from rclpy.serialization import deserialize_message

from swarm_consensus.core.base.geometry.transforms import NoTransformError
from swarm_consensus.core.base.geometry.uncertainty import POSE_TOPICS
from swarm_consensus.core.base.problems import Problems
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.matched_subscription import MatchedSubscription
from swarm_consensus.core.ros.qos import NO_EVENTS
from swarm_consensus.core.ros.transform_topics import feed_transforms
from swarm_consensus.features.measurements.number_reader import MeasurementReader

# A message waits this long for the transforms of its time.
WAIT_S = 0.5
# The first transforms may take this long to arrive.
START_S = 3.0


class RobotFrames:
    """Subscribes once a message has needed a transform; call `follow` periodically."""

    def __init__(self, node: ManagedNode, group: CallbackGroup, reader: MeasurementReader) -> None:
        self._node = node
        self._group = group
        self._reader = reader
        # Guards the reader's frame, which the worker's thread reads.
        self._changed = threading.Condition()
        self._is_needed = False
        self._subscribed_s: float | None = None
        self._subscriptions: list[Any] = []
        self._poses: list[MatchedSubscription] = []

    @property
    def is_starting(self) -> bool:
        """Return whether a missing transform may only be late."""
        return self._subscribed_s is None or time.monotonic() - self._subscribed_s < START_S

    def read(self, message: Any, arrival_ns: int) -> tuple[list[float], list[float]]:
        """Like `MeasurementReader.read`, but wait for a transform; for the worker's thread."""
        end_s = time.monotonic() + WAIT_S
        with self._changed:
            while True:
                try:
                    return self._reader.read(message, arrival_ns)
                except NoTransformError as error:
                    self._is_needed = True
                    remaining_s = end_s - time.monotonic()
                    if not error.awaited or remaining_s <= 0:
                        raise
                    self._changed.wait(remaining_s)

    def follow(self) -> None:
        """Subscribe if that is needed now, and adapt to the publishers."""
        if self._is_needed and self._subscribed_s is None:
            self._subscribed_s = time.monotonic()
            # An invalid transform is reported as a missing one.
            feed_transforms(
                self._reader.frame.transforms,
                self._subscribe,
                Problems(),
                lambda _: self._changed.notify(),
                resolve=self._node.resolve_topic_name,
            )
            self._poses = [self._pose_subscription(topic) for topic in POSE_TOPICS]
        for subscription in self._poses:
            subscription.look_for_publisher()

    def destroy(self) -> None:
        """Unsubscribe."""
        for matched in self._poses:
            matched.destroy()
        for subscription in self._subscriptions:
            self._node.destroy_subscription(subscription)

    def _subscribe(
        self, kind: type, topic: str, take: Callable[[bytes], None], qos: QoSProfile
    ) -> None:
        def locked(data: bytes) -> None:
            with self._changed:
                take(data)

        self._subscriptions.append(
            self._node.create_subscription(
                kind,
                topic,
                locked,
                qos,
                callback_group=self._group,
                event_callbacks=NO_EVENTS,
                raw=True,
            )
        )

    def _pose_subscription(self, topic: str) -> MatchedSubscription:
        take = partial(self._on_pose, topic)
        kinds = (PoseWithCovarianceStamped,)
        return MatchedSubscription(self._node, topic, kinds, take, Problems(), self._group)

    def _on_pose(self, topic: str, kind: type, data: bytes) -> None:
        self._reader.frame.take_pose(topic, deserialize_message(data, kind).pose.covariance)
