"""Tests that the generated message code reads the serialized object map correctly."""

from __future__ import annotations

import numpy as np
import pytest
from rclpy.serialization import deserialize_message
from vision_msgs.msg import Detection3DArray

from swarm_consensus.features.mapping.objects.map.identities import Identity
from swarm_consensus.features.mapping.objects.map.matching import LikelyObjects
from swarm_consensus.features.mapping.objects.node.convert import (
    detections_to_serialized,
    map_to_serialized,
)
from swarm_consensus.msg import Decision, ObjectMap

MAP = LikelyObjects(
    7_000_005,
    (Identity(3, (12, 17)), Identity(4), Identity(21)),
    np.arange(9.0).reshape(3, 3),
    np.arange(27.0).reshape(3, 3, 3),
    np.full((3, 3), 0.25),
    np.array([[0.5, -1.0, 0.0], [0.0] * 3, [0.0] * 3]),
    np.array([0.9, 0.75, 0.5]),
    ('cup', 'jug'),
    np.array([[0.05, 0.95, 0.0], [1.0, 0.0, 0.0], [0.0, 0.0, 1.0]]),
    (('robot_1', 'a'), ('küche',), ()),
)


def test_object_map_message_contains_all_fields() -> None:
    message = deserialize_message(map_to_serialized(MAP, 'map', 0), ObjectMap)
    assert (message.header.stamp.sec, message.header.stamp.nanosec) == (7, 5_000)
    assert message.header.frame_id == 'map'
    first, second, third = message.objects
    assert (first.id, first.aliases) == ('object_3', ['object_12', 'object_17'])
    assert first.labels == ['jug', 'cup']
    assert list(first.probabilities) == pytest.approx([0.9 * 0.95, 0.9 * 0.05])
    assert (first.level, first.status) == (Decision.LEVEL_FUSED, Decision.STATUS_DECIDED)
    assert first.voters == ['robot_1', 'a']
    assert (first.x, first.y, first.z) == (0.0, 1.0, 2.0)
    assert list(first.covariance) == list(range(9))
    assert (first.velocity_x, first.velocity_y, first.velocity_z) == (0.5, -1.0, 0.0)
    assert (first.size_x, first.size_y, first.size_z) == (0.25, 0.25, 0.25)
    # The label is certain, but the object's existence is not.
    assert (second.labels, second.status) == (['cup'], Decision.STATUS_LOW_CONFIDENCE)
    assert (third.labels, list(third.probabilities), third.voters) == ([], [], [])
    assert (third.x, third.size_z) == (6.0, 0.25)


def test_empty_object_map_serializes() -> None:
    message = deserialize_message(map_to_serialized(None, 'map', 5_000_000_001), ObjectMap)
    assert (message.header.stamp.sec, message.header.stamp.nanosec) == (5, 1)
    assert message.objects == []


def test_detection_message_matches_object_ids_and_labels() -> None:
    message = deserialize_message(detections_to_serialized(MAP, 'map'), Detection3DArray)
    assert [each.id for each in message.detections] == ['object_3', 'object_4', 'object_21']
    assert [each.hypothesis.class_id for each in message.detections[0].results] == ['jug', 'cup']
