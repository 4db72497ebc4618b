"""Tests that all robots get the same object map despite network faults."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
from numpy.typing import NDArray
import pytest
from swarm_testing.object_team import Member, Team
from swarm_testing.seeds import seeds

from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.core.radio.wire.errors import EncodeError, MalformedError
from swarm_consensus.features.mapping.objects.map.alignment import Alignment
from swarm_consensus.features.mapping.objects.map.association import (
    AssociationSettings,
    associate,
    fused,
)
from swarm_consensus.features.mapping.objects.map.estimates import IN_MAP, TeamTracks
from swarm_consensus.features.mapping.objects.map.frames import frame_name, placement
from swarm_consensus.features.mapping.objects.map.matching import LikelyObjects
from swarm_consensus.features.mapping.objects.map.pages import Denial, MapPage, TrackReport
from swarm_consensus.features.mapping.objects.runtime.pages import decode_page, encode_page

Thing = tuple[str, NDArray[np.float64]]


def thing(label: str, *place: float) -> Thing:
    return label, np.array(place)


CUP, CHAIR = thing('cup', 1.0, 0.0, 0.5), thing('chair', -2.0, 1.0, 0.5)
# A different object, 0.2 m from the cup.
BOWL = thing('bowl', 1.2, 0.0, 0.5)


def ids(objects: LikelyObjects) -> list[int]:
    return [each.id for each in objects.identities]


def assert_same(team: Team) -> LikelyObjects:
    """Assert that all robots have the same map, and return it."""
    first, *others = [robot.objects() for robot in team.robots]
    for other in others:
        assert other.identities == first.identities
        assert other.voters == first.voters
        np.testing.assert_array_equal(other.positions, first.positions)
        np.testing.assert_array_equal(other.existence, first.existence)
    return first


def find(objects: LikelyObjects, wanted: Thing, reach: float = 0.15) -> int:
    """Return the id of the single map object that matches `wanted`."""
    label, place = wanted
    found = [
        each.id
        for row, each in enumerate(objects.identities)
        if objects.label(row) == label and np.linalg.norm(objects.positions[row] - place) < reach
    ]
    assert len(found) == 1, f'{label}: {found}'
    return found[0]


@pytest.mark.slow
@seeds(4, groups=2, costly=True)
def test_each_object_is_mapped_once_despite_network_faults(seed: int) -> None:
    random = np.random.default_rng(seed)
    things = [
        (label, place)
        for place in (random.random((12, 3)) - 0.5) * [10.0, 10.0, 1.0]
        for label, place in (('cup', place), ('bowl', place + [0.2, 0.0, 0.0]))
    ]
    team = Team(4, seed=seed, loss=0.4)
    for _ in range(20):
        seers = {robot for robot in range(4) if random.random() < 0.7}
        team.look(things, seers)
    team.loss = 0.0
    team.tell()
    objects = assert_same(team)
    assert len(objects) == len(things)
    for each in things:
        find(objects, each)


@pytest.mark.slow
def test_fusing_several_robots_reduces_position_error() -> None:
    things = [thing('cup', x, y, 0.5) for x in range(-4, 4) for y in range(-4, 4)]
    truth = np.array([place for _, place in things])

    def error(team: Team) -> float:
        for _ in range(3):
            team.look(things)
        places = team.robots[0].objects().positions
        apart = np.linalg.norm(places[:, None] - truth, axis=2).min(axis=0)
        return float(np.sqrt((apart**2).mean()))

    assert error(Team(6)) < 0.6 * error(Team(1))


@pytest.mark.parametrize('along_m', [0.1, 10.0, 1_600.0])
def test_elongated_covariances_fuse_at_their_intersection(along_m: float) -> None:
    """Two elongated covariances fuse at their intersection, however long they are."""
    lines = np.array([(3.0, 1.0, 2.0), (-1.0, 2.0, 0.5)])
    lines /= np.linalg.norm(lines, axis=1, keepdims=True)
    covariances = along_m**2 * lines[:, :, None] * lines[:, None] + 1e-6 * np.eye(3)
    positions = CUP[1] + 0.5 * along_m * lines
    tracks = TeamTracks()
    report = TrackReport(1, 0, (0, 0, 0), (0, 0, 0), (0, 0, 0), (), (), 8, (), ())
    for robot in ('a', 'b'):
        tracks.put(robot, 1, 1, MapPage(0, (), (report,)))
    told = replace(tracks.estimates(), positions=positions, covariances=covariances)
    settings = AssociationSettings()
    found = fused(settings, told, np.zeros(2, np.int64), 1)
    weights = np.linalg.inv(covariances + settings.robot_error**2 * np.eye(3))
    covariance = np.linalg.inv(weights.sum(axis=0))
    np.testing.assert_allclose(found.covariances[0], covariance, atol=1e-8)
    place = covariance @ np.einsum('nij,nj->i', weights, positions)
    np.testing.assert_allclose(found.positions[0], place, atol=1e-3)


@pytest.mark.slow
def test_merge_after_partition_keeps_one_id_and_aliases_the_other() -> None:
    team = Team(4)
    team.sides = (team.names[:2], team.names[2:])
    for _ in range(6):
        team.look([CUP, CHAIR])
    here, there = team.robots[0].objects(), team.robots[3].objects()
    assert len(here) == len(there) == 2
    assert not set(ids(here)) & set(ids(there))
    team.sides = (team.names,)
    for _ in range(6):
        team.look([CUP, CHAIR])
    objects = assert_same(team)
    for each in (CUP, CHAIR):
        first, second = find(here, each), find(there, each)
        assert find(objects, each) == min(first, second)
        identity = objects.identities[ids(objects).index(min(first, second))]
        assert max(first, second) in identity.aliases


def test_object_ids_survive_restart() -> None:
    """Object ids survive a restart of the whole swarm, when no peer can supply them."""
    team = Team(2)
    for _ in range(6):
        team.look([CUP, CHAIR])
    before = assert_same(team)
    team.robots = [
        Member(robot.name, team.names, 2, robot.map.remembered()) for robot in team.robots
    ]
    for _ in range(6):
        team.look([CHAIR, CUP])
    after = assert_same(team)
    assert {find(after, each) for each in (CUP, CHAIR)} == set(ids(before))
    assert find(after, CUP) == find(before, CUP)


@pytest.mark.slow
def test_false_object_is_outvoted_by_two_observers() -> None:
    team = Team(3)
    ghost = thing('cup', 0.0, -3.0, 0.5)
    for _ in range(6):
        team.look([CUP, ghost], {0})
    assert len(team.robots[2].objects()) == 2
    for _ in range(12):
        team.look([CUP], {1, 2})
    objects = assert_same(team)
    assert len(objects) == 1
    find(objects, CUP)


@pytest.mark.slow
@pytest.mark.parametrize('off', [(0.3, 0.0, 0.0), (0.0, 1.5, 0.0)])
def test_robot_with_position_offset_is_flagged_and_does_not_shift_map(
    off: tuple[float, ...],
) -> None:
    random = np.random.default_rng(5)
    things = [(('cup', 'bowl', 'box')[n % 3], (random.random(3) - 0.5) * 8.0) for n in range(12)]
    team = Team(4)
    team.errors[2] = np.array(off)
    for _ in range(10):
        team.look(things)
    objects = assert_same(team)
    assert [each.robot for each in team.robots[0].map.doubts()] == ['robot_3']
    assert f'{np.linalg.norm(off):.1f}' in team.robots[0].map.doubts()[0].reason
    assert len(objects) == len(things)
    for each in things:
        find(objects, each, 0.1)


@pytest.mark.slow
def test_robot_with_mostly_false_objects_is_flagged_and_ignored() -> None:
    random = np.random.default_rng(6)
    ghosts = [('cup', (random.random(3) - 0.5) * 8.0) for _ in range(20)]
    team = Team(3)
    for _ in range(14):
        team.look([CUP, CHAIR], {1, 2})
        team.look([CUP, CHAIR, *ghosts], {0})
    assert len(assert_same(team)) == 2
    (doubt,) = team.robots[1].map.doubts()
    assert doubt.robot == 'robot_1'
    assert 'are not there' in doubt.reason


def test_flooding_robot_is_flagged_and_rate_limited() -> None:
    team = Team(3)
    for _ in range(4):
        team.look([CUP, CHAIR])
    flooded = team.robots[0].map
    now_ns = round(team.time_s * 1e9)
    page = MapPage(now_ns // 1000, ('cup',), (TRACK,))
    taken = sum(flooded.receive('robot_3', 1, 5, page, now_ns) for _ in range(5_000))
    assert taken < 500
    assert [each.robot for each in flooded.doubts()] == ['robot_3']
    for _ in range(4):
        team.look([CUP, CHAIR])
    find(team.robots[0].objects(), CUP)


@pytest.mark.slow
def test_robots_join_shared_map_once_their_frames_are_placed() -> None:
    random = np.random.default_rng(8)
    things = [(('cup', 'bowl', 'box')[n % 3], (random.random(3) - 0.5) * 8.0) for n in range(9)]
    team = Team(3)
    frames = {1: (2.0, np.array([3.0, -1.0, 0.0])), 2: (-1.0, np.array([-5.0, 2.0, 0.0]))}
    team.frames.update(frames)
    for place in frames:
        team.robots[place].map.place(1, None)
    for _ in range(4):
        team.look(things)
    # Tracks in an unaligned frame do not appear on the map.
    for robot in team.robots:
        assert set(robot.objects().voters) == {('robot_1',)}
    for place, (heading, origin) in frames.items():
        way = Alignment(heading, origin[:2], (), 0.01, 0.001)
        team.robots[place].map.place(1, placement(frame_name(IN_MAP), 7, way))
    for _ in range(8):
        team.look(things)
    objects = assert_same(team)
    assert len(objects) == len(things)
    assert set(objects.voters) == {tuple(team.names)}
    for each in things:
        find(objects, each)


@pytest.mark.slow
def test_removed_object_disappears_and_regains_id_on_return() -> None:
    team = Team(3)
    for _ in range(6):
        team.look([CUP, CHAIR])
    known = find(assert_same(team), CUP)
    for _ in range(30):
        team.look([CHAIR])
    assert len(assert_same(team)) == 1
    for _ in range(6):
        team.look([CUP, CHAIR])
    assert find(assert_same(team), CUP) == known


@pytest.mark.slow
def test_offline_robot_is_forgotten_but_stationary_robot_is_not() -> None:
    team = Team(3)
    for _ in range(6):
        team.look([CUP], {1})
        team.look([CHAIR], {2})
    assert len(assert_same(team)) == 2
    gone = team.robots.pop()
    for _ in range(10):
        team.time_s += 600.0
        team.look([CUP], {1})
    assert len(assert_same(team)) == 1
    find(team.robots[0].objects(), CUP)
    # Stale pages of the departed robot do not bring it back.
    now_ns = round(team.time_s * 1e9)
    for number in gone.told:
        assert not team.robots[0].receive(gone, number, now_ns)


@pytest.mark.slow
def test_moving_object_keeps_its_id() -> None:
    team = Team(3)
    start = find_after(team, CUP)
    label, place = CUP
    for step in range(24):
        place = place + [0.1, 0.0, 0.0]
        # Each robot sees the object on only part of its path.
        team.look([(label, place), CHAIR], {step // 8, (step // 8 + 1) % 3})
    objects = assert_same(team)
    assert find(objects, (label, place), 0.3) == start
    assert len(objects) == 2


@pytest.mark.slow
def test_object_lost_by_one_robot_keeps_id_with_another_observer() -> None:
    """The stale track of a robot that lost an object does not become a second object."""
    team = Team(2)
    start = find_after(team, CUP)
    label, place = CUP
    for step in range(30):
        place = place + [0.15, 0.0, 0.0]
        team.look([(label, place), CHAIR], {0, 1} if step < 6 else {1})
    objects = assert_same(team)
    assert find(objects, (label, place), 0.3) == start
    assert len(objects) == 2


def lost_on_its_way(team: Team, seers: set[int]) -> tuple[int, NDArray[np.float64]]:
    """Move the cup while all, then some, then no robots see it; return its id and position."""
    start, place = find_after(team, CUP), CUP[1]
    for step in range(16):
        place = place + [0.15, 0.0, 0.0]
        team.look([('cup', place), CHAIR], None if step < 6 else seers if step < 12 else ())
    return start, place


@pytest.mark.slow
def test_lost_object_position_comes_from_last_observer() -> None:
    team = Team(3)
    start, _ = lost_on_its_way(team, {1})
    objects = assert_same(team)
    assert objects.voters[ids(objects).index(start)] == ('robot_2',)


@pytest.mark.slow
@pytest.mark.parametrize(('away', 'same'), [(1.0, True), (12.0, False)])
def test_object_lost_by_all_robots_regains_id_when_seen_again(away, same) -> None:
    team = Team(3)
    start, place = lost_on_its_way(team, {1})
    found = 'cup', place + [0.0, away, 0.0]
    for _ in range(4):
        team.look([found, CHAIR], {2})
    assert (find(assert_same(team), found, 0.3) == start) is same


def test_object_stopped_near_lost_object_keeps_id_between_detections() -> None:
    team = Team(1)
    stops, lost = np.array([0.0, 0.0, 0.0]), np.array([0.0, 5.0, 0.0])
    for step in range(30):
        stops = stops + [0.15 if 4 <= step < 14 else 0.0, 0.0, 0.0]
        lost = lost + [0.05, -0.12, 0.0]
        team.look([('cup', stops), ('cup', lost)])
    start = find(assert_same(team), ('cup', stops))
    for _ in range(3):
        team.look([], ())
    team.look([('cup', stops)])
    assert find(assert_same(team), ('cup', stops)) == start


@pytest.mark.slow
def test_track_grouping_is_the_same_with_and_without_ids() -> None:
    """Tracks are grouped into the same objects with and without their ids."""
    team = Team(4)
    things = [thing('cup', x, y, 0.5) for x in (0.0, 0.25, 2.0) for y in (0.0, 0.4, 3.0)]
    for _ in range(4):
        team.look(things)
    known = TeamTracks()
    for robot in team.robots:
        for number, page in robot.told.items():
            known.put(robot.name, robot.boot, number, decode_page(page))
    tracks = known.estimates()
    assert tracks is not None and all(tracks.ids)
    unnamed = replace(tracks, ids=((),) * len(tracks))
    settings = AssociationSettings()
    groups = associate(settings, tracks)
    assert len(set(groups.tolist())) == len(things)
    np.testing.assert_array_equal(groups, associate(settings, unnamed))


def find_after(team: Team, wanted: Thing) -> int:
    for _ in range(6):
        team.look([wanted, CHAIR])
    return find(assert_same(team), wanted)


@pytest.mark.slow
def test_teammates_are_filtered_without_removing_nearby_objects() -> None:
    team = Team(3)
    for step in range(40):
        x = -4.0 + 0.2 * step
        team.robots[2].sharing.pose = (x, 0.1, 0.0, 0.0)
        # The others see a robot, which drives past the cup.
        mate = thing('robot', x, 0.1, 0.3)
        team.look([CUP, CHAIR, mate], {0, 1})
    objects = assert_same(team)
    assert len(objects) == 2
    find(objects, CUP)


@pytest.mark.slow
def test_stationary_objects_use_little_bandwidth() -> None:
    things = [thing('cup', x, y, 0.5) for x in range(-5, 5) for y in range(-2, 3)]
    team = Team(2)
    for _ in range(20):
        team.look(things)
    before = team.robots[0].bytes
    for _ in range(60):
        team.look(things)
    assert (team.robots[0].bytes - before) / 30.0 < 3_000.0
    assert len(assert_same(team)) == len(things)


@pytest.mark.slow
def test_track_count_is_bounded_and_overflow_is_reported() -> None:
    random = np.random.default_rng(3)
    things = [('cup', place) for place in (random.random((700, 3)) - 0.5) * 100.0]
    team = Team(1)
    for _ in range(8):
        team.look(things)
    assert team.robots[0].map.left_out > 0
    assert 100 < len(team.robots[0].objects()) <= 512


TRACK = TrackReport(
    number=1, seen_ms=0, position=(0, 0, 0), deviations=(50, 50, 50), skews=(0, 0, 0), size=(),
    velocity=(), existence=20, labels=((0, 1),), ids=(),
)  # fmt: skip


@pytest.mark.parametrize(
    ('page', 'reason'),
    [
        (MapPage(90_000_000, ('cup',), (TRACK,)), 'ahead of this robot'),
        (MapPage(0, (), (TRACK,)), 'names a label'),
        (MapPage(0, ('cup',), (TRACK, TRACK)), 'twice'),
        (MapPage(0, ('cup',), (replace(TRACK, velocity=(1,)),)), 'velocity'),
        (MapPage(0, ('cup',), (replace(TRACK, size=(1,)),)), 'size'),
        (MapPage(0, ('cup',), (replace(TRACK, skews=(0, 0, 2**31 - 1)),)), 'position uncertainty'),
        (
            MapPage(0, ('cup',), (replace(TRACK, velocity=(0, 0, 0, 2**31 - 1)),)),
            'position uncertainty',
        ),
        (MapPage(0, pose=(1, 2)), 'pose'),
    ],
)
def test_invalid_page_is_rejected_without_changing_map(page: MapPage, reason: str) -> None:
    team = Team(2)
    for _ in range(3):
        team.look([CUP])
    with pytest.raises(PerceptionError, match=reason):
        team.robots[0].map.receive('robot_2', 1, 1, decode_page(encode_page(page)), 0)
    assert len(team.robots[0].objects()) == 1


def test_out_of_bounds_page_fails_to_encode_and_decode() -> None:
    with pytest.raises(EncodeError, match='MapPage'):
        encode_page(MapPage(0, denied=(Denial(0, 0, 0),)))
    with pytest.raises(MalformedError):
        decode_page(encode_page(MapPage(0))[:-1])
