"""Tests that detections, transforms and poses serialize as in the generated code."""

from __future__ import annotations

import math
from random import Random
from typing import Any

from geometry_msgs.msg import PoseWithCovarianceStamped, TransformStamped
from nav_msgs.msg import Odometry
import numpy as np
import pytest
from rclpy.serialization import deserialize_message, serialize_message
from tf2_msgs.msg import TFMessage
from vision_msgs.msg import (
    Detection2D,
    Detection2DArray,
    Detection3D,
    Detection3DArray,
    ObjectHypothesisWithPose,
)

from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.core.ros.transform_topics import StampedTransform, steps_from_serialized
from swarm_consensus.features.mapping.objects.node.convert import (
    look_from_serialized,
    pose_covariance_from_serialized,
    tracks_to_serialized,
)
from swarm_consensus.features.mapping.objects.perception.tracker import Tracks
from swarm_consensus.features.mapping.objects.perception.tracking import FrameTracks, Look
from swarm_consensus.inference.node.detection_messages import (
    DetectedObjects,
    boxes_to_serialized,
    objects_to_serialized,
)

NAMES = ('', 'a', 'bo', 'cat', 'dora', 'robot_1/camera', 'küche', 'x' * 200)


def place(message: Any, *numbers: float) -> None:
    """Set x, y and z, and also w for a quaternion."""
    for name, number in zip(('x', 'y', 'z', 'w'), numbers, strict=False):
        setattr(message, name, number)


def hypothesis(label: str, score: float, *position: float, variance: float = 0.0) -> Any:
    found = ObjectHypothesisWithPose()
    found.hypothesis.class_id, found.hypothesis.score = label, score
    place(found.pose.pose.position, *position)
    found.pose.covariance = np.diag([variance] * 3 + [9.0] * 3).ravel()
    return found


def detection(
    *hypotheses: Any, centre: tuple[float, ...] = (), size: tuple[float, ...] = ()
) -> Any:
    message = Detection3D(results=list(hypotheses))
    place(message.bbox.center.position, *centre)
    place(message.bbox.size, *size)
    return message


def read(*detections: Any) -> Look:
    return look_from_serialized(serialize_message(Detection3DArray(detections=list(detections))))


@pytest.mark.parametrize('labels', [NAMES, ()])
def test_box_serialization_matches_generated_code(labels) -> None:
    for frame in NAMES:
        expected = Detection2DArray()
        expected.header.frame_id = frame
        expected.header.stamp.sec, expected.header.stamp.nanosec = 7, 5
        for label in labels:
            found = Detection2D(header=expected.header, results=[ObjectHypothesisWithPose()])
            found.results[0].hypothesis.class_id, found.results[0].hypothesis.score = label, 0.75
            place(found.bbox.center.position, 20.0, 50.0)
            found.bbox.size_x, found.bbox.size_y = 20.0, 60.0
            expected.detections.append(found)
        corners = np.tile([10.0, 20.0, 30.0, 80.0], (len(labels), 1))
        scores = np.full(len(labels), 0.75, np.float32)
        data = boxes_to_serialized(7_000_000_005, frame, corners, scores, labels)
        assert deserialize_message(data, Detection2DArray) == expected


def test_detections_serialized_by_generated_code_are_parsed() -> None:
    random = Random(1)
    for frame in NAMES:
        messages = []
        for name in NAMES:
            cup = hypothesis(name, 0.25, 1.0, 2.0, 3.0, variance=0.5)
            jug = hypothesis('jug', 0.5, 4.0, 5.0, 6.0, variance=0.125)
            messages.append(detection(cup, jug, centre=(4.0, 5.0, 6.0), size=(1.0, 2.0, 3.0)))
            messages[-1].id = random.choice(NAMES)
            messages[-1].header.frame_id = random.choice(NAMES)
        array = Detection3DArray(detections=messages)
        array.header.frame_id = frame
        array.header.stamp.sec, array.header.stamp.nanosec = 7, 5
        look = look_from_serialized(serialize_message(array))
        assert (look.frame, look.stamp_ns) == (frame, 7_000_000_005)
        assert look.scores == [{name: 0.25, 'jug': 0.5} for name in NAMES]
        assert np.array_equal(look.positions, [[4.0, 5.0, 6.0]] * len(NAMES))
        assert np.array_equal(look.covariances, [np.eye(3) * 0.125] * len(NAMES))
        assert np.array_equal(look.sizes, [[1.0, 2.0, 3.0]] * len(NAMES))


def test_empty_detection_message_is_parsed() -> None:
    look = read()
    assert look.positions.shape == (0, 3) and look.covariances.shape == (0, 3, 3)


def test_box_only_and_pixel_box_detections_are_parsed() -> None:
    look = read(
        detection(hypothesis('cup', 0.5), centre=(1.0, 2.0, 3.0), size=(0.1, 0.2, 0.3)),
        detection(hypothesis('cup', 0.5, 0.2, 0.1, 2.0), centre=(320.0, 240.0), size=(90.0, 60.0)),
        detection(centre=(1.0, 0.0, 0.0)),
    )
    assert np.array_equal(look.positions, [[1.0, 2.0, 3.0], [0.2, 0.1, 2.0], [1.0, 0.0, 0.0]])
    assert np.array_equal(look.sizes, [[0.1, 0.2, 0.3], [0.0] * 3, [0.0] * 3])
    assert look.scores[2] == {}


