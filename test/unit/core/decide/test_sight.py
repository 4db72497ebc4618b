"""Tests that a robot reports once why its evidence is ignored, and when it recovers."""

from __future__ import annotations

from collections.abc import Sequence

import pytest
from swarm_testing.virtual_swarm import LABELS, VirtualSwarm, policy

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.messages import (
    BeliefSeen,
    BeliefUnreadable,
    InferenceUpdate,
)
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.types import Level, Status
from swarm_consensus.core.loop.values.events import Notice
from swarm_consensus.core.radio.wire.hashes import labels_hash

REVERSED = tuple(reversed(LABELS))
DAY_MS = 86_400_000.0


def warnings(swarm: VirtualSwarm, robot: str) -> list[str]:
    """Return the warnings about evidence that a robot has logged."""
    told = [notice.text for notice in swarm.outputs(robot, Notice) if notice.warning]
    return [text for text in told if 'not heard' not in text and 'quorum' not in text]


def believe(
    swarm: VirtualSwarm, robots: Sequence[str], seconds: float, age_ms: float = 0.0, **own_ms: float
) -> None:
    """Publish the same belief on `robots` at 5 Hz; `own_ms` overrides the age per robot."""
    for _ in range(int(5 * seconds)):
        for robot in robots:
            swarm.believe(robot, 0.9, 0.05, 0.05, age_ms=own_ms.get(robot, age_ms))
        swarm.run(0.2)


def revised(robots: int = 3, **changes: object) -> Policy:
    """Return the policy of a subject whose decision can be revised."""
    return policy(robots, revise=True, **changes)


@pytest.mark.slow
@pytest.mark.parametrize('level', list(Level))
def test_stale_stamps_warning_gives_age_and_limit(level: Level) -> None:
    swarm = VirtualSwarm(policies=[revised(level=level)])
    swarm.elect()
    believe(swarm, swarm.robots, 6.0, r3=10_000.0)
    limit = '5.0 s (evidence_age_max)'
    (said,) = warnings(swarm, 'r3')
    assert "stamps of 'animal' are 10 s old" in said and limit in said
    status = swarm.status('r3').status
    assert status.sees == "stamps of 'animal' are 10 s old" and status.sight_problems == (said,)
    assert not warnings(swarm, 'r1') and swarm.status('r1').status.sees == 'yes'
    believe(swarm, swarm.robots, 7.0)
    assert swarm.outputs('r3', Notice)[-1].text == "beliefs about 'animal': problem resolved"
    assert swarm.status('r3').status.sees == 'yes' and len(warnings(swarm, 'r3')) == 1


def test_day_old_stamps_warn_even_if_no_robot_has_valid_evidence() -> None:
    swarm = VirtualSwarm(policies=[revised()])
    swarm.elect()
    believe(swarm, swarm.robots, 3.0, age_ms=DAY_MS)
    for robot in swarm.robots:
        (said,) = warnings(swarm, robot)
        assert 'are 24 h old' in said


def test_day_old_stamps_count_without_an_age_limit_and_the_answer_tells_their_age() -> None:
    swarm = VirtualSwarm(policies=[revised(evidence_age_max_ns=0)])
    swarm.elect()
    believe(swarm, swarm.robots, 0.4, age_ms=DAY_MS)
    (decision,) = swarm.decisions('r1')
    assert decision.choice == 'cat'
    assert decision.oldest_age_s == pytest.approx(DAY_MS / 1000, abs=0.1)


def test_single_late_belief_causes_no_warning() -> None:
    swarm = VirtualSwarm(policies=[revised()])
    swarm.elect()
    for _ in range(3):
        believe(swarm, ['r1'], 1.0)
        believe(swarm, ['r1'], 0.2, age_ms=7_000.0)
    assert not warnings(swarm, 'r1')


@pytest.mark.parametrize(
    ('belief', 'words'),
    [
        (BeliefSeen('animl', 0, (0.0, -1.0, -2.0), 0), "no subject 'animl'"),
        (BeliefSeen('animal', labels_hash(REVERSED), (0.0, -1.0, -2.0), 0), '[cat, dog, fox]'),
        (BeliefSeen('animal', 0, (0.0, -1.0), 0), '2 numbers for 3 labels'),
        (BeliefSeen('animal', 0, (0.0, -1.0, float('nan')), 0), 'invalid numbers'),
        (BeliefSeen('animal', 0, (0.0, -1.0, -2.0), 56 * 365 * 86_400 * SECOND), 'stamp'),
        (BeliefUnreadable(), 'cannot be read'),
    ],
)
def test_rejected_belief_causes_one_warning(
    belief: BeliefSeen | BeliefUnreadable, words: str
) -> None:
    swarm = VirtualSwarm(1)
    for _ in range(20):
        swarm.world.put('r1', belief)
        swarm.run(0.2)
    (said,) = warnings(swarm, 'r1')
    assert words in said


@pytest.mark.slow
def test_robot_without_beliefs_warns_if_peers_have_some() -> None:
    swarm = VirtualSwarm(policies=[revised()])
    swarm.elect()
    swarm.run(10.0)
    assert not any(warnings(swarm, robot) for robot in swarm.robots)
    believe(swarm, ['r1', 'r2'], 8.0)
    (said,) = warnings(swarm, 'r3')
    assert said.startswith("no beliefs about 'animal'")
    assert swarm.status('r3').status.sees == "no beliefs about 'animal'"


