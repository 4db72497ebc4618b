"""The demo's data and its training agree with their plain counterparts."""

from __future__ import annotations

import numpy as np
import pytest
from scipy.special import log_softmax

from swarm_consensus.examples.demo import digits
from swarm_consensus.examples.demo.network import Weights, gradients_of
from swarm_consensus.examples.demo.views import CameraDefects, look, scene_of


@pytest.mark.slow
def test_scans_are_those_that_scikit_learn_loads(monkeypatch: pytest.MonkeyPatch) -> None:
    scans, truths = digits.load_scans()
    monkeypatch.setattr(digits, 'SCANS_FILE', 'moved.csv.gz')
    loaded_scans, loaded_truths = digits.load_scans()
    assert scans.shape == (1797, 8, 8)
    assert np.array_equal(scans, loaded_scans)
    assert np.array_equal(truths, loaded_truths)


def test_stack_of_scenes_gives_the_images_of_the_single_scenes() -> None:
    scenes = [scene_of(sign) for sign in np.random.default_rng(1).random((3, 8, 8))]
    view = CameraDefects(noise=0.0, occlusion=0.3, blur=1.2, shift=2)
    singles = [look(scene, view, np.random.default_rng(2)) for scene in scenes]
    assert np.array_equal(look(np.stack(scenes), view, np.random.default_rng(2)), singles)


def test_gradients_match_finite_differences() -> None:
    random = np.random.default_rng(1)
    weights = Weights(*(random.normal(size=shape) for shape in ((6, 5), 5, (5, 3), 3)))
    inputs = random.random((4, 6))
    truths = np.array([0, 2, 1, 2])
    step = 1e-6

    def loss() -> float:
        return -log_softmax(weights.logits(inputs), axis=1)[np.arange(4), truths].mean()

    for array, gradient in zip(weights, gradients_of(weights, inputs, truths), strict=True):
        for index in np.ndindex(array.shape):
            before = loss()
            array[index] += step
            assert gradient[index] == pytest.approx((loss() - before) / step, abs=1e-4)
            array[index] -= step
