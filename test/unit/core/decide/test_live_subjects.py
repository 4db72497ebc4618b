"""Subjects on cameras that never stop: following, support, expiry and traffic, in virtual time."""

from dataclasses import replace
import math

import numpy as np
import pytest
from swarm_testing.finding_codes import produces
from swarm_testing.watched_door import Site, door

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.messages import InferenceUpdate
from swarm_consensus.core.decide.values import ledger
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.settings.swarm_file import SwarmFileError

LEVELS = pytest.mark.parametrize('level', ['fused', 'agreed', 'committed'])
# The expected confidences are those of robots with independent errors.
INDEPENDENT = 'correlation: 0, evidence_age_max: 2'
FOLLOWS = f'{INDEPENDENT}, expires_after: 0'
EXPIRES = f'{INDEPENDENT}, expires_after: 3'


@LEVELS
def test_slow_robot_outweighs_fast_ones_and_the_steady_scene_changes_nothing(level):
    site = Site(f'{FOLLOWS}, level: {level}').cameras((0.1, 0.06), (0.1, 0.06), (0.7, 0.74))
    site.show(2, door(0.8), door(0.8), door(0.001))
    site.swarm.forget_outputs()
    logs = site.swarm.digests()
    for robot in site.robots:
        site.run(1)
        answer = site.read(robot, linearizable=True)
        assert (answer.status, answer.choice) == (Status.DECIDED, 'closed')
        assert 0.74 <= answer.oldest_age_s < 1.5
    assert not site.published()
    assert site.swarm.digests() == logs


@pytest.mark.parametrize('level', ['agreed', 'committed'])
def test_model_slower_than_the_deadline_gives_a_final_decision(level):
    site = Site(f'level: {level}, evidence_age_max: 6').cameras(*[(4.0, 1.5)] * 3)
    site.show(4, door(0.99))
    assert site.read().status is Status.DECIDED
    assert site.read().oldest_age_s > 1.5


@pytest.mark.parametrize('level', ['agreed', 'committed'])
def test_order_in_which_the_last_beliefs_expire_decides_nothing(level):
    site = Site(f'{FOLLOWS}, level: {level}').cameras()
    site.show(2, door(0.001), door(0.001), door(0.99995))
    site.swarm.forget_outputs()
    site.show(0.6, None, door(0.001), door(0.99995))
    site.show(4, None)
    assert site.read().choice == 'closed'
    assert not site.published()


def test_agreed_steady_scene_is_cheap_again_after_a_rolling_change_of_the_policy():
    site = Site(f'{FOLLOWS}, level: agreed').cameras()
    site.show(2, door(0.001), door(0.001), door(0.99))
    before_bytes = site.bytes_in(2)
    (policy,) = site.swarm.world.config('robot_1').policies
    for robot in reversed(site.robots):
        site.swarm.world.crash(robot)
        site.swarm.reconfigure(robot, policies=(replace(policy, expires_after_ns=5 * SECOND),))
        site.swarm.world.start(robot)
        site.run(2)
    assert site.bytes_in(2) < 1.3 * before_bytes


@pytest.mark.parametrize('level', ['agreed', 'committed'])
def test_mix_of_the_old_and_the_new_scene_decides_no_third_label(level):
    old = (0.0, -20.0, -3.0)
    new = (-20.0, 0.0, -3.0)
    site = Site(f'{FOLLOWS}, level: {level}', labels='open, closed, ajar').cameras()
    site.show(1, old)
    site.show(1, new)
    assert [decision.choice for decision in site.published()] == ['open', 'closed']


@LEVELS
def test_decision_does_not_expire_with_the_belief_of_one_blind_robot(level):
    site = Site(f'{INDEPENDENT}, level: {level}, expires_after: 2').cameras()
    site.show(1, door(0.99))
    site.show(3, door(0.99), door(0.99), None)
    assert not any(answer.expired for answer in site.published())


def test_two_labels_that_lead_in_turn_do_not_fill_the_log():
    site = Site(FOLLOWS).cameras()
    for probability in (0.52, 0.48) * 3:
        site.show(1.6, door(probability))
    assert [decision.choice for decision in site.published()] == ['open', 'closed']
    site.show(11, door(0.52))
    assert (site.read().status, site.read().choice) == (Status.LOW_CONFIDENCE, 'open')
    site.show(1.6, door(0.4))
    assert site.read().choice == 'closed'


@LEVELS
def test_without_expiry_a_decision_stays_and_tells_its_age(level):
    site = Site(f'{FOLLOWS}, level: {level}').cameras()
    site.show(1, door(0.99))
    site.show(2, None)
    site.show(4, door(0.999), None, None)
    answer = site.read()
    assert (answer.status, answer.choice) == (Status.DECIDED, 'open')
    assert 6 <= answer.oldest_age_s < 6.3