@pytest.mark.slow
def test_inference_node_problem_and_silence_are_reported() -> None:
    swarm = VirtualSwarm(policies=[revised()])
    swarm.elect()
    for _ in range(10):
        swarm.world.put('r3', InferenceUpdate('animal', 'no frame on /r3/image for 9 s: why'))
        believe(swarm, ['r1', 'r2'], 1.0)
    status = swarm.status('r3').status
    assert status.sees == 'no frame on /r3/image for 9 s'
    assert status.sight_problems == ('no frame on /r3/image for 9 s: why',)
    # inference_node logs this problem itself.
    assert not warnings(swarm, 'r3')
    believe(swarm, ['r1', 'r2'], 32.0)
    (said,) = warnings(swarm, 'r3')
    assert said.startswith("the model for 'animal' is silent")


@pytest.mark.slow
def test_label_order_mismatch_is_reported_on_both_sides() -> None:
    other = revised(labels=REVERSED, labels_hash=labels_hash(REVERSED))
    swarm = VirtualSwarm(policies=[revised()], own={'r3': {'policies': (other,)}})
    swarm.elect()
    believe(swarm, swarm.robots, 4.0)
    assert warnings(swarm, 'r1')[-1].startswith("labels of 'animal' differ from those of r3:")
    assert warnings(swarm, 'r3')[-1].startswith("labels of 'animal' differ from those of r1, r2:")
    assert len(warnings(swarm, 'r1')) == 1 and len(warnings(swarm, 'r3')) <= 2
    seen = [swarm.status(robot).status.sees for robot in swarm.robots]
    assert seen == ['yes', 'yes', "labels of 'animal' differ from those of r1, r2"]


@pytest.mark.slow
def test_undecided_reason_names_robots_without_evidence() -> None:
    """The reason names the robots without evidence, and the cause if it is known locally."""
    swarm = VirtualSwarm(4, policies=[revised(4)])
    swarm.elect()
    swarm.world.crash('r4')
    swarm.run(3.0)
    waits = swarm.decide('r1', timeout=9.0)
    believe(swarm, ['r1'], 10.0)
    said = swarm.decisions('r1')[0]
    assert said.status is Status.UNDECIDED
    assert said.reason.endswith('with evidence of 1 robot; none of r2, r3, r4 (not heard)')
    assert "; none of r2 (no beliefs about 'animal'), r3" in swarm.decisions('r2')[-1].reason
    answer = swarm.decision_for(waits)
    assert answer is not None and 'none of' in answer.reason


@pytest.mark.slow
@pytest.mark.parametrize('level', list(Level))
def test_peers_report_why_robot_has_no_evidence_until_it_recovers(level: Level) -> None:
    """Peers learn why a robot has no evidence, once all robots support that message type."""
    swarm = VirtualSwarm(policies=[revised(level=level, quorum=2, support=2)])
    swarm.elect()
    for _ in range(8):
        for robot in ('r2', 'r3'):
            problem = f'no frame on /{robot}/image for 9 s'
            swarm.world.put(robot, InferenceUpdate('animal', problem))
        believe(swarm, ['r1'], 1.0)
    told = swarm.decisions('r1')[-1]
    assert told.status is Status.UNDECIDED
    both = 'r2 (no frame on /r2/image for 9 s), r3 (no frame on /r3/image for 9 s)'
    assert told.reason.endswith(f'; none of {both}')
    swarm.world.put('r2', InferenceUpdate('animal', ''))
    believe(swarm, ['r1'], 3.0)
    assert '; none of r2, r3 (no frame' in swarm.decisions('r1')[-1].reason


@pytest.mark.parametrize('level', [Level.FUSED, Level.COMMITTED])
def test_low_confidence_reason_names_robots_without_evidence(level: Level) -> None:
    swarm = VirtualSwarm(policies=[revised(level=level)])
    swarm.elect()
    for _ in range(3):
        swarm.believe('r1', 0.4, 0.3, 0.3)
        swarm.believe('r2', 0.4, 0.3, 0.3)
        swarm.run(0.5)
    said = swarm.decisions('r1')[0]
    assert (said.status, said.reason) == (Status.LOW_CONFIDENCE, 'evidence of 2 robots; none of r3')


@pytest.mark.slow
@pytest.mark.parametrize('level', list(Level))
def test_repeating_a_belief_adds_no_evidence(level: Level) -> None:
    swarm = VirtualSwarm(policies=[policy(3, level=level, quorum=1, support=1, revise=True)])
    swarm.elect()
    for _ in range(100):
        for robot in swarm.robots:
            swarm.believe(robot, 0.4, 0.3, 0.3)
        swarm.run(0.05)
    once = 0.4**3 / (0.4**3 + 2 * 0.3**3)
    decisions = swarm.decisions('r1')
    assert decisions and max(each.confidence for each in decisions) <= once + 1e-3
    assert all(each.status is not Status.DECIDED for each in decisions)
