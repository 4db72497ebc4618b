"""
route_driver: drives its robot on the routes of the log, with Nav2's action `follow_path`.

It offers the action `navigate_on_route` (nav2_msgs/action/NavigateToPose), and takes goals
from RViz on `route_goal_pose`. It reports the robot's pose, and parks the robot when it is idle.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
import math
import random
import sys
import time
from typing import Any

from diagnostic_msgs.msg import DiagnosticStatus
from geometry_msgs.msg import PoseWithCovarianceStamped
from nav2_msgs.action import NavigateToPose
from rclpy.callback_groups import MutuallyExclusiveCallbackGroup
from rclpy.clock import Clock, ClockType
from rclpy.duration import Duration
from std_msgs.msg import Float64
from std_srvs.srv import Trigger

from swarm_consensus import msg
from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.ros.executor import program
from swarm_consensus.core.ros.managed import ManagedNode, StartError
from swarm_consensus.core.ros.parameters import NodeParameters
from swarm_consensus.core.ros.simulated_time import SimulatedClock
from swarm_consensus.core.ros.state_subscriptions import StateSubscriptions
from swarm_consensus.features.driving.node.goal_client import NEWEST
from swarm_consensus.features.driving.node.localization import RobotLocator
from swarm_consensus.features.driving.node.navigator import LATCHED, stamped_pose
from swarm_consensus.features.driving.protocol.calls import CallEnd
from swarm_consensus.features.driving.protocol.motion import RobotLocation
from swarm_consensus.features.driving.protocol.nav2_driver import WORKER_GOAL
from swarm_consensus.features.routes import wire
from swarm_consensus.features.routes.driver_node.follower import PathFollower
from swarm_consensus.features.routes.driver_node.goals import ClientGoals, GoalEnded
from swarm_consensus.features.routes.driver_node.health import DriverHealth
from swarm_consensus.features.routes.driver_node.server import RouteActionServer
from swarm_consensus.features.routes.driver_node.settings import ROUTE_DRIVER_PARAMETERS
from swarm_consensus.features.routes.driving.driver import RouteDriver
from swarm_consensus.features.routes.manifest import ROUTE_DRIVER
from swarm_consensus.features.routes.messages import RouteGoal, RoutePose
from swarm_consensus.features.site.settings import SiteSettings

STEP_S, LOOK_S = 0.1, 0.5
# Maximum wait at shutdown for the controller to end its goal.
LEAVE_S = 3.0
# Nav2's codes ComputePathToPose.GOAL_OUTSIDE_MAP and NavigateToPose.TF_ERROR.
GOAL_OUTSIDE_MAP, TF_ERROR = 204, 9002


class RouteDriverNode(ManagedNode):
    """The lifecycle node; docs/routes.md describes it. `arguments` are those of rclpy's node."""

    def __init__(self, **arguments: Any) -> None:
        super().__init__(ROUTE_DRIVER, **arguments)
        self._entities: list[Callable[[], object]] = []
        self._settings = NodeParameters(self, frozen=lambda: bool(self._entities))
        self.autostart = bool(self._settings.declare(ROUTE_DRIVER_PARAMETERS)['autostart'])
        self._settings.warn_of_unknown()
        self._uncertainty_m, self._begun_ns = 0.0, 0
        self._said: tuple[str, str] | None = None

    def configure(self) -> None:
        values: Any = self._settings.values
        try:
            site = SiteSettings.from_values(values).load()
        except ValueError as error:
            raise StartError(str(error)) from None
        if site is None or not values['site_right_of_way']:
            raise StartError('route_driver needs site_map and site_right_of_way')
        self._site, self._said = site, None
        simulated = self.get_parameter('use_sim_time').value
        self._now_ns = SimulatedClock(self.get_clock()).now_ns if simulated else time.monotonic_ns
        group, own = MutuallyExclusiveCallbackGroup(), self._entities.append
        self._locator = RobotLocator(self, group, values)
        own(self._locator.destroy)
        self._follower = PathFollower(self, group, self._now_ns, values)
        own(self._follower.destroy)
        nav2 = self._follower.driver
        own(DriverHealth(self, group, values['robot'], site.floor, lambda: nav2.available).destroy)
        # A random first number tells this boot's goals from those that the runtime still has.
        first = random.getrandbits(62) + 1
        self._driver = RouteDriver(self._put, self._follower, values['speed'], first)
        self._follower.ended = self._driver.controller.ended
        self._goals = ClientGoals(self._driver, values['stay'], values['has_worker'])
        self._server = RouteActionServer(self, group, self._begin)
        own(self._server.destroy)
        self._poses = self.create_publisher(msg.RoutePose, 'route_pose', wire.QOS)
        self._requests = self.create_publisher(msg.RouteGoal, 'route_goal', wire.QOS)
        self._status = self.create_publisher(DiagnosticStatus, 'drive_status', LATCHED)
        for publisher in (self._poses, self._requests, self._status):
            own(partial(self.destroy_publisher, publisher))
        localization = PoseWithCovarianceStamped, 'amcl_pose', self._on_covariance, NEWEST
        own(StateSubscriptions(self, *localization, group).destroy)
        for topic in (
            localization,
            (msg.HeldPath, 'held_path', self._on_path, wire.QOS),
            (msg.StopState, 'stop_state', self._on_stop, LATCHED),
            (Float64, 'keep_place', self._on_keep, LATCHED),
        ):
            subscription = self.create_subscription(*topic, callback_group=group)
            own(partial(self.destroy_subscription, subscription))
        park = self.create_service(Trigger, 'park', self._on_park, callback_group=group)
        own(partial(self.destroy_service, park))
        # A timer on simulated time can stop for minutes: EventsExecutor calls it once for each
        # queued /clock message, and each call postpones the next by a period.
        steady, self._stepped = Clock(clock_type=ClockType.STEADY_TIME), (0, 0.0)
        step = (STEP_S / 4, self._step_if_due) if simulated else (STEP_S, self._step)
        for timer in (
            self.create_timer(*step, group, steady),
            self.create_timer(LOOK_S, self._follower.look, group, steady),
        ):
            own(partial(self.destroy_timer, timer))

    def activate(self) -> None:
        self._server.active = True

    def leave(self) -> Callable[[], bool]:
        if not self._entities:
            return lambda: True
        self.deactivate()
        end_s = time.monotonic() + LEAVE_S
        return lambda: not (self._server.open or self._follower.stop()) or time.monotonic() > end_s

    def deactivate(self) -> None:
        self._goals.abort()
        self._driver.cancel()
        self._step()
        self._server.active = False
        self._follower.stop()

    def release(self) -> None:
        while self._entities:
            self._entities.pop()()

    def _on_covariance(self, message: PoseWithCovarianceStamped) -> None:
        xx, xy, yy = (float(message.pose.covariance[index]) for index in (0, 1, 7))
        # The standard deviation along the longer axis of the ellipse.
        variance = (xx + yy) / 2 + math.hypot((xx - yy) / 2, xy)
        self._uncertainty_m = math.sqrt(max(variance, 0.0)) if variance < math.inf else math.inf

    def _on_path(self, message: msg.HeldPath) -> None:
        try:
            self._goals.receive(self._now_ns(), wire.path_of(message))
        except ValueError as error:
            self.get_logger().warning(f'invalid held_path: {error}', throttle_duration_sec=10.0)

    def _on_stop(self, message: msg.StopState) -> None:
        self._goals.gate_held = message.held

    def _on_keep(self, message: Float64) -> None:
        self._goals.work_s = message.data if math.isfinite(message.data) else 0.0

    def _on_park(self, request: Trigger.Request, response: Trigger.Response) -> Trigger.Response:
        response.success = self._goals.park()
        response.message = '' if response.success else 'the robot has a goal; cancel it first'
        return response

    def _begin(self, goal: NavigateToPose.Goal, ended: GoalEnded) -> bool:
        """Start a goal. An invalid one is aborted, and the previous goal continues."""
        try:
            x, y, yaw = self._locator.on_map(goal.pose)
        except PerceptionError as error:
            ended(CallEnd.ABORTED, TF_ERROR, str(error))
            return False
        if not self._site.floor.contains((x, y)):
            ended(CallEnd.ABORTED, GOAL_OUTSIDE_MAP, f'the goal {x:g}, {y:g} is outside the map')
            return False
        self._begun_ns = self._now_ns()
        stays = goal.behavior_tree != WORKER_GOAL
        self._goals.begin(self._begun_ns, (x, y, 0.0), yaw, stays, ended)
        return True

    def _put(self, request: RoutePose | RouteGoal) -> None:
        if isinstance(request, RouteGoal):
            self._requests.publish(wire.goal_message(request))
        else:
            self._poses.publish(wire.pose_message(request))

    def _step_if_due(self) -> None:
        """Step on simulated time, and also while the simulation is slow or paused."""
        period, now_s = self._now_ns() // round(STEP_S * SECOND), time.monotonic()
        if period != self._stepped[0] or now_s - self._stepped[1] >= LOOK_S:
            self._stepped = period, now_s
            self._step()

    def _step(self) -> None:
        if not self._server.active:
            return
        now_ns, located, controller = self._now_ns(), self._locator.find(), self._driver.controller
        if self._uncertainty_m == math.inf:
            located = 'the covariance on amcl_pose is not finite'
        controller.available = self._follower.ready()
        controller.taken_over = controller.available and self._follower.driver.taken_over
        if (handle := self._server.handle) is not None:
            if handle.is_cancel_requested:
                self._driver.cancel()
            elif not isinstance(located, str):
                handle.publish_feedback(self._feedback(now_ns, located))
        self._goals.step(now_ns, located, self._uncertainty_m, self._locator.age_ns / SECOND)
        if (status := self._goals.status(now_ns)) != self._said:
            self._said = code, text = status
            self._status.publish(DiagnosticStatus(name=code, message=text))

    def _feedback(self, now_ns: int, at: RobotLocation) -> NavigateToPose.Feedback:
        values: Any = self._settings.values
        pose = stamped_pose(values['map_frame'], (at.x_m, at.y_m, 0.0), at.yaw)
        pose.header.stamp = self.get_clock().now().to_msg()
        left_m = self._goals.remaining_m(at)
        return NavigateToPose.Feedback(
            current_pose=pose,
            navigation_time=Duration(nanoseconds=now_ns - self._begun_ns).to_msg(),
            estimated_time_remaining=Duration(seconds=left_m / values['speed']).to_msg(),
            number_of_recoveries=min(self._driver.recoveries, 2**15 - 1),
            distance_remaining=left_m,
        )


def main(arguments: Sequence[str] | None = None) -> int:
    """Run route_driver and return the exit code."""
    return program(RouteDriverNode, ROUTE_DRIVER, __doc__, ROUTE_DRIVER_PARAMETERS, arguments)


if __name__ == '__main__':
    sys.exit(main())
