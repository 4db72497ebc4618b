"""Rules slow or hold a robot unless their subject has their answer, and each hold can end."""

from __future__ import annotations

from collections import deque
import math

import pytest

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.decide.answers.present_answers import AnswersRepeated, PresentAnswer
from swarm_consensus.core.decide.values.types import Level, Status, no_answer, withdrawn
from swarm_consensus.features.stop.protocol.rule import AnswerRule
from swarm_consensus.features.stop.protocol.rule_limit import EXIT_MPS, RuleLimit
from swarm_consensus.features.stop.settings import decode_rules, encode_rules

ZONE = (4.0, -1.0, 7.0, -1.0, 7.0, 1.0, 4.0, 1.0)
HOLD = AnswerRule('crossing', 'absent', zone=ZONE, within_m=1.0)
SLOW = replace(HOLD, speed_mps=0.2, unanswered_mps=0.2)
EVERYWHERE = replace(HOLD, within_m=None)
AHEAD, BACK, TURN = (1.0, 0.0, 0.5), (-1.0, 0.0, 0.0), (0.0, 0.0, 1.0)


class Robot:
    def __init__(self, *rules, x_m=3.5):
        self.limit = RuleLimit(rules, deceleration_mps2=1.0, latency_s=0.2)
        self.x_m = x_m
        self.now_ns = 0
        self.revision = 0

    def answer(self, choice, status=Status.DECIDED, valid_ns=2 * SECOND):
        self.revision += 1
        empty = no_answer('crossing', Level.FUSED, status, '')
        self.decision = replace(empty, choice=choice, revision=self.revision)
        self.repeat(PresentAnswer(self.decision, valid_ns, is_new=True))

    def repeat(self, answer):
        repeat = AnswersRepeated('a', 1, self.now_ns, (answer,))
        self.limit.answers.on_repeat(repeat, self.now_ns)

    def share(self, command, after_s=0.0):
        self.now_ns += round(after_s * SECOND)
        if self.x_m is not None:
            self.limit.set_pose((self.x_m, 0.0, 0.0), self.now_ns)
        return self.limit.share(command, self.now_ns)

    @property
    def fault(self):
        return self.limit.fault(self.now_ns)


def test_only_the_decided_answer_lifts_a_rule():
    robot = Robot(replace(SLOW, unanswered_mps=0.3))
    assert robot.share(AHEAD) == 0.3
    robot.answer('absent')
    assert robot.share(AHEAD) == 1.0 and not robot.limit.slowing
    robot.answer('present')
    assert robot.share(AHEAD) == 0.2 and "crossing is 'present'" in robot.limit.slowing
    robot.answer('absent', Status.LOW_CONFIDENCE)
    assert robot.share(AHEAD) == 0.3
    robot.answer('absent')
    robot.repeat(PresentAnswer(withdrawn(robot.decision, 'no robot sees it', 1.0), 0))
    assert robot.share(AHEAD) == 0.3
    assert robot.limit.slowing.endswith('crossing has no answer: no robot sees it')
    assert not robot.fault


@pytest.mark.parametrize(('valid_ns', 'lasts_s'), [(SECOND, 1.2), (None, 3.0)])
def test_answer_ends_when_consensus_node_is_silent(valid_ns, lasts_s):
    robot = Robot(EVERYWHERE)
    robot.answer('absent', valid_ns=valid_ns)
    assert robot.share(AHEAD, lasts_s) == 1.0 and not robot.fault
    assert robot.share(TURN, 0.1) == 0.0 and 'crossing has no answer' in robot.fault


@pytest.mark.parametrize('rule', [SLOW, HOLD])
@pytest.mark.parametrize('top_mps', [0.3, 1.0, 2.0])
def test_late_base_is_at_the_limit_when_it_reaches_the_distance(rule, top_mps):
    robot = Robot(rule, x_m=-4.0)
    speed_mps, delayed = top_mps, deque([top_mps] * 3)
    assert robot.share((top_mps, 0.0, 0.0)) == 1.0
    while robot.x_m < 3.0 and speed_mps:
        delayed.append(top_mps * robot.share((top_mps, 0.0, 0.0), 0.05))
        speed_mps = max(delayed.popleft(), speed_mps - 0.05)
        robot.x_m += 0.05 * speed_mps
    assert speed_mps == pytest.approx(rule.speed_mps) and robot.x_m > 2.5
    assert bool(robot.fault) == (rule is HOLD)


@pytest.mark.parametrize('pose', [(-50.0, 0.0, 0.0), (math.nan, 0.0, 0.0)])
def test_stale_or_invalid_pose_counts_as_near(pose):
    robot = Robot(HOLD, x_m=None)
    robot.limit.set_pose(pose, 0)
    assert robot.share(TURN, 1.1 if math.isfinite(pose[0]) else 0.0) == 1.0
    assert robot.share(BACK) == 0.0 and 'pose is unknown' in robot.fault


def test_held_robot_may_leave_but_not_by_the_end_of_a_cancelled_goal():
    robot = Robot(HOLD)
    assert robot.share(TURN) == 1.0 and robot.share(BACK) == EXIT_MPS and not robot.fault
    assert robot.share(AHEAD) == 0.0 and robot.fault
    robot.share(TURN, 0.5)
    assert robot.fault
    assert robot.share(BACK, 0.5) == EXIT_MPS and not robot.fault


def test_hold_ends_with_the_answer_or_for_a_retry():
    robot = Robot(HOLD)
    robot.share(AHEAD)
    robot.share((0.0, 0.0, 0.0), 9.9)
    assert robot.fault
    robot.share((0.0, 0.0, 0.0), 0.1)
    assert not robot.fault
    assert robot.share(AHEAD) == 0.0 and robot.fault
    robot.answer('absent')
    assert not robot.fault


@pytest.mark.parametrize('rule', [HOLD, EVERYWHERE])
def test_robot_in_the_zone_creeps_on_only_without_an_answer(rule):
    robot = Robot(rule, x_m=4.2)
    assert robot.share(AHEAD) == EXIT_MPS and not robot.fault
    robot.answer('present')
    assert robot.share(AHEAD) == 0.0 and robot.fault
    assert robot.share(BACK) == (EXIT_MPS if rule is HOLD else 0.0)


def test_lowest_limit_applies():
    robot = Robot(SLOW, AnswerRule('door', 'open', 0.5, 0.5))
    assert robot.share(AHEAD) == 0.2
    robot.answer('absent')
    assert robot.share(AHEAD) == 0.5 and 'door' in robot.limit.slowing


def test_parameter_keeps_a_rule_and_rejects_invalid_ones():
    assert decode_rules(encode_rules([SLOW, EVERYWHERE])) == (SLOW, EVERYWHERE)
    for entry in ('x', '{}', *encode_rules([replace(HOLD, zone=()), replace(HOLD, speed_mps=-1)])):
        with pytest.raises(ValueError, match='rules'):
            decode_rules([entry])
