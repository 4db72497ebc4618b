"""Tests of overlapping objects: their distances and which box edges are occluded."""

from __future__ import annotations

import numpy as np
import pytest
from swarm_testing.seen_things import camera_at

from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.inference.places.overlaps import Distances, Overlaps
from swarm_consensus.inference.places.places import Noise, from_depth, from_ground, from_size
from swarm_consensus.inference.places.surfaces import DepthPicture, depth_in, distance_in_scan

WALL_M = 5.0
# x_min, y_min, x_max, y_max of a barrel and of a crate in front that hides most of it.
BARREL, CRATE = (300, 200, 400, 300), (340, 220, 460, 400)


def picture(*things: tuple[tuple[int, int, int, int], float]) -> DepthPicture:
    """Return a depth image of objects in front of a wall; the last object is the nearest."""
    items = np.full((480, 640), WALL_M)
    for (left, top, right, foot), away in things:
        items[top:foot, left:right] = away
    return DepthPicture(items, 1.0)


def distances(depth: DepthPicture, *boxes: tuple[int, int, int, int]) -> Distances:
    return Distances(
        np.array(boxes, float), 500.0, lambda box, before: depth_in(depth, box, before)
    )


def test_occluded_object_does_not_get_the_depth_of_its_occluder() -> None:
    depth = picture((BARREL, 3.0), (CRATE, 1.5))
    assert depth_in(depth, np.array(BARREL, float)) == 1.5
    for boxes in ((BARREL, CRATE), (CRATE, BARREL)):
        found = distances(depth, *boxes)
        assert [found.distance_of(boxes.index(each)) for each in (BARREL, CRATE)] == [3.0, 1.5]


def test_adjacent_objects_each_keep_their_own_depth() -> None:
    left, right = (200, 200, 300, 300), (290, 200, 390, 302)
    found = distances(picture((left, 2.0), (right, 2.1)), left, right)
    assert (found.distance_of(0), found.distance_of(1)) == (2.0, 2.1)


@pytest.mark.parametrize('before_m', [0.4, 0.02])
def test_a_cup_on_a_table_is_not_hidden_by_the_table(before_m: float) -> None:
    table, cup = (200, 250, 500, 450), (330, 240, 360, 300)
    found = distances(picture((table, 2.0), (cup, 2.0 - before_m)), table, cup)
    assert found.distance_of(1) == pytest.approx(2.0 - before_m)


def test_two_labels_of_one_object_do_not_occlude_each_other() -> None:
    one, other = (300, 200, 400, 300), (298, 202, 402, 304)
    found = distances(picture((one, 2.0)), one, other)
    assert (found.distance_of(0), found.distance_of(1)) == (2.0, 2.0)


def test_fully_occluded_object_has_no_position() -> None:
    behind, before = (300, 200, 400, 300), (290, 230, 410, 400)
    depth = picture((before, 1.5))
    depth.items[200:230] = 0.0
    found = distances(depth, behind, before)
    with pytest.raises(PerceptionError, match='a nearer object occludes this one'):
        found.distance_of(0)


def test_scan_hit_on_the_occluder_is_not_used_for_the_occluded_object() -> None:
    pixels = np.stack([np.arange(300.0, 460.0, 4.0), np.full(40, 280.0)], axis=1)
    level = np.where(pixels[:, 0] >= 340, 1.5, 3.0)
    found = Distances(
        np.array([BARREL, CRATE], float),
        500.0,
        lambda box, before: distance_in_scan(pixels, level, box, before),
    )
    assert (found.distance_of(0), found.distance_of(1)) == (3.0, 1.5)


def test_occluded_box_edges_increase_the_covariance() -> None:
    boxes = np.array([BARREL, CRATE], float)
    assert Overlaps(boxes).hidden.tolist() == [[False, False, True, True], [False] * 4]
    depth = picture((BARREL, 3.0), (CRATE, 1.5))
    view = camera_at(0.35, 0.0)
    (behind, _), (alone,) = (from_depth(view, some, depth, Noise()) for some in (boxes, boxes[:1]))
    depth.items[220:400, 340:460] = 3.0
    (free,) = from_depth(view, boxes[:1], depth, Noise())
    assert not isinstance(alone, PerceptionError)
    assert np.trace(behind.covariance) > 1.5 * np.trace(free.covariance)


def test_ground_and_size_methods_reject_an_occluded_box() -> None:
    boxes, view = np.array([BARREL, CRATE], float), camera_at(0.35, 0.0)
    by_size = from_size(view, boxes, [0.5, 0.5], Noise())
    for answers in (from_ground(view, boxes, 0.0, Noise()), by_size):
        behind, before = answers
        assert isinstance(behind, PerceptionError) and behind.counter == 'cut_off'
        assert not isinstance(before, PerceptionError)
