"""Views of serialized sensor messages, compared with the generated code."""

from __future__ import annotations

from array import array
import struct

from builtin_interfaces.msg import Time
import pytest
from rclpy.serialization import serialize_message
from sensor_msgs.msg import CompressedImage, Image, LaserScan
from std_msgs.msg import Float32MultiArray, Header, MultiArrayDimension, MultiArrayLayout

from swarm_consensus.inference.errors import FrameError
from swarm_consensus.inference.node.sensor_views import view_message

HEADER = Header(stamp=Time(sec=-3, nanosec=2**32 - 1), frame_id='camera')
PIXELS = array('B', range(24))
IMAGE = Image(
    header=HEADER, height=2, width=5, encoding='mono16', is_bigendian=1, step=12, data=PIXELS
)
COMPRESSED = CompressedImage(header=HEADER, format='jpeg', data=PIXELS)
SCAN = LaserScan(header=HEADER, scan_time=9.0, range_min=0.5, range_max=4.0, ranges=[1.0, 2.5])
TENSOR = Float32MultiArray(
    layout=MultiArrayLayout(dim=[MultiArrayDimension(label='ab', size=2, stride=3)], data_offset=1),
    data=[1.0, 2.5],
)


@pytest.mark.parametrize(
    ('message', 'names'),
    [
        (IMAGE, ('header', 'height', 'width', 'encoding', 'is_bigendian', 'step', 'data')),
        (COMPRESSED, ('header', 'format', 'data')),
    ],
)
def test_image_view_has_the_fields_of_the_message_and_shares_its_bytes(message, names):
    data = serialize_message(message)
    view = view_message(type(message), data)
    assert [getattr(view, name) for name in names] == [getattr(message, name) for name in names]
    assert view.data.obj is data


def test_scan_and_tensor_views_have_the_numbers_of_the_message():
    scan = view_message(LaserScan, serialize_message(SCAN))
    assert (scan.header, scan.range_min, scan.range_max) == (HEADER, 0.5, 4.0)
    assert scan.ranges.tolist() == [1.0, 2.5]
    tensor = view_message(Float32MultiArray, serialize_message(TENSOR))
    assert (tensor.layout.data_offset, tensor.data.tolist()) == (1, [1.0, 2.5])
    assert view_message(Float32MultiArray, serialize_message(Float32MultiArray())).data.size == 0


def test_big_endian_message_gives_numbers_in_the_order_of_this_host():
    data = bytes(4) + struct.pack('>iII4s7fI2fI', 5, 6, 4, b'abc', *range(7), 2, 1.0, 2.5, 0)
    scan = view_message(LaserScan, data)
    assert scan.header == Header(stamp=Time(sec=5, nanosec=6), frame_id='abc')
    assert (scan.range_min, scan.range_max) == (5.0, 6.0)
    assert scan.ranges.tobytes() == array('f', [1.0, 2.5]).tobytes()


@pytest.mark.parametrize('message', [IMAGE, COMPRESSED, SCAN, TENSOR])
def test_truncated_or_foreign_bytes_are_a_frame_error(message):
    data = serialize_message(message)
    # The last 4 bytes of a scan are the length of its intensities, which are not read.
    truncated = [data[:size] for size in range(len(data) - 4)]
    for broken in (*truncated, b'\0\7' + data[2:], data[:4] + b'\xff' * len(data)):
        with pytest.raises(FrameError, match=f'not a valid {type(message).__name__}'):
            view_message(type(message), broken)
