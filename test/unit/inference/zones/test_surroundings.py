"""An image gets its pose, and shows an absence only if something tells what blocks the view."""

import math

import numpy as np
import pytest

from swarm_consensus.core.base.geometry.uncertainty import FIXED_DEVIATIONS, MOVING_DEVIATIONS
from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.inference.zones.surroundings import CameraSurroundings, DetectedImage, Scan
from swarm_consensus.simulation.zones.scene import CAMERA

UPRIGHT = (0.0, 0.0, 0.0, 1.0)


def image(size=(640, 480), frame='camera'):
    nothing = np.empty((0, 4)), np.empty(0), []
    return DetectedImage(SECOND, frame, *nothing, size, (0, 0, *size), 1.0, is_blind=False)


def surroundings(*, is_fixed, height_m=1.0):
    known = CameraSurroundings('/camera_info')
    known.set_camera('camera', CAMERA)
    known.transforms.add('base', 'camera', 0, (0.0, 0.0, height_m), UPRIGHT, static=True)
    for stamp_ns in (0, SECOND):
        known.transforms.add('map', 'base', stamp_ns, (2.0, 0.0, 0.0), UPRIGHT, static=is_fixed)
    return known


def test_fixed_camera_needs_no_map():
    posed = surroundings(is_fixed=True).posed(image())
    assert (posed.shows_absence, posed.deviations) == (True, FIXED_DEVIATIONS)


def test_moving_camera_needs_a_map_or_a_recent_scan():
    known = surroundings(is_fixed=False)
    known.add_scan(Scan('base', 0, lambda: np.array([[9.0, 0.0, 0.0]])))
    assert not known.posed(image()).shows_absence
    assert 'neither `map` nor `scan`' in known.warning
    known.add_scan(Scan('base', SECOND * 3 // 4, lambda: np.array([[1.0, 0.0, 0.0]])))
    # This scan is nearer in time, but its transform has not come yet.
    known.add_scan(Scan('base', SECOND + 1, lambda: np.array([[5.0, 0.0, 0.0]])))
    posed = known.posed(image())
    assert (posed.shows_absence, posed.hits.tolist(), known.warning) == (True, [[3.0, 0.0]], '')


def test_covariance_of_the_pose_counts_and_an_invalid_one_is_the_worst():
    known = surroundings(is_fixed=False)
    for variance, expected in (
        (0.0, MOVING_DEVIATIONS),
        (0.25, (0.5, 0.5)),
        (math.nan, (1e3, 1e3)),
    ):
        known.set_covariance((variance * np.eye(6)).ravel())
        assert known.posed(image()).deviations == expected


@pytest.mark.parametrize(
    ('options', 'height_m', 'said'),
    [
        ({'size': (320, 240)}, 1.0, 'camera_info is for 640x480'),
        ({'frame': 'other'}, 1.0, 'no camera_info of other came on /camera_info'),
        ({}, 0.0, 'not above the floor'),
    ],
)
def test_image_without_a_usable_geometry_is_refused(options, height_m, said):
    with pytest.raises(PerceptionError, match=said):
        surroundings(is_fixed=True, height_m=height_m).posed(image(**options))
