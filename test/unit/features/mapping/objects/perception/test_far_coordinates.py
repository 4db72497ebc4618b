"""Tests that maps in UTM or ECEF coordinates lose no precision and are not clipped."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest

from swarm_consensus.core.base.problems import Problems
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.features.mapping.objects.map.alignment import Alignment
from swarm_consensus.features.mapping.objects.map.frames import placement, way_of
from swarm_consensus.features.mapping.objects.map.object_map import MapSettings, ObjectMap
from swarm_consensus.features.mapping.objects.map.pages import FramePlacement, MapPage, TrackReport
from swarm_consensus.features.mapping.objects.node.saved_map import ObjectMemory
from swarm_consensus.features.mapping.objects.perception.detections import Detections
from swarm_consensus.features.mapping.objects.perception.tracker import Tracker, TrackerSettings
from swarm_consensus.features.mapping.objects.runtime.pages import decode_page, encode_page

ROBOTS = ('a', 'b', 'c')
ORIGINS = {
    'utm': (691_234.0, 5_334_567.0, 520.0),
    'utm_south': (833_000.0, 9_999_990.0, 0.0),
    'ecef': (-2_694_045.0, -4_293_642.0, 3_857_878.0),
    'across_32_bits': (0.0, 2_147_483.0, 0.0),
    'limit': (-999_999_000.0, 999_999_000.0, 0.0),
}
THINGS = np.array([[3.0, 0.123, 0.0], [-2.0, 4.567, 0.5], [1.0, -6.0, 0.2]])
TRACK = TrackReport(1, 0, (0, 0, 0), (50, 50, 50), (0, 0, 0), (), (), 20, ((0, 1),), (1,))


def team_maps(origin, along_m):
    """Return the maps of robots that measure precisely only across their line of sight."""
    noise = np.random.default_rng(1)
    maps = {name: ObjectMap(MapSettings(name, ROBOTS), 1) for name in ROBOTS}
    trackers = {name: Tracker(TrackerSettings(deviation_max=1e3)) for name in ROBOTS}
    for step in range(30):
        now_ns = 100 * SECOND + step * SECOND // 2
        for place, name in enumerate(ROBOTS):
            sight = np.array([0.6, 0.8 + 0.01 * place, 0.1])
            covariance = 0.02**2 * np.eye(3) + along_m**2 * np.outer(sight, sight)
            detections = Detections(
                now_ns,
                origin + THINGS + noise.normal(0.0, 0.01, THINGS.shape),
                np.repeat(covariance[None], len(THINGS), axis=0),
                [{label: 0.9} for label in ('cone', 'box', 'tree')],
                np.zeros_like(THINGS),
            )
            assert trackers[name].update(detections, now_ns) is None
            pose = (*(origin + np.array([20.0, place, 0.0])).tolist(), 0.0)
            tracks = trackers[name].tracks(now_ns)
            for number, page in maps[name].publish(tracks, now_ns, now_ns, pose):
                for other in maps.keys() - {name}:
                    maps[other].receive(name, 1, number, decode_page(encode_page(page)), now_ns)
    return maps


@pytest.mark.slow
@pytest.mark.parametrize('along_m', [0.05, 1.5])
@pytest.mark.parametrize('origin', ORIGINS.values(), ids=ORIGINS)
def test_a_far_map_equals_the_map_at_the_origin(origin, along_m, tmp_path):
    expected = team_maps(np.zeros(3), along_m)['a'].objects()
    assert expected.voters == (ROBOTS,) * len(THINGS)
    maps = team_maps(np.array(origin), along_m)
    for each in maps.values():
        found = each.objects()
        assert (found.identities, found.voters) == (expected.identities, expected.voters)
        assert np.abs(found.positions - origin - expected.positions).max() < 1e-3
        assert np.allclose(found.covariances, expected.covariances)

    known = maps['a'].remembered()
    memory = ObjectMemory(pytest.fail)
    memory.open(tmp_path)
    memory.save(known, 0.0)
    memory.close()
    read = ObjectMemory(pytest.fail).open(tmp_path)
    assert [each.id for each in read] == [each.id for each in known] != []
    apart = np.subtract([each.position for each in read], [each.position for each in known])
    assert np.abs(apart).max() < 1e-3


def test_robot_placement_in_far_map_is_not_clipped():
    shift = np.array([691_234.567, 9_334_567.891])
    placed = placement((0, ''), 0, Alignment(0.3, shift, (), 0.1, 0.01))
    (received,) = decode_page(encode_page(MapPage(0, frame=1, placed=(placed,)))).placed
    assert np.abs(way_of(received).shift - shift).max() < 1e-3


@pytest.mark.parametrize(
    ('field', 'index', 'number'),
    [
        ('states', (0, 1), 2e9),
        ('states', (0, 1), np.nan),
        ('states', (0, 4), -3e6),
        ('sizes', (0, 2), 1e300),
        ('covariances', (0, 1, 1), 1e7),
    ],
)
def test_out_of_range_tracks_are_counted_and_the_rest_is_shared(field, index, number):
    tracker, problems = Tracker(TrackerSettings()), Problems()
    covariances = np.repeat(1e-3 * np.eye(3)[None], len(THINGS), axis=0)
    scores = [{'cone': 0.9}] * len(THINGS)
    for now_ns in (SECOND, 2 * SECOND):
        tracker.update(Detections(now_ns, THINGS, covariances, scores, 0.0 * THINGS), now_ns)
    tracks = tracker.tracks(now_ns)
    getattr(tracks, field)[index] = number
    own = ObjectMap(MapSettings('a', ROBOTS), 1, problems=problems)
    pages = own.publish(tracks, now_ns, now_ns, (0.0, 1e308, 0.0, 0.0))
    pages = [decode_page(encode_page(page)) for _, page in pages]
    assert [track.number for page in pages for track in page.tracks] == [2, 3]
    assert not any(page.pose for page in pages)
    assert problems.counts == {'out_of_range': 1, 'pose_out_of_range': 1}


def pages_at(millimetres):
    """Return a page for each field that holds a coordinate."""
    return [
        MapPage(1, ('cone',), (replace(TRACK, position=(0, millimetres, 0)),)),
        MapPage(1, pose=(millimetres, 0, 0, 0)),
        MapPage(1, frame=1, placed=(FramePlacement(0, '', 0, (0, millimetres), 0, 0, 0),)),
    ]


@pytest.mark.parametrize('millimetres', [0, 2**31 - 1, -(2**31)])
def test_pages_within_32_bits_have_kind_1(millimetres):
    for page in pages_at(millimetres):
        assert encode_page(page) == Codec({1: MapPage}).encode(page)


@pytest.mark.parametrize('page', pages_at(2**31))
def test_a_wide_page_of_kind_1_is_malformed(page):
    assert decode_page(encode_page(page)) == page
    with pytest.raises(MalformedError, match='32 bits'):
        decode_page(Codec({1: MapPage}).encode(page))
