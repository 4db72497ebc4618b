"""Tests of estimated object positions and the coverage of their confidence ellipsoids."""

from __future__ import annotations

from dataclasses import replace
import re

import numpy as np
import pytest
from scipy.stats import chi2
from swarm_testing.seeds import seeds
from swarm_testing.seen_things import (
    CAMERA,
    OPTICAL,
    Ball,
    Cone,
    Thing,
    all_rays,
    box_of,
    camera_at,
    depth_of,
    draw_thing,
    misplaced,
    scan_of,
)

from swarm_consensus.core.base.geometry.rigid import Transform, matrix
from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.features.mapping.objects.perception.own_pose import spread
from swarm_consensus.inference.places.places import (
    EDGE_SHARE,
    Answer,
    Noise,
    Place,
    from_depth,
    from_ground,
    from_scan,
    from_size,
)
from swarm_consensus.inference.places.sighting import CameraView
from swarm_consensus.inference.places.surfaces import DepthPicture, points_of_scan

NOISE = Noise()
NO_NOISE = Noise(0.1, 0.0, 0.0, 0.0, 0.0, 0.0)
LIDAR_HEIGHT = 0.2
TRIALS = 500
# Accepted fraction of true positions inside each confidence ellipsoid. The ranges are wide because
# objects are neither Gaussian nor as deep as they are wide; half or double the variance still
# fails.
WITHIN = {0.5: (0.44, 0.65), 0.9: (0.84, 0.965), 0.99: (0.965, 1.0)}


def locate(
    way: str, view: CameraView, thing: Thing, box: np.ndarray, dice: np.random.Generator
) -> Answer:
    """Locate an object with simulated sensors whose errors follow NOISE."""
    wall = float(thing.centre[0]) + 1.5
    # The camera pose that the robot assumes.
    believed = misplaced(view, NOISE.camera_turn * dice.normal(size=3), np.zeros(3))
    if way == 'depth':
        depth = depth_of(view, thing, box, wall)
        # Stereo errors are spatially correlated, so averaging more pixels helps little.
        seen = depth > 0
        error = dice.normal() + 0.5 * dice.normal(size=np.count_nonzero(seen))
        depth[seen] += NOISE.depth * depth[seen] ** 2 * error
        (answer,) = from_depth(believed, box[None], DepthPicture(depth, 1.0), NOISE)
    elif way == 'scan':
        ranges, first, step = scan_of(thing, LIDAR_HEIGHT, wall)
        ranges = ranges + NOISE.range_m * (dice.normal() + 0.5 * dice.normal(size=ranges.shape))
        points = points_of_scan(ranges, first, step, 0.1, 30.0) + (0, 0, LIDAR_HEIGHT)
        (answer,) = from_scan(believed, box[None], points, NOISE)
    elif way == 'ground':
        ground = NOISE.ground_m * float(dice.normal())
        (answer,) = from_ground(believed, box[None], ground, NOISE)
    else:
        tall = 2 * float(thing.half[2]) * (1 + NOISE.size * float(dice.normal()))
        (answer,) = from_size(believed, box[None], [tall], NOISE)
    return answer


def shares_within(squares: np.ndarray, scale: float = 1.0) -> dict[float, float]:
    """Return the fraction of true positions in each ellipsoid, scaling covariances by `scale`."""
    return {share: float((squares / scale < chi2.ppf(share, 3)).mean()) for share in WITHIN}


def holds(shares: dict[float, float]) -> bool:
    return all(low <= shares[share] <= high for share, (low, high) in WITHIN.items())


