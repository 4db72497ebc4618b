"""Tests of converting goals, results and feedback of any type to and from JSON."""

from __future__ import annotations

import json
import math
from typing import Any

from geometry_msgs import msg as geometry
import numpy
import pytest
from sensor_msgs import msg as sensors

from swarm_consensus.core.ros import message_fields as fields


def test_nested_message_fields_are_filled() -> None:
    message = geometry.PolygonStamped()
    fields.fill(
        message,
        {
            'header': {'frame_id': 'map', 'stamp': {'sec': 3}},
            'polygon': {'points': [{'x': 1, 'y': 2.5}, {'z': -1}]},
        },
    )
    assert (message.header.frame_id, message.header.stamp.sec) == ('map', 3)
    assert message.polygon.points == [geometry.Point32(x=1.0, y=2.5), geometry.Point32(z=-1.0)]


def test_ints_are_accepted_for_float_fields() -> None:
    message = geometry.PoseWithCovariance()
    fields.fill(message, {'covariance': [1] * 36, 'pose': {'position': {'x': 2}}})
    assert list(message.covariance) == [1.0] * 36 and message.pose.position.x == 2.0
    image = sensors.Image()
    fields.fill(image, {'data': [1, 2, 255]})
    assert list(image.data) == [1, 2, 255]


@pytest.mark.parametrize(
    ('given', 'reason'),
    [
        ({'nothing': 1}, "no field 'nothing'; there are: header, height"),
        ({'height': 'tall'}, "the field 'height'"),
        ({'height': -1}, "the field 'height'"),
        ({'data': [256]}, "the field 'data'"),
        ({'data': 'text'}, 'the value must be a list of uint8'),
        ({'header': 3}, 'a std_msgs/Header needs a mapping of its fields'),
        ({'header': {'stamp': {'sec': 0.5}}}, "the field 'header': the field 'stamp'"),
    ],
)
def test_invalid_field_value_is_rejected_with_reason(given: dict[str, Any], reason: str) -> None:
    with pytest.raises(ValueError, match=reason):
        fields.fill(sensors.Image(), given)


def test_unchecked_message_is_validated_recursively() -> None:
    good = geometry.PolygonStamped()
    good.polygon.points = [geometry.Point32(x=1.0)]
    fields.fit(good)
    whole = geometry.Pose(position=geometry.Point(x=1, y=numpy.float32(0.5)))
    fields.fit(whole)
    assert [type(x) for x in (whole.position.x, whole.position.y)] == [float, float]
    for wrong, reason in (
        (sensors.Image(height=-1), "the field 'height'"),
        (geometry.Point(x='far'), "the field 'x'"),
        (geometry.Polygon(points=[geometry.Point32(y='b')]), "the field 'y'"),
    ):
        with pytest.raises(ValueError, match=reason):
            fields.fit(wrong)


def test_messages_round_trip_through_json() -> None:
    message = geometry.PoseWithCovariance()
    message.pose.position.x, message.covariance[0] = math.nan, math.inf
    told = json.loads(json.dumps(fields.plain(message), allow_nan=False))
    assert told['pose']['position'] == {'x': None, 'y': 0.0, 'z': 0.0}
    assert told['covariance'][:2] == [None, 0.0]
    image = sensors.Image(data=[1, 2])
    assert fields.plain(image)['data'] == [1, 2] and fields.plain(image)['encoding'] == ''
    again = sensors.Image()
    fields.fill(again, fields.plain(image))
    assert again == image


def test_string_with_nul_character_is_rejected() -> None:
    nested = geometry.PolygonStamped()
    nested.header.frame_id = 'map\0x'
    with pytest.raises(ValueError, match="'frame_id'.*NUL"):
        fields.fit(nested)
    with pytest.raises(ValueError, match="'name'.*NUL"):
        fields.fill(sensors.JointState(), {'name': ['a', 'b\0']})