@LEVELS
def test_decision_expires_on_a_robot_that_is_cut_off_and_returns(level):
    site = Site(f'{EXPIRES}, level: {level}').cameras()
    site.show(1, door(0.99))
    site.swarm.world.network.split([site.robots[:1], site.robots[1:]])
    site.run(3.1)
    decided, expired = site.published()[-2:]
    assert expired.expired and site.read().expired
    assert (expired.revision, expired.index) == (decided.revision, decided.index)
    assert expired.oldest_age_s == pytest.approx(3, abs=0.05)
    assert "'open' has expired" in expired.reason and 'robot_2 (not heard)' in expired.reason
    assert not any(decision.expired for decision in site.published('robot_2'))
    short = site.swarm.decide('robot_1', 'door', timeout=0.1)
    long = site.swarm.decide('robot_1', 'door', timeout=5.0)
    site.run(0.2)
    assert site.swarm.decision_for(short).expired
    site.swarm.world.network.heal()
    site.run(1.5)
    assert site.swarm.decision_for(long).choice == 'open'
    assert (site.published()[-1].choice, site.published()[-1].index) == ('open', decided.index)


def test_weaker_evidence_lowers_the_confidence_and_then_lets_the_decision_expire():
    site = Site(EXPIRES).cameras()
    site.show(1, door(0.99))
    site.show(1, door(0.7))
    assert site.read().confidence == pytest.approx(0.927, abs=0.001)
    site.show(3.2, door(0.51))
    assert site.read().expired and "'open' in front with 0.53" in site.read().reason
    assert site.read(subject='').status is Status.DECIDED, 'the history keeps it'


def test_reason_of_an_expiry_names_the_covered_cameras():
    site = Site(f'{INDEPENDENT}, expires_after: 5').cameras()
    site.show(1, door(0.99))
    site.show(2, None)
    for robot in site.robots:
        site.swarm.world.put(robot, InferenceUpdate('door', 'the camera is covered'))
    site.run(3.1)
    assert site.published()[-1].reason.count('(the camera is covered)') == 3


def test_belief_with_the_same_stamp_renews_nothing():
    site = Site(EXPIRES)
    for step in range(16):
        for robot in site.robots:
            site.believe(robot, door(0.99), age_s=0.2 * step)
        site.run(0.2)
    assert [answer.status for answer in site.published()] == [Status.DECIDED, Status.UNDECIDED]


@pytest.mark.parametrize('level', ['agreed', 'committed'])
def test_restarted_robot_publishes_no_decision_without_evidence(level):
    site = Site(f'{EXPIRES}, level: {level}').cameras()
    site.show(1, door(0.99))
    site.show(2, None)
    site.swarm.world.crash('robot_1')
    site.swarm.forget_outputs()
    site.swarm.world.start('robot_1')
    site.run(2)
    (answer,) = site.published()
    assert answer.expired and answer.oldest_age_s == -1


def test_proposed_value_neither_expires_nor_yields_to_earlier_evidence():
    site = Site(EXPIRES).cameras()
    site.show(1, door(0.99))
    site.show(0, None)
    site.swarm.propose('robot_2', 'closed', 'door')
    site.run(4)
    assert (site.read().choice, site.read().oldest_age_s) == ('closed', -1)
    assert site.published()[-1].choice == 'closed'
    site.show(0.5, door(0.99))
    assert site.read().choice == 'open'


@pytest.mark.slow
@pytest.mark.parametrize('gossip', ['averaging', 'robust'])
def test_other_gossip_holds_a_supported_answer_and_lets_it_expire(gossip):
    site = Site(f'level: fused, gossip: {gossip}, expires_after: 4', robots=5).cameras()
    site.show(20, door(0.99))
    assert site.read().choice == 'open'
    assert not any(answer.expired for answer in site.published())
    site.show(4.6, door(1e-3))
    assert site.read().choice != 'open'
    site.run(12)
    assert site.read().choice == 'closed'
    site.show(4.6, None)
    assert site.published()[-1].expired


def noisy_classifier(labels, best):
    random = np.random.default_rng(best)

    def view():
        logits = random.normal(size=labels)
        logits[best] = math.log(labels) + 5
        return tuple(logits.tolist())

    return view


def many_labels(count):
    return ', '.join(f'label_{number}' for number in range(count))


@pytest.mark.parametrize('robots', [3, pytest.param(9, marks=pytest.mark.slow)])
def test_steady_scene_with_1000_labels_is_cheap_and_a_change_is_sent_at_once(robots):
    site = Site(EXPIRES, robots, many_labels(1000)).cameras(*[(0.05, 0.03)] * robots)
    site.run(1)
    idle_bytes = site.bytes_in(2)
    site.show(1, noisy_classifier(1000, 1))
    assert site.bytes_in(2) < 3 * idle_bytes
    site.show(0.1, noisy_classifier(1000, 2))
    site.show(3.2, None)
    for robot in site.robots:
        assert [answer.choice for answer in site.published(robot)] == ['label_1', 'label_2', '']


