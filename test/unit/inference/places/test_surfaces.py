"""Tests of reading driver depth images and scans, and of picking the object's surface."""

from __future__ import annotations

import numpy as np
import pytest

from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.inference.places.surfaces import (
    depth_in,
    nearest_surface,
    points_of_scan,
    view_depth,
)

WHOLE = np.array([0.0, 0.0, 6.0, 4.0])


@pytest.mark.parametrize('big', [False, True])
@pytest.mark.parametrize('padding', [0, 4])
@pytest.mark.parametrize(('encoding', 'kind', 'unit'), [('16UC1', 'u2', 1000), ('32FC1', 'f4', 1)])
def test_depth_is_read_in_metres(encoding, kind, unit, padding, big):
    items = np.full((4, 6), 2 * unit, ('>' if big else '<') + kind)
    data = b''.join(row.tobytes() + b'\xee' * padding for row in items)
    picture = view_depth(
        data, encoding=encoding, height=4, width=6, step=items[0].nbytes + padding, is_bigendian=big
    )
    assert picture.items.shape == (4, 6)
    assert depth_in(picture, WHOLE) == pytest.approx(2.0)


@pytest.mark.parametrize(
    ('changes', 'text'),
    [
        ({'encoding': 'rgb8'}, "in 'rgb8'"),
        ({'height': 5}, '48 bytes where 60 are expected'),
        ({'width': 7}, 'rows of 12 bytes'),
        ({'step': 13}, 'rows of 13 bytes'),
        ({'height': 0}, '6 x 0 pixels'),
    ],
)
def test_depth_image_with_inconsistent_fields_is_rejected(changes, text):
    fields = {
        'encoding': '16UC1', 'height': 4, 'width': 6, 'step': 12, 'is_bigendian': False
    }  # fmt: skip
    with pytest.raises(PerceptionError, match=text) as caught:
        view_depth(bytes(48), **{**fields, **changes})
    assert caught.value.counter == 'bad_depth'


def test_nearest_surface_ignores_background_and_thin_occluders():
    background, thing, cable = [6.0] * 60, [2.0, 2.1, 2.2] * 12, [0.9] * 4
    assert nearest_surface(np.array(background + thing + cable)) == pytest.approx(2.1)


def test_a_slope_is_one_surface():
    assert nearest_surface(np.linspace(2.0, 4.0, 101)) == pytest.approx(3.0)


def test_infinite_and_out_of_range_scan_readings_are_dropped():
    """Infinity means no return (REP-117), and many drivers send 0 instead."""
    ranges = np.array([1.0, np.inf, np.nan, 0.0, 0.05, 12.0, 2.0])
    points = points_of_scan(ranges, -np.pi / 2, np.pi / 6, 0.1, 10.0)
    assert np.allclose(points, [[0, -1, 0], [0, 2, 0]], atol=1e-9)


@pytest.mark.parametrize(('first', 'step'), [(float('nan'), 0.1), (0.0, 0.0), (0.0, float('inf'))])
def test_a_scan_without_angles_is_refused(first, step):
    with pytest.raises(PerceptionError, match='invalid scan angles'):
        points_of_scan(np.ones(3), first, step, 0.1, 10.0)
