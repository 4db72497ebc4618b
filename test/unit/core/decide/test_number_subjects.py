"""Subjects of numbers, and robots that look at different places, on whole runtimes."""

import json
import math
from random import Random

import numpy as np
import pytest
from swarm_testing.keyed_swarm import swarm_keys
from swarm_testing.virtual_swarm import VirtualSwarm, names

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen
from swarm_consensus.core.decide.policy.settings import SubjectSettings
from swarm_consensus.core.decide.values.estimates import measurement_row, parse_estimates
from swarm_consensus.core.decide.values.revisions import revision_choice
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.radio.wire.hashes import numbers_hash
from swarm_consensus.core.ros.node.consensus_settings import policy_from
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.agreed.checks import SCHEMA
from swarm_consensus.features.agreed.settings import AgreedSettings

LEVELS = ('fused', 'agreed', 'committed')
SIGHTING = {'labels': ('absent', 'present'), 'fusion': 'any', 'confidence': 0.8}


def swarm_of(robots=3, level='committed', options=None, **keys):
    if 'labels' not in keys:
        keys = {'numbers': ('height',), 'tolerance': (0.05,), **keys}
    policies = [
        policy_from('level', SubjectSettings(level=level, **keys), robots),
        policy_from('animal', SubjectSettings(labels=('cat', 'dog')), robots),
    ]
    options = {'agreed': AgreedSettings(faults=(robots - 1) // 2), **(options or {})}
    swarm = VirtualSwarm(robots, policies=policies, **options)
    swarm.elect()
    swarm.run(2)
    return swarm


def measure(swarm, robot, number, deviation=0.01, subject='level'):
    row = measurement_row([number], [deviation])
    swarm.world.put(robot, BeliefSeen(subject, numbers_hash(['height']), row, 0))


def measure_for(swarm, seconds, *numbers):
    for _ in range(round(seconds * 10)):
        for robot, number in zip(swarm.robots, numbers, strict=False):
            measure(swarm, robot, number)
        swarm.run(0.1)


def answer(swarm, robot='r1', subject='level'):
    return swarm.runtime(robot)._core.coordinator.answer(subject, swarm.world.now_ns)


def height(decision):
    (estimate,) = parse_estimates(decision.choice)
    return estimate


@pytest.mark.parametrize('level', LEVELS)
def test_answer_is_revised_only_when_it_has_moved_by_the_tolerance_and_expires(level):
    swarm = swarm_of(level=level, revise='on_change', expires_after_ns=2 * SECOND)
    measure_for(swarm, 1, 1.0, 1.0, 1.0)
    first = answer(swarm)
    assert (first.status, first.confidence, height(first).value) == (Status.DECIDED, 0.95, 1.0)
    measure_for(swarm, 3, 1.02, 1.02, 1.02)
    measure_for(swarm, 3, 1.04, 1.04, 1.04)
    held = answer(swarm)
    assert (held.revision, revision_choice(held)) == (first.revision, revision_choice(first))
    assert 1.0 < height(held).low < 1.04 < height(held).high
    measure_for(swarm, 1, 1.06, 1.06, 1.06)
    assert all(height(answer(swarm, robot)).value > 1.05 for robot in swarm.robots)
    swarm.run(2.1)
    assert all(swarm.decisions(robot)[-1].expired for robot in swarm.robots)


@pytest.mark.parametrize('level', LEVELS)
def test_wide_interval_is_a_guess_until_the_robots_agree(level):
    swarm = swarm_of(level=level, quorum='all')
    measure_for(swarm, 2, 1.0, 1.0, 2.0)
    guess = answer(swarm)
    assert guess.status is Status.LOW_CONFIDENCE and 'r3 has 2' in guess.reason
    measure_for(swarm, 2, 1.0, 1.0, 1.0)
    firm = answer(swarm)
    assert (firm.status, height(firm).value) == (Status.DECIDED, 1.0)
    assert firm.revision > guess.revision
    measure_for(swarm, 2, 3.0, 3.0, 3.0)
    assert height(answer(swarm)).value == 3.0


@pytest.mark.parametrize('level', LEVELS)
def test_imprecise_answer_follows_a_value_that_keeps_moving(level):
    swarm = swarm_of(level=level, revise='on_change')
    for step in range(50):
        for robot in swarm.robots:
            measure(swarm, robot, step * 0.4, deviation=0.1)
        swarm.run(0.1)
    assert height(answer(swarm)).value > 14


@pytest.mark.slow
@pytest.mark.soak
@pytest.mark.parametrize('correlation', [0.0, 0.8])
@pytest.mark.parametrize('level', LEVELS)
def test_decisions_hold_the_truth_and_are_about_as_exact_as_a_central_estimate(level, correlation):
    # Short lives keep few of the instances open.
    lives = {'evidence_age_max_ns': SECOND // 2, 'expires_after_ns': SECOND // 2}
    swarm = swarm_of(5, level, tolerance=(10.0,), correlation=correlation, **lives)
    random = Random(1)
    errors, central_errors, holds = [], [], []
    for number in range(400):
        deviations = np.array([random.uniform(0.5, 1.5) for _ in swarm.robots])
        own = np.array([random.gauss(0, math.sqrt(1 - correlation)) for _ in swarm.robots])
        values = deviations * (random.gauss(0, math.sqrt(correlation)) + own)
        for robot, value, deviation in zip(swarm.robots, values, deviations, strict=True):
            measure(swarm, robot, float(value), float(deviation), f'level/{number}')
        swarm.run(0.15)
        (estimate,) = parse_estimates(revision_choice(answer(swarm, subject=f'level/{number}')))
        errors.append(estimate.value)
        central_errors.append(np.average(values, weights=deviations**-2))
        holds.append(estimate.low <= 0 <= estimate.high)
    ratio = np.linalg.norm(errors) / np.linalg.norm(central_errors)
    assert 0.93 <= np.mean(holds) <= 0.99
    assert correlation or ratio <= 1.1


def test_liar_neither_moves_nor_blocks_an_agreed_median():
    options = {
        'agreed': AgreedSettings(faults=1, lies=True),
        'keys': swarm_keys(names(4), {}, dealt_for='zoo'),
    }
    swarm = swarm_of(4, 'agreed', options, fusion='median', revise='on_change')
    for truth in (1.0, 2.0):
        for step in range(15):
            measure(swarm, 'r1', (-1) ** step * 1e9, deviation=1e-9)
            for number, robot in enumerate(swarm.robots[1:]):
                measure(swarm, robot, truth + 0.005 * number)
            swarm.run(0.1)
        for robot in swarm.robots[1:]:
            decision = answer(swarm, robot)
            assert decision.status is Status.DECIDED
            assert truth <= height(decision).value <= truth + 0.01


@pytest.mark.parametrize(
    ('faults', 'fusion', 'warnings'),
    [('byzantine', 'log_linear', 1), ('byzantine', 'median', 0), ('auto', 'log_linear', 0)],
)
def test_check_warns_of_a_mean_among_liars(faults, fusion, warnings):
    keys = {'numbers': ['height'], 'tolerance': 1, 'level': 'agreed', 'fusion': fusion}
    swarm = {'swarm': 'tank', 'robots': 4, 'subjects': {'level': keys}}
    text = json.dumps({**swarm, 'consensus': {'agreed_faults': faults}})
    assert len(list(SCHEMA.warnings(parse_swarm(text, 'swarm.yaml')))) == warnings


def test_noise_of_a_steady_value_is_hardly_sent_and_costs_no_log_entry():
    swarm = swarm_of(revise='on_change')
    random = Random(1)
    for _ in range(300):
        for robot in swarm.robots:
            measure(swarm, robot, random.gauss(1, 0.01))
        swarm.run(1 / 30)
    table = swarm.runtime('r2')._core.coordinator.subjects.beliefs('level', swarm.world.now_ns)
    assert table['r1'].evidence.sequence < 50
    assert answer(swarm).revision == 1


@pytest.mark.parametrize('level', LEVELS)
@pytest.mark.parametrize(
    ('belief', 'cause'),
    [
        (BeliefSeen('level', numbers_hash(['height']), (math.nan, 0.1), 0), 'height is nan'),
        (BeliefSeen('level', numbers_hash(['height']), (1.0, 1.0, 0.1, 0.1), 0), 'wrong length'),
        (BeliefSeen('level', numbers_hash(['depth']), (1.0, 0.01), 0), 'with the names [height]'),
        (BeliefSeen('level', 0, (1.0, 0.01), 0), 'publish on `measurement`'),
    ],
)
def test_invalid_measurement_is_refused_with_its_cause(level, belief, cause):
    swarm = swarm_of(level=level)
    for robot in swarm.robots:
        swarm.world.put(robot, belief)
    swarm.run(1.5)
    assert answer(swarm) is None
    assert any(cause in problem for problem in swarm.status('r1').status.sight_problems)


@pytest.mark.parametrize('level', LEVELS)
def test_subject_of_numbers_takes_no_proposal(level):
    swarm = swarm_of(level=level)
    key = swarm.propose('r1', 'height=1.00 ± 0.01', subject='level')
    swarm.run(0.1)
    assert 'measurements only' in swarm.decision_for(key).reason


@pytest.mark.parametrize('level', ['fused', 'committed'])
def test_one_sighting_is_enough_but_absence_needs_every_robot(level):
    swarm = swarm_of(level=level, expires_after_ns=2 * SECOND, **SIGHTING)

    def see(seconds, *sightings):
        for _ in range(round(seconds * 10)):
            for robot, sighting in zip(swarm.robots, sightings, strict=False):
                swarm.believe(robot, 1 - sighting, sighting, subject='level')
            swarm.run(0.1)
        decision = answer(swarm, 'r3')
        return decision and (decision.choice, decision.status)

    assert see(2, 0.01, 0.01) is None
    assert see(0.2, 0.01, 0.01, 0.01) == ('absent', Status.DECIDED)
    assert see(0.1, 0.9, 0.001, 0.001) == ('present', Status.DECIDED)
    assert see(3, 0.9) == ('present', Status.DECIDED)
    assert see(3, 0.01, 0.01) == ('', Status.UNDECIDED)


def test_guest_can_report_a_sighting_but_does_not_stand_in_for_a_silent_robot():
    policies = (policy_from('level', SubjectSettings(level='fused', **SIGHTING), 3),)
    configs = [
        RuntimeConfig('zoo', robot, names(3), policies, name_probe_ns=0, open_membership=True)
        for robot in (*names(3), 'guest')
    ]
    swarm = VirtualSwarm(configs)
    swarm.run(3)
    for sighting in (0.01, 0.9):
        for robot in ('r1', 'r2'):
            swarm.believe(robot, 0.99, 0.01, subject='level')
        swarm.believe('guest', 1 - sighting, sighting, subject='level')
        swarm.run(1.5)
        assert (answer(swarm) is None) == (sighting < 0.5)
    assert answer(swarm).choice == 'present'


@pytest.mark.parametrize(
    ('keys', 'problem'),
    [
        ({'numbers': ['a']}, 'tolerance is missing'),
        ({'numbers': ['a'], 'tolerance': 0}, 'tolerance must be greater than 0'),
        ({'numbers': ['a', 'b'], 'tolerance': [1, 2, 3]}, 'tolerance has 3 values for 2 numbers'),
        ({'numbers': ['a', 'a'], 'tolerance': 1}, "numbers has the duplicate name 'a'"),
        ({'numbers': ['a b'], 'tolerance': 1}, "numbers has 'a b'"),
        ({'numbers': list('abcdefg'), 'tolerance': 1}, 'numbers do not fit'),
        ({'numbers': ['a'], 'tolerance': 1, 'angles': ['b']}, "angles has 'b'"),
        ({'numbers': ['a'], 'tolerance': 1, 'labels': ['x', 'y']}, 'numbers cannot be given'),
        ({'numbers': ['a'], 'tolerance': 1, 'confidence': 0.9}, 'confidence has no effect'),
        ({'numbers': ['a'], 'tolerance': 1, 'fusion': 'any'}, "fusion is 'any', but `numbers`"),
        ({'numbers': ['a'], 'tolerance': 1, 'level': 'fused', 'gossip': 'averaging'}, 'gossip is'),
        ({'labels': ['x', 'y'], 'tolerance': 1}, 'tolerance has no effect'),
        ({'labels': ['x', 'y', 'z'], 'fusion': 'any'}, "fusion is 'any', which needs two labels"),
        ({'labels': ['x', 'y', 'z'], 'fusion': 'any', 'level': 'agreed'}, "fusion is 'any', which"),
    ],
)
def test_swarm_file_names_the_invalid_key(keys, problem):
    text = json.dumps({'swarm': 'tank', 'robots': 3, 'subjects': {'level': keys}})
    with pytest.raises(SwarmFileError) as error:
        parse_swarm(text, 'swarm.yaml')
    assert f'subjects.level.{problem}' in str(error.value)
