"""Leaderless agreement between real processes, with a lying robot and with kills."""

from __future__ import annotations

import os

import pytest
from swarm_testing.patience import WAIT_S
from swarm_testing.robot_processes import LABELS, SWARM, RobotProcesses, names
from swarm_testing.swarm_probe import DECIDED, LATCHED, SwarmProbe

from swarm_consensus.core.radio.keys.dealing import deal
from swarm_consensus.core.radio.keys.key_files import write_keys
from swarm_consensus.msg import Decision, Misbehaviour

LIAR = 'robot_4'
BATCH = 25
DECISIONS_MAX = 60 * BATCH


def agreed(tmp_path, robots: int, **parameters):
    """Return the parameters of a swarm with keys that decides at the level agreed."""
    keys = tmp_path / 'keys'
    write_keys(keys, deal(SWARM, names(robots), (robots - 1) // 3))
    return {
        'keys_folder': str(keys),
        'subjects': ['animal', 'goal'],
        'subject.animal.level': 'agreed',
        # Decide on whichever inputs have arrived; f + 1 is the smallest allowed quorum.
        'subject.animal.quorum': str((robots - 1) // 3 + 1),
        'subject.animal.confidence': 0.0,
        'subject.goal.level': 'agreed',
        'decision_depth': 2000,
        'key_events_depth': 0,
        **parameters,
    }


def what(decision: Decision) -> tuple[object, ...]:
    """Return the fields of a decision that must be identical on every robot."""
    return (
        *(decision.choice, decision.revision, decision.confidence, bytes(decision.value)),
        *(tuple(decision.voters), decision.level, decision.status, decision.proposer),
    )


def decide_all(probe: SwarmProbe, robots: list[str], subjects: list[str]) -> None:
    """Give the robots conflicting beliefs, and assert that they reach the same decisions."""
    for number, subject in enumerate(subjects):
        for place, robot in enumerate(robots):
            # Two of three robots see the same label; the dissenting robot rotates.
            odd = place == number % len(robots)
            probe.believe(robot, LABELS[(number + odd) % len(LABELS)], subject, 0.8)
    for subject in subjects:
        decisions = probe.wait_for_decision(subject, robots)
        assert len({what(decision) for decision in decisions.values()}) == 1, decisions
        assert decisions[robots[0]].level == Decision.LEVEL_AGREED


@pytest.mark.parametrize('count', [2 * BATCH, pytest.param(8 * BATCH, marks=pytest.mark.soak)])
def test_three_honest_robots_agree_repeatedly_despite_a_byzantine_robot(
    processes, repository, tmp_path, count
):
    robots = RobotProcesses(processes, 4, agreed(tmp_path, 4))
    honest = [name for name in robots.names if name != LIAR]
    support = os.pathsep.join([str(repository / 'test/support'), os.environ.get('PYTHONPATH', '')])
    for name in honest:
        robots.start(name)
    robots.start(
        LIAR,
        environment={'PYTHONPATH': support.rstrip(os.pathsep)},
        module='swarm_testing.byzantine_robot',
    )
    with SwarmProbe(honest) as probe:
        lies = {x: probe.collect(Misbehaviour, f'/{x}/misbehaviour', LATCHED) for x in honest}
        probe.wait_until_ready(alive=robots.names)
        decided = 0
        # A proof needs two contradictory frames at one robot, which about every second batch gives.
        while decided < count or not any(lies.values()):
            assert decided < DECISIONS_MAX, 'no robot has proved a lie'
            decide_all(probe, honest, [f'animal/{decided + number}' for number in range(BATCH)])
            decided += BATCH
        # No robot published a duplicate or an extra decision.
        for name in honest:
            told = [d.subject for d in probe.decisions[name] if d.status == DECIDED]
            assert len(told) == len(set(told)) == decided, name
        probe.wait_for(lambda: all(s.accused == [LIAR] for s in probe.statuses.values()))
        probe.wait_for(lambda: all(lies.values()))
        for told in lies.values():
            assert [(lie.robot, lie.excluded) for lie in told] == [(LIAR, False)]
            assert len(told[0].proof) > 0


@pytest.mark.soak
def test_agreement_completes_when_two_of_seven_robots_are_killed(processes, tmp_path):
    robots = RobotProcesses(processes, 7, agreed(tmp_path, 7, **{'subject.goal.support': 1}))
    robots.start_all()
    with SwarmProbe(robots.names) as probe:
        probe.wait_until_ready()
        decide_all(probe, robots.names, [f'animal/{number}' for number in range(20)])
        # Two robots are killed while these subjects are in flight.
        open_ = [f'animal/{number}' for number in range(20, 40)]
        for subject in open_:
            for robot in robots.names:
                probe.believe(robot, LABELS[0], subject)
        dead, alive = robots.names[-2:], robots.names[:-2]
        robots.kill(dead)
        for subject in open_:
            decisions = probe.wait_for_decision(subject, alive)
            assert len({what(decision) for decision in decisions.values()}) == 1
        decide_all(probe, alive, [f'animal/{number}' for number in range(40, 60)])
        answer = probe.proposed(probe.propose('robot_1', 'goal', 'home', timeout=WAIT_S))
        assert (answer.status, answer.level) == (DECIDED, Decision.LEVEL_AGREED), answer.reason
        # The killed robots restart and learn the decisions that they missed.
        probe.forget(dead)
        robots.start_all()
        for subject in ('animal/39', 'animal/59', 'goal'):
            decisions = probe.wait_for_decision(subject, dead)
            expected = what(probe.published('robot_1', subject)[-1])
            assert {what(decision) for decision in decisions.values()} == {expected}
        read = probe.insist_on_reading(dead[0], subject='goal', timeout=WAIT_S)
        assert read.decisions[0].choice == 'home'


@pytest.mark.soak
def test_agreement_is_unknown_without_quorum_and_completes_when_robots_return(processes, tmp_path):
    robots = RobotProcesses(processes, 4, agreed(tmp_path, 4, **{'subject.goal.support': 1}))
    robots.start_all()
    with SwarmProbe(robots.names) as probe:
        probe.wait_until_ready()
        robots.kill(robots.names[2:])
        probe.wait_for(lambda: len(probe.statuses['robot_1'].alive) == 2)
        answer = probe.proposed(probe.propose('robot_1', 'goal', 'home', timeout=1.0))
        assert answer.status == Decision.STATUS_UNKNOWN
        assert '3 must be' in answer.reason
        # The proposal stays pending, and is decided once enough robots are back.
        robots.start('robot_3')
        decisions = probe.wait_for_decision('goal', robots.names[:2])
        assert {decision.choice for decision in decisions.values()} == {'home'}
