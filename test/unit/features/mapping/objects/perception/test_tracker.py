"""Tests of tracks against the ground truth of seeded scenes."""

from __future__ import annotations

from dataclasses import replace
import math

import numpy as np
from numpy.typing import NDArray
import pytest
from scipy.stats import chi2
from swarm_testing.seeds import rest_in_soak, seeds
from swarm_testing.things import LABELS, SECOND, NearestNeighbour, Scene, Sensing, best_pairs, gospa

from swarm_consensus.features.mapping.objects.perception.detections import Detections, FieldOfView
from swarm_consensus.features.mapping.objects.perception.motion import MotionModel
from swarm_consensus.features.mapping.objects.perception.tracker import (
    Tracker,
    TrackerSettings,
    Tracks,
)

# Straight-line motion, for scenes in which the test sets the velocities.
STRAIGHT = MotionModel(steady_s=1e9)
SURE = 0.9


def tracker(lasting: float = 0.0, **settings: float) -> Tracker:
    """Return a tracker configured for the given share of persistent error."""
    motion = MotionModel(lasting=lasting, lasting_s=1.0 if lasting else 1e-3)
    return Tracker(TrackerSettings(motion=motion, **settings))  # type: ignore[arg-type]


def watch(scene: Scene, tracker: Tracker, looks: int) -> Tracks:
    for _ in range(looks):
        scene.step()
        assert tracker.update(scene.look(), scene.stamp_ns) is None
    return tracker.tracks(scene.stamp_ns, SURE)


def places(*points: tuple[float, float, float]) -> NDArray[np.float64]:
    return np.array(points)


# -- uncertainty -----------------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize(
    ('moving', 'lasting'), rest_in_soak([(True, 0.5), (False, 0.0), (False, 0.8), (True, 0.0)])
)
def test_position_covariance_is_consistent_with_errors(moving: bool, lasting: float) -> None:
    """The normalised estimation error squared is within its 99.9 % chi-square bounds."""
    squares = []
    for seed in range(15):
        scene = Scene(seed, 10, 10 if moving else 0, sensing=Sensing(lasting=lasting))
        tracks = watch(scene, tracker(lasting), 60)
        for thing, truth in best_pairs(tracks.states[:, :3], scene.positions, 1.0):
            error = scene.positions[truth] - tracks.states[thing, :3]
            squares.append(error @ np.linalg.inv(tracks.covariances[thing, :3, :3]) @ error)
    degrees = 3 * len(squares)
    assert len(squares) >= 148
    low, high = chi2.ppf([0.0005, 0.9995], degrees) / degrees
    # Slow objects can appear stationary, which makes the filter slightly overconfident.
    assert low <= sum(squares) / degrees <= high * (1.15 if moving else 1.0)


# -- data association ------------------------------------------------------------------------------


@pytest.mark.slow
@seeds(12, costly=True)
def test_tracker_beats_nearest_neighbour_with_false_and_missed_detections(seed: int) -> None:
    sensing = Sensing(detected=0.8, false=3.0, label_error=0.1)
    scene, ours, plain = Scene(seed, 20, 8, sensing=sensing), tracker(), NearestNeighbour()
    scores = []
    for look in range(80):
        scene.step()
        detections = scene.look()
        ours.update(detections, scene.stamp_ns)
        plain.update(detections.positions)
        if look >= 40:
            found = ours.tracks(scene.stamp_ns, SURE).states[:, :3]
            scores.append((gospa(found, scene.positions), gospa(plain.positions, scene.positions)))
    mean, plain_mean = np.mean(scores, axis=0)
    assert mean < 1.0
    assert mean < 0.6 * plain_mean


def swaps_in_a_crossing(seed: int) -> bool:
    """Return whether two objects that pass four standard deviations apart swap track numbers."""
    scene = Scene(seed, 2, 2, motion=STRAIGHT)
    scene.positions = places((-3.0, 0.1, 0.0), (3.0, -0.1, 0.0))
    scene.velocities = places((1.0, 0.0, 0.0), (-1.0, 0.0, 0.0))
    ours = tracker()

    def numbers_in(tracks):
        pairs = best_pairs(tracks.states[:, :3], scene.positions, 0.3)
        return {truth: tracks.numbers[thing] for thing, truth in pairs}

    numbers = numbers_in(watch(scene, ours, 15))
    watch(scene, ours, 30)
    # An object missed in the last images is uncertain but must keep its track.
    later = numbers_in(ours.tracks(scene.stamp_ns, 0.0))
    assert scene.positions[0, 0] > 1.0
    assert len(numbers) == 2
    assert set(later.values()) == set(numbers.values())
    return later != numbers


@pytest.mark.slow
@seeds(1)
def test_crossing_objects_keep_their_track_numbers(seed: int) -> None:
    # Occasionally both objects are detected where they would be if they had turned back.
    assert sum(swaps_in_a_crossing(20 * seed + scene) for scene in range(20)) <= 1


