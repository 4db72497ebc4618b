"""
The behaviour of Nav2 1.4.2: `navigate_to_pose` with the stock tree, and `follow_path`. No ROS.

The nodes of the tree are generators: each yields one velocity per step and returns its error code.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Hashable, Iterator, Sequence
from enum import Enum, IntEnum, auto
from itertools import cycle
import math
from typing import Literal

from swarm_consensus.core.base.geometry.types import Point, Pose
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.driving.protocol.nav2_codes import Nav2Code
from swarm_consensus.simulation.nav2.course import Chassis, PlannedPath, Velocity, turn_rate
from swarm_consensus.simulation.nav2.given_path import TOLERATED_S, GivenPath
from swarm_consensus.simulation.nav2.planned_path import ControlledPath
from swarm_consensus.simulation.nav2.pursuit import PurePursuit

# Nav2's `error_msg` for each code.
TEXTS: dict[int, str] = {
    Nav2Code.FOLLOW_UNKNOWN: 'Failed to find checker name',
    Nav2Code.FOLLOW_INVALID_CONTROLLER: 'Failed to find controller name',
    Nav2Code.FOLLOW_INVALID_PATH: 'Resulting plan has 0 poses in it.',
    Nav2Code.FOLLOW_TF_ERROR: "Unable to transform robot pose into global plan's frame",
    Nav2Code.FOLLOW_PATIENCE_EXCEEDED: 'Controller patience exceeded',
    Nav2Code.FOLLOW_FAILED_TO_MAKE_PROGRESS: 'Failed to make progress',
    Nav2Code.FOLLOW_CONTROLLER_TIMED_OUT: 'Behavior Tree action client timed out waiting.',
    Nav2Code.PLAN_START_OUTSIDE_MAP: 'Start Coordinates was outside bounds',
    Nav2Code.PLAN_GOAL_OUTSIDE_MAP: 'Goal Coordinates was outside bounds',
    Nav2Code.PLAN_TIMEOUT: 'Behavior Tree action client timed out waiting.',
    Nav2Code.PLAN_NO_VALID_PATH: 'Failed to create plan with tolerance of: 0.500000',
}
# The tree tries to recover from these errors, in up to RETRIES rounds.
RECOVERABLE = (
    Nav2Code.FOLLOW_PATIENCE_EXCEEDED,
    Nav2Code.FOLLOW_FAILED_TO_MAKE_PROGRESS,
    Nav2Code.PLAN_NO_VALID_PATH,
)
RETRIES = 6
# The names of the plugins in the stock parameters.
CONTROLLER = 'FollowPath'
GOAL_CHECKER = 'general_goal_checker'
PROGRESS_CHECKER = 'progress_checker'
GOAL_TOLERANCE_M = 0.25
# The stock controller's top speed. Slower robots, such as the TurtleBot 4, keep it.
CONTROLLER_MPS = 0.5
REST: Velocity = (0.0, 0.0)
# The period of the planner, and the time that it needs to find no path.
PLAN_S = 1.0
FAILED_PLAN_S = 0.6
# The robot must move PROGRESS_M in ALLOWANCE_S; a recovery motion has the same time.
PROGRESS_M = 0.5
ALLOWANCE_S = 10.0
# A recovery motion that changes the pose by less, in m and rad, has not moved the robot.
STUCK_CHANGE = 0.05
# A goal fails after this time without a pose. The localization is stamped 1 s ahead.
TF_TIMEOUT_S = 1.2
# Zero velocities follow the end of a goal for this long.
ZEROS_S = 1.0

Server = Literal['controller_server', 'planner_server', 'bt_navigator', 'all']
_Behaviour = Generator[Velocity | None, None, Nav2Code]


@value
class _Recovery:
    """A recovery behaviour of the tree; `count` is what it adds to `number_of_recoveries`."""

    count: int
    velocity: Velocity
    duration_s: float


_RECOVERIES = (
    _Recovery(count=2, velocity=REST, duration_s=0.0),  # clear both costmaps
    _Recovery(count=1, velocity=(0.0, 1.0), duration_s=1.57),  # spin
    _Recovery(count=1, velocity=REST, duration_s=5.0),  # wait
    _Recovery(count=1, velocity=(-0.15, 0.0), duration_s=2.0),  # back up
)


@value
class _Outage:
    """What follows the death of a server; the times count from the kill."""

    # When the goal is aborted, and with which code. It is inf if the goal gets no result.
    abort_s: float
    code: Nav2Code
    # When the action vanishes.
    down_s: float


_OUTAGES: dict[Server, _Outage] = {
    'controller_server': _Outage(1.6, Nav2Code.FOLLOW_CONTROLLER_TIMED_OUT, down_s=4.0),
    'planner_server': _Outage(4.5, Nav2Code.PLAN_TIMEOUT, down_s=4.5),
    'bt_navigator': _Outage(math.inf, Nav2Code.NONE, down_s=20.0),
    'all': _Outage(math.inf, Nav2Code.NONE, down_s=20.0),
}


class Nav2State(Enum):
    """An INACTIVE action rejects goals. A DEAD one is still visible, but does not respond."""

    DOWN = auto()
    INACTIVE = auto()
    ACTIVE = auto()
    DEAD = auto()


class GoalEnd(IntEnum):
    """The terminal values of `action_msgs/GoalStatus`."""

    SUCCEEDED = 4
    CANCELED = 5
    ABORTED = 6


@value
class Nav2Result:
    """The result of a goal."""

    goal: Hashable
    status: GoalEnd
    code: int = 0
    text: str = ''


class _ProgressChecker:
    """Nav2's SimpleProgressChecker, for one run of the controller."""

    def __init__(self) -> None:
        # Where and when the robot last made progress.
        self._place: Point | None = None
        self._moved_s = 0.0

    def is_stuck(self, place: Point, now_s: float) -> bool:
        """Record a position, and return whether the robot has used up its allowance."""
        if self._place is None or math.dist(place, self._place) > PROGRESS_M:
            self._place = place
            self._moved_s = now_s
        return now_s - self._moved_s >= ALLOWANCE_S


