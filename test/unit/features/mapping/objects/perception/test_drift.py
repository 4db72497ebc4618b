"""Tests that the map doubts, merges or omits the objects that odometry drift may have caused."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import numpy as np
import pytest
from swarm_testing.object_team import Team
from swarm_testing.things import LABELS, SECOND

from swarm_consensus.core.decide.values.types import Level, Status, no_answer
from swarm_consensus.features.mapping.objects.landmarks.frames import STILL
from swarm_consensus.features.mapping.objects.map.frames import placement
from swarm_consensus.features.mapping.objects.map.identities import Identity
from swarm_consensus.features.mapping.objects.map.matching import LikelyObjects, with_duplicates
from swarm_consensus.features.mapping.objects.runtime.labels import (
    label_scores,
    label_status,
    undecided,
)

PLACES = ((0, 0), (2, 0.5), (0.5, 2), (2.5, 2.5), (7, 0), (9, 1), (7.5, 2.5))
ROOM = [(LABELS[number % 3], np.array([x, y, 0.0])) for number, (x, y) in enumerate(PLACES)]
# An object is its label, its position, and one letter for each robot that reports it.
Thing = tuple[str, Sequence[float], str]
SHARED: list[Thing] = [(label, place, 'ab') for label, place in ROOM]


def judged(
    things: Sequence[Thing], weak: Sequence[int] = (), stale: Sequence[int] = (), maps: str = ''
) -> LikelyObjects:
    """Return the map of these objects, whose IDs count from 1; the robots in `maps` have a map."""
    labels, ids = tuple(sorted({label for label, _, _ in things})), np.arange(len(things)) + 1
    objects = LikelyObjects(
        stamp_us=0,
        identities=tuple(map(Identity, ids.tolist())),
        positions=np.array([place for _, place, _ in things], np.float64),
        covariances=np.repeat(np.eye(3)[None], len(things), axis=0),
        sizes=np.zeros((len(things), 3)),
        velocities=np.zeros((len(things), 3)),
        existence=np.where(np.isin(ids, weak), 0.59, 0.95),
        labels=labels,
        beliefs=np.eye(len(labels) + 1)[[labels.index(label) for label, _, _ in things]],
        voters=tuple(tuple(voters) for _, _, voters in things),
    )
    return with_duplicates(objects, set('abcd') - set(maps), np.isin(ids, stale))


def ids_of(objects: LikelyObjects) -> list[int]:
    return [identity.id for identity in objects.identities]


def decided(objects: LikelyObjects) -> list[int]:
    """Return the IDs of the objects that are `DECIDED` once a subject has decided their labels."""
    decision = no_answer('thing', Level.COMMITTED, Status.DECIDED, '')
    return [
        number
        for number, scores in zip(ids_of(objects), label_scores(objects, undecided), strict=True)
        if label_status(scores, decision, number in objects.duplicates) is Status.DECIDED
    ]


def place(team: Team, robot: int, heading: float = 0.0, shift: Sequence[float] = (0, 0)) -> None:
    """Let a robot report a placement; all frames are really the same."""
    way = replace(STILL, heading=heading, shift=np.array(shift, np.float64), deviation=0.15)
    team.robots[robot].map.place(1, placement((1, 'robot_1'), 1, way))


@pytest.mark.parametrize('seed', range(5))
def test_no_object_is_decided_while_the_frames_disagree(seed: int) -> None:
    """A rotation about an object keeps that one matched; a unique label has no duplicate."""
    things = [*ROOM, ('dog', np.array([4.5, -2.0, 0.0]))]
    team, random = Team(2, seed=seed), np.random.default_rng(seed)

    def counts(heading: float) -> list[int]:
        place(team, 0)
        place(team, 1, heading)
        for _ in range(6):
            team.look(things)
        return [len(decided(robot.objects())) for robot in team.robots]

    assert counts(0.0) == [len(things)] * 2
    assert counts(random.uniform(0.4, 5.9)) == [0, 0]
    assert max(robot.objects().existence.max() for robot in team.robots) <= 0.5
    assert counts(0.0) == [len(things)] * 2


def test_frame_needs_four_shared_objects() -> None:
    find: Thing = ('dog', (20, 0, 0), 'a')
    assert decided(judged([*SHARED[:4], find])) == [1, 2, 3, 4, 5]
    assert decided(judged([*SHARED[:3], find])) == []
    assert decided(judged([find])) == []


def test_robot_with_a_map_needs_no_confirmation() -> None:
    things = [*SHARED[:3], ('dog', (20, 0, 0), 'a'), ('cat', (22, 0, 0), 'b')]
    assert decided(judged(things, maps='a')) == [1, 2, 3, 4]


def test_two_pairs_that_share_no_object_do_not_both_count() -> None:
    turned: list[Thing] = [(label, -place - (3, 3, 0), 'cd') for label, place in ROOM[:5]]
    assert decided(judged([*SHARED, *turned])) == [1, 2, 3, 4, 5, 6, 7]


def test_bent_part_of_a_map_is_in_doubt_and_the_rest_is_not() -> None:
    bent: list[Thing] = [(ROOM[5][0], (9, 1, 0), 'a'), (ROOM[5][0], (9, 2, 0), 'b')]
    objects = judged([*SHARED[:5], *bent])
    assert ids_of(objects) == [1, 2, 3, 4, 5, 6]
    assert decided(objects) == [1, 2, 3, 4]


def test_copy_becomes_an_alias_and_adds_no_evidence() -> None:
    linked: list[Thing] = [(label, place, 'abc') for label, place in ROOM[1:]]
    objects = judged([(ROOM[0][0], (0, -1, 0), 'c'), SHARED[0], *linked])
    assert objects.identities[0] == Identity(2, (1,)) and len(objects) == len(ROOM)
    assert objects.voters[0] == ('a', 'b') and not objects.positions[0].any()


@pytest.mark.parametrize(
    'neighbour',
    [(ROOM[0][0], (0, -1, 0), 'a'), (ROOM[0][0], (0, -1, 0.8), 'c'), ('dog', (0, -1, 0), 'c')],
    ids=['told apart', 'higher', 'other label'],
)
def test_neighbour_is_no_copy(neighbour: Thing) -> None:
    assert len(judged([*SHARED, neighbour])) == len(ROOM) + 1


def test_original_takes_only_the_nearest_object_of_a_robot() -> None:
    near: list[Thing] = [(ROOM[0][0], (0, y, 0), 'c') for y in (-1.2, -0.8)]
    objects = judged([*SHARED, *near])
    assert objects.identities[0] == Identity(1, (9,)) and 8 in ids_of(objects)


@pytest.mark.parametrize(
    ('label', 'at', 'weak', 'stale', 'stays'),
    [
        (ROOM[0][0], (1.2, 1.2, 0), [8], [8], False),
        (ROOM[0][0], (1.2, 1.2, 0), [8], [], True),
        (ROOM[0][0], (1.2, 1.2, 0), [], [8], True),
        (ROOM[0][0], (-5, 0, 0), [8], [8], True),
        ('dog', (1.2, 1.2, 0), [8], [8], True),
    ],
    ids=['passed by', 'still seen', 'seen for long', 'new area', 'new label'],
)
def test_brief_object_leaves_only_where_the_peers_know_the_place(
    label: str, at: Sequence[float], weak: list[int], stale: list[int], stays: bool
) -> None:
    assert (8 in ids_of(judged([*SHARED, (label, at, 'a')], weak, stale))) == stays


def test_stale_duplicate_leaves_while_its_frame_is_in_doubt() -> None:
    find: Thing = (ROOM[0][0], (-5, 0, 0), 'a')
    assert 1 in ids_of(judged([find, *SHARED], stale=[1]))
    assert 1 in ids_of(judged([find, *SHARED[:3]]))
    assert 1 not in ids_of(judged([find, *SHARED[:3]], stale=[1]))


def test_peers_learn_whether_a_track_is_stale_although_nothing_else_changes() -> None:
    team = Team(2)
    place(team, 0)
    for _ in range(6):
        team.look(ROOM[:1], {0})
    robot, start_ns = team.robots[0], round(team.time_s * SECOND)
    tracks = robot.tracker.tracks(start_ns)

    def is_stale(now_s: int, seen_s: int) -> bool:
        now_ns = start_ns + now_s * SECOND
        seen = replace(tracks, last_seen_ns=np.array([start_ns + seen_s * SECOND]))
        robot.send(robot.sharing.share(seen, now_ns, now_ns))
        team.time_s = now_ns / SECOND
        team.tell()
        return bool(team.robots[1].map.told().tracks.stale[0])

    assert [is_stale(*times) for times in ((10, 10), (60, 60), (100, 60), (110, 110))] == [
        False, False, True, False
    ]  # fmt: skip