@pytest.mark.parametrize('robots', [3, pytest.param(6, marks=pytest.mark.slow)])
def test_dissenter_with_many_likely_labels_does_not_block_the_decision(robots):
    """Real networks favour a group of similar labels, such as the breeds of dogs."""
    majority = np.zeros(1000)
    majority[:30] = 8.0
    majority[0] = 12.0
    dissenter = np.roll(majority, 500)
    site = Site(f'{FOLLOWS}, quorum: all', robots, many_labels(1000)).cameras()
    views = [tuple(row.tolist()) for row in (majority, majority, dissenter)]
    site.show(2, *views * (robots // 3))
    assert (site.read().status, site.read().choice) == (Status.DECIDED, 'label_0')


def test_learner_tells_the_age_of_a_final_decision():
    site = Site('revise: never', robots=6)
    for robot in site.robots:
        site.believe(robot, door(0.99), age_s=0.3)
    site.run(1)
    assert site.read('robot_6').oldest_age_s == pytest.approx(1.3, abs=0.05)


def test_fall_in_confidence_is_sent_at_once_although_the_label_stays():
    site = Site('level: fused').cameras(*[(0.05, 0.0)] * 3)
    site.show(1.1, door(0.8))
    for probability in (0.75, 0.7, 0.65, 0.6):
        site.show(0.07, door(probability))
        true = probability**3 / (probability**3 + (1 - probability) ** 3)
        assert site.read().confidence <= true + 0.01


@produces('belief-period-too-long')
def test_long_period_gives_a_finding_that_names_the_settings():
    site = Site(EXPIRES).cameras((0.5, 0.1), (0.5, 0.1), (2.0, 1.0))
    site.show(11, door(0.99))
    fix = site.findings('robot_3')['belief-period-too-long'].fix
    assert '`subjects.door.evidence_age_max` and `expires_after` to at least 4 s' in fix
    assert not site.findings('robot_1')


def test_beliefs_that_waited_for_a_hung_loop_do_not_blame_the_camera():
    site = Site(EXPIRES).cameras((0.5, 0.1), (0.5, 0.1), (1.0, 0.1))
    site.show(2, door(0.99))
    site.swarm.world.stall('robot_3')
    site.show(8, door(0.99))
    site.swarm.world.resume('robot_3')
    site.show(1, door(0.99))
    assert 'belief-period-too-long' not in site.findings('robot_3')


@produces('model-too-slow')
def test_model_that_misses_every_final_decision_gives_a_finding():
    site = Site('revise: never')
    for number in range(10):
        for robot in site.robots[:2]:
            site.believe(robot, door(0.99), f'door/{number}')
        site.run(0.3)
        site.believe('robot_3', door(0.99), f'door/{number}', age_s=0.3)
    site.run(3)
    assert '`subjects.door.settle` above 0.4 s' in site.findings('robot_3')['model-too-slow'].fix
    assert not site.findings('robot_1')


def test_fused_instance_is_forgotten_after_keep_and_its_subscribers_are_told():
    site = Site('level: fused, quorum: 1, keep: 3, expires_after: 60')
    for subject in ('door', 'door/once', 'door/twice'):
        site.believe('robot_2', door(0.99), subject)
    site.run(2.9)
    assert site.read(subject='door/once').choice == 'open'
    site.believe('robot_2', door(0.99), 'door/twice')
    site.run(0.6)
    assert site.read(subject='door/once') is None
    assert site.read(subject='door/twice').choice == site.read().choice == 'open'
    assert [answer.subject for answer in site.published() if answer.expired] == ['door/once']


@LEVELS
def test_beliefs_without_an_age_limit_do_not_block_new_instances(level):
    site = Site(f'level: {level}, evidence_age_max: 0', consensus='subjects_open_max: 4')
    for number in range(8):
        for robot in site.robots:
            site.believe(robot, door(0.99), f'door/{number}')
        site.run(0.2)
    assert site.read(subject='door/7').choice == 'open'


def test_decide_on_a_new_subject_at_the_limit_is_refused_with_the_cause(monkeypatch):
    monkeypatch.setattr(ledger, 'SUBJECTS_MAX', 1)
    site = Site(FOLLOWS)
    keys = [site.swarm.decide(robot, 'door/2') for robot in site.robots]
    for subject in ('door/1', 'door/2'):
        for robot in site.robots:
            site.believe(robot, door(0.99), subject)
        site.run(0.3)
    for answer in map(site.swarm.decision_for, keys):
        assert answer.status is Status.REFUSED and 'keep' in answer.reason


def test_expires_after_is_rejected_for_final_decisions():
    with pytest.raises(SwarmFileError, match='expires_after needs `revise: on_change`'):
        Site('revise: never, expires_after: 3')
