"""Tests that the `objects` stream records changes of the map and ignores noise."""

from __future__ import annotations

import json

from rclpy.serialization import serialize_message

from swarm_consensus.features.event_log.node.streams import ObjectRecords
from swarm_consensus.msg import MapObject, ObjectMap


def test_object_stream_records_appeared_moved_changed_and_gone_events():
    changes = ObjectRecords()

    def events(*things: tuple[str, float], reported: str = 'cup', p: float = 0.9) -> list[str]:
        objects = [MapObject(id='o', labels=[a], probabilities=[p], x=x) for a, x in things]
        sources = {'o': {'reports': [{'robot': 'a', 'label': reported}], 'denied_by': []}}
        append = changes.append(serialize_message(ObjectMap(objects=objects)), lambda: sources, 1)
        return [json.loads(record.data)['event'] for record in append.records]

    assert [events(('cup', x)) for x in (0.0, 0.3, 0.6, 0.9)] == [['appeared'], [], ['moved'], []]
    assert [events(('cup', 0.9), p=p) for p in (0.93, 0.96, 0.9)] == [[], ['changed'], ['changed']]
    assert events(('cup', 0.9), reported='jug') == ['changed']
    assert [events(('jug', 0.9)), events(), events()] == [['changed'], ['gone'], []]
