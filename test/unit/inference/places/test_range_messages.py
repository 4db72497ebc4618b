"""Compressed depth images and point clouds in the layouts that drivers publish."""

from __future__ import annotations

import io
import struct

import numpy as np
import PIL.Image
import pytest
from rclpy.serialization import serialize_message
from sensor_msgs.msg import CompressedImage, PointCloud2, PointField
from swarm_testing.seeds import seeds

from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.inference.node.range_messages import (
    cloud_from_serialized,
    compressed_depth_from_serialized,
)

MILLIMETRES = np.array([[0, 0, 2000, 2001], [1990, 0, 65535, 1], [700, 700, 0, 0]], np.uint16)
# Inverse depth of nan, 2 m and 1 m, with the defaults of compressed_depth_image_transport.
INVERSE, QUANTIZED = np.array([[0, 4041, 9091]], np.uint16), struct.pack('<iff', 0, 10100, -1009)
# The output of that package's RvlCodec for the two images.
RVL = bytes.fromhex('04000000030000002de78c238fe94a213effff3b002020ed')
INVERSE_RVL = bytes.fromhex('03000000010000001cefaa120000b2ed')
# For 16UC1 the plugin leaves the parameters uninitialized.
HEADER = b'\0\0\0\0' + b'\xff' * 8


def png(items: np.ndarray) -> bytes:
    data = io.BytesIO()
    PIL.Image.fromarray(items).save(data, 'PNG')
    return data.getvalue()


def compressed(form: str, data: bytes) -> bytes:
    return bytes(serialize_message(CompressedImage(format=form, data=data)))


@pytest.mark.parametrize(
    ('form', 'data', 'metres'),
    [
        ('16UC1; compressedDepth png', HEADER + png(MILLIMETRES), MILLIMETRES / 1000),
        ('16UC1; compressedDepth', HEADER + png(MILLIMETRES), MILLIMETRES / 1000),
        ('16UC1', HEADER + png(MILLIMETRES), MILLIMETRES / 1000),
        ('16UC1; compressedDepth rvl', HEADER + RVL, MILLIMETRES / 1000),
        ('16UC1; png compressed ', png(MILLIMETRES), MILLIMETRES / 1000),
        ('32FC1; compressedDepth png', QUANTIZED + png(INVERSE), [[0.0, 2.0, 1.0]]),
        ('32FC1; compressedDepth rvl', QUANTIZED + INVERSE_RVL, [[0.0, 2.0, 1.0]]),
    ],
    ids=lambda each: each if isinstance(each, str) else '',
)
def test_compressed_depth_is_read_in_metres(form, data, metres):
    picture = compressed_depth_from_serialized(compressed(form, data))
    assert picture.items * picture.unit == pytest.approx(np.array(metres))


@pytest.mark.parametrize(
    ('form', 'data', 'text'),
    [
        ('rgb8; jpeg compressed bgr8', b'\xff\xd8', "format 'rgb8; jpeg"),
        ('16UC1; compressedDepth zip', HEADER, 'as png or rvl'),
        ('png', png(np.ones((2, 2), np.uint8)), '8 bits'),
        ('16UC1; compressedDepth png', HEADER + png(MILLIMETRES)[:40], 'can be decoded'),
        ('32FC1; compressedDepth png', bytes(12) + png(INVERSE), 'quantization parameters 0.0'),
        ('16UC1; compressedDepth rvl', HEADER, 'truncated'),
        ('16UC1; compressedDepth rvl', HEADER + RVL[:-4], 'does not have 4 x 3 pixels'),
        ('16UC1; compressedDepth rvl', HEADER + b'\xff' * 12, 'an RVL image of 4294967295 x'),
    ],
    ids=lambda each: each if isinstance(each, str) else '',
)
def test_invalid_compressed_depth_is_refused(form, data, text):
    with pytest.raises(PerceptionError, match=text):
        compressed_depth_from_serialized(compressed(form, data))


POINTS = np.array([[1, 2, 3], [np.nan] * 3, [0, 0, 0], [4, 5, 6], [np.inf, 1, 1], [7, 8, -9]])
DATATYPES = {'u2': PointField.UINT16, 'f4': PointField.FLOAT32, 'f8': PointField.FLOAT64}
XYZ = {'x': ('f4', 0), 'y': ('f4', 4), 'z': ('f4', 8)}


def cloud(layout=XYZ, step=12, height=1, padding=0, order='<', **changes) -> bytes:
    fields = {name: (order + kind, offset) for name, (kind, offset) in layout.items()}
    rows = np.zeros(len(POINTS), np.dtype(fields))
    for column, name in enumerate('xyz'):
        if name in layout:
            rows[name] = POINTS[:, column]
    points = [each.tobytes().ljust(step, b'\xee') for each in rows]
    width = len(points) // height
    data = b''.join(
        b''.join(points[row * width : (row + 1) * width]) + bytes(padding) for row in range(height)
    )
    values = {'height': height, 'width': width, 'point_step': step, 'data': data}
    values |= {'row_step': width * step + padding, 'is_bigendian': order == '>'}
    values['fields'] = [
        PointField(name=name, offset=offset, datatype=DATATYPES[kind], count=1)
        for name, (kind, offset) in layout.items()
    ]
    return bytes(serialize_message(PointCloud2(**values | changes)))


@pytest.mark.parametrize(
    'options',
    [
        {},
        {'layout': XYZ | {'rgb': ('f4', 16)}, 'step': 32, 'height': 2},
        {'layout': XYZ | {'intensity': ('f4', 12), 'ring': ('u2', 16)}, 'step': 22},
        {'layout': {'t': ('u2', 0), 'z': ('f8', 2), 'y': ('f8', 10), 'x': ('f8', 18)}, 'step': 26},
        {'height': 3, 'padding': 5},
        {'order': '>'},
        {'row_step': 0},
    ],
)
def test_the_valid_points_of_a_cloud_are_read(options):
    assert cloud_from_serialized(cloud(**options)).tolist() == POINTS[[0, 3, 5]].tolist()


@pytest.mark.parametrize(
    ('options', 'text'),
    [
        ({'layout': {'x': ('f4', 0), 'y': ('f4', 4)}}, 'x, y and z as FLOAT32'),
        ({'width': 7}, '72 bytes for 7 x 1 points'),
        ({'height': 2, 'row_step': 8}, 'in rows of 8 bytes'),
        ({'point_step': 10}, 'z is at byte 8 of a point of 10 bytes'),
    ],
)
def test_an_invalid_cloud_is_refused(options, text):
    with pytest.raises(PerceptionError, match=text):
        cloud_from_serialized(cloud(**options))


@seeds(4, groups=1)
def test_damaged_messages_raise_no_other_error(seed):
    dice, refused = np.random.default_rng(seed), 0
    for read, message in (
        (cloud_from_serialized, cloud(height=2)),
        (compressed_depth_from_serialized, compressed('16UC1; compressedDepth rvl', HEADER + RVL)),
        (compressed_depth_from_serialized, compressed('32FC1', QUANTIZED + png(INVERSE))),
    ):
        for _ in range(300):
            damaged = bytearray(message)
            damaged[dice.integers(len(damaged))] = dice.integers(256)
            try:
                read(bytes(damaged[: len(damaged) - dice.integers(2) * dice.integers(30)]))
            except PerceptionError:
                refused += 1
    assert 0 < refused < 900
