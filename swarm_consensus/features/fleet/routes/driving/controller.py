"""
Turns a held path into goals of Nav2's `follow_path`, and tracks their results.

The path is driven one leg at a time (legs.py). A goal either follows a leg or turns on the spot.
Each call of `PathController.steer` does one of these things:

    a goal is active               keep it, replace it, or cancel it
    the leg's end is not reached   send a goal that turns towards the leg, or follows it
    the last leg's end is reached  send a goal that turns to the heading, or report the arrival
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from enum import Enum, auto
import math
from typing import NamedTuple, Protocol

from swarm_consensus.core.base.geometry.types import Point, Pose, bearing
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd
from swarm_consensus.features.fleet.driving.protocol.nav2_codes import Nav2Code
from swarm_consensus.features.fleet.routes.driving import legs
from swarm_consensus.features.fleet.routes.driving.legs import angle
from swarm_consensus.features.fleet.routes.driving.progress import DriveProgress
from swarm_consensus.features.fleet.site.graph.lanes import PLAIN_LANE, LaneRule

# A robot has reached a point within this distance.
NEAR_M = 0.045
# A robot that has stopped this near to the last point does not turn for a correction.
ARRIVED_M = 0.1
# After APPROACHES_MAX goals for the last point, this distance is enough.
CLOSE_M = 0.3
APPROACHES_MAX = 3
# A robot at rest turns on the spot if it faces further off its path.
TURN_RAD = 0.5
# The tolerance of the final heading.
HEADING_RAD = 0.1
# The limit of the distance that is added to a path because the controller stops short.
EXTENSION_MAX_M = 0.5
# The path's extension is this much shorter in front of an obstacle. It must be below ARRIVED_M.
SPARED_M = 0.08
# The time that a robot needs to come to rest, before it gets the next goal.
SETTLE_NS = 2 * SECOND // 5
# The delay of the next goal after an error.
RETRY_NS = SECOND
# A goal under which the robot stands for this long is sent again. No result comes from a controller
# that was restarted, that sways before the end of its path, or that the gate brakes.
STAND_NS = SECOND
# That timeout for a turn on the spot, which may be slow.
STAND_TURNING_NS = 3 * SECOND
# Before a goal is sent again, the robot turns on the spot if its heading error exceeds this.
RESTART_RAD = 0.3


class SpeedCap(NamedTuple):
    """The fields of nav2_msgs/SpeedLimit. The limit is in m/s, and 0 is no limit."""

    # A percentage would refer to the controller's top speed, which may exceed the robot's.
    percentage: bool = False
    speed_limit: float = 0.0


class ControllerPort(Protocol):
    """The requests to `follow_path`. The results go to `PathController.ended`."""

    def follow(self, goal: int, poses: Sequence[Pose]) -> None:
        """Send a goal, which replaces the previous one."""

    def cancel(self, goal: int) -> None:
        """Cancel a goal; it may have ended."""

    def clear_costmap(self) -> None:
        """Make the controller forget the obstacles that it has seen."""

    def limit_speed(self, limit: SpeedCap) -> None:
        """Limit the controller's speed until the next call."""


@value
class ControllerFailure:
    """How a goal of `follow_path` has failed, with the `error_code` and `error_msg`."""

    end: CallEnd
    code: int
    text: str


class _GoalState(Enum):
    """A goal starts as ACTIVE, and changes its state once."""

    ACTIVE = auto()
    SUCCEEDED = auto()
    FAILED = auto()
    CANCELLED = auto()


@dataclass(slots=True)
class _Goal:
    """A goal that was sent to `follow_path`."""

    number: int
    # The end of its leg, without the extension.
    end: Point
    # The direction of its last pose.
    yaw: float
    only_turns: bool
    # The number of goals in a row that drove to `end`, up to this one. Turns do not count.
    approaches: int
    # When it was sent; after its result, when that arrived.
    changed_ns: int
    state: _GoalState = _GoalState.ACTIVE


@value
class _Leg:
    """The part of the present leg that is not driven yet."""

    points: list[Point]
    # The last of the points.
    end: Point
    # The direction in which the robot must set off.
    yaw: float