@pytest.mark.slow
@seeds(1, groups=1)
@pytest.mark.parametrize('way', ['depth', 'scan', 'ground', 'size'])
def test_confidence_ellipsoid_has_its_stated_coverage(seed, way):
    dice = np.random.default_rng(seed)
    squares, refused = [], 0
    # Standard deviations of x, y, z and the rotations about them.
    pose_errors = np.array([0.05, 0.03, 0.0, 0.0, 0.0, 0.03])
    while len(squares) < TRIALS:
        view = camera_at(dice.uniform(0.25, 1.2), dice.uniform(0.0, 0.35))
        thing = draw_thing(dice, 1.2, 5.0)
        box = box_of(view, thing)
        if box is None:
            continue
        sides = np.tile(box[2:] - box[:2], 2)
        edges = np.hypot(NOISE.box_px, EDGE_SHARE * sides)
        seen = np.clip(box + edges * dice.normal(size=4), 0, [640, 480, 640, 480])
        answer = locate(way, view, thing, seen, dice)
        if isinstance(answer, PerceptionError):
            refused += 1
            continue
        # The robot is at the origin, but its pose estimate is off.
        shift = pose_errors * dice.normal(size=6)
        yaw = (0.0, 0.0, float(np.sin(shift[5] / 2)), float(np.cos(shift[5] / 2)))
        believed = Transform(matrix(yaw), shift[:3])
        moved = Place(
            believed.apply(answer.position),
            believed.rotation @ answer.covariance @ believed.rotation.T,
            answer.size,
        )
        own = spread(moved.position[None], shift[:3], np.diag(pose_errors**2))[0]
        error = moved.position - thing.centre
        squares.append(float(error @ np.linalg.solve(moved.covariance + own, error)))
    found = np.array(squares)
    assert refused < TRIALS * 0.03
    assert holds(shares_within(found)), shares_within(found)
    # The same covariances, half or twice as large, must not pass.
    assert not holds(shares_within(found, 0.5)), shares_within(found, 0.5)
    assert not holds(shares_within(found, 2.0)), shares_within(found, 2.0)


BARREL = Thing(np.array([3.0, 0.4, 0.26]), np.array([0.19, 0.19, 0.26]), 0.0, True)


@pytest.mark.parametrize('way', ['depth', 'scan', 'ground', 'size'])
def test_noise_free_estimate_matches_object_centre_and_size(way):
    view = camera_at(0.35, 0.1)
    box = box_of(view, BARREL)
    depth = depth_of(view, BARREL, box, 5.0)
    ranges, first, step = scan_of(BARREL, LIDAR_HEIGHT, 5.0)
    points = points_of_scan(ranges, first, step, 0.1, 30.0) + (0, 0, LIDAR_HEIGHT)
    (place,) = {
        'depth': lambda: from_depth(view, box[None], DepthPicture(depth, 1.0), NO_NOISE),
        'scan': lambda: from_scan(view, box[None], points, NO_NOISE),
        'ground': lambda: from_ground(view, box[None], 0.0, NO_NOISE),
        'size': lambda: from_size(view, box[None], [0.52], NO_NOISE),
    }[way]()
    assert np.linalg.norm(place.position - BARREL.centre) < 0.03
    assert np.allclose(place.size, [0.38, 0.38, 0.52], atol=0.04)


@pytest.mark.parametrize('way', ['depth', 'scan'])
def test_cone_position_uses_its_radius_at_the_measured_height(way):
    """A cone is located correctly although its radius there is half that of a barrel."""
    view = camera_at(0.35, 0.1)
    cone = Cone(np.array([3.0, 0.4, 0.28]), np.array([0.22, 0.22, 0.28]), 0.0, True)
    box = box_of(view, cone)
    if way == 'depth':
        depth = depth_of(view, cone, box, 5.0)
        (place,) = from_depth(view, box[None], DepthPicture(depth, 1.0), NO_NOISE)
    else:
        ranges, first, step = scan_of(cone, LIDAR_HEIGHT, 5.0)
        points = points_of_scan(ranges, first, step, 0.1, 30.0) + (0, 0, LIDAR_HEIGHT)
        (place,) = from_scan(view, box[None], points, NO_NOISE)
    assert np.linalg.norm(place.position[:2] - cone.centre[:2]) < 0.04


def test_ball_is_located_at_the_ground_point_below_its_centre():
    view = camera_at(0.35, 0.1)
    ball = Ball(np.array([3.0, 0.4, 0.23]), np.full(3, 0.23), 0.0, True)
    box = box_of(view, ball)
    away = []
    for rounded in ((), (0,)):
        (place,) = from_ground(view, box[None], 0.0, NO_NOISE, rounded)
        away.append(np.linalg.norm(place.position[:2] - ball.centre[:2]))
    assert away[1] < 0.03 < 0.15 < away[0]


