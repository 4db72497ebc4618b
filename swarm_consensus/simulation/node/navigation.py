"""
Nav2-compatible `navigate_to_pose` action for simulated robots.

Goals are accepted and finished in the executor, and the robots are driven in the simulation thread.
Commands go through each robot's velocity topic, so any node between a navigator and the wheels also
applies here.
"""

from __future__ import annotations

from collections.abc import Mapping
import math
from typing import Any, Protocol

from geometry_msgs.msg import Twist
from nav2_msgs.action import NavigateToPose
import numpy as np
from numpy.typing import NDArray
from rclpy.action import ActionServer, CancelResponse, GoalResponse
from rclpy.node import Node

from swarm_consensus.simulation.embedded.arena import Arena, Place, Pose
from swarm_consensus.simulation.node import messages
from swarm_consensus.simulation.node.pilot import Map
from swarm_consensus.simulation.node.trip import Trip
from swarm_consensus.simulation.node.world import Timer

DRIVE_HZ, FEEDBACK_HZ = 10.0, 1.0
# NavigateToPose.Result.UNKNOWN, which Jazzy does not define.
UNKNOWN = 9000


class Bodies(Protocol):
    """Interface that the navigator requires of a simulator."""

    def has_pose(self, robot: str, now_s: float) -> bool:
        """Return whether the robot's pose is up to date."""

    def is_current(self, robot: str, now_s: float) -> bool:
        """Return whether the robot's pose and scan are up to date."""

    def pose(self, robot: str) -> Pose:
        """Return the true pose."""

    def scan(self, robot: str) -> NDArray[np.float64]:
        """Return the lidar's ranges, in the form of `Physics.scan`."""


class _Goal:
    """
    A robot's navigation goal.

    :ivar trip: the planned trip; None until the simulation thread has processed the goal.
    """

    def __init__(self, handle: Any) -> None:
        self.handle = handle
        self.trip: Trip | None = None
        self.cancelled = False


class Navigation:
    """
    The navigators of all robots.

    :param frame: required frame of the goals; '' accepts any frame.
    :param namespaces: absolute namespace of each robot.
    :param wheels: velocity publisher of each robot.
    :param plans: publisher of each robot's route.
    """

    def __init__(
        self,
        node: Node,
        arena: Arena,
        frame: str,
        namespaces: Mapping[str, str],
        wheels: Mapping[str, Any],
        plans: Mapping[str, Any],
    ) -> None:
        self._node = node
        self._ways = Map(arena)
        self._frame = frame
        self._wheels = wheels
        self._plans = plans
        self._goals: dict[str, _Goal] = {}
        self._driving, self._telling = Timer(DRIVE_HZ), Timer(FEEDBACK_HZ)
        self._servers = [self._server(robot, space) for robot, space in namespaces.items()]

    def destroy(self) -> None:
        """Destroy the servers."""
        self._goals.clear()
        while self._servers:
            self._servers.pop().destroy()

    def replan(self) -> None:
        """Restart all trips, after time and poses have jumped."""
        for goal in self._goals.values():
            goal.trip = None

    def brake(self, robot: str) -> bool:
        """Publish a zero velocity and return whether it had a subscriber."""
        subscribed = bool(self._wheels[robot].get_subscription_count())
        self._wheels[robot].publish(Twist())
        return subscribed

    # -- in the executor --------------------------------------------------------------------------

    def _server(self, robot: str, namespace: str) -> ActionServer:
        def take(request: NavigateToPose.Goal) -> GoalResponse:
            place = request.pose.pose.position
            well = math.isfinite(place.x) and math.isfinite(place.y)
            return GoalResponse.ACCEPT if well else GoalResponse.REJECT

        def accepted(handle: Any) -> None:
            # Call `execute` only once the goal has ended, so that no thread blocks meanwhile.
            before = self._goals.get(robot)
            self._goals[robot] = _Goal(handle)
            if before is not None:
                self._end(before, 'preempted by another goal')

        def cancel(handle: Any) -> CancelResponse:
            goal = self._goals.get(robot)
            if goal is not None and goal.handle.goal_id == handle.goal_id:
                goal.cancelled = True
            return CancelResponse.ACCEPT

        return ActionServer(
            self._node,
            NavigateToPose,
            f'{namespace}/navigate_to_pose',
            lambda handle: NavigateToPose.Result(),
            goal_callback=take,
            handle_accepted_callback=accepted,
            cancel_callback=cancel,
        )

    def _end(self, goal: _Goal, problem: str) -> None:
        """Report the result of a goal; an empty `problem` means success."""

        def finish(handle: Any) -> NavigateToPose.Result:
            if handle.is_cancel_requested:
                handle.canceled()
            elif problem:
                handle.abort()
            else:
                handle.succeed()
            return NavigateToPose.Result(error_code=UNKNOWN if problem else 0, error_msg=problem)

        goal.handle.execute(finish)

    # -- in the simulation thread ------------------------------------------------------------------

    def step(self, bodies: Bodies, now_s: float) -> None:
        """Run one control step for each robot that has a goal."""
        if not self._driving.due(now_s):
            return
        telling = self._telling.due(now_s)
        for robot, goal in tuple(self._goals.items()):
            speed, turn, problem = self._drive(bodies, robot, goal, now_s)
            command = Twist()
            command.linear.x, command.angular.z = speed, turn
            self._wheels[robot].publish(command)
            executor = self._node.executor
            if problem is not None and executor is not None:
                # `_ended` ignores the goal if a newer one has just preempted it.
                executor.create_task(self._ended, robot, goal, problem)
                self._publish_plan(robot, [], now_s)
            elif telling and goal.trip is not None:
                feedback = NavigateToPose.Feedback(distance_remaining=float(goal.trip.left_m))
                feedback.current_pose.header.frame_id = self._frame
                at = feedback.current_pose.pose.position
                at.x, at.y, _ = bodies.pose(robot)
                goal.handle.publish_feedback(feedback)
                if self._plans[robot].get_subscription_count():
                    self._publish_plan(robot, goal.trip.route((at.x, at.y)), now_s)

    def _publish_plan(self, robot: str, places: list[Place], now_s: float) -> None:
        self._plans[robot].publish(messages.plan(messages.stamp(now_s), self._frame, places))

    def _drive(
        self, bodies: Bodies, robot: str, goal: _Goal, now_s: float
    ) -> tuple[float, float, str | None]:
        """Return the speed, the turn rate and the outcome (None while the goal is active)."""
        if goal.cancelled:
            return 0.0, 0.0, 'cancelled'
        if not bodies.is_current(robot, now_s):
            return 0.0, 0.0, None
        if goal.trip is None:
            pose = goal.handle.request.pose
            frame = pose.header.frame_id.lstrip('/')
            if self._frame and frame != self._frame:
                return 0.0, 0.0, f"the goal is in the frame '{frame}', not in '{self._frame}'"
            turned = pose.pose.orientation
            yaw = 2.0 * math.atan2(turned.z, turned.w)
            goal.trip = Trip(self._ways, (pose.pose.position.x, pose.pose.position.y, yaw), now_s)
        trip = goal.trip
        if trip.outcome is None:
            return *trip.drive(bodies.pose(robot), bodies.scan(robot), now_s), trip.outcome
        return 0.0, 0.0, trip.outcome

    def _ended(self, robot: str, goal: _Goal, problem: str) -> None:
        if self._goals.get(robot) is goal:
            del self._goals[robot]
            self._end(goal, problem)
