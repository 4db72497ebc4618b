"""Turns a held path into goals of Nav2's `follow_path`, and tracks their results."""

from __future__ import annotations

from collections.abc import Sequence
import math
from typing import Protocol

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.geometry.types import Point, Pose
from swarm_consensus.features.driving.protocol.calls import CallEnd
from swarm_consensus.features.routes.driving import legs
from swarm_consensus.features.routes.driving.legs import angle, bearing

# A robot has reached a point within NEAR_M. After TRIES approaches to the last one, CLOSE_M does.
NEAR_M, CLOSE_M, TRIES = 0.045, 0.3, 3
# A robot at rest turns on the spot if it faces further off its path.
TURN_RAD, HEADING_RAD = 0.5, 0.1
EXTENSION_MAX_M = 0.5
# The delays after a stop and after an error. A goal that moves nothing is sent again, since a
# controller that has restarted gives no result.
SETTLE_NS, RETRY_NS, RESEND_NS = 2 * SECOND // 5, SECOND, 3 * SECOND


class ControllerPort(Protocol):
    """The requests to `follow_path`. The results go to `PathController.ended`."""

    def follow(self, goal: int, poses: Sequence[Pose]) -> None:
        """Send a goal, which replaces the previous one."""

    def cancel(self, goal: int) -> None:
        """Cancel a goal; it may have ended."""


