"""The standard deviation of the robot's position, from AMCL or slam_toolbox."""

from __future__ import annotations

from functools import partial
import math

from geometry_msgs.msg import PoseWithCovarianceStamped
from rclpy.callback_groups import CallbackGroup
from rclpy.node import Node

from swarm_consensus.core.ros.state_subscriptions import StateSubscriptions
from swarm_consensus.features.fleet.driving.node.goal_client import NEWEST

# The topics of AMCL and of slam_toolbox. The first one that has had a message counts.
TOPICS = ('amcl_pose', 'pose')


class PoseCovariance:
    """Keeps the newest covariance. Both publish only after motion, so it has no timeout."""

    def __init__(self, node: Node, group: CallbackGroup) -> None:
        self._node = node
        self._deviations_m: dict[str, float] = {}
        self._subscriptions = []
        self._further = []
        kind = PoseWithCovarianceStamped
        for topic in TOPICS:
            callback = partial(self._on_pose, topic)
            # The localization may publish with any QoS, and may have latched its last pose.
            further = StateSubscriptions(
                node, kind=kind, topic=topic, callback=callback, permanent=NEWEST, group=group
            )
            self._further.append(further)
            self._subscriptions.append(
                node.create_subscription(kind, topic, callback, NEWEST, callback_group=group)
            )

    @property
    def deviation_m(self) -> float:
        """The deviation along the longer axis; 0 if it is unknown, and inf if it is invalid."""
        return next((self._deviations_m[x] for x in TOPICS if x in self._deviations_m), 0.0)

    def destroy(self) -> None:
        """Destroy the subscriptions."""
        for further in self._further:
            further.destroy()
        for subscription in self._subscriptions:
            self._node.destroy_subscription(subscription)

    def _on_pose(self, topic: str, message: PoseWithCovarianceStamped) -> None:
        # The covariance is a 6 x 6 matrix in rows, which begins with x and y.
        xx, xy, yy = (float(message.pose.covariance[index]) for index in (0, 1, 7))
        variance = (xx + yy) / 2 + math.hypot((xx - yy) / 2, xy)
        is_valid = variance < math.inf
        self._deviations_m[topic] = math.sqrt(max(variance, 0.0)) if is_valid else math.inf
