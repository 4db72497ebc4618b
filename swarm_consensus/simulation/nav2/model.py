"""
The behaviour of Nav2 1.4.2: `navigate_to_pose` with the stock tree, and `follow_path`. No ROS.

The nodes of the tree are generators: each yields one velocity per step and returns its error code.
"""

from __future__ import annotations

from collections.abc import Generator, Hashable, Sequence
from enum import Enum, IntEnum
from itertools import cycle
import math
from typing import Literal

from swarm_consensus.core.base.values import value
from swarm_consensus.core.geometry.types import Pose
from swarm_consensus.simulation.nav2.course import Chassis, PlannedPath, Velocity, turn_rate
from swarm_consensus.simulation.nav2.pursuit import PurePursuit

UNKNOWN_CHECKER, UNKNOWN_CONTROLLER, INVALID_PATH = 100, 101, 103
TF_ERROR, BLOCKED, NO_PROGRESS, CONTROLLER_TIMEOUT = 102, 104, 105, 107
START_OUTSIDE, GOAL_OUTSIDE, PLANNER_TIMEOUT, NO_PATH = 203, 204, 207, 208
TEXTS = {
    UNKNOWN_CHECKER: 'Failed to find checker name',
    UNKNOWN_CONTROLLER: 'Failed to find controller name',
    INVALID_PATH: 'Resulting plan has 0 poses in it.',
    TF_ERROR: "Unable to transform robot pose into global plan's frame",
    BLOCKED: 'Controller patience exceeded',
    NO_PROGRESS: 'Failed to make progress',
    CONTROLLER_TIMEOUT: 'Behavior Tree action client timed out waiting.',
    START_OUTSIDE: 'Start Coordinates was outside bounds',
    GOAL_OUTSIDE: 'Goal Coordinates was outside bounds',
    PLANNER_TIMEOUT: 'Behavior Tree action client timed out waiting.',
    NO_PATH: 'Failed to create plan with tolerance of: 0.500000',
}
RECOVERABLE, RETRIES = (BLOCKED, NO_PROGRESS, NO_PATH), 6
REST: Velocity = (0.0, 0.0)
# Clear both costmaps, spin, wait, back up: the counted recoveries, velocity and duration of each.
RECOVERIES = ((2, REST, 0.0), (1, (0.0, 1.0), 1.57), (1, REST, 5.0), (1, (-0.15, 0.0), 2.0))
PLAN_S, FAILED_PLAN_S = 1.0, 0.6
# The robot must move this far in this time; a recovery motion has the same time.
PROGRESS_M, ALLOWANCE_S = 0.5, 10.0
# The localization is stamped 1 s ahead. Zeros follow the end of a goal for 1 s.
TF_TIMEOUT_S, ZEROS_S = 1.2, 1.0
# `follow_path` tolerates an obstacle for this long.
TOLERATED_S = 0.3
# For each killed server: the time until the goal ends, its code, and the time until the action
# vanishes.
Server = Literal['controller_server', 'planner_server', 'bt_navigator', 'all']
KILLED = {
    'controller_server': (1.6, CONTROLLER_TIMEOUT, 4.0),
    'planner_server': (4.5, PLANNER_TIMEOUT, 4.5),
    'bt_navigator': (math.inf, 0, 20.0),
    'all': (math.inf, 0, 20.0),
}
_Behaviour = Generator[Velocity | None, None, int]


class Nav2State(Enum):
    """An INACTIVE action rejects goals. A DEAD one is still visible, but does not respond."""

    DOWN, INACTIVE, ACTIVE, DEAD = range(4)


class GoalEnd(IntEnum):
    """The terminal values of `action_msgs/GoalStatus`."""

    SUCCEEDED, CANCELED, ABORTED = 4, 5, 6


@value
class Nav2Result:
    """The result of a goal."""

    goal: Hashable
    status: GoalEnd
    code: int = 0
    text: str = ''


