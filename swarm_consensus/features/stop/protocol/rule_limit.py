"""
Limits a robot's velocity by the rules of swarm.yaml. Times are on one steady clock.

Near a zone, a rule with the speed 0 blocks only motion towards the zone. A robot that could not
leave might hide the zone from the cameras, or block its exit, and so prolong its own hold.
"""

from __future__ import annotations

from collections.abc import Sequence
import math

import numpy as np

from swarm_consensus.core.base.geometry.polygons import depth_inside
from swarm_consensus.core.base.geometry.types import Pose
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.stop.protocol.floor_limit import STILL, BodyVelocity
from swarm_consensus.features.stop.protocol.rule import AnswerRule
from swarm_consensus.features.stop.protocol.rule_answers import RuleAnswers, RuleCause

# An older pose counts as near every zone.
POSE_AGE_MAX_NS = SECOND
# The speed at which a robot may leave a zone that would hold it.
EXIT_MPS = 0.15
# A robot that may only approach slower than this has arrived, and is held.
ARRIVED_MPS = 0.05
# The share of the deceleration that is planned with, so that a late base can catch up.
BRAKING_SHARE = 0.5
# A command leads towards a zone if a step of this length in its direction does.
STEP_M = 0.05
# A hold near a zone ends this long after the last blocked command. A held worker sends no
# commands, so it could otherwise never take work that leads away.
RETRY_NS = 10 * SECOND
# A permitted command ends it after this long. Earlier ones may be the end of a cancelled goal.
LEAVE_NS = SECOND


class RuleLimit:
    """
    The limit of one robot.

    :param deceleration_mps2: what the base achieves at least.
    :param latency_s: longest time from a movement until the base reacts to the limit's response.
    :ivar answers: give it the messages of the topic `answers`.
    :ivar slowing: why the last command was reduced, or ''.
    """

    def __init__(
        self, rules: Sequence[AnswerRule], deceleration_mps2: float, latency_s: float
    ) -> None:
        self.answers = RuleAnswers(rules)
        self.slowing = ''
        self._rules = rules
        self._braking_mps2 = BRAKING_SHARE * deceleration_mps2
        self._latency_s = latency_s
        self._pose: Pose | None = None
        self._pose_ns = 0
        # When each rule that holds the robot near its zone has last blocked a command.
        self._blocked_ns: dict[AnswerRule, int] = {}

    def set_pose(self, pose: Pose, at_ns: int) -> None:
        """Take the pose in the frame of the map at a time. An invalid pose counts as none."""
        self._pose = pose if all(map(math.isfinite, pose)) else None
        self._pose_ns = at_ns

    def share(self, command: BodyVelocity, now_ns: int) -> float:
        """
        Return the factor, from 0 to 1, for all parts of a command, which so keeps its curvature.

        Call it for each command, also while the gate is closed: a command can end a hold.
        """
        self.slowing = ''
        if command == STILL or not all(map(math.isfinite, command)):
            return 0.0
        least = 1.0
        for rule in self._rules:
            cause = self.answers.cause(rule, now_ns)
            share = 1.0 if cause is None else self._share_of(rule, cause, command, now_ns)
            if not share:
                self._blocked_ns[rule] = now_ns
            elif now_ns - self._blocked_ns.get(rule, now_ns) >= LEAVE_NS:
                del self._blocked_ns[rule]
            if cause is not None and share < least:
                least = share
                self.slowing = self._describe(rule, cause, now_ns)
        return least

    def fault(self, now_ns: int) -> str:
        """Return why a rule holds the robot, or ''."""
        for rule in self._rules:
            cause = self.answers.cause(rule, now_ns)
            if cause is None or _limit_mps(rule, cause):
                self._blocked_ns.pop(rule, None)
            elif self._holds(rule, cause, now_ns):
                return self._describe(rule, cause, now_ns)
        return ''

    def _holds(self, rule: AnswerRule, cause: RuleCause, now_ns: int) -> bool:
        if rule.within_m is None:
            return not self._may_hide_zone(rule, cause, now_ns)
        return rule in self._blocked_ns and now_ns - self._blocked_ns[rule] < RETRY_NS

    def _share_of(
        self, rule: AnswerRule, cause: RuleCause, command: BodyVelocity, now_ns: int
    ) -> float:
        forward_mps, left_mps, _ = command
        speed_mps = math.hypot(forward_mps, left_mps)
        limit_mps = _limit_mps(rule, cause)
        if not limit_mps and self._may_hide_zone(rule, cause, now_ns):
            limit_mps = EXIT_MPS
        if rule.within_m is None and not limit_mps:
            return 0.0
        if not speed_mps:
            # A turn on the spot comes no nearer, and may bring the zone into view.
            return 1.0
        pose = self._fresh_pose(now_ns)
        if rule.within_m is not None and pose is not None:
            _, _, yaw = pose
            depth_m = _depth_m(rule, pose)
            ahead_m = _depth_m(rule, pose, STEP_M, yaw + math.atan2(left_mps, forward_mps))
            if not limit_mps and ahead_m <= depth_m + 1e-9:
                limit_mps = EXIT_MPS
            delay_s = self._latency_s + (now_ns - self._pose_ns) / SECOND
            braking_m = max(0.0, -depth_m - rule.within_m - speed_mps * delay_s)
            ramp_mps = math.sqrt(limit_mps**2 + 2 * self._braking_mps2 * braking_m)
            if ramp_mps >= ARRIVED_MPS:
                limit_mps = ramp_mps
        return min(1.0, limit_mps / speed_mps)

    def _may_hide_zone(self, rule: AnswerRule, cause: RuleCause, now_ns: int) -> bool:
        """Return whether the robot is in the zone, and so may be why there is no answer."""
        pose = self._fresh_pose(now_ns)
        if cause.is_answered or not rule.zone or pose is None:
            return False
        return _depth_m(rule, pose) > 0.0

    def _fresh_pose(self, now_ns: int) -> Pose | None:
        return self._pose if now_ns - self._pose_ns <= POSE_AGE_MAX_NS else None

    def _describe(self, rule: AnswerRule, cause: RuleCause, now_ns: int) -> str:
        # The cause comes last, since a long reason of a hold is truncated.
        is_lost = rule.within_m is not None and self._fresh_pose(now_ns) is None
        where = ' while the pose is unknown' if is_lost else ''
        return f"a rule needs '{rule.unless}'{where}, but {cause.text}"


def _limit_mps(rule: AnswerRule, cause: RuleCause) -> float:
    return rule.speed_mps if cause.is_answered else rule.unanswered_mps


def _depth_m(rule: AnswerRule, pose: Pose, step_m: float = 0.0, direction: float = 0.0) -> float:
    """Return how far a step from a pose ends inside the rule's zone; negative outside."""
    x_m, y_m, _ = pose
    point = x_m + step_m * math.cos(direction), y_m + step_m * math.sin(direction)
    return float(depth_inside(np.reshape(rule.zone, (-1, 2)), np.array([point]))[0])
