"""
Limits a robot's velocity so that it can always stop on the floor that it holds.

The held floor is a line with a leeway for the robot's centre. The footprint is a circle, so a turn
on the spot never leaves it. Times are milliseconds on one steady clock.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
from itertools import pairwise
import math

from swarm_consensus.core.geometry.types import Point

# Forwards and to the left in m/s, and the turn rate in rad/s.
BodyVelocity = tuple[float, float, float]
STILL: BodyVelocity = (0.0, 0.0, 0.0)

POSE_MS, FLOOR_MS, ODOMETRY_MS = 1000, 2000, 500
# Lower speeds in m/s are odometry noise, or too slow to be worth sending.
CREEP = 0.02
# Resolution and range in m of the search for the edge of the floor.
STEP_M, RANGE_M = 0.005, 20.0
# Part of the leeway in m that is kept for the errors of dead reckoning.
RESERVE_M = 0.02
# A reduced command stays below the limit, or the next check would stop the robot at once.
HEADROOM = 0.7
# Nothing expires while a simulated clock is paused.
HISTORY_MAX = 2000


class FloorLimit:
    """
    The limit of one robot.

    :param deceleration: what the base achieves at least, in m/s^2.
    :param latency_s: longest time from a movement until the base reacts to the limit's response.
    :ivar braking: why the last command was reduced, or ''.
    """

    def __init__(self, deceleration: float, latency_s: float) -> None:
        self.braking = ''
        self._deceleration, self._latency_s = deceleration, latency_s
        self._steps: list[tuple[Point, Point]] = []
        self._leeway, self._manual, self._problem = 0.0, False, ''
        self._pose = self._reported = 0.0, 0.0, 0.0
        self._uncertainty, self._measured, self._peak = 0.0, STILL, 0.0
        self._history: deque[tuple[int, BodyVelocity]] = deque(maxlen=HISTORY_MAX)
        self._floor_ms = self._pose_ms = self._measured_ms = -math.inf
        # The newest output, and earlier ones that may still act, with the time of their end.
        self._output = STILL
        self._earlier: deque[tuple[BodyVelocity, int]] = deque(maxlen=HISTORY_MAX)

    def set_floor(
        self,
        points: Sequence[Point],
        leeway: float,
        now_ms: int,
        manual: bool = False,
        problem: str = '',
    ) -> None:
        """
        Take the held floor; it is valid for FLOOR_MS. Without points, the robot may only turn.

        :param manual: a person drives the robot, so no limit applies.
        :param problem: why the robot must not move at all.
        """
        if not all(map(math.isfinite, (leeway, *(each for point in points for each in point)))):
            points, problem = (), 'the held path is not finite'
        self._steps = list(pairwise([*points[:1], *points]))
        self._leeway, self._manual, self._problem, self._floor_ms = leeway, manual, problem, now_ms

    def set_pose(
        self, x: float, y: float, yaw: float, now_ms: int, uncertainty: float = 0.0
    ) -> None:
        """Take the pose in the frame of the map at a time. An invalid pose counts as none."""
        valid = math.hypot(x, y, yaw) < 1e9 and uncertainty >= 0
        self._reported, self._uncertainty = (x, y, yaw), uncertainty
        self._pose_ms = now_ms if valid else -math.inf

    def set_velocity(self, velocity: BodyVelocity, now_ms: int) -> None:
        """Take the velocity from odometry. Without it, the limit relies on its own outputs."""
        if _is_valid(velocity):
            self._measured, self._measured_ms = velocity, now_ms

    def fault(self, now_ms: int) -> str:
        """Return why the robot must not move at all, or ''."""
        if now_ms - self._floor_ms > FLOOR_MS:
            return f'consensus_node has sent no held path for {FLOOR_MS / 1000:g} s'
        if self._manual or self._problem:
            return self._problem
        if now_ms - self._pose_ms > POSE_MS:
            return f'the route driver has sent no valid pose for {POSE_MS / 1000:g} s'
        # The other half of the leeway is left for tracking.
        if self._uncertainty > self._leeway / 2:
            return f'the pose is uncertain by over {self._leeway / 2:g} m (site.margin / 4)'
        return ''

    def apply(self, command: BodyVelocity, now_ms: int) -> BodyVelocity:
        """Return the velocity for the base. Call it for each command, and with STILL for a halt."""
        motions = self._motions(now_ms)
        self._reckon(motions[1], now_ms)
        self.braking = ''
        if self.fault(now_ms) or not _is_valid(command):
            output = STILL
        elif self._manual or command == STILL:
            output = command
        elif (output := self._limited(command, motions)) != command:
            self.braking = 'it would leave its held floor' if self._steps else 'it holds no floor'
        if _speed(self._output):
            self._earlier.append((self._output, now_ms))
        self._output = output
        return output

    def _motions(self, now_ms: int) -> list[BodyVelocity]:
        """Return the fastest velocity that the outputs may still cause, and the present one."""

        def remaining(velocity: BodyVelocity, end_ms: int) -> BodyVelocity:
            braked_s = max(0.0, (now_ms - end_ms) / 1000 - self._latency_s)
            return _scaled(velocity, max(0.0, 1 - self._deceleration * braked_s / _speed(velocity)))

        while self._earlier and not _speed(remaining(*self._earlier[0])):
            self._earlier.popleft()
        sent = max([self._output, *(remaining(*each) for each in self._earlier)], key=_speed)
        measured = now_ms - self._measured_ms <= ODOMETRY_MS
        return [sent, self._measured if measured else (sent[0], sent[1], self._output[2])]

    def _reckon(self, velocity: BodyVelocity, now_ms: int) -> None:
        """Estimate the present pose from the last reported one and the velocities since."""
        self._history.append((now_ms, velocity))
        while self._history[0][0] < now_ms - 2 * POSE_MS:
            self._history.popleft()
        x, y, yaw = self._reported
        for (start_ms, a), (end_ms, b) in pairwise([(self._pose_ms, velocity), *self._history]):
            if end_ms > self._pose_ms > now_ms - 2 * POSE_MS:
                half_s = (end_ms - max(start_ms, self._pose_ms)) / 2000
                forward, left, turn = ((p + q) * half_s for p, q in zip(a, b, strict=True))
                cos, sin = math.cos(yaw + turn / 2), math.sin(yaw + turn / 2)
                x, y = x + cos * forward - sin * left, y + sin * forward + cos * left
                yaw += turn
        self._pose = x, y, yaw
        # The pose may be older than reported, and the robot may have been faster then.
        since_ms = self._pose_ms - 1000 * self._latency_s
        self._peak = max((_speed(v) for ms, v in self._history if ms >= since_ms), default=0.0)

    def _limited(self, command: BodyVelocity, motions: list[BodyVelocity]) -> BodyVelocity:
        # The robot keeps turning until the command acts.
        turned = motions[1][2] * self._latency_s
        moving = [each for each in motions if _speed(each) > CREEP]
        if any(self._share(each) < 1 for each in moving):
            return STILL
        share = self._share(command, turned)
        output = command if share == 1 else _scaled(command, HEADROOM * share)
        if share < 1 and _speed(output) < CREEP:
            # A controller that steers back to its path must be able to turn.
            output = 0.0, 0.0, command[2]
        if any(self._share((x, y, output[2])) < 1 for x, y, _ in moving):
            return STILL
        return output

    def _share(self, velocity: BodyVelocity, turned: float = 0.0) -> float:
        """Return the share of a velocity, up to 1, from which the robot stops on its floor."""
        if not (speed := _speed(velocity)):
            return 1.0
        rate, blind = self._deceleration, max(speed, self._peak) * self._latency_s
        needed = blind + speed * speed / (2 * rate)
        direction = self._pose[2] + math.atan2(velocity[1], velocity[0])
        # A base may brake along its curve, or stop turning first.
        ways = {(direction, velocity[2] / max(speed, CREEP)), (direction, 0.0)}
        free = min(self._free(*each, needed) for each in {*ways, (direction + turned, 0.0)})
        if free >= needed:
            return 1.0
        lag, rest = rate * self._latency_s, max(0.0, free - self._peak * self._latency_s)
        return min(math.sqrt(lag * lag + 2 * rate * free) - lag, math.sqrt(2 * rate * rest)) / speed

    def _free(self, direction: float, curvature: float, needed: float) -> float:
        """Return how far the robot can drive along an arc, up to `needed`."""
        x, y, _ = self._pose
        gap = self._gap(x, y)
        if gap > 2 * self._leeway:
            return 0.0
        # A robot that is slightly off its floor may move, but no farther away.
        room, driven = max(self._leeway - self._uncertainty - RESERVE_M, gap + 1e-9), 0.0
        while driven < min(needed, RANGE_M):
            ahead = min(needed, driven + max(STEP_M, room - gap))
            half = curvature * ahead / 2
            chord = 2 * math.sin(half) / curvature if half else ahead
            angle = direction + half
            gap = self._gap(x + chord * math.cos(angle), y + chord * math.sin(angle))
            if gap > room:
                break
            driven = ahead
        return driven

    def _gap(self, x: float, y: float) -> float:
        """Return the distance of a point from the held line."""
        least = math.inf
        for (ax, ay), (bx, by) in self._steps:
            dx, dy = bx - ax, by - ay
            share = min(1.0, max(0.0, ((x - ax) * dx + (y - ay) * dy) / (dx * dx + dy * dy or 1)))
            least = min(least, math.hypot(x - ax - share * dx, y - ay - share * dy))
        return least


def _is_valid(velocity: BodyVelocity) -> bool:
    """Return whether a velocity is finite, and small enough not to overflow."""
    return math.hypot(*velocity) < 1e6


def _speed(velocity: BodyVelocity) -> float:
    return math.hypot(velocity[0], velocity[1])


def _scaled(velocity: BodyVelocity, share: float) -> BodyVelocity:
    return velocity[0] * share, velocity[1] * share, velocity[2] * share
