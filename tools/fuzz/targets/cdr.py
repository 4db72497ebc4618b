"""
CDR: a reader returns a value or its documented error, and agrees with rclpy.

The first byte selects the reader: one of ours, or the gateway's check of a request. rclpy sees only
data that a reader of the whole message has accepted, because invalid data can crash it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import asdict
from functools import partial
from importlib import import_module
import io
import struct
from typing import Any

from geometry_msgs.msg import PoseWithCovarianceStamped, TransformStamped
from nav_msgs.msg import Odometry
import numpy as np
from PIL import Image as Pillow
from rclpy.serialization import deserialize_message, serialize_message
from rosidl_parser.definition import AbstractSequence, AbstractString, NamespacedType
from sensor_msgs.msg import CompressedImage, Image, LaserScan, PointCloud2, PointField
from std_msgs.msg import Header
from tf2_msgs.msg import TFMessage
from vision_msgs.msg import Detection3DArray

from swarm_consensus.core.base.graph.name import InterfaceKind
from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.core.decide.beliefs.messages import BeliefUnreadable
from swarm_consensus.core.loop.values.events import FrameUnreadable
from swarm_consensus.core.radio.wire.frame import FrameHeader
from swarm_consensus.core.ros import serialized
from swarm_consensus.core.ros.transform_topics import steps_from_serialized
from swarm_consensus.features.admin.stations.endpoints import Endpoint, endpoints
from swarm_consensus.features.admin.stations.node.gateway.audit import brief
from swarm_consensus.features.admin.stations.node.gateway.permission import needs_of
from swarm_consensus.features.admin.stations.node.gateway.untrusted import read_request
from swarm_consensus.features.mapping.objects.node import convert
from swarm_consensus.inference.errors import FrameError
from swarm_consensus.inference.node import range_messages
from swarm_consensus.inference.node.detection_messages import DetectedObjects, objects_to_serialized
from swarm_consensus.inference.node.image_messages import pixels_from_serialized
from swarm_consensus.msg import Belief, Frame

# The message type, its reader, and whether the reader checks the whole message.
READERS: tuple[tuple[type, Callable[[bytes], Any], bool], ...] = (
    (Frame, serialized.frame_from_serialized, True),
    (Belief, partial(serialized.belief_from_serialized, now_ns=10**18), True),
    (TFMessage, steps_from_serialized, True),
    (Detection3DArray, convert.look_from_serialized, True),
    (Odometry, partial(convert.pose_covariance_from_serialized, odometry=True), False),
    (
        PoseWithCovarianceStamped,
        partial(convert.pose_covariance_from_serialized, odometry=False),
        False,
    ),
    (Header, range_messages.header_from_serialized, False),
    (LaserScan, range_messages.scan_from_serialized, False),
    (PointCloud2, range_messages.cloud_from_serialized, False),
    (Image, range_messages.depth_from_serialized, False),
    (CompressedImage, range_messages.compressed_depth_from_serialized, False),
    (Image, partial(pixels_from_serialized, Image), False),
    (CompressedImage, partial(pixels_from_serialized, CompressedImage), False),
)
_SERVICES = [each for each in endpoints([], {}).values() if each.kind is InterfaceKind.SERVICE]


def _filled(message: Any) -> Any:
    """Give each string and sequence of a message some content."""
    for name, kind in zip(message.get_fields_and_field_types(), message.SLOT_TYPES, strict=True):
        item: Any = kind.value_type if isinstance(kind, AbstractSequence) else kind
        if isinstance(item, NamespacedType) and item is kind:
            _filled(getattr(message, name))
        elif isinstance(item, NamespacedType):
            nested = getattr(import_module('.'.join(item.namespaces)), item.name)
            setattr(message, name, [_filled(nested())])
        elif isinstance(item, AbstractString):
            setattr(message, name, 'a' if item is kind else ['a', 'bc'])
        elif item is not kind and item.typename in ('uint8', 'double'):
            setattr(message, name, [1 if item.typename == 'uint8' else 1.0])
    return message


def _messages() -> Iterator[Any]:
    header = Header(frame_id='map')
    yield from (header, Odometry(header=header), PoseWithCovarianceStamped(header=header))
    yield Belief(robot='a', subject='sign', labels=['go', 'stop'], log_likelihood=[0.0, -1.0])
    yield TFMessage(transforms=[TransformStamped(header=header, child_frame_id='base')])
    yield LaserScan(angle_increment=0.1, range_max=9.0, ranges=[1.0, 2.0, 3.0])
    fields = [PointField(name=name, offset=4 * n, datatype=7) for n, name in enumerate('xyz')]
    points = np.ones(12, '<f4').tobytes()
    yield PointCloud2(height=2, width=2, fields=fields, point_step=12, row_step=24, data=points)
    for encoding in ('16UC1', '32FC1', 'rgb8', 'mono16', 'bayer_rggb8', 'yuv422', 'nv21'):
        yield Image(height=2, width=2, encoding=encoding, step=8, data=bytes(range(24)))
    png = io.BytesIO()
    Pillow.fromarray(np.ones((2, 2), np.uint16)).save(png, 'png')
    yield CompressedImage(format='png', data=png.getvalue())
    quantization = struct.pack('<iff', 0, 100.0, -1.0)
    for encoding in ('16UC1', '32FC1'):
        for codec, body in (
            ('png', png.getvalue()),
            ('rvl', struct.pack('<III', 2, 2, 0x04222200)),
        ):
            form = f'{encoding}; compressedDepth {codec}'
            yield CompressedImage(format=form, data=quantization + body)


def seeds() -> Iterator[bytes]:
    """Yield valid messages for each reader."""
    found = [(type(each), serialize_message(each)) for each in _messages()]
    header = FrameHeader(1, 2, 3, 'robot_1', 'b', 4, 5, 6)
    found.append((Frame, serialized.frame_to_serialized(header, b'batch', b'signature')))
    ones = np.ones((1, 3))
    things = DetectedObjects(
        'map', 5, ['a'], ones, np.eye(3)[None], [{'cup': 0.7, 'mug': 0.2}], ones
    )
    found.append((Detection3DArray, objects_to_serialized(things)))
    for number, (kind, _, _) in enumerate(READERS):
        yield from (bytes([number]) + data for each, data in found if each is kind)
    for number, endpoint in enumerate(_SERVICES, len(READERS)):
        yield bytes([number]) + serialize_message(_filled(endpoint.load_type().Request()))


def _request(endpoint: Endpoint, data: bytes) -> None:
    kind = endpoint.load_type().Request
    try:
        request = read_request(kind, data)
    except ValueError:
        return
    assert repr(read_request(kind, serialize_message(request))) == repr(request)
    brief(request)
    if endpoint.part is None:
        needs_of(endpoint.offer.rights, request)


def _message(kind: type, read: Callable[[bytes], Any], is_whole: bool, data: bytes) -> None:
    found: Any = None
    with suppress(PerceptionError, FrameError):
        found = read(data)
    if found is None or isinstance(found, FrameUnreadable | BeliefUnreadable):
        return
    # We ignore the two bytes of options, in which a sender may count its padding.
    data = data[:2] + bytes(2) + data[4:]
    try:
        message = deserialize_message(data, kind) if is_whole else read_request(kind, data)
    except ValueError:
        assert not is_whole
        return
    assert repr(read(serialize_message(message))) == repr(found)
    if kind is Frame:
        header, batch, signature = found.header, found.batch, found.signature
        assert message == Frame(**asdict(header), batch=batch, signature=signature)
        assert read(serialized.frame_to_serialized(header, batch, signature)) == found


def run(data: bytes) -> None:
    """Read one message."""
    if data and data[0] < len(READERS):
        _message(*READERS[data[0]], data[1:])
    elif data:
        _request(_SERVICES[(data[0] - len(READERS)) % len(_SERVICES)], data[1:])
