"""Conversion of the messages of the object map; frequent ones are read and written as CDR."""

from __future__ import annotations

import math
import struct

from geometry_msgs.msg import PoseWithCovarianceStamped, Quaternion, TransformStamped
import numpy as np
from rclpy.time import Time
from std_msgs.msg import Header
from tf2_msgs.msg import TFMessage

from swarm_consensus.core.base.geometry.rigid import Floats, matrices
from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.core.decide.values.types import Level
from swarm_consensus.core.ros.cdr import CdrWriter, open_reader
from swarm_consensus.features.mapping.objects.map.alignment import Alignment
from swarm_consensus.features.mapping.objects.map.matching import LikelyObjects
from swarm_consensus.features.mapping.objects.perception.own_pose import PLANAR
from swarm_consensus.features.mapping.objects.perception.tracking import FrameTracks, Look
from swarm_consensus.features.mapping.objects.runtime.labels import (
    LABEL_MIN,
    Decided,
    label_scores,
    label_status,
    object_name,
    undecided,
)
from swarm_consensus.inference.node.detection_messages import (
    PLACE,
    POSE,
    DetectedObjects,
    objects_to_serialized,
)

# Centre, orientation and size of a box.
BOX = 7 + 3
# How far a position may lie outside its box; boxes given in pixels exceed this.
BESIDE_M = 0.1


def detections_to_serialized(
    objects: LikelyObjects, frame: str, decided: Decided = undecided
) -> bytes:
    """Return the Detection3DArray."""
    return objects_to_serialized(
        DetectedObjects(
            frame,
            objects.stamp_us * 1000,
            [object_name(each.id) for each in objects.identities],
            objects.positions,
            objects.covariances,
            label_scores(objects, decided),
            objects.sizes,
        )
    )


def map_to_serialized(
    objects: LikelyObjects | None, frame: str, stamp_ns: int, decided: Decided = undecided
) -> bytes:
    """
    Return the ObjectMap.

    :param objects: objects in the map; None if nothing is known yet.
    :param frame: frame of the map; '' if unknown.
    :param stamp_ns: stamp to use if `objects` is None.
    """
    writer = CdrWriter()
    writer.stamp_ns(stamp_ns if objects is None else objects.stamp_us * 1000)
    writer.text(frame)
    if objects is None:
        writer.number('I', 4, 0)
        return writer.data()
    writer.number('I', 4, len(objects))
    numbers = np.concatenate(
        (objects.positions, objects.covariances.reshape(-1, 9), objects.velocities, objects.sizes),
        axis=1,
    )
    for identity, scores, voters, row in zip(
        objects.identities, label_scores(objects, decided), objects.voters, numbers, strict=True
    ):
        writer.text(object_name(identity.id))
        writer.texts([object_name(each) for each in identity.aliases])
        writer.texts(list(scores))
        writer.number('I', 4, len(scores))
        if scores:
            writer.doubles(np.array(list(scores.values())))
        decision = decided(identity)
        writer.number('B', 1, Level.FUSED if decision is None else decision.level)
        writer.number('B', 1, label_status(scores, decision, identity.id in objects.duplicates))
        writer.texts(voters)
        writer.doubles(row)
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
    return objects_to_serialized(
        DetectedObjects(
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
    reader = open_reader(data)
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
        raise PerceptionError('unreadable', 'a message is not a Detection3DArray') from None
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


def pose_covariance_from_serialized(data: bytes, *, odometry: bool) -> tuple[str, Floats]:
    """
    Return the frame and the (6, 6) covariance of a pose.

    :param odometry: True for nav_msgs/Odometry, False for PoseWithCovarianceStamped.
    :raises PerceptionError: the data is not a valid pose.
    """
    reader = open_reader(data)
    try:
        reader.stamp_ns()
        frame = reader.text()
        if odometry:
            reader.text()
        return frame, reader.doubles(POSE)[7:].astype(np.float64).reshape(6, 6)
    except (struct.error, ValueError):
        raise PerceptionError('bad_pose', 'a message with the pose cannot be read') from None


def pose_to_message(
    frame: str, stamp_ns: int, pose: Floats, covariance: Floats
) -> PoseWithCovarianceStamped:
    """Convert x, y and heading, with their (3, 3) covariance."""
    message = PoseWithCovarianceStamped(header=_header(frame, stamp_ns))
    message.pose.pose.position.x, message.pose.pose.position.y, heading = pose.tolist()
    message.pose.pose.orientation = _turned(heading)
    message.pose.covariance.reshape(6, 6)[np.ix_(PLANAR, PLANAR)] = covariance
    return message


def transform_to_message(parent: str, child: str, stamp_ns: int, way: Alignment) -> TFMessage:
    """Convert a planar transform."""
    message = TransformStamped(header=_header(parent, stamp_ns), child_frame_id=child)
    message.transform.translation.x, message.transform.translation.y = way.shift.tolist()
    message.transform.rotation = _turned(way.heading)
    return TFMessage(transforms=[message])


def _header(frame: str, stamp_ns: int) -> Header:
    return Header(frame_id=frame, stamp=Time(nanoseconds=stamp_ns).to_msg())


def _turned(heading: float) -> Quaternion:
    return Quaternion(z=math.sin(heading / 2.0), w=math.cos(heading / 2.0))
