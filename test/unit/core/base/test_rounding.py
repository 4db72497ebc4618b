"""Tests that rounding errors are told from real differences."""

from __future__ import annotations

import json
import math
from random import Random

import numpy as np
import pytest
from swarm_testing.seeds import seeds

from swarm_consensus.core.base.rounding import rounding_error


def is_rounding(old: object, new: object) -> bool:
    error = rounding_error(json.dumps(old), json.dumps(new))
    assert error == rounding_error(json.dumps(new), json.dumps(old))
    return error is not None


@pytest.mark.parametrize(
    ('old', 'new'),
    [
        (0.3, 0.1 + 0.2),
        (0.0, -0.0),
        (0, math.cos(math.pi / 2)),
        (0.0, math.sqrt(2**-51)),
        (1, 1 - 2**-53),
        (1.8e18, math.nextafter(1.8e18, 0)),
        ({'data': '{"x": 0.3}'}, {'data': json.dumps({'x': 0.1 + 0.2})}),
    ],
)
def test_rounding_is_accepted(old: object, new: object) -> None:
    assert is_rounding(old, new)


@pytest.mark.parametrize(
    ('old', 'new'),
    [
        (1e-9, 1e-12),
        (48.1371543, 48.1371544),
        (5_400_000.0, 5_400_000.5),
        (500_000.03125, 500_000.0625),
        (1_800_000_000.0, 1_800_000_128.0),
        (10**18, 10**18 + 1),
        (10**400, math.pi),
        (1, 1.0),
        (True, 1 - 2**-53),
        ('0.3', 0.1 + 0.2),
        ('shelf 1.1', 'shelf 1.10'),
        ({'x': 0.3}, {'y': 0.1 + 0.2}),
        ([0.3], [0.1 + 0.2, 0.3]),
        ([0.3, 1], [0.1 + 0.2, 2]),
    ],
    ids=lambda given: str(given)[:24],
)
def test_real_difference_is_rejected(old: object, new: object) -> None:
    assert not is_rounding(old, new)


def test_largest_error_is_returned() -> None:
    assert rounding_error('0.0 0.0', f'{2**-30} {2**-50}') == 2**-30


@seeds(400)
def test_order_of_summation_is_rounding_even_if_the_sum_cancels(seed: int) -> None:
    random = Random(seed)
    for kind, scale in ((np.float64, 1.0), (np.float64, 1e7), (np.float32, 1.0), (np.float32, 30)):
        terms = [kind(random.uniform(-scale, scale)) for _ in range(4)]
        for summed in (terms, [*terms, *(-term for term in terms)]):
            shuffled = random.sample(summed, len(summed))
            assert is_rounding(float(sum(summed, kind())), float(sum(shuffled, kind())))


@seeds(400)
def test_last_bits_are_rounding_at_any_magnitude(seed: int) -> None:
    random = Random(seed)
    for number in (
        np.float64(10 ** random.uniform(-300, 300)),
        np.float32(10 ** random.uniform(-9, 3.9)),
    ):
        step = float(np.spacing(number))
        assert is_rounding(float(number), float(number) + random.choice((-7, -1, 1, 7)) * step)


@seeds(400)
def test_a_millimetre_or_millisecond_is_a_real_difference(seed: int) -> None:
    random = Random(seed)
    for scale in (1e-6, 1.0, 1e3, 1e7, 2e9):
        number = random.uniform(-scale, scale)
        assert not is_rounding(number, number + 1e-3)
    metres = random.uniform(-500, 500)
    assert not is_rounding(float(np.float32(metres)), float(np.float32(metres + 1e-3)))
    degrees = random.uniform(-180, 180)
    assert not is_rounding(degrees, degrees + 2e-7)
