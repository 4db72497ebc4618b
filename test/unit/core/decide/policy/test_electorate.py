"""No subject is decided by a looser policy than a majority of the voters has."""

from __future__ import annotations

from dataclasses import replace
from itertools import count
from random import Random

import pytest
from swarm_testing.seeds import seeds
from swarm_testing.virtual_swarm import LABELS, VirtualSwarm, policy

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.policy.electorate import STRICTER, Electorate
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.types import Decision, Level, Status
from swarm_consensus.core.members.comparison.exchange import ProfileExchange
from swarm_consensus.core.radio.wire.hashes import labels_hash
from swarm_consensus.features.agreed.runtime.judge import SPLIT
from swarm_consensus.simulation.network import Faults

LEVELS = pytest.mark.parametrize('level', list(Level), ids=lambda level: level.name)
WEAK, STRONG = (0.6, 0.2, 0.2), (0.98, 0.01, 0.01)
OTHER_LABELS = {'labels': LABELS[::-1], 'labels_hash': labels_hash(LABELS[::-1])}


def strict(level: Level = Level.COMMITTED, **changes: object) -> Policy:
    return policy(3, **{'level': level, 'confidence': 0.9, 'decide_at_deadline': False, **changes})


def loose(level: Level = Level.COMMITTED, **changes: object) -> Policy:
    return strict(level, **{'quorum': 1, 'confidence': 0.5, **changes})


