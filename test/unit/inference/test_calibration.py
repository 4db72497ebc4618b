"""Tests that temperature fitting finds the optimum and refuses invalid input."""

from __future__ import annotations

import numpy as np
import pytest

from swarm_consensus.inference.calibration import (
    TEMPERATURE_MAX,
    TEMPERATURE_MIN,
    fit_temperature,
    negative_log_likelihood,
)


def examples(seed: int, temperature: float, count: int = 20_000, labels: int = 5):
    """Return examples whose labels are sampled from the logits at a known temperature."""
    rng = np.random.default_rng(seed)
    logits = rng.normal(size=(count, labels)) * 3 * temperature
    scaled = logits / temperature
    p = np.exp(scaled - scaled.max(axis=1, keepdims=True))
    p /= p.sum(axis=1, keepdims=True)
    truth = (p.cumsum(axis=1) < rng.random((count, 1))).sum(axis=1)
    return logits, np.minimum(truth, labels - 1)


@pytest.mark.parametrize('temperature', [0.2, 0.7, 1.0, 1.8, 6.0])
@pytest.mark.parametrize('seed', [0, 1])
def test_fit_recovers_the_true_temperature(seed, temperature):
    found = fit_temperature(*examples(seed, temperature))
    assert found.temperature == pytest.approx(temperature, rel=0.05), f'seed {seed}'


@pytest.mark.slow
@pytest.mark.parametrize('seed', range(5))
def test_fitted_temperature_is_at_least_as_good_as_a_grid_search(seed):
    logits, truth = examples(seed, 2.3, count=500)
    found = fit_temperature(logits, truth)
    grid = np.geomspace(TEMPERATURE_MIN, TEMPERATURE_MAX, 2000)
    best = min(negative_log_likelihood(logits, truth, t) for t in grid)
    assert found.loss_after <= best + 1e-12, f'seed {seed}'
    assert found.loss_after <= found.loss_before


@pytest.mark.slow
def test_calibration_reduces_the_error_of_an_overconfident_model():
    found = fit_temperature(*examples(0, 3.0))
    assert found.error_before > 0.1
    assert found.error_after < 0.02


@pytest.mark.parametrize(('right', 'limit'), [(True, TEMPERATURE_MIN), (False, TEMPERATURE_MAX)])
def test_all_right_or_all_wrong_examples_give_a_bounded_temperature(right, limit):
    # If all predictions are right, more confidence is always better; if all are wrong, less is.
    logits = np.array([[5.0, 0.0], [4.0, 0.0]])
    truth = np.array([0, 0] if right else [1, 1])
    found = fit_temperature(logits, truth)
    assert found.temperature == pytest.approx(limit, rel=1e-3)
    assert np.isfinite(found.loss_after)


def test_uniform_logits_give_a_finite_temperature_and_chance_loss():
    found = fit_temperature(np.zeros((3, 2)), np.array([0, 1, 0]))
    assert np.isfinite(found.temperature)
    assert found.loss_after == pytest.approx(np.log(2))


@pytest.mark.parametrize(
    ('logits', 'truth', 'said'),
    [
        (np.zeros(3), np.zeros(3, int), r'shape \(3,\)'),
        (np.zeros((3, 1)), np.zeros(3, int), r'expected \(examples, labels\)'),
        (np.zeros((3, 2)), np.zeros(2, int), 'for 3 examples'),
        (np.zeros((0, 2)), np.zeros(0, int), 'no examples'),
        (np.full((3, 2), np.nan), np.zeros(3, int), 'nan or infinity'),
        (np.zeros((3, 2)), np.zeros(3), 'expected indices'),
        (np.zeros((3, 2)), np.array([0, 1, 2]), 'range from 0 to 2'),
    ],
)
def test_fit_temperature_rejects_invalid_input(logits, truth, said):
    with pytest.raises(ValueError, match=said):
        fit_temperature(logits, truth)
