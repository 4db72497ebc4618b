"""The map fuses the robots' labels by the rules of a subject."""

import numpy as np
import pytest

from swarm_consensus.features.mapping.objects.map.label_fusion import fused_odds


def fused(scores, correlation):
    """Return the probabilities of one object, of which each robot has a row of scores."""
    scores = np.array(scores)
    odds = scores / (1.0 - scores.sum(axis=1, keepdims=True))
    (result,) = fused_odds(odds, np.zeros(len(scores), np.int64), 1, correlation)
    return result / (1.0 + result.sum())


@pytest.mark.parametrize(
    ('robots', 'correlation', 'expected'),
    [(1, 0.9, 0.6), (2, 0.9, 0.62), (9, 1.0, 0.6), (2, 0.0, 0.75), (1000, 1e-9, 1.0)],
)
def test_correlation_replaces_the_default_weights(robots, correlation, expected):
    assert fused([[0.6, 0.0]] * robots, correlation) == pytest.approx([expected, 0.0], abs=0.005)


@pytest.mark.parametrize('correlation', [0.0, 0.9])
def test_one_sure_robot_does_not_decide_against_the_others(correlation):
    scores = [[0.9999, 0.0], [0.0, 0.9], [0.0, 0.9]]
    assert fused(scores, correlation) == pytest.approx([0.3333, 0.6])


@pytest.mark.parametrize('correlation', [0.0, 0.9])
def test_map_without_tracks_is_empty(correlation):
    assert fused_odds(np.zeros((0, 1)), np.zeros(0, np.int64), 0, correlation).shape == (0, 1)
