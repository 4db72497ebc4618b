"""
A model of Nav2 for each simulated robot.

Commands go through each robot's velocity topic, so any node between a navigator and the wheels also
applies here.
"""

from __future__ import annotations

from collections.abc import Callable
import time
from typing import Any

from geometry_msgs.msg import Twist, TwistStamped
from nav_msgs.msg import Path
from rclpy.node import Node

from swarm_consensus.simulation.nav2.course import Velocity
from swarm_consensus.simulation.nav2.given_path import GivenPath
from swarm_consensus.simulation.nav2.localization import Localization
from swarm_consensus.simulation.nav2.model import REST, Nav2Model
from swarm_consensus.simulation.node import messages
from swarm_consensus.simulation.node.nav2_server import FEEDBACK_HZ, Nav2Server
from swarm_consensus.simulation.node.pilot import Map
from swarm_consensus.simulation.node.trip import ArenaChassis, Bodies
from swarm_consensus.simulation.node.world import Timer

# The rates at which velocities and plans are published.
DRIVE_HZ = 10.0
PLAN_HZ = 1.0
# The goal tolerance.
REACHED_M = 0.2
DEPTH = 10


class Navigation:
    """
    The navigator of one robot; `step` runs in the simulation thread.

    :param frame: required frame of the goals; '' accepts any frame.
    :param topic: the velocity topic. The gate's gets `TwistStamped`, as from Nav2; any other gets
        `Twist`, which every bridge to Gazebo carries.
    :param controller: the controller of `follow_path`.
    :param publisher: creates a publisher from its type, topic and depth.
    """

    def __init__(
        self,
        node: Node,
        ways: Map,
        *,
        frame: str,
        robot: str,
        namespace: str,
        topic: str,
        controller: type[GivenPath],
        publisher: Callable[[type, str, int], Any],
    ) -> None:
        self._frame = frame
        self._robot = robot
        self._stamped = topic == 'cmd_vel_in'
        kind = TwistStamped if self._stamped else Twist
        self._wheels = publisher(kind, f'{namespace}/{topic}', DEPTH)
        self._plans = publisher(Path, f'{namespace}/plan', DEPTH)
        self._chassis = ArenaChassis(ways, robot)
        self._model = Nav2Model(
            self._chassis,
            REACHED_M,
            controller=controller,
            newest_pose=self._chassis.newest_estimate,
        )
        self._server = Nav2Server(node, f'{namespace}/', self._model, frame)
        self._driving = Timer(DRIVE_HZ)
        self._planning = Timer(PLAN_HZ)
        self._feedback = Timer(FEEDBACK_HZ)
        self._now_s = 0.0
        # Whether the robot's sensors have started.
        self._ready = False

    def destroy(self) -> None:
        """Destroy the server."""
        self._server.destroy()

    def replan(self) -> None:
        """Restart the trip, after time and poses have jumped."""
        self._chassis.trip = None
        self._ready = False
        self._model.restart_goal()

    def brake(self) -> bool:
        """Publish a zero velocity and return whether it had a subscriber."""
        subscribed = bool(self._wheels.get_subscription_count())
        self._command(REST)
        return subscribed

    def step(self, bodies: Bodies, localization: Localization | None, now_s: float) -> None:
        """Publish the velocity, plan and feedback that are due; None drives by the true pose."""
        # Gazebo's sensors start late; a goal waits for them.
        self._ready = self._ready or bodies.is_current(self._robot, now_s)
        if not self._ready:
            return
        self._chassis.bodies = bodies
        self._chassis.localization = localization
        self._now_s = now_s
        if self._driving.due(now_s):
            if (velocity := self._server.step(now_s)) is not None:
                self._command(velocity)
            self._publish_plan(now_s)
        # Nav2 ticks its tree in wall-clock time.
        if self._model.goal is not None and self._feedback.due(time.monotonic()):
            self._server.publish_feedback(self._chassis.estimate())

    def _publish_plan(self, now_s: float) -> None:
        """Publish the route of the trip when it is due, and an empty one when the trip ends."""
        trip = self._chassis.trip
        if trip is None:
            return
        if self._model.goal is None or self._model.following:
            self._chassis.trip = None
            route = []
        elif self._planning.due(now_s) and self._plans.get_subscription_count():
            x_m, y_m, _ = self._chassis.estimate()
            route = trip.route((x_m, y_m))
        else:
            return
        self._plans.publish(messages.plan(messages.stamp(now_s), self._frame, route))

    def _command(self, velocity: Velocity) -> None:
        command = TwistStamped()
        command.header.stamp = messages.stamp(self._now_s)
        command.twist.linear.x, command.twist.angular.z = velocity
        self._wheels.publish(command if self._stamped else command.twist)
