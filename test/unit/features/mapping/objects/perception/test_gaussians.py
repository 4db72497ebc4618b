"""Tests of inverses, distances and densities against numpy and scipy."""

from __future__ import annotations

import numpy as np
import pytest
from scipy.stats import multivariate_normal

from swarm_consensus.features.mapping.objects.perception.gaussians import (
    distance_and_density,
    inverse,
)


@pytest.mark.parametrize('shape', [(0,), (7,), (2, 5)])
def test_inverse_distance_and_density_match_numpy_and_scipy(shape: tuple[int, ...]) -> None:
    random = np.random.default_rng(1)
    roots, apart = random.normal(size=(*shape, 3, 3)), random.normal(size=(*shape, 3))
    covariances = roots @ roots.swapaxes(-1, -2)
    assert np.allclose(inverse(covariances), np.linalg.inv(covariances))
    distance, density = distance_and_density(apart, covariances)
    assert distance.shape == density.shape == shape
    for each in np.ndindex(shape):
        place, covariance = apart[each], covariances[each]
        assert distance[each] == pytest.approx(place @ np.linalg.solve(covariance, place))
        assert density[each] == pytest.approx(multivariate_normal.logpdf(place, cov=covariance))


def test_elongated_covariance_keeps_numerical_precision() -> None:
    ray, across = np.array([1.0, 2.0, 2.0]) / 3.0, np.array([0.0, 1.0, -1.0]) / np.sqrt(2.0)
    covariance = 0.01**2 * np.eye(3) + 900.0**2 * np.outer(ray, ray)
    apart = np.array([900.0 * ray, 0.02 * across])
    distance, _ = distance_and_density(apart, np.array([covariance, covariance]))
    assert distance == pytest.approx([1.0, 4.0], rel=1e-4)
