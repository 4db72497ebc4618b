"""Tests of aligning two robots' frames using the objects that both have seen."""

from __future__ import annotations

from dataclasses import replace
import math

import numpy as np
from numpy.typing import NDArray
from swarm_testing.seeds import seeds

from swarm_consensus.features.mapping.objects.map.alignment import (
    Alignment,
    AlignmentSettings,
    Landmarks,
    align,
)

Floats = NDArray[np.float64]


class Room:
    """Room with objects of three labels, observed by robots in their own frames."""

    def __init__(self, seed: int, count: int = 20) -> None:
        self.random = np.random.default_rng(seed)
        self.places = (self.random.random((count, 2)) - 0.5) * 12.0
        labels = self.random.integers(3, size=count)
        self.beliefs = np.full((count, 4), 0.03)
        self.beliefs[np.arange(count), labels] = 0.91

    def known(self, which: Floats, heading: float, shift: Floats) -> Landmarks:
        """Return the selected objects in the given frame, with 5 cm of noise."""
        cosine, sine = math.cos(heading), math.sin(heading)
        turned = (self.places[which] - shift) @ np.array([[cosine, -sine], [sine, cosine]])
        off = self.random.normal(0.0, 0.05, turned.shape)
        return landmarks(turned + off, self.beliefs[which])


def landmarks(places: Floats, beliefs: Floats, deviation: float = 0.05) -> Landmarks:
    return Landmarks(places, beliefs, np.full(len(places), deviation))


def find(one: Landmarks, other: Landmarks) -> Alignment | None:
    return align(AlignmentSettings(), one, other)


@seeds(40, costly=True)
def test_alignment_finds_transform_from_shared_objects(seed: int) -> None:
    room = Room(seed)
    mine, theirs = (room.random.permutation(20)[:15] for _ in range(2))
    heading, shift = room.random.uniform(-3.0, 3.0), room.random.normal(0.0, 5.0, 2)
    one = room.known(mine, heading, shift)
    found = find(one, room.known(theirs, 0.0, np.zeros(2)))
    assert found is not None
    apart = np.linalg.norm(found.apply(one.places) - room.places[mine], axis=1)
    assert apart.max() < 0.3
    # The reported uncertainty covers the actual error.
    assert math.sin(abs(found.heading - heading)) < 5.0 * found.turn_deviation


@seeds(40)
def test_alignment_rejects_unrelated_rooms(seed: int) -> None:
    one, other = Room(seed), Room(seed + 1_000_000)
    assert find(
        one.known(np.arange(15), 1.0, np.ones(2)), other.known(np.arange(15), 0.0, np.zeros(2))
    ) is None  # fmt: skip


def test_alignment_rejects_ambiguous_match() -> None:
    """Alignment fails if three tables with identical objects make the match ambiguous."""
    table = np.array([[0.0, 0.0], [1.3, 0.0], [0.4, 1.1], [1.6, 0.9], [0.9, 2.0], [2.0, 2.2]])
    beliefs = np.full((6, 4), 0.03)
    beliefs[np.arange(6), np.arange(6) % 3] = 0.91
    tables = np.concatenate((table, table + [5.0, 0.0], table + [0.0, 6.0]))
    both = landmarks(tables, np.tile(beliefs, (3, 1)))
    assert find(landmarks(table, beliefs), both) is None
    # The surrounding objects resolve the ambiguity.
    around = np.array([[-1.0, -1.0], [3.0, -1.4], [-1.5, 2.6]])
    known = np.full((3, 4), 0.03)
    known[:, 0] = 0.91
    one = landmarks(np.concatenate((table, around)), np.concatenate((beliefs, known)))
    other = landmarks(
        np.concatenate((tables, around)), np.concatenate((np.tile(beliefs, (3, 1)), known))
    )
    found = find(one, other)
    assert found is not None
    assert np.linalg.norm(found.shift) < 0.1


def test_alignment_fails_with_too_few_or_uncertain_objects() -> None:
    room = Room(3, 4)
    one = room.known(np.arange(4), 1.0, np.ones(2))
    other = room.known(np.arange(4), 0.0, np.zeros(2))
    assert find(one, other) is not None
    assert find(one.first(3), other.first(3)) is None
    vague = np.full(4, 0.6)
    assert find(replace(one, deviations=vague), replace(other, deviations=vague)) is None
    assert find(one.first(0), other) is None