def swarm_of(*policies: Policy, **options: object) -> VirtualSwarm:
    """Return a swarm with one policy for each robot."""
    own = {f'r{n}': {'policies': (each,)} for n, each in enumerate(policies, 1)}
    return VirtualSwarm(len(policies), own=own, agreed_faults=(len(policies) - 1) // 2, **options)


def answers(swarm: VirtualSwarm, subject: str = 'animal') -> dict[str, Decision]:
    """Return the last answer of each robot that has one."""
    return {
        robot: each
        for robot in swarm.robots
        for each in swarm.decisions(robot)
        if each.subject == subject and each.status.answered
    }


def all_believe(swarm: VirtualSwarm, belief: tuple[float, ...], subject: str = 'animal') -> None:
    for robot in filter(swarm.world.up, swarm.robots):
        swarm.believe(robot, *belief, subject=subject)


def restart(swarm: VirtualSwarm, robot: str, new: Policy) -> None:
    swarm.world.crash(robot)
    swarm.reconfigure(robot, policies=(new,))
    swarm.world.start(robot)


@LEVELS
def test_leader_with_loose_policy_follows_majority_policy(level: Level) -> None:
    swarm = swarm_of(strict(level), strict(level), loose(level))
    swarm.transfer(swarm.elect(), 'r3')
    swarm.run(1)
    assert swarm.leader == 'r3'
    swarm.believe('r3', *WEAK)
    swarm.run(3)
    assert not answers(swarm)
    assert swarm.decisions('r3')[-1].status is Status.UNDECIDED
    assert level is Level.AGREED or STRICTER in swarm.decisions('r3')[-1].reason
    all_believe(swarm, STRONG)
    swarm.run(0.3)
    assert [each.status for each in answers(swarm).values()] == [Status.DECIDED] * 3


@pytest.mark.parametrize('level', [Level.COMMITTED, Level.AGREED])
def test_leader_with_strict_policy_does_not_block_majority(level: Level) -> None:
    swarm = swarm_of(loose(level), loose(level), strict(level))
    swarm.transfer(swarm.elect(), 'r3')
    swarm.run(1)
    swarm.believe('r1', *WEAK)
    swarm.run(1)
    assert len(answers(swarm)) == 3


@pytest.mark.slow
@LEVELS
def test_low_confidence_under_majority_policy_is_not_published_as_decided(level: Level) -> None:
    guessing = strict(level, decide_at_deadline=True, quorum=1)
    swarm = swarm_of(guessing, guessing, loose(level))
    swarm.run(2)
    swarm.believe('r3', *WEAK)
    swarm.run(4)
    assert [each.status for each in answers(swarm).values()] == [Status.LOW_CONFIDENCE] * 3
    assert Status.DECIDED not in {each.status for each in swarm.decisions('r3')}


@pytest.mark.slow
@LEVELS
@pytest.mark.parametrize(
    ('usual', 'odd', 'believers', 'belief'),
    [
        ({'quorum': 3, 'confidence': 0.5}, {'quorum': 1, 'confidence': 0.95}, 1, STRONG),
        ({'quorum': 1, 'confidence': 0.95}, {'quorum': 3, 'confidence': 0.5}, 3, (0.4, 0.3, 0.3)),
        ({'fusion': 'linear'}, {'fusion': 'log_linear'}, 3, WEAK),
        (OTHER_LABELS | {'quorum': 3}, {'quorum': 1}, 1, STRONG),
        ({'name': 'other'}, {'quorum': 1}, 1, STRONG),
    ],
    ids=['quorum', 'confidence', 'fusion', 'labels', 'subject'],
)
def test_incomparable_minority_policy_cannot_decide_alone(level, usual, odd, believers, belief):
    alike = swarm_of(*[strict(level, **odd)] * 3)
    mixed = swarm_of(strict(level, **usual), strict(level, **usual), strict(level, **odd))
    for swarm in (alike, mixed):
        swarm.run(2)
        for robot in swarm.robots[-believers:]:
            swarm.believe(robot, *belief)
        swarm.run(4)
    assert len(answers(alike)) == 3
    assert not answers(mixed)


def test_majority_committed_level_overrides_local_fused_level() -> None:
    swarm = swarm_of(strict(), strict(), strict(Level.FUSED))
    swarm.run(2)
    all_believe(swarm, STRONG)
    swarm.run(3)
    assert {each.level for each in swarm.decisions('r3') if each.status.answered} == {
        Level.COMMITTED
    }


@pytest.mark.slow
def test_a_final_decision_is_not_revised_by_a_minority() -> None:
    swarm = swarm_of(loose(), loose(), loose(revise=True))
    swarm.run(2)
    for belief in (STRONG, STRONG[::-1]):
        swarm.believe('r3', *belief)
        swarm.run(3)
    assert {each.choice for each in answers(swarm).values()} == {'cat'}


def test_proposal_requires_label_from_majority_policy() -> None:
    swarm = swarm_of(strict(), strict(), strict(labels=(*LABELS, 'owl')))
    swarm.run(2)
    keys = [swarm.propose('r3', choice, 'animal') for choice in ('owl', 'cat')]
    swarm.run(1)
    assert [swarm.decision_for(key).status for key in keys] == [Status.REFUSED, Status.DECIDED]


@pytest.mark.slow
def test_even_policy_split_at_agreed_level_requires_both_policies() -> None:
    swarm = swarm_of(*[strict(Level.AGREED)] * 2, *[loose(Level.AGREED)] * 2)
    swarm.run(2)
    swarm.believe('r4', *WEAK)
    swarm.run(3)
    assert not answers(swarm)
    assert SPLIT in swarm.decisions('r4')[-1].reason
    all_believe(swarm, STRONG)
    swarm.run(0.5)
    assert len(answers(swarm)) == 4


@pytest.mark.slow
def test_agreed_level_decides_once_third_policy_is_known() -> None:
    swarm = swarm_of(loose(Level.AGREED), strict(Level.AGREED), loose(Level.AGREED))
    swarm.world.crash('r1')
    swarm.run(2)
    swarm.believe('r3', *WEAK)
    swarm.run(3)
    assert not answers(swarm)
    swarm.world.start('r1')
    swarm.run(2)
    assert len(answers(swarm)) == 3


@pytest.mark.slow
@pytest.mark.parametrize('level', [Level.COMMITTED, Level.AGREED])
def test_robot_with_outdated_policy_decides_nothing_on_return(level) -> None:
    swarm = swarm_of(*[loose(level)] * 3)
    swarm.run(2)
    swarm.world.network.split([['r3'], ['r1', 'r2']])
    swarm.run(3)
    restart(swarm, 'r1', strict(level))
    restart(swarm, 'r2', strict(level))
    for step in range(60):
        if step == 30:
            swarm.world.network.heal()
        swarm.believe('r3', *WEAK)
        swarm.run(0.1)
    assert not answers(swarm)
    assert Status.NO_QUORUM in {each.status for each in swarm.decisions('r3')}


@pytest.mark.slow
def test_isolated_robot_fuses_with_last_known_policies() -> None:
    """Without any, it has only its own: the level fused never waits for a majority."""
    swarm = swarm_of(strict(Level.FUSED), strict(Level.FUSED), loose(Level.FUSED))
    swarm.run(3)
    swarm.world.network.split([['r3'], ['r1', 'r2']])
    swarm.run(10)
    swarm.believe('r3', *WEAK)
    swarm.run(3)
    assert not answers(swarm)
    restart(swarm, 'r3', loose(Level.FUSED))
    swarm.believe('r3', *WEAK)
    swarm.run(0.1)
    assert set(answers(swarm)) == {'r3'}


@pytest.mark.slow
@LEVELS
def test_policy_comparison_does_not_delay_first_decision(level: Level, monkeypatch) -> None:
    def first_s(seed: int) -> float:
        swarm = VirtualSwarm(3, seed, policies=[strict(level)], name_probe_ns=SECOND)
        while not answers(swarm):
            all_believe(swarm, STRONG)
            swarm.run(0.02)
        return swarm.world.now_ns / SECOND

    compared_s = sum(map(first_s, range(3)))
    monkeypatch.setattr(ProfileExchange, 'electorate', lambda *_: Electorate(needed=1, same=1))
    assert (compared_s - sum(map(first_s, range(3)))) / 3 <= 0.04


@pytest.mark.slow
@seeds(12, costly=True)
def test_a_minority_with_a_loose_policy_never_prevails(seed: int) -> None:
    """Loss, reboots, elections and partitions, with weak evidence on new subjects all the time."""
    random = Random(seed)
    level, size = (Level.COMMITTED, Level.AGREED)[seed % 2], random.choice((3, 5, 7))
    # Of seven robots five vote in the log, so that the loose ones are a minority at both levels.
    odd = random.sample(range(size), min(size, 5) // 2)
    policies = [(loose if n in odd else strict)(level) for n in range(size)]
    faults = Faults(loss=random.choice((0.0, 0.1, 0.3)))
    swarm = swarm_of(*policies, seed=seed, faults=faults, crowd=True, replace_ns=3600 * SECOND)
    for number in range(40):
        robot, fault = random.choice(swarm.robots), random.randrange(12)
        if fault == 0:
            restart(swarm, robot, swarm.world.config(robot).policies[0])
        elif fault == 1:
            swarm.transfer(robot, f'r{odd[0] + 1}')
        elif fault == 2:
            swarm.world.network.split([[robot], set(swarm.robots) - {robot}])
        elif fault < 5:
            swarm.world.network.heal()
        swarm.believe(f'r{random.choice(odd) + 1}', *WEAK, subject=f'animal/{number}')
        swarm.run(0.2)
    swarm.world.network.heal()
    swarm.run(2)
    assert not [each for r in swarm.robots for each in swarm.decisions(r) if each.status.answered]
    for _ in range(10):
        all_believe(swarm, STRONG)
        swarm.run(0.5)
    assert len(answers(swarm)) == size


@pytest.mark.slow
@pytest.mark.soak
@seeds(12)
def test_decisions_continue_during_rolling_policy_change(seed: int) -> None:
    random = Random(seed)
    level, size = list(Level)[seed % 3], random.choice((3, 4, 5))
    old = strict(level, quorum=2, confidence=0.7)
    old, new = random.sample([old, replace(old, quorum=1, confidence=0.95)], 2)
    swarm = swarm_of(*[old] * size, seed=seed, faults=Faults(loss=0.05), crowd=True)
    subjects = (f'animal/{number}' for number in count())

    def decide() -> None:
        subject = next(subjects)
        for _ in range(8):
            all_believe(swarm, STRONG, subject)
            swarm.run(0.4)
        assert set(answers(swarm, subject)) == set(filter(swarm.world.up, swarm.robots))

    swarm.run(3)
    for robot in random.sample(swarm.robots, size):
        swarm.world.crash(robot)
        decide()
        swarm.reconfigure(robot, policies=(new,))
        swarm.world.start(robot)
        decide()
