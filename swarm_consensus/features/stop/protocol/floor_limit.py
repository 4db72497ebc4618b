"""
Limits a robot's velocity so that it can always stop on the floor that it holds.

The held floor is a line with a leeway for the robot's centre. The footprint is a circle, so a turn
on the spot never leaves it. Times are milliseconds on one steady clock; -inf means never.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
from itertools import chain, pairwise
import math

from swarm_consensus.core.base.geometry.types import Point, Pose
from swarm_consensus.core.base.geometry.uncertainty import error_m
from swarm_consensus.core.base.units import MS_PER_S
from swarm_consensus.core.base.values import value

# Forwards and to the left in m/s, and the turn rate in rad/s.
BodyVelocity = tuple[float, float, float]
STILL: BodyVelocity = (0.0, 0.0, 0.0)

# How long a pose, a held floor and a measured velocity are valid.
POSE_MS = 1000
FLOOR_MS = 2000
ODOMETRY_MS = 500
# Dead reckoning keeps the velocities of this time, and does not advance an older pose.
RECKONING_MS = 2 * POSE_MS
# Lower speeds are odometry noise, or too slow to be worth sending.
CREEP_MPS = 0.02
# Resolution and range of the search for the edge of the floor.
STEP_M = 0.005
RANGE_M = 20.0
# Part of the leeway that is kept for the errors of dead reckoning.
RESERVE_M = 0.02
# A reduced command stays below the limit, or the next check would stop the robot at once.
HEADROOM = 0.7
# The limit of each history, since nothing expires while a simulated clock is paused.
HISTORY_MAX = 2000
# Larger poses and velocities are invalid, because the calculations could overflow.
POSE_NORM_MAX = 1e9
VELOCITY_NORM_MAX = 1e6


@value
class _TimedVelocity:
    """A velocity, and the time until which the robot had it."""

    velocity: BodyVelocity
    until_ms: float


class _HeldFloor:
    """The line on which the robot's centre must stay, within a leeway."""

    def __init__(self, points: Sequence[Point], leeway_m: float) -> None:
        self.leeway_m = leeway_m
        # The first point is doubled, so that a single point is a segment too.
        self.segments = list(pairwise([*points[:1], *points]))

    def free_m(self, start: Pose, curvature: float, needed_m: float, uncertainty_m: float) -> float:
        """Return how far the robot can drive along an arc from `start`, up to `needed_m`."""
        x, y, direction = start
        gap_m = self._gap_m(x, y)
        if gap_m > 2 * self.leeway_m:
            return 0.0
        # A robot that is slightly off its floor may move, but no farther away.
        room_m = max(self.leeway_m - uncertainty_m - RESERVE_M, gap_m + 1e-9)
        driven_m = 0.0
        while driven_m < min(needed_m, RANGE_M):
            # No step of the length `room_m - gap_m` can leave the floor.
            ahead_m = min(needed_m, driven_m + max(STEP_M, room_m - gap_m))
            half_turn = curvature * ahead_m / 2
            chord_m = 2 * math.sin(half_turn) / curvature if half_turn else ahead_m
            angle = direction + half_turn
            gap_m = self._gap_m(x + chord_m * math.cos(angle), y + chord_m * math.sin(angle))
            if gap_m > room_m:
                break
            driven_m = ahead_m
        return driven_m

    def _gap_m(self, x: float, y: float) -> float:
        """Return the distance of a point from the line; inf if there is none."""
        least_m = math.inf
        for (ax, ay), (bx, by) in self.segments:
            dx = bx - ax
            dy = by - ay
            share = ((x - ax) * dx + (y - ay) * dy) / (dx * dx + dy * dy or 1)
            share = min(1.0, max(0.0, share))
            least_m = min(least_m, math.hypot(x - ax - share * dx, y - ay - share * dy))
        return least_m


