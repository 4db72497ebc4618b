"""Correlated and contradicting beliefs, at each level and with each kind of gossip."""

import numpy as np
import pytest
from swarm_testing.watched_door import Site, door

from swarm_consensus.core.decide.values.types import Status

LEVELS = ['level: fused', 'level: agreed', 'level: committed']
AVERAGING = 'level: fused, gossip: averaging'
LABELS = 'person, pallet, forklift, clear'
WHO_SAYS_WHAT = (
    "the robots disagree: robot_1 says 'person'; robot_2 says 'pallet'; robot_3 says 'forklift'"
)


def sure_of(label, probability=0.99, labels=4):
    """Return a belief that leaves the rest to `clear`."""
    row = np.full(labels, 1e-7)
    row[3] = 1 - probability
    row[label] = probability
    return tuple(np.log(row).tolist())


def has_answer(site):
    return any(answer.status.answered for answer in site.published())


def three_opinions(labels=4):
    return sure_of(0, 0.995, labels), sure_of(1, labels=labels), sure_of(2, labels=labels)


@pytest.mark.parametrize('kind', [*LEVELS, AVERAGING])
def test_three_correlated_beliefs_count_as_little_more_than_one(kind):
    site = Site(f'{kind}, correlation: 0.9, quorum: all').cameras()
    site.show(0, door(0.8))
    site.swarm.run_until(lambda: has_answer(site))
    answer = site.read()
    assert (answer.status, answer.choice) == (Status.LOW_CONFIDENCE, 'open')
    assert answer.confidence == pytest.approx(1 / (1 + 0.25 ** (3 / 2.8)), abs=0.005)


@pytest.mark.parametrize('rule', ['log_linear', 'median'])
@pytest.mark.parametrize('level', LEVELS)
def test_contradiction_gives_a_guess_that_says_who_says_what(level, rule):
    site = Site(f'{level}, fusion: {rule}, quorum: all', labels=LABELS).cameras()
    site.show(1.8, *three_opinions())
    for answer in (*site.published(), site.read('robot_2')):
        assert (answer.status, answer.choice) == (Status.LOW_CONFIDENCE, 'person')
        assert answer.confidence == pytest.approx(0.995 / 3, abs=1e-3)
        assert answer.reason == WHO_SAYS_WHAT
    site.show(1, sure_of(1))
    answer = site.read()
    assert (answer.status, answer.choice, answer.reason) == (Status.DECIDED, 'pallet', '')


@pytest.mark.parametrize('level', LEVELS)
def test_caller_who_wants_no_guess_learns_of_the_contradiction(level):
    site = Site(f'{level}, on_deadline: give_up', labels=LABELS).cameras()
    key = site.swarm.decide('robot_1', 'door', timeout=2.0)
    site.show(2.1, *three_opinions())
    answer = site.swarm.decision_for(key)
    assert answer.status is Status.UNDECIDED
    assert 'the robots disagree: robot_' in answer.reason


@pytest.mark.parametrize(('level', 'count'), list(zip(LEVELS, [40, 4, 40], strict=True)))
def test_decision_ends_when_all_robots_reject_it_for_different_labels(level, count):
    labels = LABELS + ''.join(f', other_{number}' for number in range(count - 4))
    site = Site(f'{level}, revise: on_change, quorum: all', labels=labels).cameras()
    site.show(0.5, sure_of(3, labels=count))
    assert site.read().choice == 'clear'
    site.show(2, *three_opinions(count))
    answer = site.read()
    assert (answer.status, answer.reason) == (Status.LOW_CONFIDENCE, WHO_SAYS_WHAT)


@pytest.mark.slow
@pytest.mark.parametrize('gossip', ['averaging', 'robust'])
def test_other_gossip_decides_no_rejected_label(gossip):
    policy = f'level: fused, gossip: {gossip}, quorum: all, evidence_age_max: 0'
    site = Site(policy, robots=5, labels=LABELS)
    for robot, label in zip(site.robots, [0, 0, 1, 1, 2], strict=True):
        site.believe(robot, sure_of(label))
    site.swarm.run_until(lambda: has_answer(site))
    site.run(2)
    assert Status.DECIDED not in {answer.status for answer in site.published()}
    assert site.read().choice != 'clear'
    assert site.read().reason.startswith('the robots disagree: ')


def test_small_change_that_begins_a_rejection_is_sent_at_once():
    site = Site('level: fused, evidence_age_max: 0')
    for robot, probability in zip(site.robots, [1 - 1e-9, 0.2, 0.2], strict=True):
        site.believe(robot, door(probability))
    site.run(1.2)
    site.believe('robot_2', door(0.2))
    site.run(0.05)
    assert site.read().status is Status.DECIDED
    site.believe('robot_2', door(0.1))
    site.run(0.05)
    assert site.read().status is Status.LOW_CONFIDENCE
