"""
Drives a robot to its goals through the routes in the log.

The driver sends the goal and the pose to the runtime, which answers with the path that the robot
holds. The robot drives only on that path, and only while its pose is known and `_may_drive` holds.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from itertools import pairwise
import math

from swarm_consensus.core.base.geometry.types import Point, Point3, Pose
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd, EndCallback
from swarm_consensus.features.fleet.driving.protocol.motion import RobotLocation
from swarm_consensus.features.fleet.driving.protocol.nav2_codes import Nav2Code
from swarm_consensus.features.fleet.driving.protocol.refusal import TaskRefusal
from swarm_consensus.features.fleet.routes.driving.controller import ControllerPort, PathController
from swarm_consensus.features.fleet.routes.driving.drives import DriveLifecycle
from swarm_consensus.features.fleet.routes.driving.lookout import CorrectedPosition, Lookout
from swarm_consensus.features.fleet.routes.driving.progress import StallCounter
from swarm_consensus.features.fleet.routes.driving.requests import (
    ConfirmationSender,
    GoalSender,
    PoseSender,
)
from swarm_consensus.features.fleet.routes.driving.scan import ObstacleFinder, PathView
from swarm_consensus.features.fleet.routes.messages import (
    DriverRequest,
    HeldPath,
    ObstacleQuery,
    RoutePose,
)
from swarm_consensus.features.fleet.routes.protocol.agent_position import DockLine
from swarm_consensus.features.fleet.routes.protocol.phase import RoutePhase
from swarm_consensus.features.fleet.site.graph.roadmap import Roadmap

# A robot that does not move for this long reports the passage as blocked.
BLOCKED_NS = 8 * SECOND
# After this time without progress, the driver clears the costmap or sidesteps a wall.
REMEDY_NS = 3 * SECOND // 2
# After this many stalls, without an obstacle or a drive between them, the robot is at fault.
STALLS_MAX = 3
# A held path ends at the goal if its last point is this near.
AT_GOAL_M = 0.01
# A speed limit applies this long before the robot would reach it at full speed.
BRAKE_S = 2.0
# A blocked passage can cause these codes of `follow_path`. Any other is a fault of the robot.
BLOCKED_CODES = (
    Nav2Code.NONE,
    Nav2Code.FOLLOW_PATIENCE_EXCEEDED,
    Nav2Code.FOLLOW_FAILED_TO_MAKE_PROGRESS,
)
MISSING = "no server for the action 'follow_path': is Nav2 running, in this namespace?"
STANDS = 'the robot does not move'
# MPPI reports no obstacle, so only a scan tells one from a fault of the robot.
STANDS_UNSEEN = f'{STANDS}, or an obstacle is in its way; a laser scan on `scan` would tell'


class RouteDriver:
    """
    Implements `RobotDriver`. It also drives without a goal, to park and to make way.

    :param put: passes a request to the robot's runtime.
    :param speed: the robot's speed in m/s.
    :param obstacles: examines the robot's laser scan.
    :param number: of the first goal; it must differ from those of an earlier driver.
    :param pose_ns: the longest interval between two poses.
    :param docks: an occupied robot that is on one of these lines holds all of it.
    :ivar held: the runtime's newest output; set by the caller.
    :ivar stopped: whether a stop or the gate holds the robot; set by the caller.
    :ivar input_refusal: why the inputs of Nav2 do not allow a drive; set by the caller.
    :ivar waiting: whether the robot may not drive, or waits for an obstacle to leave.
    :ivar recoveries: how often the way of this drive was blocked.
    """

    def __init__(
        self,
        put: Callable[[DriverRequest], None],
        port: ControllerPort,
        speed: float,
        obstacles: ObstacleFinder,
        *,
        number: int = 1,
        pose_ns: int = 0,
        roadmap: Roadmap | None = None,
        docks: tuple[DockLine, ...] = (),
    ) -> None:
        self.controller = PathController(port, speed, self._may_turn)
        self._roadmap = roadmap
        self._speed_mps = speed
        self.held = HeldPath()
        self.stopped = False
        self.input_refusal: TaskRefusal | None = None
        self.waiting = False
        self.recoveries = 0
        # The attributes of `RobotDriver`. Each step copies the last two from the controller.
        self.recovered_ns = 0
        self.waited_ns = 0
        self.taken_over = False
        self.available = True

        self.drives = DriveLifecycle(GoalSender(put, speed, number), docks)
        self._confirmations = ConfirmationSender(put, self.controller)
        self._poses = PoseSender(put, pose_ns)
        self._lookout = Lookout(put, obstacles)
        self._stalls = StallCounter()
        # The controller's `moved_ns` at the last remedies.
        self._remedied_ns: int | None = None

    @property
    def has_goal(self) -> bool:
        """Whether a drive is active."""
        return self.drives.active is not None

    @property
    def goal(self) -> Point | None:
        """The place of the active drive."""
        return self.drives.goal if self.has_goal else None

    def refusal(self, now_ns: int, busy: bool) -> TaskRefusal | None:
        if not self.controller.available:
            return TaskRefusal('nav2_missing', MISSING)
        failure = self.controller.failure
        if failure is not None and failure.end is CallEnd.REJECTED:
            return TaskRefusal('nav2_inactive', 'Nav2 is inactive: it rejects goals')
        held = self.held
        if held.phase is None:
            reason = held.reason or 'it is starting'
        elif held.phase is RoutePhase.CONFLICT:
            reason = f'it holds the same floor as {", ".join(held.waits_for)}'
        elif held.phase is RoutePhase.MANUAL:
            reason = 'it is driven by hand'
        else:
            return self.input_refusal
        return TaskRefusal('no_right_of_way', f'it has no right of way: {reason}')

    def occupy(self, busy: bool, work_s: float) -> None:
        self.drives.set_busy(busy, work_s)

    def drive(
        self, now_ns: int, place: Point3, yaw: float, on_end: EndCallback, *, any_yaw: bool = False
    ) -> None:
        self.recoveries = 0
        self._stalls.reset()
        x_m, y_m, _ = place
        self.drives.begin_drive((x_m, y_m), None if any_yaw else yaw, on_end)

    def cancel(self) -> None:
        self.drives.request_cancel()

    def look_for(self, query: ObstacleQuery) -> None:
        """Answer a query of the runtime at the next step."""
        self._lookout.ask(query)

    def corrected(self, position: Point, deviation_m: float) -> CorrectedPosition:
        """Return what the runtime and the gate get for a position of the localization."""
        return self._lookout.corrected(position, deviation_m)

    def step(
        self, now_ns: int, at: RobotLocation | str, uncertainty_m: float = 0.0, age_s: float = 0.0
    ) -> None:
        """Advance; `at` is the pose, or why it is unknown. Call this at least at 10 Hz."""
        held = self.held
        self.available = self.controller.available
        self.taken_over = self.controller.taken_over
        self.drives.step(now_ns, held, self.taken_over)
        if isinstance(at, str):
            self.controller.stop(now_ns)
            self.waiting = False
            return
        self.controller.observe(now_ns, at.smooth)
        self._stalls.observe(at.smooth)
        lookout = self._lookout
        lookout.observe((at.x_m, at.y_m), uncertainty_m)
        self._try_remedies(now_ns)
        self.controller.offset = lookout.sidestep
        here, uncertainty_m = self.corrected((at.x_m, at.y_m), uncertainty_m)
        self.drives.keep_dock_line(here, held.leeway)
        blocked = False
        if self._follow_held_path(now_ns, here, at.yaw):
            blocked = self._handle_stall(now_ns)
        if self.waiting:
            self.waited_ns = now_ns
        pose = RoutePose(here, blocked=blocked, yaw=at.yaw, uncertainty=uncertainty_m, age=age_s)
        self._poses.update(now_ns, pose)
        self._confirmations.confirm_path(held)

    def _follow_held_path(self, now_ns: int, here: Point, yaw: float) -> bool:
        """Steer or stop the robot, set `waiting`, and return whether it has stalled."""
        held = self.held
        drive = self.drives.confirmed_drive(held)
        arrived = drive is not None and held.phase is RoutePhase.ARRIVED
        line = self._line_to_follow(arrived)
        has_way = bool(held.points) or (arrived and bool(line))
        self.waiting = self.stopped or held.stopped or not has_way
        if not line or not self._may_drive(now_ns):
            self.controller.stop(now_ns)
            return False

        self._obey_speed_limit(line, here)
        if held.points:
            self._lookout.look_ahead(now_ns, line)
        to_goal = drive is not None and (arrived or self.ends_at_goal(line))
        heading = drive.yaw if drive is not None and to_goal else None
        if self.controller.steer(now_ns, (*here, yaw), line, heading, to_goal=to_goal):
            self.controller.stop(now_ns)
            # At a charger, the robot waits until it also holds the line to the dock.
            if to_goal and held.phase is not RoutePhase.WAITING:
                self.drives.end_drive(CallEnd.SUCCEEDED)
            return False
        return self._has_stalled(now_ns)

    def _obey_speed_limit(self, line: Sequence[Point], here: Point) -> None:
        """Apply the lowest limit of the present step, and of those for which it must brake now."""
        lanes = None if self._roadmap is None else self._roadmap.lanes
        if lanes is None or len(line) < 2:
            return
        present, *later = pairwise(line)
        near = [step for step in later if math.dist(here, step[0]) < BRAKE_S * self._speed_mps]
        rules = [lanes.rule(*step) for step in (present, *near)]
        self.controller.obey(min(rules, key=lambda rule: rule.limited_mps(self._speed_mps)))

    def _may_turn(self, pose: Pose, yaw: float) -> bool:
        roadmap = self._roadmap
        if roadmap is None or roadmap.outline is None:
            return True
        return roadmap.outline.may_turn(roadmap.floor.without_keepout, pose, yaw)

    def _may_drive(self, now_ns: int) -> bool:
        """Return whether a robot that holds a path may follow it."""
        if self.stopped or self.held.stopped:
            return False
        if self.taken_over or not self.available or self.input_refusal:
            return False
        return not self.drives.is_working(now_ns)

    def _line_to_follow(self, arrived: bool) -> Sequence[Point]:
        """Return the points to drive along; none if the robot must stand."""
        held = self.held
        if held.points:
            return held.points
        # The runtime counts a point as reached a little early, so the robot completes its approach.
        if arrived or (len(held.floor) == 1 and self.controller.approaches(held.floor[0])):
            return held.floor[-1:]
        return ()

    def ends_at_goal(self, line: Sequence[Point]) -> bool:
        """Return whether a path ends at the newest goal."""
        goal = self.drives.goal
        return goal is not None and math.dist(line[-1], goal) < AT_GOAL_M

    def _try_remedies(self, now_ns: int) -> None:
        """Help a robot that a wall or a stale costmap stops, once each time that it stands."""
        line = self.held.points
        moved_ns = self.controller.moved_ns
        if not line or now_ns - moved_ns <= REMEDY_NS or moved_ns == self._remedied_ns:
            return
        self._remedied_ns = moved_ns
        seen = self._lookout.on_path(line)
        if seen is None or not seen.is_blocked:
            # A stock costmap keeps a robot that has passed, if the rays behind it have no return.
            self.controller.clear_costmap()
        if seen and seen.obstacle is None and (seen.is_blocked or self._reports_obstacle()):
            self._lookout.choose_sidestep(line)

    def _reports_obstacle(self) -> bool:
        """Return whether the controller has failed because of something in its costmap."""
        failure = self.controller.failure
        return failure is not None and failure.code == Nav2Code.FOLLOW_PATIENCE_EXCEEDED

    def _has_stalled(self, now_ns: int) -> bool:
        """Return whether the robot has made no progress for BLOCKED_NS."""
        if self._reports_obstacle():
            self.waiting = True
        failure = self.controller.failure
        if failure is not None and failure.end is CallEnd.REJECTED:
            # Nav2 is inactive, which says nothing about the path.
            return False
        return now_ns - self.controller.moved_ns > BLOCKED_NS

    def _handle_stall(self, now_ns: int) -> bool:
        """
        Stop a stalled robot. End its drive if it is at fault, or report the obstacle in its way.

        :returns: whether the step ahead must be closed, since the obstacle's floor is unknown.
        """
        failure = self.controller.failure
        self.controller.stop(now_ns)
        code = Nav2Code.NONE if failure is None else failure.code
        if failure is not None and code not in BLOCKED_CODES:
            reason = f'follow_path fails: {failure.text} (error_code {code})'
            self.drives.end_drive(CallEnd.ROBOT_FAULT, reason, code)
            return False

        # Only a blocked step can be closed; a turn at the goal that fails ends the drive.
        line = self.held.points
        seen = self._lookout.on_path(line or self.held.floor)
        is_seen_blocked = seen is not None and seen.is_blocked
        if line and (is_seen_blocked or code == Nav2Code.FOLLOW_PATIENCE_EXCEEDED):
            self.waiting = True
            self._stalls.reset()
        else:
            self._stalls.add()
        if self._stalls.count >= STALLS_MAX:
            code = code or Nav2Code.FOLLOW_FAILED_TO_MAKE_PROGRESS
            self.drives.end_drive(CallEnd.ROBOT_FAULT, _fault_text(seen), code)
            return False

        controller_lost = failure is not None and failure.end is CallEnd.LOST
        if controller_lost or not line:
            return False
        self.recoveries += 1
        self.recovered_ns = now_ns
        if seen is not None and seen.obstacle is not None:
            self._lookout.report(seen.obstacle)
            return False
        return True


def _fault_text(seen: PathView | None) -> str:
    if seen is None:
        return STANDS_UNSEEN
    return f'{STANDS}; something is in its way at the goal' if seen.is_blocked else STANDS