class _DeadReckoning:
    """Estimates the present pose from the last reported one and the velocities since."""

    def __init__(self, latency_s: float) -> None:
        self._latency_s = latency_s
        self._reported: Pose = (0.0, 0.0, 0.0)
        # The time of the reported pose; never if that is invalid.
        self.reported_ms = -math.inf
        # The part of the leeway that the error of that pose takes.
        self.uncertainty_m = 0.0
        # The velocities of the last RECKONING_MS, the oldest first.
        self._history: deque[_TimedVelocity] = deque(maxlen=HISTORY_MAX)
        # The results of the last `advance`: the pose, and the top speed since the reported one.
        self.pose = self._reported
        self.peak_mps = 0.0

    def report(self, pose: Pose, at_ms: int, uncertainty_m: float) -> None:
        """Take a pose of the localization."""
        valid = math.hypot(*pose) < POSE_NORM_MAX and uncertainty_m >= 0
        self._reported = pose
        self.reported_ms = at_ms if valid else -math.inf
        self.uncertainty_m = min(uncertainty_m, error_m(uncertainty_m))

    def advance(self, velocity: BodyVelocity, now_ms: int) -> None:
        """Take the present velocity, and update `pose` and `peak_mps`."""
        self._history.append(_TimedVelocity(velocity, now_ms))
        while self._history[0].until_ms < now_ms - RECKONING_MS:
            self._history.popleft()
        if self.reported_ms > now_ms - RECKONING_MS:
            self.pose = self._integrate(velocity)
        else:
            self.pose = self._reported
        # The pose may be older than reported, and the robot may have been faster then.
        since_ms = self.reported_ms - MS_PER_S * self._latency_s
        speeds = (_speed(each.velocity) for each in self._history if each.until_ms >= since_ms)
        self.peak_mps = max(speeds, default=0.0)

    def _integrate(self, velocity: BodyVelocity) -> Pose:
        """Move the reported pose by the trapezoid rule; `velocity` fills a gap in the history."""
        x, y, yaw = self._reported
        for start, end in pairwise([_TimedVelocity(velocity, self.reported_ms), *self._history]):
            if end.until_ms <= self.reported_ms:
                continue
            half_s = (end.until_ms - max(start.until_ms, self.reported_ms)) / (2 * MS_PER_S)
            forward, left, turn = (
                (a + b) * half_s for a, b in zip(start.velocity, end.velocity, strict=True)
            )
            cos = math.cos(yaw + turn / 2)
            sin = math.sin(yaw + turn / 2)
            x = x + cos * forward - sin * left
            y = y + sin * forward + cos * left
            yaw += turn
        return x, y, yaw


class _SentVelocities:
    """The outputs of the limit, which move the base until its latency and braking are over."""

    def __init__(self, deceleration_mps2: float, latency_s: float) -> None:
        self._deceleration_mps2 = deceleration_mps2
        self._latency_s = latency_s
        self.newest = STILL
        # Earlier outputs that may still act, the oldest first. Each has a speed above zero.
        self._earlier: deque[_TimedVelocity] = deque(maxlen=HISTORY_MAX)

    def add(self, output: BodyVelocity, now_ms: int) -> None:
        """Record the next output."""
        if _speed(self.newest):
            self._earlier.append(_TimedVelocity(self.newest, now_ms))
        self.newest = output

    def fastest(self, now_ms: int) -> BodyVelocity:
        """Return the fastest velocity that the outputs may still cause."""
        while self._earlier and not _speed(self._remaining(self._earlier[0], now_ms)):
            self._earlier.popleft()
        remaining = (self._remaining(each, now_ms) for each in self._earlier)
        return max([self.newest, *remaining], key=_speed)

    def _remaining(self, output: _TimedVelocity, now_ms: int) -> BodyVelocity:
        """Return what is left of an earlier output if the base has braked since."""
        braked_s = max(0.0, (now_ms - output.until_ms) / MS_PER_S - self._latency_s)
        share = 1 - self._deceleration_mps2 * braked_s / _speed(output.velocity)
        return _scaled(output.velocity, max(0.0, share))


