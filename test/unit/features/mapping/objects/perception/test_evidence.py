"""Certainty grows with viewpoints and robots, not with repetition."""

import math

import numpy as np
import pytest

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.mapping.objects.map.object_map import MapSettings, ObjectMap
from swarm_consensus.features.mapping.objects.perception.detections import Detections
from swarm_consensus.features.mapping.objects.perception.tracker import Tracker, TrackerSettings

PLACE = np.array([[1.0, 2.0, 0.0]])


class Robots:
    """Robots that look at one place and share their tracks."""

    def __init__(self, count=1):
        names = tuple(f'robot_{number}' for number in range(count))
        self.trackers = [Tracker(TrackerSettings()) for _ in names]
        self.maps = {name: ObjectMap(MapSettings(name, names), 1) for name in names}
        self.now_ns = 100 * SECOND
        self.random = np.random.default_rng(0)

    def look(self, scores, degrees=0.0, images=14, distance=3.0):
        """Let each robot take images; `degrees=None` omits the camera position."""
        angle = math.radians(degrees or 0.0)
        origin = PLACE[0] + distance * np.array([math.cos(angle), math.sin(angle), 0.0])
        for _ in range(images):
            self.now_ns += SECOND // 2
            for tracker, name in zip(self.trackers, self.maps, strict=True):
                seen = Detections(
                    self.now_ns,
                    PLACE + self.random.normal(0.0, 0.02, 3),
                    0.05**2 * np.eye(3)[None],
                    [scores],
                    np.zeros((1, 3)),
                    origin=None if degrees is None else origin,
                )
                assert tracker.update(seen, self.now_ns) is None
                self._share(name, tracker.tracks(self.now_ns, 0.8))
        return self

    def _share(self, name, tracks):
        for number, page in self.maps[name].publish(tracks, self.now_ns, self.now_ns):
            for other in self.maps.keys() - {name}:
                self.maps[other].receive(name, 1, number, page, self.now_ns)

    def tracked(self, label='cup'):
        tracks = self.trackers[0].tracks(self.now_ns, 0.8)
        (existence,) = tracks.existence
        return existence * math.exp(tracks.log_beliefs[0, tracks.labels.index(label)])

    def mapped(self, label='cup'):
        objects = self.maps['robot_0'].objects()
        if not objects:
            return 0.0
        (existence,) = objects.existence
        return existence * objects.beliefs[0, objects.labels.index(label)]


@pytest.mark.slow
@pytest.mark.parametrize('degrees', [0.0, None])
@pytest.mark.parametrize(('score', 'mapped'), [(0.3, 0.0), (0.6, 0.6), (0.9, 0.9)])
def test_stationary_robot_confidence_equals_detector_score(score, mapped, degrees):
    robots = Robots().look({'cup': score}, degrees, images=100)
    assert robots.tracked() == pytest.approx(score, abs=1e-4)
    assert robots.mapped() == pytest.approx(mapped, abs=0.03)


@pytest.mark.slow
def test_only_a_new_viewpoint_adds_evidence():
    robots = Robots().look({'cup': 0.6})
    assert robots.look({'cup': 0.6}, 25.0).tracked() == pytest.approx(0.6, abs=1e-4)
    second = robots.look({'cup': 0.6}, 90.0).tracked()
    assert second > 0.7
    assert robots.look({'cup': 0.6}).look({'cup': 0.6}, 90.0).tracked() == pytest.approx(second)
    assert robots.look({'cup': 0.6}, distance=1.2).tracked() > second + 0.03


@pytest.mark.slow
def test_other_robots_with_the_same_doubt_decide_nothing():
    one, two, three = (Robots(count).look({'cup': 0.65}).mapped() for count in (1, 2, 3))
    assert one < two < three < 0.7


@pytest.mark.slow
def test_low_scores_stay_undecided_across_viewpoints_and_robots():
    robots = Robots(5)
    for degrees in range(0, 720, 60):
        robots.look({'cup': 0.3}, degrees, images=3)
    assert 0.3 < robots.tracked() < 0.55 and robots.mapped() < 0.8


@pytest.mark.slow
def test_long_observation_from_one_viewpoint_does_not_outweigh_another():
    robots = Robots().look({'jug': 0.9}, images=100).look({'cup': 0.9}, 180.0)
    assert robots.tracked('cup') == pytest.approx(robots.tracked('jug'))
    assert robots.mapped('cup') < 0.6 and robots.mapped('jug') < 0.6


@pytest.mark.slow
def test_map_confidence_drops_with_detection_scores():
    robots = Robots(2).look({'cup': 0.95})
    assert robots.mapped() > 0.95
    assert robots.look({'cup': 0.55}, images=120).mapped() < 0.8


@pytest.mark.parametrize('score', [0.0, 30.0, 1e308])
def test_object_without_usable_score_is_mapped_with_low_confidence(score):
    assert 0.5 < Robots().look({'cup': score}).mapped() < 0.6


def test_robots_share_their_mistakes_unless_the_correlation_says_otherwise():
    robots = Robots(2).look({'cup': 0.6})
    assert robots.mapped() == pytest.approx(0.62, abs=0.03)
    robots.maps['robot_0'].set_correlation(0.0)
    assert robots.mapped() == pytest.approx(0.75, abs=0.03)
