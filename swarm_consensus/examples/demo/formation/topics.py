"""Connects the world to the robots' topics. Callbacks run only within `WorldTopics.spin`."""

from __future__ import annotations

from functools import partial
import time

from geometry_msgs.msg import PointStamped, PoseStamped, Twist
from rclpy.node import Node
from rclpy.qos import DurabilityPolicy, QoSProfile

from swarm_consensus.core.decide.values.types import Decision, Status
from swarm_consensus.core.ros.context import make_context, make_executor
from swarm_consensus.core.ros.convert import decision_from_message
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.examples.demo.formation.world import ROBOTS, FormationWorld, Point
from swarm_consensus.msg import Decision as DecisionMessage
from swarm_consensus.msg import SwarmStatus


class WorldTopics:
    """
    Publishes poses and sightings, and receives velocities, answers and statuses.

    :ivar answers: the answer of each robot, while it is DECIDED.
    """

    def __init__(self, world: FormationWorld) -> None:
        self._world = world
        self._context = make_context()
        self._node = node = Node(
            'world', context=self._context, enable_rosout=False, start_parameter_services=False
        )
        self.answers: dict[str, Decision] = {}
        self.statuses: dict[str, SwarmStatus] = {}
        self._poses = {}
        self._sightings = {}
        latched = QoSProfile(depth=100, durability=DurabilityPolicy.TRANSIENT_LOCAL)
        for robot in ROBOTS:
            self._poses[robot] = node.create_publisher(PoseStamped, f'{robot}/pose', 1)
            self._sightings[robot] = node.create_publisher(PointStamped, f'{robot}/sighting', 1)
            node.create_subscription(Twist, f'{robot}/cmd_vel', partial(self._on_twist, robot), 1)
            node.create_subscription(
                DecisionMessage, f'{robot}/decision', partial(self._on_decision, robot), latched
            )
            node.create_subscription(
                SwarmStatus, f'{robot}/swarm_status', partial(self._on_status, robot), 10
            )
        self._executor = make_executor(self._context)
        self._executor.add_node(node)

    def close(self) -> None:
        """Leave the ROS graph."""
        self._executor.shutdown()
        destroy_last_node(self._node)
        self._context.try_shutdown()

    def spin(self, seconds: float) -> None:
        """Receive messages for the given time."""
        end_s = time.monotonic() + seconds
        while (left_s := end_s - time.monotonic()) > 0:
            self._executor.spin_once(timeout_sec=left_s)

    def publish(self, sightings: dict[str, Point]) -> None:
        """Publish the given sightings, and the poses of all robots."""
        pose = PoseStamped()
        pose.header.stamp = self._node.get_clock().now().to_msg()
        pose.header.frame_id = 'map'
        for robot, position in self._world.positions.items():
            pose.pose.position.x, pose.pose.position.y = position
            self._poses[robot].publish(pose)
        seen = PointStamped(header=pose.header)
        for robot, sighting in sightings.items():
            seen.point.x, seen.point.y = sighting
            self._sightings[robot].publish(seen)

    def _on_twist(self, robot: str, message: Twist) -> None:
        self._world.velocities[robot] = (message.linear.x, message.linear.y)

    def _on_status(self, robot: str, message: SwarmStatus) -> None:
        self.statuses[robot] = message

    def _on_decision(self, robot: str, message: DecisionMessage) -> None:
        decision = decision_from_message(message)
        if decision.status is Status.DECIDED:
            self.answers[robot] = decision
        # Other statuses report a failed attempt, and leave the decision in force.
        elif decision.status.answered or decision.expired:
            self.answers.pop(robot, None)
