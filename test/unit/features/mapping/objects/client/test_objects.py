"""Tests that each object map change is reported once and that ids can be followed."""

from __future__ import annotations

import pytest

from swarm_consensus.client import Level, MapObject, ObjectChangeKind, ObjectList, Status
from swarm_consensus.features.mapping.objects.cli.objects import line, table
from swarm_consensus.features.mapping.objects.client import ObjectChanges


def thing(number: int, x: float = 0.0, *aliases: int, label: str = 'cup') -> MapObject:
    return MapObject(
        f'object_{number}', (label,), (0.9,), Level.FUSED, Status.DECIDED, ('robot_1', 'robot_2'),
        (x, 1.0, 0.5), (0.0,) * 9, (0.5 if x else 0.0, 0.0, 0.0), (0.0,) * 3,
        tuple(f'object_{each}' for each in aliases),
    )  # fmt: skip


def found(*things: MapObject) -> ObjectList:
    return ObjectList(Status.DECIDED, '', 'map', 1, things)


def told(changes: ObjectChanges, *things: MapObject) -> list[tuple[str, str, str]]:
    return [(each.kind.value, each.id, each.object.id) for each in changes.take(found(*things))]


def test_changes_report_appeared_moved_and_gone_objects() -> None:
    changes = ObjectChanges(0.1)
    assert told(changes, thing(1), thing(2)) == [
        ('appeared', 'object_1', 'object_1'),
        ('appeared', 'object_2', 'object_2'),
    ]
    # Slow movement accumulates until it is reported as a change.
    assert told(changes, thing(1, 0.06), thing(2)) == []
    assert told(changes, thing(1, 0.12), thing(2)) == [('changed', 'object_1', 'object_1')]
    assert told(changes, thing(1, 0.12), thing(2, label='jug')) == [
        ('changed', 'object_2', 'object_2')
    ]
    assert told(changes, thing(2, label='jug')) == [('gone', 'object_1', 'object_1')]


def test_object_id_change_is_reported_as_renamed() -> None:
    """Renames are reported when two partitions that named the same objects rejoin."""
    changes = ObjectChanges(0.1)
    told(changes, thing(1), thing(5), thing(7))
    assert told(changes, thing(1, 0.0, 7), thing(3, 0.0, 5)) == [
        ('renamed', 'object_5', 'object_3'),
        ('renamed', 'object_7', 'object_1'),
    ]
    assert told(changes, thing(1, 0.0, 7), thing(3, 0.0, 5)) == []
    newest = found(thing(1, 0.0, 7), thing(3, 0.0, 5))
    assert newest.find('object_5') is newest.find('object_3') is newest.objects[1]
    assert newest.find('object_9') is None


@pytest.mark.parametrize('moved', [-1.0, float('nan'), float('inf')])
def test_invalid_movement_threshold_is_rejected(moved: float) -> None:
    with pytest.raises(ValueError, match='moved is'):
        ObjectChanges(moved)


def test_objects_are_printed() -> None:
    assert table(found(thing(1), thing(12, 3.25, 17, label='fire\nplug'))) == [
        'id         label          p      x      y      z   m/s  seen by           was',
        'object_1   cup         0.90  0.000  1.000  0.500     -  robot_1, robot_2',
        r'object_12  fire\nplug  0.90  3.250  1.000  0.500  0.50  robot_1, robot_2  object_17',
    ]
    changes = ObjectChanges(0.1)
    (appeared,) = changes.take(found(thing(5, 2.0)))
    assert appeared.kind is ObjectChangeKind.APPEARED
    assert line(appeared) == (
        'appeared  object_5  cup 0.90  at 2.000, 1.000, 0.500, 0.50 m/s  seen by robot_1, robot_2'
    )
    (renamed,) = changes.take(found(thing(3, 2.0, 5)))
    assert line(renamed) == 'renamed   object_5 is object_3'