@pytest.mark.parametrize('way', ['depth', 'ground'])
def test_object_directly_below_a_drone_is_located(way):
    # Pitched a little off the vertical.
    view = camera_at(4.0, np.pi / 2 - 0.05)
    crate = Thing(np.array([0.5, -0.3, 0.2]), np.array([0.2, 0.2, 0.2]), 0.3, False)
    box = box_of(view, crate)
    # There is no wall below.
    depth = depth_of(view, crate, box, 1e9)
    if way == 'depth':
        (place,) = from_depth(view, box[None], DepthPicture(depth, 1.0), NO_NOISE)
    else:
        (place,) = from_ground(view, box[None], 0.0, NO_NOISE)
    assert np.linalg.norm(place.position - crate.centre) < 0.08


def test_depth_errors_grow_with_the_square_of_the_distance():
    noise = replace(NO_NOISE, depth=0.01)
    errors = []
    for away in (2.0, 4.0):
        view = camera_at(0.3, 0.0)
        thing = replace(BARREL, centre=np.array([away, 0.0, 0.26]))
        box = box_of(view, thing)
        depth = DepthPicture(depth_of(view, thing, box, 9.0), 1.0)
        (place,) = from_depth(view, box[None], depth, noise)
        (ideal,) = from_depth(view, box[None], depth, replace(noise, depth=0.0))
        errors.append((place.covariance - ideal.covariance)[0, 0] ** 0.5)
    assert errors[1] / errors[0] == pytest.approx(4, rel=0.15)


def test_box_cut_off_by_the_image_edge_has_larger_covariance():
    depth = DepthPicture(np.full((480, 640), 3.0), 1.0)
    boxes = np.array([[5.0, 200.0, 155.0, 280.0], [0.0, 200.0, 150.0, 280.0]])
    one, other = from_depth(camera_at(0.35, 0.1), boxes, depth, NOISE)
    assert np.trace(other.covariance) > 1.3 * np.trace(one.covariance)


@pytest.mark.parametrize('side', [-1.0, 1.0])
@pytest.mark.parametrize('shape', [Ball, Cone])
def test_an_object_that_leaves_the_image_is_not_located_at_its_rim(shape, side):
    """The last visible strip of an object must not look like a second object beside it."""
    thing = shape(np.array([1.5, 0.0, 0.25]), np.full(3, 0.25), 0.0, True)
    errors, counters = [], set()
    for yaw in np.arange(0.3, 0.9, 0.03):
        view = camera_at(0.35, 0.1, side * yaw)
        rays = all_rays()[::4, ::4] @ view.pose.rotation.T
        hits = thing.hit(view.pose.translation, rays.reshape(-1, 3)).reshape(rays.shape[:2])
        y, x = np.nonzero(np.isfinite(hits))
        if not x.size:
            break
        box = 4.0 * np.array([x.min(), y.min(), x.max() + 1, y.max() + 1])
        depth = DepthPicture(depth_of(view, thing, box, 4.0), 1.0)
        (answer,) = from_depth(view, box[None], depth, NOISE)
        if isinstance(answer, Place):
            errors.append(np.linalg.norm(answer.position - thing.centre))
        else:
            counters.add(answer.counter)
    assert len(errors) > 5 and max(errors) < 0.2, np.round(errors, 2)
    assert counters == {'cut_off'}


def reason(way: str, box: list[float], view: CameraView | None = None, value: float = 2.0) -> str:
    view = view or camera_at(0.35, 0.1)
    boxes = np.array([box])
    (answer,) = {
        'depth': lambda: from_depth(
            view, boxes, DepthPicture(np.full((480, 640), value), 1.0), NOISE
        ),
        'scan': lambda: from_scan(view, boxes, np.array([[3.0, value, 0.2]]), NOISE),
        'ground': lambda: from_ground(view, boxes, value, NOISE),
        'size': lambda: from_size(view, boxes, [value], NOISE),
    }[way]()
    assert isinstance(answer, PerceptionError), answer
    return f'{answer.counter}: {answer}'


