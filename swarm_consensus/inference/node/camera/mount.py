"""`rotate: auto`: the rotation of images that follows from the robot's static transforms."""

from __future__ import annotations

from functools import partial
import threading

from rclpy.callback_groups import CallbackGroup
from rclpy.subscription import Subscription

from swarm_consensus.core.base.geometry.transforms import TransformBuffer
from swarm_consensus.core.base.problems import Problems
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.qos import NO_EVENTS
from swarm_consensus.core.ros.transform_topics import (
    STATIC,
    TF_STATIC,
    TransformFeed,
    transform_topics,
)
from swarm_consensus.inference.images.rotation import upright_turns


class CameraMount:
    """
    Subscribes to static transforms once they have a publisher; call `follow` periodically.

    :param level_frame: a frame with z up besides the usual ones, or ''.
    """

    def __init__(self, node: ManagedNode, group: CallbackGroup, level_frame: str) -> None:
        self._node = node
        self._group = group
        self._level_frame = level_frame
        self._topics = transform_topics(TF_STATIC, node.resolve_topic_name)
        self._subscriptions: dict[str, Subscription] = {}
        # Guards the fields below, which the worker's thread reads.
        self._lock = threading.Lock()
        self._transforms = TransformBuffer()
        # An invalid transform only leaves the images as they are. `places` reports it.
        self._feed = TransformFeed(
            self._transforms, Problems(), lambda _: None, lambda _: False, topics=()
        )
        # The frame that `_turns` is for; None after new transforms.
        self._frame: str | None = None
        self._turns = 0
        self.follow()

    def follow(self) -> None:
        """Subscribe to the topics that have a publisher now."""
        node = self._node
        for topic in self._topics:
            if topic in self._subscriptions:
                continue
            if node.count_publishers(node.resolve_topic_name(topic)):
                from tf2_msgs.msg import TFMessage

                self._subscriptions[topic] = node.create_subscription(
                    TFMessage,
                    topic,
                    partial(self._take, topic),
                    STATIC,
                    callback_group=self._group,
                    event_callbacks=NO_EVENTS,
                    raw=True,
                )

    def turns(self, frame: str) -> int:
        """Return the clockwise quarter turns for an image with this `frame_id`; thread-safe."""
        with self._lock:
            if frame != self._frame:
                self._frame = frame
                turns = upright_turns(self._transforms, frame, self._level_frame)
                if turns != self._turns:
                    self._node.get_logger().info(
                        f'rotating the images by {90 * turns} degrees, as the transform of {frame} '
                        'says; `rotate` overrides this',
                        throttle_duration_sec=10.0,
                    )
                self._turns = turns
            return self._turns

    def destroy(self) -> None:
        """Unsubscribe."""
        for subscription in self._subscriptions.values():
            self._node.destroy_subscription(subscription)

    def _take(self, topic: str, data: bytes) -> None:
        with self._lock:
            self._feed.take(topic, True, data)
            self._frame = None
