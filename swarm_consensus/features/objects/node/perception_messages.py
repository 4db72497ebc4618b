"""
Direct CDR access to detections, transforms, poses with covariance, depth images and scans.

These messages arrive tens of times per second and have dozens of elements or a megabyte of data.
Creating message objects would cost more than all the processing here.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import lru_cache
import math
import struct

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.values import value
from swarm_consensus.core.ros.cdr import DOUBLE_BYTES, ORDERS, ORIGIN, CdrReader, CdrWriter
from swarm_consensus.features.objects.perception.errors import PerceptionError
from swarm_consensus.features.objects.perception.rigid import Quaternion, matrices
from swarm_consensus.features.objects.perception.surfaces import (
    DepthPicture,
    points_of_scan,
    view_depth,
)
from swarm_consensus.features.objects.perception.tracking import FrameTracks, Look
from swarm_consensus.features.objects.perception.transforms import Vector

Floats = NDArray[np.float64]

# Position, orientation and covariance of a hypothesis.
POSE, PLACE = 7 + 36, 3
# Centre, orientation and size of a box.
BOX = 7 + 3
# How far a position may lie outside its box; boxes given in pixels exceed this.
BESIDE_M = 0.1
# Variance of an unknown orientation, that is, of a uniformly distributed angle.
ANY_TURN = math.pi**2 / 3.0
# Labels with a lower probability are omitted.
LABEL_MIN = 0.01
AS_IT_IS: Quaternion = (0.0, 0.0, 0.0, 1.0)
# An empty string, padded so that the next detection starts at a multiple of 8.
_NO_ID = struct.pack('<I4x', 1)


@value
class Things:
    """
    Contents of a Detection3DArray, with one row per object.

    :param names: object names; '' for unnamed objects.
    :param covariances: position covariances, [objects, 3, 3].
    :param turn: rotation of all boxes, from box axes to the frame.
    """

    frame: str
    stamp_ns: int
    names: Sequence[str]
    positions: Floats
    covariances: Floats
    scores: Sequence[Mapping[str, float]]
    sizes: Floats
    turn: Quaternion = AS_IT_IS


@value
class StampedTransform:
    """One transform of a TFMessage."""

    parent: str
    child: str
    stamp_ns: int
    translation: Vector
    rotation: Quaternion


def _array(stamp_ns: int, frame: str, count: int) -> tuple[CdrWriter, bytes]:
    """Start a detection array; return the writer and the header each detection repeats."""
    writer = CdrWriter()
    writer.stamp_ns(stamp_ns)
    writer.text(frame)
    header = writer.data()[ORIGIN:]
    writer.number('I', 4, count)
    return writer, header


def boxes_to_serialized(
    stamp_ns: int, frame: str, corners: Floats, scores: Floats, labels: Sequence[str]
) -> bytes:
    """
    Return the serialized Detection2DArray for an image.

    :param corners: left, top, right and bottom in px, [n, 4].
    :param labels: the `class_id` of each box.
    """
    writer, header = _array(stamp_ns, frame, len(labels))
    # Score and empty pose of the one hypothesis, then centre, angle and size of the box.
    rows = np.zeros((len(labels), 1 + POSE + 5))
    rows[:, 0], rows[:, 4:8] = scores, AS_IT_IS
    rows[:, -5:-3] = (corners[:, :2] + corners[:, 2:]) / 2
    rows[:, -2:] = corners[:, 2:] - corners[:, :2]
    parts = [writer.data()]
    header += bytes(-len(header) % 4)
    at = len(parts[0]) - ORIGIN
    for label, row in zip(labels, rows.astype('<f8', copy=False), strict=True):
        named = _one_label(label, (at + len(header)) % DOUBLE_BYTES)
        parts += (header, named, row.tobytes(), _NO_ID)
        at = 0
    return b''.join(parts)


@lru_cache(maxsize=4096)
def _one_label(label: str, at: int) -> bytes:
    """Serialize a one-hypothesis list up to its score, at offset `at` modulo 8."""
    writer = CdrWriter()
    writer.block(bytes(at))
    writer.number('I', 4, 1)
    writer.text(label)
    writer.doubles(np.zeros(0))
    return writer.data()[ORIGIN + at :]


def things_to_serialized(things: Things) -> bytes:
    """Serialize objects as a Detection3DArray."""
    writer, header = _array(things.stamp_ns, things.frame, len(things.names))
    poses = np.zeros((len(things.names), 1 + POSE))
    poses[:, 1:4] = things.positions
    poses[:, 4:8] = AS_IT_IS
    covariances = poses[:, 8:].reshape(-1, 6, 6)
    covariances[:, :3, :3] = things.covariances
    covariances[:, [3, 4, 5], [3, 4, 5]] = ANY_TURN
    poses[:, 8:] = covariances.reshape(-1, 36)
    boxes = np.concatenate(
        (things.positions, np.tile(things.turn, (len(things.names), 1)), things.sizes), axis=1
    )
    for name, scores, pose, box in zip(things.names, things.scores, poses, boxes, strict=True):
        writer.block(header)
        writer.number('I', 4, len(scores))
        for label, score in scores.items():
            writer.text(label)
            pose[0] = score
            writer.doubles(pose)
        writer.doubles(box)
        writer.text(name)
    return writer.data()


def tracks_to_serialized(known: FrameTracks) -> bytes:
    """Serialize tracks; each score is the existence times the label probability."""
    tracks = known.tracks
    shares = np.exp(tracks.log_beliefs)
    order = np.argsort(-shares, axis=1, kind='stable')
    ordered = np.take_along_axis(shares, order, axis=1)
    things, ranks = np.nonzero(ordered >= LABEL_MIN)
    values = ordered[things, ranks] * tracks.existence[things]
    scores: list[dict[str, float]] = [{} for _ in range(len(shares))]
    for thing, label, score in zip(
        things.tolist(), order[things, ranks].tolist(), values.tolist(), strict=True
    ):
        scores[thing][tracks.labels[label]] = score
    return things_to_serialized(
        Things(
            known.frame,
            known.stamp_ns,
            [str(number) for number in tracks.numbers.tolist()],
            tracks.states[:, :3],
            tracks.covariances[:, :3, :3],
            scores,
            tracks.sizes,
        )
    )


def look_from_serialized(data: bytes) -> Look:
    """
    Parse a serialized Detection3DArray.

    Positions come from the best hypothesis. Some drivers fill only the box; others give it in
    pixels.

    :raises PerceptionError: the data is not a valid Detection3DArray.
    """
    reader = _reader(data)
    poses, boxes, scores = [], [], []
    nowhere = np.zeros(POSE)
    try:
        stamp_ns, frame = reader.stamp_ns(), reader.text()
        for _ in range(reader.length()):
            reader.stamp_ns()
            reader.text()
            found: dict[str, float] = {}
            best, pose = -math.inf, nowhere
            for _ in range(reader.length()):
                label = reader.text()
                numbers = reader.doubles(1 + POSE)
                score = float(numbers[0])
                found[label] = max(score, found.get(label, score))
                if score > best or best == -math.inf:
                    best, pose = score, numbers[1:]
            boxes.append(reader.doubles(BOX))
            poses.append(pose)
            scores.append(found)
            reader.text()
        reader.end()
    except (struct.error, ValueError):
        raise PerceptionError('unreadable', 'a message is no Detection3DArray') from None
    pose_rows = np.array(poses, np.float64).reshape(-1, POSE)
    box_rows = np.array(boxes, np.float64).reshape(-1, BOX)
    positions, middles = pose_rows[:, :PLACE].copy(), box_rows[:, :PLACE]
    covariances = pose_rows[:, 7:].reshape(-1, 6, 6)[:, :3, :3]
    only_box = ~pose_rows[:, :PLACE].any(axis=1)
    positions[only_box] = middles[only_box]
    turns, sizes = matrices(box_rows[:, PLACE:7]), box_rows[:, 7:]
    beside = np.abs(((positions - middles)[:, None] @ turns)[:, 0])
    # The comparison also rejects NaN sizes.
    within = np.all((beside <= sizes / 2.0 + BESIDE_M) & np.isfinite(sizes), axis=1, keepdims=True)
    sizes = np.where(within, np.maximum(sizes, 0.0), 0.0)
    return Look(frame, stamp_ns, positions, covariances, scores, sizes, turns)


def steps_from_serialized(data: bytes) -> list[StampedTransform]:
    """
    Return the transforms of a TFMessage.

    :raises PerceptionError: the data is not a valid Detection3DArray.
    """
    reader = _reader(data)
    steps = []
    try:
        for _ in range(reader.length()):
            stamp_ns, parent, child = reader.stamp_ns(), reader.text(), reader.text()
            x, y, z, *rotation = reader.numbers('d', 8, 7)
            steps.append(StampedTransform(parent, child, stamp_ns, (x, y, z), tuple(rotation)))  # type: ignore[arg-type]
        reader.end()
    except (struct.error, ValueError):
        raise PerceptionError('bad_transforms', 'a message on /tf is no TFMessage') from None
    return steps


def pose_covariance_from_serialized(data: bytes, *, odometry: bool) -> tuple[str, Floats]:
    """
    Return the frame and the (6, 6) covariance of a pose.

    :param odometry: True for nav_msgs/Odometry, False for PoseWithCovarianceStamped.
    :raises PerceptionError: the data is not a valid Detection3DArray.
    """
    reader = _reader(data)
    try:
        reader.stamp_ns()
        frame = reader.text()
        if odometry:
            reader.text()
        return frame, reader.doubles(POSE)[7:].astype(np.float64).reshape(6, 6)
    except (struct.error, ValueError):
        raise PerceptionError('bad_pose', 'a message with the pose cannot be read') from None


def header_from_serialized(data: bytes) -> tuple[int, str]:
    """
    Return the stamp and frame of any message that starts with a std_msgs/Header.

    :raises PerceptionError: the data is not a valid Detection3DArray.
    """
    reader = _reader(data)
    try:
        return reader.stamp_ns(), reader.text()
    except (struct.error, ValueError):
        raise PerceptionError('unreadable', 'a message without a header') from None


def depth_from_serialized(data: bytes) -> DepthPicture:
    """
    Return the depth image in a sensor_msgs/Image.

    :raises PerceptionError: the data is not a valid depth image.
    """
    reader = _reader(data)
    try:
        reader.stamp_ns()
        reader.text()
        height, width = reader.length(), reader.length()
        encoding = reader.text()
        ((is_bigendian,), step) = reader.numbers('B', 1), reader.length()
        size = reader.length()
    except (struct.error, ValueError):
        raise PerceptionError('bad_depth', 'the message with the depth is no Image') from None
    return view_depth(
        memoryview(data)[reader.at : reader.at + size],
        encoding=encoding,
        height=height,
        width=width,
        step=step,
        is_bigendian=bool(is_bigendian),
    )


def scan_from_serialized(data: bytes) -> Floats:
    """
    Return the points of a sensor_msgs/LaserScan in its own frame, shape (n, 3).

    :raises PerceptionError: the data is not a valid depth image.
    """
    reader = _reader(data)
    try:
        reader.stamp_ns()
        reader.text()
        first, _, step, _, _, nearest, farthest = reader.numbers('f', 4, 7)
        ranges = np.array(reader.floats(), np.float64)
    except (struct.error, ValueError):
        raise PerceptionError('bad_scan', 'the message with the scan is no LaserScan') from None
    return points_of_scan(ranges, first, step, nearest, farthest)


def _reader(data: bytes) -> CdrReader:
    order = ORDERS.get(data[:2])
    if order is None:
        raise PerceptionError('unreadable', 'a message in another form than CDR')
    return CdrReader(data, order)