def test_box_rotation_is_parsed_and_invalid_quaternion_is_identity() -> None:
    half = math.sqrt(0.5)
    turned, none = detection(), detection()
    place(turned.bbox.center.orientation, 0.0, 0.0, half, half)
    place(none.bbox.center.orientation, 0.0, 0.0, 0.0, 0.0)
    look = read(turned, none)
    assert np.allclose(look.turns[0] @ [1.0, 0.0, 0.0], [0.0, 1.0, 0.0])
    assert np.array_equal(look.turns[1], np.eye(3))


def test_serialized_detections_are_readable_by_generated_code() -> None:
    for name in NAMES:
        things = DetectedObjects(
            name, 7_000_000_005, [name, '2'],
            np.array([[1.0, 2.0, 3.0], [4.0, 5.0, 6.0]]),
            np.arange(18.0).reshape(2, 3, 3),
            [{name: 0.5, 'cup': 0.25}, {}],
            np.array([[0.1, 0.2, 0.3], [0.0, 0.0, 0.0]]),
            (0.0, 0.0, 1.0, 0.0),
        )  # fmt: skip
        message = deserialize_message(objects_to_serialized(things), Detection3DArray)
        assert (message.header.stamp.sec, message.header.stamp.nanosec) == (7, 5)
        first, second = message.detections
        assert (first.id, second.id, second.results) == (name, '2', [])
        assert first.header == message.header and message.header.frame_id == name
        assert [each.hypothesis.class_id for each in first.results] == [name, 'cup']
        assert [each.hypothesis.score for each in first.results] == [0.5, 0.25]
        for each in first.results:
            covariance = each.pose.covariance.reshape(6, 6)
            assert np.array_equal(covariance[:3, :3], np.arange(9.0).reshape(3, 3))
            assert np.allclose(covariance[3:, 3:], np.eye(3) * math.pi**2 / 3)
            assert each.pose.pose.position == first.bbox.center.position
        assert (first.bbox.size.x, first.bbox.center.orientation.z) == (0.1, 1.0)
        look = look_from_serialized(objects_to_serialized(things))
        assert np.array_equal(look.positions, things.positions)


def test_track_scores_sum_to_existence_probability() -> None:
    tracks = Tracks(
        np.array([17]), np.arange(6.0)[None], np.eye(6)[None], np.ones((1, 3)), np.zeros(1),
        np.array([0.8]), np.array([1]), np.array([2]), ('cup', 'jug', 'cat'),
        np.log([[0.25, 0.745, 0.005]]),
    )  # fmt: skip
    data = tracks_to_serialized(FrameTracks('map', 5, tracks))
    (found,) = deserialize_message(data, Detection3DArray).detections
    assert found.id == '17'
    scores = {each.hypothesis.class_id: each.hypothesis.score for each in found.results}
    assert scores == pytest.approx({'jug': 0.596, 'cup': 0.2})
    assert next(iter(scores)) == 'jug'


def test_transforms_are_read() -> None:
    messages = []
    for parent in NAMES:
        message = TransformStamped(child_frame_id='b')
        message.header.frame_id, message.header.stamp.sec = parent, 3
        place(message.transform.translation, 1.0, 2.0, 3.0)
        place(message.transform.rotation, 0.1, 0.2, 0.3, 0.4)
        messages.append(message)
    assert steps_from_serialized(serialize_message(TFMessage(transforms=messages))) == [
        StampedTransform(parent, 'b', 3_000_000_000, (1.0, 2.0, 3.0), (0.1, 0.2, 0.3, 0.4))
        for parent in NAMES
    ]


@pytest.mark.parametrize('kind', [PoseWithCovarianceStamped, Odometry])
def test_the_covariance_of_a_pose_is_read(kind: Any) -> None:
    for frame in NAMES:
        message = kind()
        message.header.frame_id = frame
        if kind is Odometry:
            message.child_frame_id = 'base'
        message.pose.covariance = np.arange(36.0)
        found = pose_covariance_from_serialized(
            serialize_message(message), odometry=kind is Odometry
        )
        assert found[0] == frame and np.array_equal(found[1].ravel(), np.arange(36.0))


@pytest.mark.parametrize('seed', range(10))
def test_arbitrary_bytes_are_parsed_or_raise_perception_error(seed: int) -> None:
    random = Random(seed)
    cup = detection(hypothesis('cup', 0.5, 1.0, 2.0, 3.0), hypothesis('jug', 0.25))
    wholes = (
        (look_from_serialized, Detection3DArray(detections=[cup, cup])),
        (steps_from_serialized, TFMessage(transforms=[TransformStamped()] * 2)),
    )
    for function, message in wholes:
        whole = serialize_message(message)
        for _ in range(50):
            data = bytearray(whole[: random.randrange(len(whole) + 1)])
            for _ in range(random.randrange(4)):
                if data:
                    data[random.randrange(len(data))] = random.randrange(256)
            try:
                function(bytes(data))
            except PerceptionError as error:
                assert 'message' in str(error), f'seed {seed}'
        for end in range(len(whole)):
            with pytest.raises(PerceptionError):
                function(whole[:end])
