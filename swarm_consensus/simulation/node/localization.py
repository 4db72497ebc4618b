"""Publishes the floor plan and the robots' poses, as a map server and a localization would."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
import math
from typing import Any

from geometry_msgs.msg import PoseWithCovarianceStamped, TransformStamped
from nav_msgs.msg import OccupancyGrid
from rclpy.qos import QoSProfile

from swarm_consensus.core.base.geometry.types import Pose
from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus.simulation.embedded.arena import Arena
from swarm_consensus.simulation.nav2.localization import AHEAD_S, AmclModel
from swarm_consensus.simulation.node import messages
from swarm_consensus.simulation.node.parameters import SimulationSettings
from swarm_consensus.simulation.node.trip import Bodies
from swarm_consensus.simulation.node.world import Timer

# These names leave `map` and `amcl_pose` to the user's own nodes.
FLOOR_TOPIC = '/floor_plan'
POSE_TOPIC = 'pose'
# This topic exists only with the model of AMCL.
AMCL_TOPIC = 'amcl_pose'
RATE_HZ = 4.0
# As with AMCL, a robot at rest causes no traffic. The unit is m or rad.
CHANGE_MIN = 0.02


@dataclass(slots=True)
class _Amcl:
    """The AMCL of one robot, since the start or the last reset of the world."""

    model: AmclModel
    # The time to which the model has advanced.
    time_s: float = 0.0
    # Whether a scan waits for the next odometry.
    has_scan: bool = False
    # The model's number of updates at the last `amcl_pose`.
    published_updates: int = 0


class SimulatedLocalization:
    """
    Exact poses, or a model of AMCL for each robot. All publishers are latched.

    `pose` always has the true pose. With AMCL it has the covariance of `amcl_pose`, so that a node
    that reads both topics gets the same uncertainty in whichever order they arrive.

    :param publisher: creates a publisher from its type, topic and QoS.
    """

    def __init__(
        self,
        settings: SimulationSettings,
        arena: Arena,
        namespaces: Mapping[str, str],
        publisher: Callable[[type, str, QoSProfile], Any],
    ) -> None:
        def publishers(topic: str) -> dict[str, Any]:
            return {
                robot: publisher(PoseWithCovarianceStamped, f'{namespace}/{topic}', latched_qos(1))
                for robot, namespace in namespaces.items()
            }

        self._settings = settings
        self._arena = arena
        self._frame = settings.map_frame
        self._floor = publisher(OccupancyGrid, FLOOR_TOPIC, latched_qos(1))
        self._is_floor_published = False
        self._true_publishers = publishers(POSE_TOPIC)
        self._published: dict[str, Pose] = {}
        self._timer = Timer(RATE_HZ)
        # Both are empty with exact poses.
        self._amcl_publishers = publishers(AMCL_TOPIC) if settings.localization == 'amcl' else {}
        self._amcls: dict[str, _Amcl] = {}
        self.restart()

    def restart(self) -> None:
        """Start each model of AMCL at its robot's start pose, at time 0."""
        for robot in self._amcl_publishers:
            model = self._settings.new_localization(robot, self._arena.starts[robot])
            assert isinstance(model, AmclModel)
            self._amcls[robot] = _Amcl(model)

    def model(self, robot: str) -> AmclModel | None:
        """Return a robot's model of AMCL, or None if its pose is exact."""
        return self._amcls[robot].model if robot in self._amcls else None

    def step(self, bodies: Bodies, now_s: float) -> None:
        """Publish the floor plan once, and the known true poses that have changed."""
        if not self._timer.due(now_s):
            return
        if not self._is_floor_published:
            self._is_floor_published = True
            at = messages.stamp(now_s)
            self._floor.publish(messages.floor_plan(at, self._frame, self._arena))
        for robot in self._true_publishers:
            if not bodies.has_pose(robot, now_s):
                continue
            true = bodies.pose(robot)
            before = self._published.get(robot)
            if before is None or math.dist(true, before) >= CHANGE_MIN:
                self._publish_true(robot, now_s, true)

    def note_scan(self, robot: str) -> None:
        """Record that a robot's lidar has scanned; AMCL runs once for each scan."""
        if robot in self._amcls:
            self._amcls[robot].has_scan = True

    def localize(
        self, robot: str, time_s: float, *, true: Pose, wheels: Pose
    ) -> TransformStamped | None:
        """
        Take a robot's true pose and odometry of one time, and publish `amcl_pose` if it is due.

        :returns: the transform map -> odom, or None if AMCL has no new scan.
        """
        amcl = self._amcls.get(robot)
        if amcl is None:
            return messages.localization(robot, messages.stamp(time_s), self._frame, true, wheels)
        if not amcl.has_scan:
            return None
        amcl.has_scan = False
        model = amcl.model
        # Odometry from before a reset can arrive after it, so the time can go back.
        model.advance(true, max(0.0, time_s - amcl.time_s))
        amcl.time_s = time_s
        estimate = model.newest_pose(true)
        if model.updates != amcl.published_updates:
            amcl.published_updates = model.updates
            update = messages.pose(messages.stamp(time_s), self._frame, estimate, model.deviation_m)
            self._amcl_publishers[robot].publish(update)
            self._publish_true(robot, time_s, true)
        ahead = messages.stamp(time_s + AHEAD_S)
        return messages.localization(robot, ahead, self._frame, estimate, wheels)

    def _publish_true(self, robot: str, time_s: float, true: Pose) -> None:
        model = self.model(robot)
        deviation_m = 0.0 if model is None else model.deviation_m
        message = messages.pose(messages.stamp(time_s), self._frame, true, deviation_m)
        self._published[robot] = true
        self._true_publishers[robot].publish(message)
