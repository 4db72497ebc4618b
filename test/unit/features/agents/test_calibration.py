"""Tests of the calibration of model answers on held-out data."""

from __future__ import annotations

import numpy as np
import pytest

from swarm_consensus.features.agents.judge.calibration import UNCALIBRATED, JudgeCalibration, fit
from swarm_consensus.inference.likelihood import log_softmax

# Confusion matrices: the share of each answer per true label.
MODELS = {
    'prefers one of two labels': [[0.95, 0.05], [0.4, 0.6]],
    'is mostly right': [[0.8, 0.1, 0.1], [0.1, 0.8, 0.1], [0.1, 0.1, 0.8]],
    'mixes two of four labels': [
        [0.9, 0.1, 0.0, 0.0],
        [0.3, 0.7, 0.0, 0.0],
        [0.0, 0.2, 0.6, 0.2],
        [0.05, 0.05, 0.1, 0.8],
    ],
}


def answers(model, truth, rng) -> np.ndarray:
    """Return the label shares of four correlated answers per example."""
    confusion = np.array(model)
    shares = np.zeros((len(truth), len(confusion)))
    first = [rng.choice(len(confusion), p=confusion[true]) for true in truth]
    for row, true, usual in zip(shares, truth, first, strict=True):
        for _ in range(4):
            another = rng.random() < 0.3
            row[rng.choice(len(row), p=confusion[true]) if another else usual] += 0.25
    return shares


def loss(log_likelihood, truth) -> float:
    return -float(log_likelihood[np.arange(len(truth)), truth].mean())


def confusion_matrix(shares, truth, held_out) -> np.ndarray:
    """Return the baseline of Dawid and Skene (1979), using the most frequent answer."""
    labels = shares.shape[1]
    counts = np.full((labels, labels), 1 / labels)
    np.add.at(counts, (truth, shares.argmax(1)), 1.0)
    likelihood = counts / counts.sum(1, keepdims=True)
    return log_softmax(np.log(likelihood[:, held_out.argmax(1)].T))


@pytest.mark.parametrize('name', MODELS)
def test_calibration_beats_uncalibrated_model_and_confusion_matrix(name: str) -> None:
    model, rng = MODELS[name], np.random.default_rng(3)
    new = rng.integers(len(model), size=1000)
    held_out = answers(model, new, rng)
    losses = []
    for _ in range(10):
        truth = rng.integers(len(model), size=50)
        shares = answers(model, truth, rng)
        fitted = fit(shares, truth).log_likelihood(held_out)
        losses.append((loss(fitted, new), loss(confusion_matrix(shares, truth, held_out), new)))
    ours, matrix = np.mean(losses, axis=0)
    assert ours < loss(UNCALIBRATED.log_likelihood(held_out), new) - 0.03
    assert ours < matrix


def test_calibration_without_examples_gives_low_confidence() -> None:
    sure = np.exp(UNCALIBRATED.log_likelihood(np.eye(2)))
    assert sure == pytest.approx(np.array([[0.75, 0.25], [0.25, 0.75]]))


def test_calibration_with_few_examples_limits_confidence() -> None:
    """A few correct examples give a confidence below 1, as in the rule of succession."""
    calibration = fit(np.eye(2)[[0, 0, 0, 1, 1, 1]], [0, 0, 0, 1, 1, 1])
    assert np.exp(calibration.log_likelihood(np.eye(2))).max() == pytest.approx(7 / 8, abs=0.01)


def test_calibration_is_independent_of_label_frequency() -> None:
    def likelihood(counts: tuple[int, int]) -> np.ndarray:
        truth = np.repeat([0, 1], counts)
        # For each label, one answer in ten is wrong.
        said = np.where(np.arange(len(truth)) % 10 == 0, 1 - truth, truth)
        return np.exp(fit(np.eye(2)[said], truth).log_likelihood(np.eye(2)))

    assert likelihood((900, 100)) == pytest.approx(likelihood((500, 500)), abs=0.01)


def test_mostly_wrong_model_gets_non_positive_calibration_scale() -> None:
    truth = [0, 1] * 10
    assert fit(np.eye(2)[truth][:, ::-1], truth).scale < 0.0
    assert fit(np.full((20, 2), 0.5), truth).log_likelihood(np.eye(2)) == pytest.approx(
        np.log(np.full((2, 2), 0.5)), abs=0.01
    )


def test_label_without_examples_keeps_nonzero_likelihood() -> None:
    calibration = fit(np.eye(3)[[0, 1] * 20], [0, 1] * 20)
    assert isinstance(calibration, JudgeCalibration)
    likelihood = np.exp(calibration.log_likelihood(np.eye(3)))
    assert likelihood[:, 2].min() > 0.05
