"""Tests that sightings are stored with their observation time, and only on change."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from swarm_consensus.features.mapping.recall.protocol.messages import Relation
from swarm_consensus.features.mapping.recall.store.sightings import (
    ObjectSighting,
    ObjectSightings,
    relations_of,
)

SECOND = 10**9
# The sensors use simulation time.
START_S = 1_000


def box(seen_s: int, x: float = 1.0, label: str = 'red_box') -> ObjectSighting:
    return ObjectSighting('object_1', label, (x, 2.0, 0.0), seen_s * SECOND)


def told(
    sightings: ObjectSightings, seconds: int, *seen: ObjectSighting
) -> list[tuple[str, float, int]]:
    found = sightings.take(seen, seconds * SECOND, (START_S + seconds) * SECOND)
    return [(each.text, each.place[0], each.time_ns // SECOND - START_S) for each in found]


def test_sighting_is_stored_when_object_appears_moves_changes_or_disappears() -> None:
    robot = ObjectSightings('a')
    assert told(robot, 1, box(0)) == []
    assert told(robot, 2, box(1)) == [('red box, object_1', 1.0, 1)]
    assert told(robot, 3, box(3, 1.3)) == []
    assert told(robot, 4, box(4, 1.6)) == [('red box, object_1', 1.6, 4)]
    assert told(robot, 5, box(5, 1.6, 'crate')) == [('crate, object_1', 1.6, 5)]
    assert told(robot, 6) == [('crate, object_1, is gone', 1.6, 6)]
    assert told(robot, 7) == []
    assert told(robot, 8, box(0, 3.0)) == [('red box, object_1', 3.0, 8)]


def test_last_sighting_keeps_its_timestamp_when_peers_relabel_object() -> None:
    robot = ObjectSightings('a')
    told(robot, 1, box(1))
    assert told(robot, 2, box(2)) == told(robot, 3, box(2)) == []
    assert told(robot, 5, box(2)) == [('red box, object_1', 1.0, 2)]
    # The robot's own track has ended, and other robots see the box elsewhere.
    assert told(robot, 8, box(0, 7.0)) == []
    assert told(robot, 9, box(0, 7.0, 'crate')) == [('crate, object_1', 1.0, 2)]
    assert told(robot, 20, box(20, 1.0, 'crate')) == [('crate, object_1', 1.0, 20)]


def test_old_object_id_links_to_new_id() -> None:
    robot = ObjectSightings('a')
    robot.take([box(1)], SECOND, SECOND)
    new, old = robot.take([replace(box(1), id='object_0', aliases=('object_1',))], SECOND, SECOND)
    assert (new.about, new.relations) == ('object_0', (Relation('seen_by', 'a'),))
    assert (old.gone, old.relations) == (True, (Relation('same_as', 'object_0'),))


@pytest.mark.parametrize(
    ('how', 'names'),
    [
        ({}, ['on']),
        ({'moves': True}, ['on', 'carried_by']),
        ({'position': (0.1, 0.1, 0.5)}, ['in']),
        ({'position': (0.1, 0.1, 1.5)}, []),
        ({'position': (0.7, 0.1, 1.1)}, []),
        ({'size': (0.0, 0.0, 0.0)}, []),
    ],
)
def test_spatial_relations_are_derived_from_bounding_boxes(
    how: dict[str, Any], names: list[str]
) -> None:
    cart = ObjectSighting('cart', '', (0.0, 0.0, 0.5), size=(1.0, 1.0, 1.0), moves=True)
    cup = replace(ObjectSighting('cup', '', (0.1, 0.1, 1.1), size=(0.2, 0.2, 0.2)), **how)
    assert relations_of(cup, [cart, cup]) == [Relation(name, 'cart') for name in names]
    assert relations_of(cart, [cart, cup]) == []