class PathController:
    """
    Drives one leg at a time, and turns on the spot between legs.

    The controller stops short by its goal tolerance, but the robot must reach the end of what it
    holds to release the floor behind it. So that distance is measured, and added to each path.

    :param speed_mps: the robot's top speed.
    :param may_turn: returns whether the robot has room to turn from a pose to a heading.
    :ivar available: whether the action has a server; set by the caller.
    :ivar taken_over: whether it has a goal of another client; set by the caller.
    :ivar offset: the controller's position minus that of `steer`, in m; set by the caller.
    :ivar failure: of the last goal with a result; None after a success, a movement or `stop`.
    """

    def __init__(
        self,
        port: ControllerPort,
        speed_mps: float,
        may_turn: Callable[[Pose, float], bool] = lambda pose, yaw: True,
    ) -> None:
        self.available = True
        self.taken_over = False
        self.offset: Point = (0.0, 0.0)
        self.failure: ControllerFailure | None = None
        self._port = port
        self._speed_mps = speed_mps
        self._may_turn = may_turn
        self._lane = PLAIN_LANE
        self._progress = DriveProgress()
        # The newest goal since `stop`. No other goal is active.
        self._goal: _Goal | None = None
        self._goals_sent = 0
        # The ends of the goals on which the controller may still drive, by their numbers.
        self._open_ends: dict[int, Point] = {}
        # After a result or a cancellation, the next goal waits until this time.
        self._due_ns = 0
        # How far each path continues beyond its leg; from 0 to EXTENSION_MAX_M.
        self._extension_m = 0.0
        # The end of the last goal that met an obstacle. That may be a wall behind the end, towards
        # which the path is extended. The robot then stops a little earlier.
        self._tight_end: Point | None = None
        # The index at which the present leg starts in a held path that begins with `_path_start`.
        self._leg_start = 0
        self._path_start: Point | None = None

    @property
    def moved_ns(self) -> int:
        """When the robot last made progress, or was not meant to."""
        return self._progress.advanced_ns

    def ended(self, now_ns: int, goal: int, end: CallEnd, code: int = 0, text: str = '') -> None:
        """Record the result of a goal. A replaced one is aborted without a code."""
        self._open_ends.pop(goal, None)
        if end is not CallEnd.REJECTED:
            # The controller runs one goal at a time, so it has dropped the earlier ones too.
            self._open_ends = {x: point for x, point in self._open_ends.items() if x > goal}
        active = self._goal_in(_GoalState.ACTIVE)
        if active is None or active.number != goal:
            return
        active.changed_ns = now_ns
        if end is CallEnd.SUCCEEDED:
            active.state = _GoalState.SUCCEEDED
            self.failure = None
            self._due_ns = now_ns
        else:
            active.state = _GoalState.FAILED
            self.failure = ControllerFailure(end, code, text)
            self._due_ns = now_ns + RETRY_NS
            if code == Nav2Code.FOLLOW_PATIENCE_EXCEEDED:
                self._tight_end = active.end

    def stays_on(self, floor: Sequence[Point]) -> bool:
        """Return whether each `follow_path` goal without a result ends on a point of `floor`."""
        in_control = self.available and not self.taken_over
        return in_control and all(end in floor for end in self._open_ends.values())

    def approaches(self, point: Point) -> bool:
        """Return whether the last goal was for this point."""
        return self._goal is not None and self._goal.end == point

    def clear_costmap(self) -> None:
        """Make the controller forget the obstacles that it has seen."""
        self._port.clear_costmap()

    def obey(self, lane: LaneRule) -> None:
        """Keep to the speed limit of a lane from now on."""
        before = self._speed_cap()
        self._lane = lane
        if self._speed_cap() != before:
            self._port.limit_speed(self._speed_cap())

    def _speed_cap(self) -> SpeedCap:
        limit_mps = self._lane.limited_mps(self._speed_mps)
        return SpeedCap(speed_limit=limit_mps) if limit_mps < self._speed_mps else SpeedCap()

    def stop(self, now_ns: int) -> None:
        """Stand still."""
        self._cancel(now_ns)
        self._goal = None
        self._path_start = None
        self._tight_end = None
        self.failure = None
        self._progress.reset(now_ns)

    def observe(self, now_ns: int, odometry: Pose) -> None:
        """Take the pose in the frame of the odometry. Call this before `steer`."""
        is_turning = self._goal is not None and self._goal.only_turns
        if self._progress.observe(now_ns, odometry, is_turning):
            self.failure = None

    def steer(
        self,
        now_ns: int,
        pose: Pose,
        line: Sequence[Point],
        heading: float | None,
        *,
        to_goal: bool = False,
    ) -> bool:
        """
        Follow a path, and return whether the robot is at its end, with `heading` if given.

        :param to_goal: whether the path ends at the goal. Another path may still grow.
        """
        x_m, y_m, _ = pose
        here = x_m, y_m
        leg = self._present_leg(line, here)

        active = self._goal_in(_GoalState.ACTIVE)
        if active is not None:
            if self._has_stood(now_ns, active):
                self._restart(now_ns, active, pose, leg)
            else:
                self._supervise(now_ns, active, pose, leg, line=line)
            return False

        is_last = leg.end == line[-1] and (len(line) == 1 or to_goal)
        if is_last:
            return self._finish(now_ns, pose, leg, heading)
        if math.dist(here, leg.end) > NEAR_M:
            self._resume(now_ns, pose, leg)
        return False

    def _goal_in(self, state: _GoalState) -> _Goal | None:
        """Return the newest goal if it is in this state."""
        goal = self._goal
        return goal if goal is not None and goal.state is state else None

    def _has_stood(self, now_ns: int, goal: _Goal) -> bool:
        stood_ns = now_ns - max(self._progress.stirred_ns, goal.changed_ns)
        return stood_ns > (STAND_TURNING_NS if goal.only_turns else STAND_NS)

    def _restart(self, now_ns: int, goal: _Goal, pose: Pose, leg: _Leg) -> None:
        """Replace a goal that moves nothing. Cancel it if the robot may need no further one."""
        x_m, y_m, _ = pose
        left_m = math.dist((x_m, y_m), leg.end)
        if goal.only_turns:
            self._cancel(now_ns)
        elif left_m < CLOSE_M:
            # The controller has stopped short without a result, unless something is in its way.
            self._extension_m = max(self._extension_m, min(CLOSE_M, self._extension_m + left_m))
            self._cancel(now_ns)
        else:
            self._progress.ignore_turns()
            self._start(now_ns, pose, leg, off_max_rad=RESTART_RAD)

    def _present_leg(self, line: Sequence[Point], here: Point) -> _Leg:
        """Return the present leg, although the held path may still begin before it."""
        last = len(line) - 1
        start = min(self._leg_start, last) if line[0] == self._path_start else 0
        end = start + legs.leg_end(line[start:])
        if end < last and math.dist(here, line[end]) < legs.TINY_M:
            start = end
            end = start + legs.leg_end(line[start:])
        self._path_start = line[0]
        self._leg_start = start
        points = legs.ahead(line[start : end + 1], here)
        yaw = bearing(here, legs.point_at(points, legs.BEND_M / 2))
        return _Leg(points, points[-1], yaw)

    def _supervise(
        self, now_ns: int, goal: _Goal, pose: Pose, leg: _Leg, *, line: Sequence[Point]
    ) -> None:
        """Cancel the active goal if the robot overshoots; replace it if the leg has a new end."""
        if goal.only_turns:
            return
        x_m, y_m, yaw = pose
        here = x_m, y_m
        away_m = math.dist(here, goal.end)
        near_end = away_m < legs.BEND_M
        overshot = near_end and away_m * math.cos(bearing(goal.end, here) - goal.yaw) > NEAR_M
        same_end = leg.end == goal.end
        sharp_turn = angle(leg.yaw, yaw) > legs.SHARP_RAD
        if overshot and (same_end or sharp_turn):
            self._extension_m = max(0.0, self._extension_m - NEAR_M)
            self._cancel(now_ns)
            return
        # The robot completes its goal at a corner before it turns to the next leg.
        at_corner = near_end and sharp_turn and goal.end in line
        if not (same_end or at_corner):
            self._start(now_ns, pose, leg, off_max_rad=legs.SHARP_RAD)

    def _finish(self, now_ns: int, pose: Pose, leg: _Leg, heading: float | None) -> bool:
        """Drive to the end of the last leg and turn to `heading`; return whether both are done."""
        x_m, y_m, yaw = pose
        left_m = math.dist((x_m, y_m), leg.end)
        if left_m < CLOSE_M and self._has_turned_at(leg.end, heading):
            return True
        if not self._is_near_enough(left_m):
            self._resume(now_ns, pose, leg)
            return False
        if heading is None or angle(heading, yaw) < HEADING_RAD:
            return True
        if now_ns >= self._due_ns:
            self._turn(now_ns, pose, heading, leg)
        return False

    def _has_turned_at(self, end: Point, heading: float | None) -> bool:
        """Return whether the final turn has succeeded, within the controller's own tolerance."""
        goal = self._goal_in(_GoalState.SUCCEEDED)
        return goal is not None and goal.only_turns and goal.end == end and goal.yaw == heading

    def _is_near_enough(self, left_m: float) -> bool:
        """Return whether a robot at this distance from the last point needs no further approach."""
        if left_m <= ARRIVED_M:
            return True
        goal = self._goal
        return goal is not None and goal.approaches >= APPROACHES_MAX and left_m < CLOSE_M

    def _resume(self, now_ns: int, pose: Pose, leg: _Leg) -> None:
        """Send the next goal when it is due; extend later paths if the last one ended early."""
        done = self._goal_in(_GoalState.SUCCEEDED)
        if done is not None and not done.only_turns and done.end == leg.end:
            # The controller has stopped short. Measure by how much once the robot is at rest.
            if now_ns < done.changed_ns + SETTLE_NS:
                return
            self._adapt_extension(pose, done)
        elif now_ns < self._due_ns:
            return
        # The controller's yaw tolerance may be larger than TURN_RAD, so a turn is not repeated.
        has_turned = done is not None and done.only_turns and angle(leg.yaw, done.yaw) < TURN_RAD
        self._start(now_ns, pose, leg, off_max_rad=math.inf if has_turned else TURN_RAD)

    def _adapt_extension(self, pose: Pose, goal: _Goal) -> None:
        """Add the distance by which the robot has stopped before the end; negative if beyond."""
        x_m, y_m, _ = pose
        here = x_m, y_m
        short_m = math.dist(here, goal.end) * math.cos(bearing(here, goal.end) - goal.yaw)
        needed_m = self._extension_to_m(goal.end) + short_m
        self._extension_m = min(EXTENSION_MAX_M, max(0.0, needed_m))

    def _start(self, now_ns: int, pose: Pose, leg: _Leg, off_max_rad: float) -> None:
        """Follow a leg if the robot faces it within `off_max_rad`; else turn towards it."""
        _, _, yaw = pose
        if angle(leg.yaw, yaw) <= off_max_rad:
            self._send(now_ns, self._extended_path(leg), leg.end)
        else:
            self._turn(now_ns, pose, leg.yaw, leg)

    def _turn(self, now_ns: int, pose: Pose, yaw: float, leg: _Leg) -> None:
        """Turn on the spot. Without room for that the robot stands, which ends as a stall."""
        x_m, y_m, _ = pose
        if self._may_turn(pose, yaw):
            self._send(now_ns, [(x_m, y_m, yaw)], leg.end)
        else:
            self._cancel(now_ns)

    def _extended_path(self, leg: _Leg) -> list[Pose]:
        """Return the poses of a leg, extended beyond its end in its final direction."""
        yaw = bearing(legs.point_at(leg.points[::-1], CLOSE_M), leg.end)
        x_m, y_m = leg.end
        extension_m = self._extension_to_m(leg.end)
        beyond = x_m + extension_m * math.cos(yaw), y_m + extension_m * math.sin(yaw)
        return legs.dense([*leg.points, beyond], yaw, self._lane.limited_mps(self._speed_mps))

    def _extension_to_m(self, end: Point) -> float:
        return (
            max(0.0, self._extension_m - SPARED_M) if end == self._tight_end else self._extension_m
        )

    def _send(self, now_ns: int, poses: list[Pose], end: Point) -> None:
        previous = self._goal
        approaches = previous.approaches if previous is not None and previous.end == end else 0
        only_turns = len(poses) == 1
        if only_turns:
            self._progress.turns += 1
        else:
            approaches += 1
        _, _, yaw = poses[-1]
        self._goals_sent += 1
        if not only_turns:
            self._open_ends[self._goals_sent] = end
        self._goal = _Goal(
            number=self._goals_sent,
            end=end,
            yaw=yaw,
            only_turns=only_turns,
            approaches=approaches,
            changed_ns=now_ns,
        )
        if self._speed_cap() != SpeedCap():
            # A controller that has restarted does not know the limit.
            self._port.limit_speed(self._speed_cap())
        # The port may call `ended` before it returns.
        self._port.follow(self._goals_sent, [self._for_controller(each) for each in poses])

    def _for_controller(self, pose: Pose) -> Pose:
        x_m, y_m, yaw = pose
        dx_m, dy_m = self.offset
        return x_m + dx_m, y_m + dy_m, yaw

    def _cancel(self, now_ns: int) -> None:
        active = self._goal_in(_GoalState.ACTIVE)
        if active is not None:
            active.state = _GoalState.CANCELLED
            self._due_ns = now_ns + SETTLE_NS
            self._port.cancel(active.number)
