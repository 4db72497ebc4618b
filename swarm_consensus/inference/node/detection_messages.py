"""
Direct CDR serialization of 2D and 3D detections.

These messages arrive tens of times per second and have dozens of elements. Creating message objects
would cost more than all the processing here.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import lru_cache
import math
import struct

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats, Quaternion
from swarm_consensus.core.base.values import value
from swarm_consensus.core.ros.cdr import DOUBLE_BYTES, ORIGIN, CdrWriter

# Position, orientation and covariance of a hypothesis.
POSE = 7 + 36
PLACE = 3
# Variance of an unknown orientation, that is, of a uniformly distributed angle.
ANY_TURN = math.pi**2 / 3.0
AS_IT_IS: Quaternion = (0.0, 0.0, 0.0, 1.0)
# An empty string, padded so that the next detection starts at a multiple of 8.
_NO_ID = struct.pack('<I4x', 1)


@value
class DetectedObjects:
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
    rows[:, 0] = scores
    rows[:, 4:8] = AS_IT_IS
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


def objects_to_serialized(things: DetectedObjects) -> bytes:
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