class Nav2Model:
    """
    The Nav2 of one robot. It starts active; all times are seconds on one clock.

    :param reached_m: the goal tolerance, with `reached_rad`.
    :param speed_mps: the top speed of `follow_path`, to which the velocity smoother limits it.
    :param controller: the controller of `follow_path`.
    :param newest_pose: returns the pose by the newest transform, which the goal checker uses. By
        default, that is the pose of the chassis.
    :ivar goal: id of the active goal.
    :ivar target: the pose of the newest `navigate_to_pose` goal.
    :ivar course: the path that the controller follows.
    """

    def __init__(
        self,
        chassis: Chassis,
        reached_m: float = GOAL_TOLERANCE_M,
        reached_rad: float = 0.25,
        speed_mps: float = 0.5,
        *,
        controller: type[GivenPath] = PurePursuit,
        newest_pose: Callable[[], Pose] | None = None,
    ) -> None:
        self.state = Nav2State.ACTIVE
        self.goal: Hashable | None = None
        self.course: PlannedPath | None = None
        self.recoveries = 0
        self._chassis = chassis
        self._reached_m = reached_m
        self._reached_rad = reached_rad
        self._top_mps = speed_mps
        self._speed_mps = speed_mps
        self._controller = controller
        self._newest_pose = newest_pose
        self._now_s = -math.inf
        self.target: Pose = (0.0, 0.0, 0.0)
        # The running behaviour, and when it last ran. It may outlive its goal; see `kill`.
        self._tree: _Behaviour | None = None
        self._driven_s = -math.inf
        # The last error from which the tree has recovered.
        self._survived = Nav2Code.NONE
        self._results: list[Nav2Result] = []
        # The server that was killed since the last start, and when.
        self._killed: Server | None = None
        self._killed_s = -math.inf
        # When a starting Nav2 becomes active; inf while it is paused.
        self._active_s = math.inf

    @property
    def left_m(self) -> float:
        """Return the remaining path length; 0 without a path."""
        return 0.0 if self.course is None else self.course.left_m

    @property
    def following(self) -> bool:
        """Return whether the active goal is one of `follow_path`."""
        return isinstance(self.course, GivenPath)

    def follow(
        self,
        goal: Hashable,
        poses: Sequence[Pose],
        now_s: float,
        controller_id: str = '',
        goal_checker_id: str = '',
        progress_checker_id: str = '',
    ) -> bool:
        """Return whether a `follow_path` goal is accepted. It replaces the active goal at once."""
        if self.state is not Nav2State.ACTIVE or self._killed == 'controller_server':
            return False
        # A replacement does not reset the progress check.
        tree = self._tree if self.following else self._follow()
        replaced = self.course
        self.end(GoalEnd.ABORTED)
        self._begin(goal, now_s)
        self._survived = Nav2Code.NONE
        knows_goal_checker = goal_checker_id in ('', GOAL_CHECKER)
        knows_progress_checker = progress_checker_id in ('', PROGRESS_CHECKER)
        if controller_id not in ('', CONTROLLER):
            self.end(GoalEnd.ABORTED, Nav2Code.FOLLOW_INVALID_CONTROLLER)
        elif not (knows_goal_checker and knows_progress_checker):
            self.end(GoalEnd.ABORTED, Nav2Code.FOLLOW_UNKNOWN)
        elif not poses:
            self.end(GoalEnd.ABORTED, Nav2Code.FOLLOW_INVALID_PATH, 'Path is empty.')
        else:
            self._tree = tree
            path = self._controller(poses, self._chassis.is_free, self._speed_mps)
            if isinstance(replaced, GivenPath):
                path.take_over(replaced)
            self.course = path
        return True

    def limit_speed(self, limit: float, *, percentage: bool) -> None:
        """Apply a `SpeedLimit` to `follow_path`; 0 ends it."""
        # A percentage refers to the controller's top speed, not to the smoother's.
        limit_mps = max(CONTROLLER_MPS, self._top_mps) * limit / 100 if percentage else limit
        self._speed_mps = min(limit_mps or math.inf, self._top_mps)
        if isinstance(self.course, GivenPath):
            self.course.speed_mps = self._speed_mps

    def send(self, goal: Hashable, target: Pose, now_s: float) -> bool:
        """Return whether a goal is accepted. It preempts the active one, but not yet its path."""
        if self.state is not Nav2State.ACTIVE:
            return False
        if self.following:
            self.end(GoalEnd.ABORTED)
        if self.goal is not None:
            self._results.append(Nav2Result(self.goal, GoalEnd.ABORTED))
        self._begin(goal, now_s)
        self.target = target
        if self.course is None:
            self._tree = self._navigate()
            self._survived = Nav2Code.NONE
        return True

    def _begin(self, goal: Hashable, now_s: float) -> None:
        self.goal = goal
        self.recoveries = 0
        self._now_s = now_s

    def restart_goal(self) -> None:
        """Restart the active goal, after the clock was reset."""
        if self.following:
            self._tree = self._follow()
        elif self.goal is not None:
            self._tree = self._navigate()
            self.course = None

    def cancel(self, goal: Hashable) -> None:
        """Cancel a goal. Its result has the code of the last error that it recovered from."""
        if goal == self.goal and (self.following or self.state is Nav2State.ACTIVE):
            self.end(GoalEnd.CANCELED, self._survived)

    def end(self, status: GoalEnd, code: int = 0, text: str = '') -> None:
        """End the active goal, if there is one."""
        if self.goal is not None:
            text = text or TEXTS.get(code, '')
            self._results.append(Nav2Result(self.goal, status, int(code), text))
        self.goal = None
        self.course = None
        self._tree = None

    def take_results(self) -> list[Nav2Result]:
        """Return the results since the last call."""
        results = self._results
        self._results = []
        return results

    def pause(self) -> None:
        """Deactivate the servers, which aborts the goal without a code."""
        self.end(GoalEnd.ABORTED)
        self.state = Nav2State.INACTIVE
        self._active_s = math.inf

    def resume(self) -> None:
        """Activate paused servers."""
        if self.state is Nav2State.INACTIVE:
            self.state = Nav2State.ACTIVE

    def shut_down(self) -> None:
        """End Nav2 as Ctrl-C does."""
        self.pause()
        self.state = Nav2State.DOWN

    def start(self, now_s: float, inactive_s: float = 3.0) -> None:
        """Start or restart Nav2; the action rejects goals at first."""
        self.pause()
        self._killed = None
        self._active_s = now_s + inactive_s

    def kill(self, server: Server, now_s: float) -> None:
        """Kill a process. Without bt_navigator, the controller drives the rest of its path."""
        self._killed = server
        self._killed_s = now_s
        # A goal gets no result if the server of its action dies.
        goal_server = 'controller_server' if self.following else 'bt_navigator'
        if server in (goal_server, 'all'):
            self.goal = None
        if server in ('bt_navigator', 'all'):
            self.state = Nav2State.DEAD
            if self.course is None:
                self._tree = None

    def step(self, now_s: float) -> Velocity | None:
        """Advance to a time, and return the velocity to publish, if any."""
        self._now_s = now_s
        if now_s >= self._active_s:
            self.resume()
        if self._killed is not None:
            self._apply_outage(_OUTAGES[self._killed])
            if self._killed in ('controller_server', 'all'):
                return None
        if self._tree is not None:
            self._driven_s = now_s
            try:
                return next(self._tree)
            except StopIteration as ended:
                code = ended.value
                self.end(GoalEnd.SUCCEEDED if code is Nav2Code.NONE else GoalEnd.ABORTED, code)
        return REST if 0.0 <= now_s - self._driven_s < ZEROS_S else None

    def _apply_outage(self, outage: _Outage) -> None:
        if self._now_s >= self._killed_s + outage.abort_s:
            self.end(GoalEnd.ABORTED, Nav2Code.NONE if self.following else outage.code)
        if self._now_s >= self._killed_s + outage.down_s:
            self.state = Nav2State.DOWN

    # -- follow_path -------------------------------------------------------------------------------

    def _follow(self) -> _Behaviour:
        """Follow the newest path, without recoveries."""
        progress = _ProgressChecker()
        # When the robot last had a pose, and when its way was last free.
        located_s = self._now_s
        free_s = self._now_s
        # The paths whose end the goal checker and the controller have seen the robot reach. They
        # look up different transforms, so the robot can stand before the end without a result.
        checked: GivenPath | None = None
        reached: GivenPath | None = None
        while isinstance(path := self.course, GivenPath):
            now_s = self._now_s
            pose = self._chassis.pose(now_s)
            if pose is None:
                if now_s - located_s > TF_TIMEOUT_S:
                    return Nav2Code.FOLLOW_TF_ERROR
                yield REST
                continue
            located_s = now_s
            x_m, y_m, yaw = pose
            here = x_m, y_m
            if progress.is_stuck(here, now_s):
                return Nav2Code.FOLLOW_FAILED_TO_MAKE_PROGRESS
            if not path.locate(here):
                return Nav2Code.FOLLOW_INVALID_PATH
            # Only the last pose counts, not the path before it.
            newest_x_m, newest_y_m, newest_yaw = self._newest_pose() if self._newest_pose else pose
            if math.dist((newest_x_m, newest_y_m), path.end) <= self._reached_m:
                checked = path
            off_rad = math.remainder(path.yaw - newest_yaw, math.tau)
            if checked is path and abs(off_rad) <= self._reached_rad:
                break
            if not path.checks_goal:
                reached = checked
            elif math.dist(here, path.end) <= self._reached_m:
                reached = path
            velocity: Velocity | None
            if reached is path:
                velocity = path.turn(math.remainder(path.yaw - yaw, math.tau), now_s)
            else:
                velocity = path.steer(pose, now_s)
            if velocity is not None:
                free_s = now_s
                yield velocity if self._chassis.has_scan(now_s) else REST
            elif now_s - free_s > TOLERATED_S:
                return Nav2Code.FOLLOW_PATIENCE_EXCEEDED
            else:
                yield REST
        return Nav2Code.NONE

    # -- navigate_to_pose --------------------------------------------------------------------------

    def _navigate(self) -> _Behaviour:
        """
        Drive, and recover from errors.

        A round has two attempts. After the first, the tree clears one costmap; after the second,
        it runs the next recovery behaviour. The last round has no such behaviour.
        """
        recoveries = cycle(_RECOVERIES)
        attempts = 2 * (RETRIES + 1)
        for attempt in range(1, attempts + 1):
            code = yield from self._drive()
            self.course = None
            if code not in RECOVERABLE or attempt == attempts or self.goal is None:
                break
            self._survived = code
            if code is Nav2Code.PLAN_NO_VALID_PATH:
                yield from self._command(REST, FAILED_PLAN_S)
            if attempt % 2 == 1:
                self.recoveries += 1
            else:
                yield from self._recover(recoveries, code)
        return code

    def _recover(
        self, recoveries: Iterator[_Recovery], code: Nav2Code
    ) -> Generator[Velocity, None, None]:
        """Run the next recovery behaviours until one succeeds."""
        for recovery in recoveries:
            self.recoveries += recovery.count
            before = self._chassis.pose(self._now_s)
            yield from self._command(recovery.velocity, recovery.duration_s)
            after = self._chassis.pose(self._now_s)
            stuck = before is None or after is None or math.dist(before, after) < STUCK_CHANGE
            if recovery.velocity == REST or code is Nav2Code.PLAN_NO_VALID_PATH or not stuck:
                return
            # The motion times out, and the next recovery follows at once.
            yield from self._command(recovery.velocity, ALLOWANCE_S - recovery.duration_s)

    def _command(self, velocity: Velocity, duration_s: float) -> Generator[Velocity, None, None]:
        until_s = self._now_s + duration_s
        while self._now_s < until_s:
            yield velocity if self._chassis.has_scan(self._now_s) else REST

    def _drive(self) -> _Behaviour:
        """Plan once a second and follow the newest path."""
        progress = _ProgressChecker()
        located_s = self._now_s
        plan_due_s = self._now_s
        # The heading of the goal for which the path was planned.
        heading = 0.0
        # Whether the robot has reached the end of the path; from then on it only turns.
        reached = False
        while True:
            now_s = self._now_s
            pose = self._chassis.pose(now_s)
            if pose is None:
                if now_s - located_s > TF_TIMEOUT_S:
                    return Nav2Code.FOLLOW_TF_ERROR
                yield REST
                continue
            located_s = now_s
            if now_s >= plan_due_s and self._killed is None:
                previous = self.course
                code = self._plan(pose)
                if code is not Nav2Code.NONE:
                    return code
                reached = reached and _same_end(previous, self.course)
                plan_due_s = now_s + PLAN_S
                _, _, heading = self.target
            if self.course is None:
                yield None
                continue
            x_m, y_m, yaw = pose
            here = x_m, y_m
            if progress.is_stuck(here, now_s):
                return Nav2Code.FOLLOW_FAILED_TO_MAKE_PROGRESS
            # The end of the path counts, even if it belongs to a preempted goal.
            reached = reached or math.dist(here, self.course.end) <= self._reached_m
            off_rad = math.remainder(heading - yaw, math.tau)
            if reached and abs(off_rad) <= self._reached_rad:
                return Nav2Code.NONE
            if not self._chassis.has_scan(now_s):
                yield REST
            elif reached and isinstance(self.course, ControlledPath):
                yield self.course.controller.turn(off_rad, now_s)
            elif reached:
                yield 0.0, turn_rate(off_rad)
            elif (velocity := self.course.steer(pose, now_s)) is not None:
                yield velocity
            else:
                return Nav2Code.FOLLOW_PATIENCE_EXCEEDED

    def _plan(self, pose: Pose) -> Nav2Code:
        """Replace `course` with a path to the target, and return the planner's code."""
        x_m, y_m, _ = pose
        if not self._chassis.on_map((x_m, y_m)):
            return Nav2Code.PLAN_START_OUTSIDE_MAP
        target_x_m, target_y_m, _ = self.target
        if not self._chassis.on_map((target_x_m, target_y_m)):
            return Nav2Code.PLAN_GOAL_OUTSIDE_MAP
        replaced = self.course
        self.course = self._chassis.plan(pose, self.target, self._now_s)
        if isinstance(replaced, ControlledPath) and isinstance(self.course, ControlledPath):
            self.course.controller.take_over(replaced.controller)
        return Nav2Code.PLAN_NO_VALID_PATH if self.course is None else Nav2Code.NONE


def _same_end(path: PlannedPath | None, other: PlannedPath | None) -> bool:
    return path is not None and other is not None and path.end == other.end
