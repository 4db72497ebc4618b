"""Publishes the floor plan and the robots' poses, as a map server and a localization would."""

from __future__ import annotations

from collections.abc import Callable, Mapping
import math
from typing import Any

from geometry_msgs.msg import PoseWithCovarianceStamped
from nav_msgs.msg import OccupancyGrid
from rclpy.qos import QoSProfile

from swarm_consensus.core.geometry.types import Pose
from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus.simulation.embedded.arena import Arena
from swarm_consensus.simulation.node import messages
from swarm_consensus.simulation.node.trip import Bodies
from swarm_consensus.simulation.node.world import Timer

# These names leave `map` and `amcl_pose` to the user's own nodes.
FLOOR_TOPIC = '/floor_plan'
POSE_TOPIC = 'pose'
RATE_HZ = 4.0
# As with AMCL, a robot at rest causes no traffic. The unit is m or rad.
CHANGE_MIN = 0.02


class TrueLocalization:
    """
    The publishers of the floor plan and the poses; all are latched.

    :param frame: name of the world frame.
    :param publisher: creates a publisher from its type, topic and QoS.
    """

    def __init__(
        self,
        arena: Arena,
        frame: str,
        namespaces: Mapping[str, str],
        publisher: Callable[[type, str, QoSProfile], Any],
    ) -> None:
        # None once the floor plan is published.
        self._arena: Arena | None = arena
        self._frame = frame
        self._floor = publisher(OccupancyGrid, FLOOR_TOPIC, latched_qos(1))
        self._publishers = {
            robot: publisher(PoseWithCovarianceStamped, f'{namespace}/{POSE_TOPIC}', latched_qos(1))
            for robot, namespace in namespaces.items()
        }
        self._published: dict[str, Pose] = {}
        self._timer = Timer(RATE_HZ)

    def step(self, bodies: Bodies, now_s: float) -> None:
        """Publish the floor plan once, and the known poses that have changed."""
        if not self._timer.due(now_s):
            return
        at = messages.stamp(now_s)
        if self._arena is not None:
            self._floor.publish(messages.floor_plan(at, self._frame, self._arena))
            self._arena = None
        for robot, publisher in self._publishers.items():
            if not bodies.has_pose(robot, now_s):
                continue
            pose = bodies.pose(robot)
            before = self._published.get(robot)
            if before is None or math.dist(pose, before) >= CHANGE_MIN:
                self._published[robot] = pose
                publisher.publish(messages.pose(at, self._frame, pose))