@seeds(20)
def test_tracker_corrects_ten_percent_label_noise(seed: int) -> None:
    scene = Scene(seed, 15, sensing=Sensing(label_error=0.1))
    tracks = watch(scene, tracker(), 40)
    pairs = best_pairs(tracks.states[:, :3], scene.positions, 0.3)
    assert len(pairs) >= 14
    wrong = [
        thing
        for thing, truth in pairs
        if tracks.labels[tracks.log_beliefs[thing].argmax()] != LABELS[scene.labels[truth]]
    ]
    # Three consecutive wrong labels at the end can change an object's label.
    assert len(wrong) <= 1


# -- missing and occluded objects ------------------------------------------------------------------

AHEAD = FieldOfView(np.zeros(3), np.eye(3), math.radians(60.0), math.radians(45.0), 8.0)


@pytest.mark.slow
def test_removed_object_is_dropped_but_occluded_object_is_kept() -> None:
    scene = Scene(1, 3, view=AHEAD, size=0.4)
    # The second object is isolated; the third will move in front of the first.
    scene.positions = places((6.0, 0.0, 0.0), (4.0, 1.5, 0.0), (3.0, -1.5, 0.0))
    ours = tracker()
    tracks = watch(scene, ours, 20)
    pairs = {
        truth: thing for thing, truth in best_pairs(tracks.states[:, :3], scene.positions, 0.3)
    }
    first, second, third = (tracks.numbers[pairs[truth]] for truth in range(3))
    scene.positions = places((6.0, 0.0, 0.0), (4.0, 9.0, 0.0), (3.0, -1.5, 0.0))
    scene.moves[2] = True
    scene.motion = STRAIGHT
    scene.velocities = places((0.0, 0.0, 0.0), (0.0, 0.0, 0.0), (0.0, 0.5, 0.0))
    watch(scene, ours, 30)
    scene.velocities[2] = 0.0
    tracks = watch(scene, ours, 100)
    assert set(tracks.numbers) == {first, third}
    assert second not in tracks.numbers
    scene.velocities[2, 1] = 0.5
    tracks = watch(scene, ours, 25)
    assert set(tracks.numbers) == {first, third}
    place = tracks.states[list(tracks.numbers).index(first), :3]
    assert np.linalg.norm(place - scene.positions[0]) < 0.05


@pytest.mark.slow
def test_out_of_view_object_keeps_its_position() -> None:
    scene = Scene(2, 1, view=AHEAD)
    scene.positions = places((4.0, 0.0, 0.0))
    ours = tracker()
    (number,) = watch(scene, ours, 20).numbers
    scene.view = replace(AHEAD, rotation=np.diag([-1.0, -1.0, 1.0]))
    watch(scene, ours, 50)
    scene.time_s += 300.0
    tracks = watch(scene, ours, 50)
    assert list(tracks.numbers) == [number]
    assert np.sqrt(np.trace(tracks.covariances[0, :3, :3])) < 0.1
    scene.view = AHEAD
    tracks = watch(scene, ours, 5)
    assert list(tracks.numbers) == [number]


def test_moving_object_keeps_track_number_through_occlusion() -> None:
    scene = Scene(3, 2, 1, view=AHEAD, size=0.6, motion=STRAIGHT)
    scene.positions = places((5.0, -2.0, 0.0), (2.5, 0.0, 0.0))
    scene.velocities = places((0.0, 1.0, 0.0), (0.0, 0.0, 0.0))
    ours = tracker()
    before = watch(scene, ours, 10)
    after = watch(scene, ours, 25)
    assert len(before.numbers) == 2
    assert list(before.numbers) == list(after.numbers)


@pytest.mark.slow
def test_tracks_are_kept_if_field_of_view_is_unknown() -> None:
    scene = Scene(4, 5)
    ours = tracker()
    watch(scene, ours, 20)
    for _ in range(100):
        scene.step()
        nothing = Detections(
            scene.stamp_ns, np.zeros((0, 3)), np.zeros((0, 3, 3)), [], np.zeros((0, 3)), None
        )
        ours.update(nothing, scene.stamp_ns)
    assert len(ours.tracks(scene.stamp_ns, SURE).numbers) == 5


def test_track_size_updates_only_from_detections_with_size() -> None:
    scene, ours = Scene(4, 1, sensing=Sensing(detected=1.0)), tracker()
    for size in ((0.0, 0.0, 0.0), (0.4, 0.4, 1.0), (0.0, 0.0, 0.0), (0.5, 0.4, 1.0)):
        scene.step()
        ours.update(one(scene, sizes=np.array([size])), scene.stamp_ns)
    assert np.allclose(ours.tracks(scene.stamp_ns).sizes, [[0.42, 0.4, 1.0]])


def test_track_numbers_are_not_reused_after_reset() -> None:
    scene, ours = Scene(4, 3, sensing=Sensing(detected=1.0)), tracker()
    before = watch(scene, ours, 10)
    ours.forget()
    assert not len(ours)
    after = watch(scene, ours, 10)
    assert len(after.numbers) == 3 and min(after.numbers) > max(before.numbers)


# -- stamps and bad input -------------------------------------------------------------------------


