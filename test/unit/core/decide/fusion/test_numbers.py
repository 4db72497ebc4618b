"""The arithmetic and the text of subjects of numbers."""

import math
from random import Random

from hypothesis import given
from hypothesis import strategies as st
import numpy as np
import pytest
from swarm_testing.virtual_swarm import policy

from swarm_consensus.core.base.bounds import TEXT_CHARACTERS_MAX
from swarm_consensus.core.decide.fusion.number_fusion import WeightedRow, fuse_numbers
from swarm_consensus.core.decide.values.estimates import (
    DEVIATION_MIN,
    MAGNITUDE_MAX,
    NumberEstimate,
    Quantity,
    format_estimates,
    measurement_problem,
    measurement_row,
    parse_estimates,
    quantities_of,
)
from swarm_consensus.core.decide.values.rule_names import NUMBER_RULES
from swarm_consensus.core.decide.values.types import WEIGHT_MAX

HEIGHT = Quantity('height', 0.05)
HEADING = Quantity('heading', 0.05, is_angle=True)
TRIALS = 600
VALUES = st.floats(-MAGNITUDE_MAX, MAGNITUDE_MAX)
DEVIATIONS = st.floats(DEVIATION_MIN, MAGNITUDE_MAX)


def fused(rows, quantity=HEIGHT, liars=0, **changes):
    """Return the estimate and the reason for the (value, deviation) of each robot."""
    evidence = {f'r{number + 1}': WeightedRow(row, 1.0) for number, row in enumerate(rows)}
    of_numbers = policy(len(rows), labels=(), numbers=(quantity,), **changes)
    best = fuse_numbers(of_numbers, evidence, liars)
    (estimate,) = parse_estimates(best.numbers)
    return estimate, best.disagreement


def noisy_rows(random, robots, correlation):
    """Return measurements of the true value 0."""
    common = random.gauss(0, math.sqrt(correlation))
    deviations = [random.uniform(0.5, 1.5) for _ in range(robots)]
    return [(x * (common + random.gauss(0, math.sqrt(1 - correlation))), x) for x in deviations]


@pytest.mark.parametrize('fusion', ['log_linear', 'median'])
@pytest.mark.parametrize('correlation', [0.0, 0.5, 0.9])
@pytest.mark.parametrize('robots', [3, 10])
def test_interval_holds_the_truth_in_about_95_percent(fusion, correlation, robots):
    random = Random(1)
    estimates = [
        fused(noisy_rows(random, robots, correlation), fusion=fusion, correlation=correlation)[0]
        for _ in range(TRIALS)
    ]
    assert 0.93 <= np.mean([each.low <= 0 <= each.high for each in estimates]) <= 0.99


def test_shared_errors_without_correlation_give_intervals_that_are_too_narrow():
    random = Random(1)
    estimates = [fused(noisy_rows(random, 10, 0.9))[0] for _ in range(TRIALS)]
    assert np.mean([each.low <= 0 <= each.high for each in estimates]) < 0.6


def test_robots_that_disagree_widen_the_interval_and_are_named():
    close, no_reason = fused([(1.0, 0.01), (1.01, 0.01), (1.0, 0.01)])
    apart, reason = fused([(1.0, 0.01), (1.01, 0.01), (2.0, 0.01)])
    assert close.margin < 0.02 and not no_reason
    assert apart.low < 1.0 < apart.high
    assert reason.startswith('height is known to ± 0.65') and 'disagree: r3 has 2,' in reason


def test_median_ignores_a_broken_sensor_that_claims_to_be_exact():
    estimate, reason = fused([(1.0, 0.01), (1.01, 0.01), (1e6, 1e-9)], fusion='median')
    assert estimate.value == 1.01 and estimate.low < 1.0 and not reason


@given(st.lists(st.tuples(VALUES, DEVIATIONS), min_size=2, max_size=2))
def test_liars_neither_move_the_median_nor_change_its_interval_much(lies):
    honest = [(1.0, 0.01), (1.01, 0.01), (0.99, 0.01)]
    estimate, _ = fused([*honest, *lies], liars=2, fusion='median')
    assert 0.99 <= estimate.value <= 1.01
    assert 0.02 < estimate.margin < 0.07


@pytest.mark.parametrize('fusion', NUMBER_RULES)
@pytest.mark.parametrize('turns', [0, -3])
def test_angles_wrap_round(fusion, turns):
    angles = [math.pi - 0.01, -math.pi + 0.01, math.pi + turns * math.tau]
    estimate, reason = fused([(angle, 0.01) for angle in angles], HEADING, fusion=fusion)
    assert abs(estimate.value) == pytest.approx(math.pi, abs=1e-3) and not reason


@given(
    st.lists(st.tuples(VALUES, DEVIATIONS, st.floats(5e-324, WEIGHT_MAX)), min_size=1, max_size=5),
    st.sampled_from(NUMBER_RULES),
    st.sampled_from([HEIGHT, HEADING]),
)
def test_any_valid_evidence_gives_an_answer_that_fits_into_a_command(rows, fusion, quantity):
    numbers = quantities_of([f'{letter}_axis' for letter in 'abcdef'], [0.1], [])
    numbers = tuple(Quantity(each.name, 0.1, quantity.is_angle) for each in numbers)
    evidence = {
        f'r{index}': WeightedRow(measurement_row([number] * 6, [deviation] * 6), weight)
        for index, (number, deviation, weight) in enumerate(rows)
    }
    best = fuse_numbers(policy(5, labels=(), numbers=numbers, fusion=fusion), evidence)
    assert len(parse_estimates(best.numbers)) == 6
    assert len(best.numbers) <= TEXT_CHARACTERS_MAX


@given(VALUES, DEVIATIONS)
def test_rounding_only_widens_an_interval(number, margin):
    (rounded,) = parse_estimates(format_estimates([NumberEstimate('x', number, margin)]))
    assert abs(rounded.value - number) + margin <= rounded.margin * 1.001


@pytest.mark.parametrize('choice', ['', 'stop', 'x=1', 'x=nan ± 1', 'x=1 ± 1, stop'])
def test_other_text_has_no_estimates(choice):
    assert parse_estimates(choice) == ()


def test_answer_with_other_names_is_not_the_same():
    of_height = policy(3, labels=(), numbers=(HEIGHT,))
    assert of_height.is_same_answer('height=1.00 ± 0.01', 'height=1.04 ± 0.30')
    assert not of_height.is_same_answer('height=1.00 ± 0.01', 'height=1.06 ± 0.01')
    assert not of_height.is_same_answer('depth=1.00 ± 0.01', 'height=1.00 ± 0.01')
    assert not of_height.is_same_answer('stop', 'height=1.00 ± 0.01')


@pytest.mark.parametrize(
    ('values', 'deviations', 'cause'),
    [
        ([math.nan], [0.1], 'height is nan'),
        ([-math.inf], [0.1], 'height is -inf'),
        ([1.0], [0.0], 'the deviation of height is 0'),
        ([1.0], [math.nan], 'the deviation of height is nan'),
        ([1.0, 2.0], [0.1, 0.1], 'the wrong length'),
        ([1.0, 2.0], [], 'the wrong length'),
    ],
)
def test_invalid_measurement_has_its_cause(values, deviations, cause):
    assert measurement_problem([HEIGHT], measurement_row(values, deviations)).startswith(cause)
