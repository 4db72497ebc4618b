"""The chosen threshold is too low no more often than the stated risk."""

import numpy as np
import pytest

from swarm_consensus.operations.calibration.answers import TeamAnswers
from swarm_consensus.operations.calibration.guarantee import (
    choose_threshold,
    right_at_least,
    right_at_most,
    things_needed,
)


def overconfident(random, things, excess):
    """Above a threshold t, the true share of right answers is (1 + t) / 2 - excess."""
    confidence = random.uniform(0.5, 1.0, things)
    is_right = random.random(things) < confidence - excess
    return TeamAnswers(confidence, is_right, np.ones(things, bool))


def certain(right, wrong=0):
    things = right + wrong
    return TeamAnswers(np.ones(things), np.arange(things) < right, np.ones(things, bool))


def test_guarantee_holds_for_the_weakest_team_at_the_stated_risk():
    random = np.random.default_rng(0)
    thresholds = []
    for _ in range(200):
        fitting = [overconfident(random, 300, excess) for excess in (0.05, 0.0)]
        held_out = [overconfident(random, 600, excess) for excess in (0.05, 0.0)]
        thresholds.append(choose_threshold(fitting, held_out, right=0.8, risk=0.1))
    chosen = np.array([threshold for threshold in thresholds if threshold is not None])
    assert len(chosen) >= 120
    assert ((1 + chosen) / 2 - 0.05 < 0.8 - 1e-9).sum() <= 20


def test_perfect_model_needs_exactly_the_stated_number_of_things():
    assert things_needed(0.95, 0.05) == 59
    assert choose_threshold([certain(30)], [certain(59)], 0.95, 0.05) == 0.5
    assert choose_threshold([certain(30)], [certain(58)], 0.95, 0.05) is None


def test_things_for_fitting_are_no_evidence():
    assert choose_threshold([certain(9000)], [certain(96, 4)], 0.95, 0.05) is None


def test_bounds_are_those_of_clopper_and_pearson():
    assert right_at_least(certain(8, 2), 0.025) == pytest.approx(0.4439, abs=1e-4)
    assert right_at_most(certain(8, 2), 0.025) == pytest.approx(0.9748, abs=1e-4)