GOOD_BOX = [300.0, 200.0, 360.0, 300.0]


@pytest.mark.parametrize('way', ['depth', 'scan', 'ground', 'size'])
@pytest.mark.parametrize(
    'box',
    [
        [300.0, 200.0, 300.0, 300.0],
        [300.0, 300.0, 360.0, 200.0],
        [-5.0, 200.0, 360.0, 300.0],
        [300.0, 200.0, 641.0, 300.0],
        [float('nan'), 200.0, 360.0, 300.0],
    ],
)
def test_invalid_box_is_rejected(way, box):
    assert reason(way, box, value=0.1).startswith('bad_box: the box [')


@pytest.mark.parametrize(
    ('way', 'box', 'value', 'text'),
    [
        ('depth', GOOD_BOX, 0.0, 'no_depth'),
        ('depth', GOOD_BOX, float('nan'), 'no_depth'),
        ('scan', GOOD_BOX, 2.0, 'no_range'),
        ('ground', GOOD_BOX, 1.0, 'no_ground: the camera is 0.65 m below'),
        ('ground', [300.0, 100.0, 360.0, 180.0], 0.0, 'no_place: the bottom .* horizon'),
        ('ground', [300.0, 100.0, 360.0, 202.0], 0.0, 'no_place|too_uncertain'),
        ('ground', [300.0, 200.0, 360.0, 480.0], 0.0, 'cut_off'),
        ('size', [300.0, 0.0, 360.0, 300.0], 1.7, 'cut_off'),
        ('depth', [300.0, 0.0, 360.0, 20.0], 2.0, 'cut_off: only a narrow strip'),
        ('ground', [0.0, 200.0, 20.0, 300.0], 0.0, 'cut_off: only a narrow strip'),
        ('size', GOOD_BOX, float('nan'), 'no_size'),
        ('size', [300.0, 200.0, 302.0, 203.0], 1.7, 'too_uncertain'),
    ],
)
def test_failed_localization_reports_a_reason(way, box, value, text):
    assert re.match(text, reason(way, box, value=value)), reason(way, box, value=value)


def test_size_method_fails_for_a_top_down_camera():
    assert reason('size', GOOD_BOX, camera_at(4.0, np.pi / 2)).startswith('no_place: the camera')


def test_bad_box_does_not_affect_other_boxes():
    view = camera_at(0.35, 0.1)
    good = box_of(view, BARREL)
    boxes = np.stack([good, np.full(4, np.nan), good])
    first, bad, last = from_ground(view, boxes, 0.0, NOISE)
    assert isinstance(bad, PerceptionError)
    assert np.array_equal(first.position, last.position)


@pytest.mark.parametrize(('width', 'height'), [(320, 240), (1280, 960), (216, 160)])
def test_depth_of_another_resolution_gives_the_same_position(width, height):
    view = camera_at(0.35, 0.1)
    box = box_of(view, BARREL)
    depth = depth_of(view, BARREL, box, 5.0)
    rows = ((np.arange(height) + 0.5) * 480 / height).astype(int)
    columns = ((np.arange(width) + 0.5) * 640 / width).astype(int)
    (full,), (resized,) = (
        from_depth(view, box[None], DepthPicture(each, 1.0), NOISE)
        for each in (depth, depth[rows][:, columns])
    )
    assert np.linalg.norm(resized.position - full.position) < 0.02


def test_depth_of_another_aspect_ratio_is_refused():
    picture = DepthPicture(np.ones((480, 848)), 1.0)
    with pytest.raises(PerceptionError, match='848 x 480 pixels and the camera 640 x 480'):
        from_depth(camera_at(0.35, 0.1), np.array([GOOD_BOX]), picture, NOISE)


def test_optical_frame_follows_rep_103():
    """The optical frame's x, y and z columns point right, down and forward."""
    assert np.allclose(OPTICAL.T, [[0, -1, 0], [0, 0, -1], [1, 0, 0]])
    assert CAMERA.rays(np.array([[319.5, 239.5]])) @ OPTICAL.T == pytest.approx(
        np.array([[1.0, 0, 0]])
    )