def tracking_error(seed: int, *, slow_sensor: bool) -> float:
    """Return the mean track error, with or without a second sensor that lags by two images."""
    scene = Scene(seed, 10, 10, sensing=Sensing(deviation=0.2, detected=1.0))
    ours, waiting, errors = tracker(), list[Detections](), list[float]()
    for _ in range(100):
        scene.step()
        ours.update(scene.look(), scene.stamp_ns)
        waiting.append(scene.look())
        if slow_sensor and len(waiting) > 2:
            assert ours.update(waiting[-3], scene.stamp_ns) is None
        errors.append(gospa(ours.tracks(scene.stamp_ns, SURE).states[:, :3], scene.positions))
    return float(np.mean(errors[50:]))


@pytest.mark.slow
@seeds(1)
def test_late_detections_from_slow_sensor_improve_accuracy(seed: int) -> None:
    # In one scene a false track can cost more than the second sensor gains.
    scenes = range(4 * seed, 4 * seed + 4)
    both = sum(tracking_error(scene, slow_sensor=True) for scene in scenes)
    assert both < 0.98 * sum(tracking_error(scene, slow_sensor=False) for scene in scenes)


def one(scene: Scene, **changes: object) -> Detections:
    return replace(scene.look(), **changes)  # type: ignore[arg-type]


@pytest.mark.parametrize(('shift_s', 'counter'), [(-31.0, 'late'), (3.0, 'future')])
def test_detections_with_skewed_timestamps_are_rejected(shift_s: float, counter: str) -> None:
    scene = Scene(5, 4, sensing=Sensing(detected=1.0))
    ours = tracker()
    watch(scene, ours, 20)
    wrong = one(scene, stamp_ns=scene.stamp_ns + round(shift_s * SECOND))
    problem = ours.update(wrong, scene.stamp_ns)
    assert problem is not None and problem.counter == counter
    assert f'{abs(shift_s):g} s' in str(problem)
    assert ours.problems.counts == {counter: 4}
    assert len(watch(scene, ours, 5).numbers) == 4


@pytest.mark.parametrize(
    ('covariance', 'text'),
    [
        (np.zeros((3, 3)), 'all 0'),
        (np.diag([0.01, -0.01, 0.01]), 'standard deviations from -0.1'),
        (np.diag([0.01, math.nan, 0.01]), 'no covariance'),
        (np.array([[1.0, 0.5, 0.0], [0.0, 1.0, 0.0], [0.0, 0.0, 1.0]]), 'no covariance'),
        (np.diag([1e9, 1.0, 1.0]), 'can be used'),
    ],
)
def test_invalid_covariance_rejects_only_its_own_detection(
    covariance: NDArray[np.float64], text: str
) -> None:
    scene = Scene(6, 4, sensing=Sensing(detected=1.0))
    ours = tracker()
    for _ in range(20):
        scene.step()
        detections = scene.look()
        detections.covariances[1] = covariance
        problem = ours.update(detections, scene.stamp_ns)
        assert problem is not None and problem.counter == 'bad_covariance' and text in str(problem)
    assert ours.problems.counts == {'bad_covariance': 20}
    assert len(ours.tracks(scene.stamp_ns, SURE).numbers) == 4


@pytest.mark.filterwarnings('error')
@pytest.mark.parametrize(('across', 'along'), [(0.01, 900.0), (0.001, 100.0)])
def test_bearing_only_object_stays_one_track(across: float, along: float) -> None:
    ours, ray = tracker(), np.array([1.0, 2.0, 3.0]) / math.sqrt(14.0)
    covariance = across**2 * np.eye(3) + along**2 * np.outer(ray, ray)
    for look in range(1, 21):
        stamp_ns = look * SECOND // 10
        seen = Detections(stamp_ns, ray[None], covariance[None], [{'cup': 1.0}], np.zeros((1, 3)))
        assert ours.update(seen, stamp_ns) is None
    assert ours.tracks(stamp_ns).numbers.tolist() == [1]


@pytest.mark.parametrize('value', [math.inf, math.nan, 1e154])
def test_an_impossible_position_is_refused(value: float) -> None:
    scene = Scene(7, 4, sensing=Sensing(detected=1.0))
    scene.step()
    detections = scene.look()
    detections.positions[2, 0] = value
    ours = tracker()
    problem = ours.update(detections, scene.stamp_ns)
    assert problem is not None and problem.counter == 'bad_position'
    assert len(ours) == 3


def test_false_detection_flood_does_not_evict_known_tracks() -> None:
    scene = Scene(8, 10)
    ours = tracker(tracks_max=30)
    known = set(watch(scene, ours, 20).numbers)
    scene.sensing = Sensing(false=200.0)
    watch(scene, ours, 5)
    assert len(ours) == 30
    assert known <= set(ours.tracks(scene.stamp_ns).numbers)


def test_tracks_are_reset_when_clock_jumps_back() -> None:
    """Tracks are reset when the clock jumps back, and their numbers are not reused."""
    scene = Scene(9, 4)
    ours = tracker()
    before = watch(scene, ours, 20)
    scene.time_s = 0.0
    after = watch(scene, ours, 20)
    assert len(after.numbers) == 4
    assert after.numbers.min() > before.numbers.max()
