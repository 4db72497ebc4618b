"""The topics on which route_driver publishes its requests and its status."""

from __future__ import annotations

from diagnostic_msgs.msg import DiagnosticStatus
from rclpy.node import Node
from std_msgs.msg import UInt64

from swarm_consensus import msg
from swarm_consensus.features.fleet.driving.node.navigator import LATCHED
from swarm_consensus.features.fleet.driving.protocol.nav2_driver import DriveStatus
from swarm_consensus.features.fleet.routes import wire
from swarm_consensus.features.fleet.routes.messages import (
    DriverRequest,
    ObstacleReport,
    PathConfirmation,
    RouteGoal,
)


class DriverPublishers:
    """Converts the driver's outputs to ROS messages."""

    def __init__(self, node: Node) -> None:
        self._node = node
        self._poses = node.create_publisher(msg.RoutePose, 'route_pose', wire.QOS)
        self._goals = node.create_publisher(msg.RouteGoal, 'route_goal', wire.QOS)
        self._obstacles = node.create_publisher(msg.FloorObstacle, 'obstacle_report', wire.QOS)
        self._status = node.create_publisher(DiagnosticStatus, 'drive_status', LATCHED)
        self._confirmations = node.create_publisher(UInt64, 'path_confirmation', wire.QOS)
        self._published_status: DriveStatus | None = None

    def publish_request(self, request: DriverRequest) -> None:
        """Send a request to the robot's runtime."""
        if isinstance(request, RouteGoal):
            self._goals.publish(wire.goal_message(request))
        elif isinstance(request, PathConfirmation):
            self._confirmations.publish(UInt64(data=request.goal))
        elif isinstance(request, ObstacleReport):
            self._obstacles.publish(wire.obstacle_message(request))
        else:
            self._poses.publish(wire.pose_message(request))

    def publish_status(self, status: DriveStatus) -> None:
        """Publish the status if it has changed."""
        if status != self._published_status:
            self._published_status = status
            self._status.publish(DiagnosticStatus(name=status.code, message=status.text))

    def destroy(self) -> None:
        """Destroy the publishers."""
        publishers = self._poses, self._goals, self._obstacles, self._status, self._confirmations
        for publisher in publishers:
            self._node.destroy_publisher(publisher)
