"""Tests of finding a common frame from the objects that other robots report."""

from __future__ import annotations

import numpy as np
import pytest
from swarm_testing.object_team import Team
from swarm_testing.things import LABELS, Floats

from swarm_consensus.features.mapping.objects.landmarks.frames import Frames
from swarm_consensus.features.mapping.objects.map.alignment import Alignment, AlignmentSettings
from swarm_consensus.features.mapping.objects.map.estimates import IN_MAP
from swarm_consensus.features.mapping.objects.map.frames import frame_name, placement, way_of

Things = list[tuple[str, Floats]]
NOW_US = 200_000_000


def room(seed: int) -> Things:
    random = np.random.default_rng(seed)
    return [(LABELS[n % 3], (random.random(3) - 0.5) * [9.0, 9.0, 1.0]) for n in range(12)]


def team_of(count: int) -> Team:
    """Return robots with their own frames; the second frame is rotated and shifted."""
    team = Team(count)
    team.frames[1] = (2.0, np.array([3.0, -1.0, 0.0]))
    for robot in team.robots:
        robot.map.place(1, None)
    return team


def frames_of(team: Team, place: int, now_us: int = NOW_US) -> Frames:
    """Return the frames that a robot derives from the data it has received."""
    frames = Frames(AlignmentSettings(), team.names[place])
    told = team.robots[place].map.told()
    assert told.tracks is not None
    frames.find(told.tracks, told.placements, now_us)
    return frames


def test_robot_without_map_aligns_to_peers_map_frame() -> None:
    team = team_of(2)
    team.robots[0].map.place(0, IN_MAP)
    for _ in range(4):
        team.look(room(1))
    placed = frames_of(team, 1).placed
    assert placed is not None and frame_name(placed) == frame_name(IN_MAP)
    way = way_of(placed)
    assert np.linalg.norm(way.shift - [3.0, -1.0]) < 0.1
    assert abs(way.heading - 2.0) < 0.03


def test_first_robot_creates_frame_and_older_frame_wins() -> None:
    team = team_of(3)
    for _ in range(4):
        team.look(room(1))
    founded = frames_of(team, 0).placed
    assert founded is not None and frame_name(founded) == (NOW_US, 'robot_1')
    waiting = frames_of(team, 1)
    assert waiting.placed is None and 'robot_1 is about to' in waiting.reason
    # Two groups meet, each with its own frame.
    there = Alignment(0.5, np.array([1.0, 1.0]), (), 0.01, 0.001)
    team.robots[0].map.place(1, founded)
    team.robots[2].map.place(1, placement((7, 'robot_3'), 9, there))
    for _ in range(2):
        team.look(room(1))
    for place in (0, 1):
        placed = frames_of(team, place).placed
        assert placed is not None and frame_name(placed) == (7, 'robot_3')


def test_ambiguous_alignment_is_refused_with_reason() -> None:
    team = team_of(2)
    for _ in range(4):
        team.look(room(1), {0})
        team.look(room(2), {1})
    for place in (0, 1):
        frames = frames_of(team, place)
        assert frames.placed is None and 'not clear which' in frames.reason
        assert frames.mates == ()


@pytest.mark.slow
def test_matching_peer_is_found_among_many_unmatched_robots() -> None:
    team = team_of(6)
    for _ in range(3):
        for place in range(4):
            team.look(room(2 + place)[:6], {place})
        team.look(room(1), {4, 5})
    frames, told = frames_of(team, 4), team.robots[4].map.told()
    frames.find(told.tracks, told.placements, NOW_US + 10_000_000)
    assert frames.mates == ('robot_6',)
