"""
route_driver: drives its robot on the routes of the log, with Nav2's action `follow_path`.

It offers the action `navigate_on_route` (nav2_msgs/action/NavigateToPose), and takes goals
from RViz on `route_goal_pose`. It reports the robot's pose, and parks the robot when it is idle.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
import math
import random
import sys
import time
from typing import Any

from geometry_msgs.msg import PoseStamped
from nav2_msgs.action import NavigateToPose
from rclpy.callback_groups import CallbackGroup, MutuallyExclusiveCallbackGroup
from rclpy.clock import Clock, ClockType
from rclpy.duration import Duration
from std_msgs.msg import Float64
from std_srvs.srv import Trigger

from swarm_consensus import msg
from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.ros.executor import node_main
from swarm_consensus.core.ros.managed import ManagedNode, StartError
from swarm_consensus.core.ros.parameters import NodeParameters
from swarm_consensus.core.ros.simulated_time import SimulatedClock
from swarm_consensus.features.fleet.charging.protocol.dock import dock_areas
from swarm_consensus.features.fleet.driving.node.input_monitor import InputMonitor
from swarm_consensus.features.fleet.driving.node.localization import RobotLocator
from swarm_consensus.features.fleet.driving.node.navigator import LATCHED, stamped_pose
from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd
from swarm_consensus.features.fleet.driving.protocol.motion import RobotLocation
from swarm_consensus.features.fleet.driving.protocol.nav2_codes import Nav2Code
from swarm_consensus.features.fleet.driving.protocol.nav2_driver import (
    WORKER_GOAL,
    WORKER_GOAL_ANY_YAW,
)
from swarm_consensus.features.fleet.routes import wire
from swarm_consensus.features.fleet.routes.driver_node.covariance import PoseCovariance
from swarm_consensus.features.fleet.routes.driver_node.follower import PathFollower
from swarm_consensus.features.fleet.routes.driver_node.goals import ClientGoals, GoalEnded
from swarm_consensus.features.fleet.routes.driver_node.health import DriverHealth
from swarm_consensus.features.fleet.routes.driver_node.lidar import Lidar
from swarm_consensus.features.fleet.routes.driver_node.publishers import DriverPublishers
from swarm_consensus.features.fleet.routes.driver_node.server import RouteActionServer
from swarm_consensus.features.fleet.routes.driver_node.settings import ROUTE_DRIVER_PARAMETERS
from swarm_consensus.features.fleet.routes.driving.driver import RouteDriver
from swarm_consensus.features.fleet.routes.driving.scan import ObstacleFinder
from swarm_consensus.features.fleet.routes.manifest import ROUTE_DRIVER
from swarm_consensus.features.fleet.routes.messages import PlaceDemand
from swarm_consensus.features.fleet.routes.nav2_check.sections import DrivingSettings
from swarm_consensus.features.fleet.routes.protocol.agent_position import dock_lines
from swarm_consensus.features.fleet.site.graph.lanes import PLAIN_LANE
from swarm_consensus.features.fleet.site.settings import SiteSettings

# The period of the driver's steps.
STEP_S = 0.1
# The period of the requests for the state of Nav2's controller, and of the check of its inputs.
POLL_S = 0.5
# While simulated time is slow or paused, the driver steps at least at this interval.
STEP_MAX_S = 0.5
# Maximum wait at shutdown for the controller to end its goal.
LEAVE_S = 3.0
# The worker repeats its pose at a dock twice a second. It counts as withdrawn after this long.
WORKER_POSE_NS = 3 * SECOND
# The feedback's `number_of_recoveries` is an int16.
RECOVERIES_MAX = 2**15 - 1


class RouteDriverNode(ManagedNode):
    """The lifecycle node; docs/routes.md describes it. `arguments` are those of rclpy's node."""

    def __init__(self, **arguments: Any) -> None:
        super().__init__(ROUTE_DRIVER, **arguments)
        # The functions that destroy the ROS entities; empty unless the node is configured.
        self._entities: list[Callable[[], object]] = []
        self._settings = NodeParameters(self, frozen=lambda: bool(self._entities))
        self.autostart = bool(self._settings.declare(ROUTE_DRIVER_PARAMETERS)['autostart'])
        self._settings.warn_of_unknown()
        # When the newest goal began.
        self._begun_ns = 0
        # When the worker has last sent its pose at a dock.
        self._worker_pose_ns = 0

    def configure(self) -> None:
        values: Any = self._settings.values
        try:
            site = SiteSettings.from_values(values).loaded(robot=self._robot_name(values)).site
        except ValueError as error:
            raise StartError(str(error)) from None
        if site is None or not values['site_right_of_way']:
            raise StartError('route_driver needs site_map and site_right_of_way')
        self._site = site
        simulated = self.get_parameter('use_sim_time').value
        self._now_ns = SimulatedClock(self.get_clock()).now_ns if simulated else time.monotonic_ns
        group = MutuallyExclusiveCallbackGroup()
        self._outputs = DriverPublishers(self)
        self._entities.append(self._outputs.destroy)
        self._create_driver(group, values)
        self._create_inputs(group)
        self._create_timers(group, simulated)

    def _robot_name(self, values: Mapping[str, Any]) -> str:
        return str(values['robot'] or self.get_namespace().rpartition('/')[2])

    def _create_driver(self, group: CallbackGroup, values: Mapping[str, Any]) -> None:
        """Create the driver, its sources of poses and goals, and its client of Nav2."""
        # Only a worker undocks the robot, and reports sensors that then stay off.
        locations = self._site.locations if values['has_worker'] else ()
        docks = dock_areas(locations, values['site_dock_distance'])
        self._locator = RobotLocator(self, group, values, docks)
        self._entities.append(self._locator.destroy)
        self._inputs = InputMonitor(
            self,
            group,
            values,
            action=PathFollower.action,
            now_ns=self._now_ns,
            locator=self._locator,
        )
        self._entities.append(self._inputs.destroy)
        self._follower = PathFollower(self, group, self._now_ns, values)
        self._entities.append(self._follower.destroy)
        nav2 = self._follower.driver
        park_service = self.resolve_service_name('park')
        health = DriverHealth(
            self,
            group,
            values['robot'],
            floor=self._site.floor.as_nav2_reads_it(),
            available=lambda: nav2.available,
            driver=DrivingSettings.from_values(values, self._site.roadmap.shape),
            input_status=self._inputs.status,
            of_goals=lambda: self._goals.findings(self._now_ns(), park_service),
        )
        self._entities.append(health.destroy)
        # A random first number distinguishes this boot's goals from those that the runtime has.
        first = random.getrandbits(62) + 1
        lidar = Lidar(self, group, values['scan_topic'], self._now_ns, self._locator.to_map)
        self._entities.append(lidar.destroy)
        roadmap = self._site.roadmap
        obstacles = ObstacleFinder(roadmap.floor, roadmap.shape.half_width_m, lidar.scan)
        self._driver = RouteDriver(
            self._outputs.publish_request,
            self._follower,
            values['speed'],
            obstacles,
            number=first,
            roadmap=roadmap,
            docks=dock_lines(self._site.locations, values['site_dock_distance']),
        )
        self._follower.ended = self._driver.controller.ended
        self._goals = ClientGoals(self._driver, values['stay'], values['has_worker'])
        self._server = RouteActionServer(self, group, self._begin_goal)
        self._entities.append(self._server.destroy)

    def _create_inputs(self, group: CallbackGroup) -> None:
        """Create the subscriptions and the service `park`."""

        def subscribe(kind: type, topic: str, callback: Callable[[Any], None], qos: Any) -> None:
            subscription = self.create_subscription(
                kind, topic, callback, qos, callback_group=group
            )
            self._entities.append(partial(self.destroy_subscription, subscription))

        self._covariance = PoseCovariance(self, group)
        self._entities.append(self._covariance.destroy)
        subscribe(msg.FloorObstacle, 'obstacle_query', self._on_query, wire.QOS)
        subscribe(msg.HeldPath, 'held_path', self._on_path, wire.QOS)
        subscribe(msg.PlaceDemand, 'place_demand', self._on_demand, LATCHED)
        subscribe(msg.StopState, 'stop_state', self._on_stop, LATCHED)
        subscribe(Float64, 'keep_place', self._on_keep_place, LATCHED)
        subscribe(PoseStamped, 'odometry_pose', self._on_worker_pose, 1)
        park = self.create_service(Trigger, 'park', self._on_park, callback_group=group)
        self._entities.append(partial(self.destroy_service, park))

    def _create_timers(self, group: CallbackGroup, simulated: bool) -> None:
        # A timer on simulated time can stop for minutes: EventsExecutor calls it once for each
        # queued /clock message, and each call postpones the next by a period.
        steady = Clock(clock_type=ClockType.STEADY_TIME)
        # The last step on simulated time: the number of its period, and its steady time.
        self._stepped_period = 0
        self._stepped_s = 0.0
        if simulated:
            step_timer = self.create_timer(STEP_S / 4, self._step_if_due, group, steady)
        else:
            step_timer = self.create_timer(STEP_S, self._step, group, steady)
        poll_timer = self.create_timer(POLL_S, self._poll_nav2, group, steady)
        for timer in (step_timer, poll_timer):
            self._entities.append(partial(self.destroy_timer, timer))

    def activate(self) -> None:
        self._server.active = True

    def leave(self) -> Callable[[], bool]:
        if not self._entities:
            return lambda: True
        self.deactivate()
        end_s = time.monotonic() + LEAVE_S

        def has_left() -> bool:
            # The clients get their results first; then the controller's goals are cancelled.
            busy = self._server.open or self._follower.stop()
            return not busy or time.monotonic() > end_s

        return has_left

    def deactivate(self) -> None:
        self._goals.abort()
        self._driver.cancel()
        self._step()
        self._driver.controller.obey(PLAIN_LANE)
        self._server.active = False
        self._follower.stop()

    def release(self) -> None:
        while self._entities:
            self._entities.pop()()

    def _on_query(self, message: msg.FloorObstacle) -> None:
        try:
            self._driver.look_for(wire.query_of(message))
        except ValueError as error:
            text = f'invalid obstacle_query: {error}'
            self.get_logger().warning(text, throttle_duration_sec=10.0)

    def _on_path(self, message: msg.HeldPath) -> None:
        try:
            self._goals.receive(self._now_ns(), wire.path_of(message))
        except ValueError as error:
            self.get_logger().warning(f'invalid held_path: {error}', throttle_duration_sec=10.0)

    def _on_demand(self, message: msg.PlaceDemand) -> None:
        self._goals.demand = PlaceDemand(message.mission, tuple(message.waiting))

    def _on_stop(self, message: msg.StopState) -> None:
        self._goals.gate_held = message.held

    def _on_keep_place(self, message: Float64) -> None:
        if not math.isfinite(message.data):
            # An invalid value keeps the robot in place.
            self._goals.work_s = 0.0
        elif message.data < 0:
            self._goals.work_s = None
        else:
            self._goals.work_s = message.data

    def _on_worker_pose(self, message: PoseStamped) -> None:
        try:
            self._locator.odometry.presume(self._locator.on_map(message))
        except PerceptionError as error:
            self.get_logger().warning(f'invalid odometry_pose: {error}', throttle_duration_sec=10.0)
        else:
            self._worker_pose_ns = self._now_ns()

    def _on_park(self, request: Trigger.Request, response: Trigger.Response) -> Trigger.Response:
        response.success = self._goals.park()
        response.message = '' if response.success else 'the robot has a goal; cancel it first'
        return response

    def _begin_goal(self, goal: NavigateToPose.Goal, ended: GoalEnded) -> bool:
        """Start a goal. An invalid one is aborted, and the previous goal continues."""
        try:
            x, y, yaw = self._locator.on_map(goal.pose)
        except PerceptionError as error:
            ended(CallEnd.ABORTED, Nav2Code.NAVIGATE_TF_ERROR, str(error))
            return False
        if not self._site.floor.contains((x, y)):
            text = f'the goal {x:g}, {y:g} is outside the map'
            ended(CallEnd.ABORTED, Nav2Code.PLAN_GOAL_OUTSIDE_MAP, text)
            return False
        self._begun_ns = self._now_ns()
        stays = goal.behavior_tree not in (WORKER_GOAL, WORKER_GOAL_ANY_YAW)
        any_yaw = goal.behavior_tree == WORKER_GOAL_ANY_YAW
        self._goals.begin(
            self._begun_ns, (x, y, 0.0), yaw, stays=stays, on_end=ended, any_yaw=any_yaw
        )
        return True

    def _poll_nav2(self) -> None:
        self._follower.look()
        self._inputs.poll(navigator_available=self._follower.driver.available)

    def _step_if_due(self) -> None:
        """Step on simulated time, and also while the simulation is slow or paused."""
        period = self._now_ns() // round(STEP_S * SECOND)
        now_s = time.monotonic()
        if period != self._stepped_period or now_s - self._stepped_s >= STEP_MAX_S:
            self._stepped_period = period
            self._stepped_s = now_s
            self._step()

    def _step(self) -> None:
        if not self._server.active:
            return
        now_ns = self._now_ns()
        if now_ns - self._worker_pose_ns > WORKER_POSE_NS:
            self._locator.odometry.presume(None)
        located = self._locator.find()
        deviation_m = self._covariance.deviation_m + self._locator.odometry.drift_m
        if deviation_m == math.inf:
            located = 'the covariance of the pose is not finite'
        self._driver.input_refusal = self._inputs.refusal
        controller = self._driver.controller
        controller.available = self._follower.ready()
        controller.taken_over = controller.available and self._follower.driver.taken_over
        if (handle := self._server.handle) is not None:
            if handle.is_cancel_requested:
                self._driver.cancel()
            elif not isinstance(located, str):
                handle.publish_feedback(self._feedback(now_ns, located))
        self._goals.step(now_ns, located, deviation_m, self._locator.age_ns / SECOND)
        self._outputs.publish_status(self._goals.status(now_ns))

    def _feedback(self, now_ns: int, at: RobotLocation) -> NavigateToPose.Feedback:
        values: Any = self._settings.values
        pose = stamped_pose(values['map_frame'], (at.x_m, at.y_m, 0.0), at.yaw)
        pose.header.stamp = self.get_clock().now().to_msg()
        left_m = self._goals.remaining_m(at)
        return NavigateToPose.Feedback(
            current_pose=pose,
            navigation_time=Duration(nanoseconds=now_ns - self._begun_ns).to_msg(),
            estimated_time_remaining=Duration(seconds=left_m / values['speed']).to_msg(),
            number_of_recoveries=min(self._driver.recoveries, RECOVERIES_MAX),
            distance_remaining=left_m,
        )


def main(arguments: Sequence[str] | None = None) -> int:
    """Run route_driver and return the exit code."""
    return node_main(RouteDriverNode, ROUTE_DRIVER, __doc__, ROUTE_DRIVER_PARAMETERS, arguments)


if __name__ == '__main__':
    sys.exit(main())
