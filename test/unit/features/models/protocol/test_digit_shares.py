"""
Tests on real data: robots that each train on two digits learn all ten together.

Each run prints its seed and results; `make bench ONLY=models` runs several seeds.
"""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from swarm_testing.digit_shares import (
    ALONE,
    MEAN,
    SHARED,
    TRIMMED,
    Digits,
    alone,
    central,
    exchange,
)
from swarm_testing.seeds import rest_in_soak
from threadpoolctl import threadpool_limits

from swarm_consensus.features.models.protocol.quantise import Encoding

SEED = 1
# A tenth of a percentage point is less than half of one of the 400 examples.
POINTS = 0.0201


@pytest.fixture(autouse=True)
def one_thread() -> Iterator[None]:
    # For small matrices on a busy machine, BLAS threads cost ten times more than they save.
    with threadpool_limits(1):
        yield


@pytest.fixture(scope='module')
def digits() -> Digits:
    return Digits.load(SEED)


def test_data_shares_have_two_classes_each_and_cover_dataset(digits: Digits) -> None:
    for shares, owners in ((ALONE, 1), (SHARED, 4)):
        places = [digits.share(shares, robot) for robot in range(len(shares))]
        assert all(
            set(digits.labels[own]) == set(labels)
            for own, labels in zip(places, shares, strict=True)
        )
        assert sorted(place for own in places for place in own) == list(range(len(digits.labels)))
        for label in range(10):
            assert sum(label in labels for labels in shares) == owners


@pytest.mark.slow
@pytest.mark.parametrize('encoding', rest_in_soak([Encoding.INT8, Encoding.FLOAT16]))
def test_five_robots_with_two_classes_each_learn_all_ten(
    digits: Digits, encoding: Encoding, figure
) -> None:
    whole, single = central(digits), alone(digits, ALONE)
    found = exchange(digits, ALONE, 300, encoding=encoding)
    figure(
        f'seed {SEED}: {found.accuracy:.4f} by exchange of {encoding.name}, {whole:.4f} with all '
        f'the data in one place, {single:.4f} alone'
    )
    assert single < 0.25
    assert found.accuracy >= whole - POINTS
    # Each chunk of each contribution was sent once to each of the four peers.
    assert found.sent_bytes == 300 * 5 * 4 * found.update_bytes


@pytest.mark.slow
@pytest.mark.soak
def test_robust_merge_limits_accuracy_loss_from_poisoned_robot(digits: Digits, figure) -> None:
    honest = exchange(digits, SHARED, 100, rule=TRIMMED).accuracy
    poisoned = exchange(digits, SHARED, 100, rule=TRIMMED, poisoned=3).accuracy
    unprotected = exchange(digits, SHARED, 40, rule=MEAN, poisoned=3, factor=-50.0).accuracy
    whole = central(digits)
    figure(
        f'seed {SEED}: trimmed mean {honest:.4f}, with a poisoned robot {poisoned:.4f}; weighted '
        f'mean with one {unprotected:.4f}; {whole:.4f} with all the data in one place'
    )
    assert honest >= whole - POINTS
    assert poisoned >= honest - POINTS
    assert unprotected < 0.5
