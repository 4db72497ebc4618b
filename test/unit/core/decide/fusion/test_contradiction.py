"""Which labels the robots reject, and what the reason says."""

import numpy as np
import pytest
from swarm_testing.seeds import seeds

from swarm_consensus.core.decide.fusion.contradiction import BestLabel, is_rejected, unless_rejected


@pytest.mark.parametrize(
    ('of_label', 'of_favourite', 'expected'),
    [
        pytest.param([0.03, 0.13, 0.08], [0.6, 0.4, 0.5], True, id='nobody believes it'),
        pytest.param([1.0, 0.05, 0.05], [1.0, 0.95, 0.95], True, id='one against two'),
        pytest.param([0.9, 0.9, 0.0], [0.9, 0.9, 1.0], False, id='two against one'),
        pytest.param([0.45, 0.45], [0.55, 0.55], False, id='a close second of both'),
        pytest.param([0.99, 0.1, 0.1, 0.1], [0.99, 0.1, 0.1, 0.1], False, id='three know nothing'),
    ],
)
def test_rejection(of_label, of_favourite, expected):
    assert is_rejected(of_label, of_favourite, np.ones(len(of_label))) is expected


@seeds(3)
def test_minority_cannot_make_a_robust_rule_reject_the_favourite_of_the_others(seed):
    random = np.random.default_rng(seed)
    for liars in range(1, 30):
        honest = random.uniform(0.01, 1.0, size=liars + 1)
        of_label = np.append(honest, np.zeros(liars))
        of_favourite = np.append(honest, np.ones(liars))
        assert not is_rejected(of_label, of_favourite, np.ones(len(of_label)), is_robust=True)


def test_reason_stays_short_in_a_large_swarm():
    favourites = [1] * 40 + list(range(2, 62))
    names = [str(number) for number in range(100)]
    guess = unless_rejected(
        BestLabel(0, 0.99),
        np.eye(100)[favourites],
        np.ones(100),
        robots=[f'r{name}' for name in names],
        labels=names,
        is_robust=False,
    )
    assert (guess.index, guess.confidence) == (1, 0.4)
    assert guess.disagreement == (
        "the robots disagree: r0, r1, r2, r3 and 36 more say '1'; r40 says '2'; r41 says '3'; "
        "r42 says '4'; 57 more with other labels"
    )