class Nav2Model:
    """
    The Nav2 of one robot. It starts active; all times are seconds on one clock.

    :param reached_m: the goal tolerance, with `reached_rad`.
    :param speed_mps: the top speed of `follow_path`.
    :ivar goal: id of the active goal.
    :ivar course: the path that the controller follows.
    """

    def __init__(
        self,
        chassis: Chassis,
        reached_m: float = 0.25,
        reached_rad: float = 0.25,
        speed_mps: float = 0.5,
    ) -> None:
        self.state = Nav2State.ACTIVE
        self.goal: Hashable | None = None
        self.course: PlannedPath | None = None
        self.recoveries = 0
        self._chassis = chassis
        self._reached_m, self._reached_rad = reached_m, reached_rad
        self._speed_mps = speed_mps
        self._target: Pose = (0.0, 0.0, 0.0)
        self._tree: _Behaviour | None = None
        self._results: list[Nav2Result] = []
        self._survived = 0
        self._killed: Server | None = None
        self._now_s = self._killed_s = self._driven_s = -math.inf
        self._active_s = math.inf

    @property
    def left_m(self) -> float:
        """Return the remaining path length; 0 without a path."""
        return 0.0 if self.course is None else self.course.left_m

    @property
    def following(self) -> bool:
        """Return whether the active goal is one of `follow_path`."""
        return isinstance(self.course, PurePursuit)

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
        self.end(GoalEnd.ABORTED)
        self.goal, self._now_s, self._survived, self.recoveries = goal, now_s, 0, 0
        checkers = (
            goal_checker_id or 'general_goal_checker',
            progress_checker_id or 'progress_checker',
        )
        if controller_id not in ('', 'FollowPath'):
            self.end(GoalEnd.ABORTED, UNKNOWN_CONTROLLER)
        elif checkers != ('general_goal_checker', 'progress_checker'):
            self.end(GoalEnd.ABORTED, UNKNOWN_CHECKER)
        elif not poses:
            self.end(GoalEnd.ABORTED, INVALID_PATH, 'Path is empty.')
        else:
            self._tree = tree
            self.course = PurePursuit(poses, self._chassis.is_free, self._speed_mps)
        return True

    def send(self, goal: Hashable, target: Pose, now_s: float) -> bool:
        """Return whether a goal is accepted. It preempts the active one, but not yet its path."""
        if self.state is not Nav2State.ACTIVE:
            return False
        if self.following:
            self.end(GoalEnd.ABORTED)
        if self.goal is not None:
            self._results.append(Nav2Result(self.goal, GoalEnd.ABORTED))
        self.goal, self._target, self._now_s, self.recoveries = goal, target, now_s, 0
        if self.course is None:
            self._tree, self._survived = self._navigate(), 0
        return True

    def restart_goal(self) -> None:
        """Restart the active goal, after the clock was reset."""
        if self.following:
            self._tree = self._follow()
        elif self.goal is not None:
            self._tree, self.course = self._navigate(), None

    def cancel(self, goal: Hashable) -> None:
        """Cancel a goal. Its result has the code of the last error that it recovered from."""
        if goal == self.goal and (self.following or self.state is Nav2State.ACTIVE):
            self.end(GoalEnd.CANCELED, self._survived)

    def end(self, status: GoalEnd, code: int = 0, text: str = '') -> None:
        """End the active goal, if there is one."""
        if self.goal is not None:
            self._results.append(Nav2Result(self.goal, status, code, text or TEXTS.get(code, '')))
        self.goal = self._tree = self.course = None

    def take_results(self) -> list[Nav2Result]:
        """Return the results since the last call."""
        results, self._results = self._results, []
        return results

    def pause(self) -> None:
        """Deactivate the servers, which aborts the goal without a code."""
        self.end(GoalEnd.ABORTED)
        self.state, self._active_s = Nav2State.INACTIVE, math.inf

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
        self._killed, self._active_s = None, now_s + inactive_s

    def kill(self, server: Server, now_s: float) -> None:
        """Kill a process. Without bt_navigator, the controller drives the rest of its path."""
        self._killed, self._killed_s = server, now_s
        # A goal gets no result if the server of its action dies.
        if server in ('all', 'controller_server' if self.following else 'bt_navigator'):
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
            end_s, code, down_s = KILLED[self._killed]
            if now_s >= self._killed_s + end_s:
                self.end(GoalEnd.ABORTED, 0 if self.following else code)
            if now_s >= self._killed_s + down_s:
                self.state = Nav2State.DOWN
            if self._killed in ('controller_server', 'all'):
                return None
        if self._tree is not None:
            self._driven_s = now_s
            try:
                return next(self._tree)
            except StopIteration as ended:
                self.end(GoalEnd.ABORTED if ended.value else GoalEnd.SUCCEEDED, ended.value)
        return REST if 0.0 <= now_s - self._driven_s < ZEROS_S else None

    def _follow(self) -> _Behaviour:
        """Follow the newest path, without recoveries."""
        located_s = moved_s = free_s = self._now_s
        moved_to, reached = (math.inf, math.inf), None
        while isinstance(path := self.course, PurePursuit):
            now_s = self._now_s
            if (pose := self._chassis.pose(now_s)) is None:
                if now_s - located_s > TF_TIMEOUT_S:
                    return TF_ERROR
                yield REST
                continue
            here, located_s = pose[:2], now_s
            if math.dist(here, moved_to) > PROGRESS_M:
                moved_to, moved_s = here, now_s
            elif now_s - moved_s >= ALLOWANCE_S:
                return NO_PROGRESS
            if not path.locate(here):
                return INVALID_PATH
            # Only the last pose counts, not the path before it.
            if math.dist(here, path.end) <= self._reached_m:
                reached = path
            off = math.remainder(path.yaw - pose[2], math.tau)
            if reached is path and abs(off) <= self._reached_rad:
                break
            velocity = (0.0, turn_rate(off)) if reached is path else path.steer(pose, now_s)
            if velocity is not None:
                free_s = now_s
            elif now_s - free_s > TOLERATED_S:
                return BLOCKED
            yield velocity if velocity and self._chassis.has_scan(now_s) else REST
        return 0

    def _navigate(self) -> _Behaviour:
        """Drive, and recover from errors: each try clears one costmap and drives again."""
        recoveries = cycle(RECOVERIES)
        for attempt in range(2 * RETRIES + 2):
            code = yield from self._drive()
            self.course = None
            if code not in RECOVERABLE or attempt > 2 * RETRIES or self.goal is None:
                break
            self._survived = code
            if code == NO_PATH:
                yield from self._command(REST, FAILED_PLAN_S)
            if attempt % 2 == 0:
                self.recoveries += 1
                continue
            for count, velocity, duration_s in recoveries:
                self.recoveries += count
                before = self._chassis.pose(self._now_s)
                yield from self._command(velocity, duration_s)
                after = self._chassis.pose(self._now_s)
                stuck = before is None or after is None or math.dist(before, after) < 0.05
                if velocity == REST or code == NO_PATH or not stuck:
                    break
                # The motion times out, and the next recovery follows at once.
                yield from self._command(velocity, ALLOWANCE_S - duration_s)
        return code

    def _command(self, velocity: Velocity, duration_s: float) -> Generator[Velocity, None, None]:
        until_s = self._now_s + duration_s
        while self._now_s < until_s:
            yield velocity if self._chassis.has_scan(self._now_s) else REST

    def _drive(self) -> _Behaviour:
        """Plan once a second and follow the newest path."""
        plan_s = located_s = moved_s = self._now_s
        moved_to, yaw, there = (math.inf, math.inf), 0.0, False
        while True:
            now_s = self._now_s
            pose = self._chassis.pose(now_s)
            if pose is None:
                if now_s - located_s > TF_TIMEOUT_S:
                    return TF_ERROR
                yield REST
                continue
            here, located_s = pose[:2], now_s
            if now_s >= plan_s and self._killed is None:
                if not self._chassis.on_map(here):
                    return START_OUTSIDE
                if not self._chassis.on_map(self._target[:2]):
                    return GOAL_OUTSIDE
                old, self.course = self.course, self._chassis.plan(pose, self._target, now_s)
                if self.course is None:
                    return NO_PATH
                there = there and old is not None and old.end == self.course.end
                plan_s, yaw = now_s + PLAN_S, self._target[2]
            if self.course is None:
                yield None
                continue
            if math.dist(here, moved_to) > PROGRESS_M:
                moved_to, moved_s = here, now_s
            elif now_s - moved_s >= ALLOWANCE_S:
                return NO_PROGRESS
            # The end of the path counts, even if it belongs to a preempted goal.
            there = there or math.dist(here, self.course.end) <= self._reached_m
            off = math.remainder(yaw - pose[2], math.tau)
            if there and abs(off) <= self._reached_rad:
                return 0
            if not self._chassis.has_scan(now_s):
                yield REST
            elif there:
                yield 0.0, turn_rate(off)
            elif (velocity := self.course.steer(pose, now_s)) is not None:
                yield velocity
            else:
                return BLOCKED