class FloorLimit:
    """
    The limit of one robot.

    :param deceleration_mps2: what the base achieves at least.
    :param latency_s: longest time from a movement until the base reacts to the limit's response.
    :ivar braking: why the last command was reduced, or ''.
    """

    def __init__(self, deceleration_mps2: float, latency_s: float) -> None:
        self.braking = ''
        self._deceleration_mps2 = deceleration_mps2
        self._latency_s = latency_s
        self._reckoning = _DeadReckoning(latency_s)
        self._sent = _SentVelocities(deceleration_mps2, latency_s)
        # The arguments of the last `set_floor`.
        self._floor = _HeldFloor((), 0.0)
        self._floor_ms = -math.inf
        self._manual = False
        self._problem = ''
        # The last valid velocity from odometry, and its time.
        self._measured = STILL
        self._measured_ms = -math.inf

    def set_floor(
        self,
        points: Sequence[Point],
        leeway_m: float,
        now_ms: int,
        manual: bool = False,
        problem: str = '',
    ) -> None:
        """
        Take the held floor; it is valid for FLOOR_MS. Without points, the robot may only turn.

        :param manual: a person drives the robot, so no limit applies.
        :param problem: why the robot must not move at all.
        """
        numbers = (leeway_m, *chain.from_iterable(points))
        if not all(map(math.isfinite, numbers)):
            points = ()
            problem = 'the held path is not finite'
        self._floor = _HeldFloor(points, leeway_m)
        self._floor_ms = now_ms
        self._manual = manual
        self._problem = problem

    def set_pose(
        self, x: float, y: float, yaw: float, now_ms: int, uncertainty_m: float = 0.0
    ) -> None:
        """Take the pose in the frame of the map at a time. An invalid pose counts as none."""
        self._reckoning.report((x, y, yaw), now_ms, uncertainty_m)

    def set_velocity(self, velocity: BodyVelocity, now_ms: int) -> None:
        """Take the velocity from odometry. Without it, the limit relies on its own outputs."""
        if _is_valid(velocity):
            self._measured = velocity
            self._measured_ms = now_ms

    def fault(self, now_ms: int) -> str:
        """Return why the robot must not move at all, or ''."""
        if now_ms - self._floor_ms > FLOOR_MS:
            return f'consensus_node has sent no held path for {FLOOR_MS / MS_PER_S:g} s'
        if self._problem:
            return self._problem
        if self._manual:
            return ''
        if now_ms - self._reckoning.reported_ms > POSE_MS:
            return f'the route driver has sent no valid pose for {POSE_MS / MS_PER_S:g} s'
        # The leeway grows with the uncertainty, unless the robot is lost.
        leeway_m = self._floor.leeway_m
        if self._reckoning.uncertainty_m > leeway_m:
            return f'the pose is uncertain by more than the leeway of its floor, {leeway_m:g} m'
        return ''

    def apply(self, command: BodyVelocity, now_ms: int) -> BodyVelocity:
        """Return the velocity for the base. Call it for each command, and with STILL for a halt."""
        fastest = self._sent.fastest(now_ms)
        present = self._present_velocity(fastest, now_ms)
        self._reckoning.advance(present, now_ms)
        self.braking = ''
        if self.fault(now_ms) or not _is_valid(command):
            output = STILL
        elif self._manual or command == STILL:
            output = command
        else:
            output = self._limited(command, fastest, present)
            if output != command:
                has_floor = bool(self._floor.segments)
                self.braking = 'it would leave its held floor' if has_floor else 'it holds no floor'
        self._sent.add(output, now_ms)
        return output

    def _present_velocity(self, fastest: BodyVelocity, now_ms: int) -> BodyVelocity:
        """Return the measured velocity; without one, the fastest with the newest turn rate."""
        if now_ms - self._measured_ms <= ODOMETRY_MS:
            return self._measured
        return _with_turn_of(fastest, self._sent.newest)

    def _limited(
        self, command: BodyVelocity, fastest: BodyVelocity, present: BodyVelocity
    ) -> BodyVelocity:
        """Return as much of a command as is safe for a robot that may have either velocity."""
        motions = [each for each in (fastest, present) if _speed(each) > CREEP_MPS]
        if any(self._safe_share(each) < 1 for each in motions):
            return STILL
        # The robot keeps turning until the command acts.
        _, _, turn_radps = present
        share = self._safe_share(command, turned=turn_radps * self._latency_s)
        output = command if share == 1 else _scaled(command, HEADROOM * share)
        if share < 1 and _speed(output) < CREEP_MPS:
            # A controller that steers back to its path must be able to turn.
            output = _with_turn_of(STILL, command)
        # The new turn rate may act while the robot still has its old speed.
        if any(self._safe_share(_with_turn_of(each, output)) < 1 for each in motions):
            return STILL
        return output

    def _safe_share(self, velocity: BodyVelocity, turned: float = 0.0) -> float:
        """
        Return the share of a velocity, up to 1, from which the robot stops on its floor.

        :param turned: the angle by which the robot may turn before the velocity acts.
        """
        speed_mps = _speed(velocity)
        if not speed_mps:
            return 1.0
        deceleration = self._deceleration_mps2
        peak_mps = self._reckoning.peak_mps
        reaction_m = max(speed_mps, peak_mps) * self._latency_s
        needed_m = reaction_m + speed_mps * speed_mps / (2 * deceleration)
        free_m = self._free_m(velocity, turned, needed_m)
        if free_m >= needed_m:
            return 1.0
        # Solve `needed_m == free_m` for the speed, once for each value of the maximum above.
        lag_mps = deceleration * self._latency_s
        above_peak_mps = math.sqrt(lag_mps * lag_mps + 2 * deceleration * free_m) - lag_mps
        braking_m = max(0.0, free_m - peak_mps * self._latency_s)
        below_peak_mps = math.sqrt(2 * deceleration * braking_m)
        return min(above_peak_mps, below_peak_mps) / speed_mps

    def _free_m(self, velocity: BodyVelocity, turned: float, needed_m: float) -> float:
        """Return the free distance, up to `needed_m`, on the worst way that braking may take."""
        x, y, yaw = self._reckoning.pose
        forward_mps, left_mps, turn_radps = velocity
        direction = yaw + math.atan2(left_mps, forward_mps)
        curvature = turn_radps / max(_speed(velocity), CREEP_MPS)
        # A base may brake along its curve, or stop turning first. The set drops equal ways.
        ways = {(direction, curvature), (direction, 0.0), (direction + turned, 0.0)}
        uncertainty_m = self._reckoning.uncertainty_m
        return min(
            self._floor.free_m((x, y, way_direction), way_curvature, needed_m, uncertainty_m)
            for way_direction, way_curvature in ways
        )


def _is_valid(velocity: BodyVelocity) -> bool:
    """Return whether a velocity is finite, and small enough not to overflow."""
    return math.hypot(*velocity) < VELOCITY_NORM_MAX


def _speed(velocity: BodyVelocity) -> float:
    forward_mps, left_mps, _ = velocity
    return math.hypot(forward_mps, left_mps)


def _scaled(velocity: BodyVelocity, share: float) -> BodyVelocity:
    forward_mps, left_mps, turn_radps = velocity
    return forward_mps * share, left_mps * share, turn_radps * share


def _with_turn_of(velocity: BodyVelocity, other: BodyVelocity) -> BodyVelocity:
    """Return a velocity with the turn rate of another."""
    forward_mps, left_mps, _ = velocity
    _, _, turn_radps = other
    return forward_mps, left_mps, turn_radps
