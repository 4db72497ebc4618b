"""Pooled scores gain certainty only as far as the errors of the sides are independent."""

import numpy as np
import pytest
from swarm_testing.simulations.search import scripted

from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.features.fleet.search.protocol import scores as wire
from swarm_consensus.features.fleet.search.protocol.rows import QuestionRow, SeenObject
from swarm_consensus.features.fleet.search.score_exchange import CODEC
from swarm_consensus.features.fleet.search.scouting.pooling import (
    pooled_labels,
    pooled_probabilities,
)
from swarm_consensus.features.fleet.search.scouting.sides import SideScores
from swarm_consensus.features.mapping.objects.perception.detections import FieldOfView

# Four labels, and the background.
PRIOR = np.array([0.1, 0.1, 0.1, 0.1, 0.6])
SEPARATION = 1.5


def page(sides, percent):
    labels = (wire.LabelScores('crate', bytes([percent] * wire.SIDES)),)
    return wire.ScorePage(1, (wire.QuestionScores(1, tuple(sides), labels),))


@pytest.mark.parametrize(('correlation', 'recall_min'), [(0.3, 0.45), (0.6, 0.2), (0.9, 0.02)])
def test_poor_detector_stays_calibrated_at_any_correlation(correlation, recall_min):
    random = np.random.default_rng(1)
    classes = random.choice(len(PRIOR), 4000, p=PRIOR)
    shared = random.normal(0.0, correlation**0.5, (len(classes), 1, len(PRIOR)))
    by_side = random.normal(0.0, (1.0 - correlation) ** 0.5, (len(classes), 8, len(PRIOR)))
    features = SEPARATION * np.eye(len(PRIOR))[classes, None] + shared + by_side
    weights = PRIOR * np.exp(SEPARATION * features)
    scores = (weights / weights.sum(axis=2, keepdims=True))[..., :-1]
    scores[scores < np.maximum(scores.max(axis=2, keepdims=True), 0.25)] = 0.0

    probabilities = pooled_probabilities(scores)
    right = (probabilities.argmax(axis=1) == classes)[probabilities.max(axis=1) >= 0.9]
    assert right.mean() >= 0.9
    assert right.sum() >= recall_min * (classes < 4).sum()


def test_same_score_from_all_sides_and_robots_adds_nothing():
    pages = [page(range(wire.SIDES), 40)] * 5
    assert pooled_labels(pages, [1]) == {1: ('crate', pytest.approx(0.4))}
    assert pooled_labels([page(range(3), 90)] * 5, [1]) == {}


def test_earlier_images_and_misses_count_and_a_still_robot_falls_silent():
    view = FieldOfView(np.array([0.0, -0.1, 0.0]), np.eye(3), 1.2, 1.2, 5.0)
    images = [scripted((2, 0, lambda _: {'crate': 0.6}))(view, 1), scripted()(view, 1)] * 10
    scores = SideScores()
    for image in images:
        scores.see(image)
    scores.update([QuestionRow(1, SeenObject('', 'crate', 0.6, 2.0, 0.0, 0.0), (), 0, 0)])
    ((report,),) = [each.questions for each in scores.due_pages()]
    assert report.sides == (6,)
    assert report.labels[0].percent[6] == 30
    for image in images:
        scores.see(image)
    assert not list(scores.due_pages())


def test_page_with_an_invalid_score_is_malformed():
    body = CODEC.encode(page(range(4), 100))
    assert CODEC.decode(body) == page(range(4), 100)
    with pytest.raises(MalformedError):
        CODEC.decode(body[:-1] + bytes([101]))


def test_given_correlation_replaces_the_estimate():
    scores = np.zeros((10, 8, 1))
    scores[0] = 0.6
    assert pooled_probabilities(scores, 1.0)[0] == pytest.approx(0.6)
    assert pooled_probabilities(scores, 0.2)[0] > 0.9


def test_label_that_most_sides_contradict_gains_nothing():
    scores = np.zeros((10, 8, 4))
    scores[0] = 0.96 * np.eye(4)[[0, 0, 0, 1, 1, 2, 2, 3]]
    assert pooled_probabilities(scores, 0.1)[0] == pytest.approx([0.36, 0.24, 0.24, 0.12])