class PathController:
    """
    Drives one leg at a time, and turns on the spot between legs.

    The controller stops short by its goal tolerance, but the robot must reach the end of what it
    holds to release the floor behind it. So that distance is measured, and added to each path.

    :ivar available: whether the action has a server; set by the caller.
    :ivar taken_over: whether it has a goal of another client; set by the caller.
    :ivar error: the end, code and text of the last failed goal since the robot moved.
    :ivar moved_ns: when the robot last moved or turned, or was not meant to.
    """

    def __init__(self, port: ControllerPort) -> None:
        self.available, self.taken_over = True, False
        self.error: tuple[CallEnd, int, str] | None = None
        self.moved_ns = self._sent_ns = self._due_ns = self._goal = self._tries = 0
        self._port, self._active, self._extension_m = port, False, 0.0
        self._moved: Pose | None = None
        # The last goal: the end of its leg, the direction there, and whether it only turns.
        self._end: Point | None = None
        self._yaw, self._turns, self._succeeded = 0.0, False, False
        # The first point of the held path, and the index of the present leg in it.
        self._first: tuple[Point, int] | None = None

    def ended(self, now_ns: int, goal: int, end: CallEnd, code: int = 0, text: str = '') -> None:
        """Record the result of a goal. A replaced one is aborted without a code."""
        if goal == self._goal and self._active:
            self._active, self._succeeded = False, end is CallEnd.SUCCEEDED
            self._sent_ns, self.error = now_ns, None if self._succeeded else (end, code, text)
            self._due_ns = now_ns if self._succeeded else now_ns + RETRY_NS

    def approaches(self, point: Point) -> bool:
        """Return whether the last goal was for this point."""
        return point == self._end

    def stop(self, now_ns: int) -> None:
        """Stand still."""
        self._cancel(now_ns)
        self._end = self._first = self.error = None
        self._succeeded, self._tries, self.moved_ns = False, 0, now_ns

    def steer(self, now_ns: int, pose: Pose, line: Sequence[Point], heading: float | None) -> bool:
        """Follow a path, and return whether the robot is at its end, with `heading` if given."""
        here, seen = pose[:2], self._moved
        if not seen or math.dist(here, seen[:2]) > NEAR_M or angle(pose[2], seen[2]) > TURN_RAD:
            self._moved, self.moved_ns, self.error = pose, now_ns, None
        if self._active and now_ns - max(self.moved_ns, self._sent_ns) > RESEND_NS:
            self._cancel(now_ns)
        leg = legs.ahead(self._leg(line, here), here)
        end, left_m = leg[-1], math.dist(here, leg[-1])
        yaw = bearing(here, legs.point_at(leg, legs.BEND_M / 2))
        if self._active:
            if not self._keeps(now_ns, pose, line, end, yaw):
                self._start(now_ns, pose, leg, yaw, legs.SHARP_RAD)
            return False
        last = end == line[-1] and (len(line) == 1 or heading is not None)
        done = self._succeeded and end == self._end
        if done and self._turns and self._yaw == heading and last and left_m < CLOSE_M:
            return True
        # A robot that only waits here does not turn for a correction that is this small.
        near_m = 2 * NEAR_M if last and heading is None else NEAR_M
        if left_m <= near_m or (last and self._tries >= TRIES and left_m < CLOSE_M):
            if heading is None or not last or angle(heading, pose[2]) < HEADING_RAD:
                return last
            if now_ns >= self._due_ns:
                self._send(now_ns, [(*here, heading)], end)
        else:
            self._resume(now_ns, pose, leg, yaw, stopped_short=done and not self._turns)
        return False

    def _resume(
        self, now_ns: int, pose: Pose, leg: list[Point], yaw: float, stopped_short: bool
    ) -> None:
        """Send the next goal when it is due; extend later paths if the last one ended early."""
        if now_ns < (self._sent_ns + SETTLE_NS if stopped_short else self._due_ns):
            return
        if stopped_short:
            here, end = pose[:2], leg[-1]
            short_m = math.dist(here, end) * math.cos(bearing(here, end) - self._yaw)
            self._extension_m = min(EXTENSION_MAX_M, max(0.0, self._extension_m + short_m))
        # The controller's yaw tolerance may be larger than TURN_RAD.
        turned = self._succeeded and self._turns and angle(yaw, self._yaw) < TURN_RAD
        self._start(now_ns, pose, leg, yaw, math.inf if turned else TURN_RAD)

    def _leg(self, line: Sequence[Point], here: Point) -> Sequence[Point]:
        """Return the present leg, although the held path may still begin before it."""
        start = self._first[1] if self._first and self._first[0] == line[0] else 0
        start = min(start, len(line) - 1)
        end = start + legs.leg_end(line[start:])
        if end < len(line) - 1 and math.dist(here, line[end]) < legs.TINY_M:
            start, end = end, end + legs.leg_end(line[end:])
        self._first = line[0], start
        return line[start : end + 1]

    def _keeps(self, now_ns: int, at: Pose, line: Sequence[Point], end: Point, yaw: float) -> bool:
        """Return whether the active goal needs no replacement; cancel it beyond its end."""
        if self._turns or self._end is None:
            return True
        away_m = math.dist(at[:2], self._end)
        if away_m < legs.BEND_M and away_m * math.cos(bearing(self._end, at) - self._yaw) > NEAR_M:
            if end == self._end or angle(yaw, at[2]) > legs.SHARP_RAD:
                self._extension_m = max(0.0, self._extension_m - NEAR_M)
                self._cancel(now_ns)
                return True
        corner = away_m < legs.BEND_M and self._end in line and angle(yaw, at[2]) > legs.SHARP_RAD
        return end == self._end or corner

    def _start(self, now_ns: int, pose: Pose, leg: list[Point], yaw: float, limit: float) -> None:
        (x, y), poses = leg[-1], [(*pose[:2], yaw)]
        if angle(yaw, pose[2]) <= limit:
            yaw = bearing(legs.point_at(leg[::-1], CLOSE_M), leg[-1])
            beyond = x + self._extension_m * math.cos(yaw), y + self._extension_m * math.sin(yaw)
            poses = legs.dense([*leg, beyond], yaw)
        self._send(now_ns, poses, leg[-1])

    def _send(self, now_ns: int, poses: list[Pose], end: Point) -> None:
        self._turns = len(poses) == 1
        self._tries = self._tries * (end == self._end) + (not self._turns)
        self._end, self._yaw, self._sent_ns = end, poses[-1][2], now_ns
        self._goal, self._active, self._succeeded = self._goal + 1, True, False
        self._port.follow(self._goal, poses)

    def _cancel(self, now_ns: int) -> None:
        if self._active:
            self._active, self._due_ns = False, now_ns + SETTLE_NS
            self._port.cancel(self._goal)
