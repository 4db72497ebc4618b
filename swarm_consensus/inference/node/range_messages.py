"""Decoding of serialized depth images, point clouds and laser scans."""

from __future__ import annotations

import struct

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.core.ros.cdr import ORDERS, CdrReader, open_reader
from swarm_consensus.inference.compressed import decode
from swarm_consensus.inference.errors import FrameError
from swarm_consensus.inference.places.clouds import points_of_cloud
from swarm_consensus.inference.places.compressed_depth import (
    HEADER,
    PIXELS_MAX,
    decode_rvl,
    dequantize,
)
from swarm_consensus.inference.places.surfaces import (
    DEPTH_ENCODINGS,
    DepthPicture,
    points_of_scan,
    view_depth,
)

PNG_SIGNATURE = b'\x89PNG'


def compressed_depth_from_serialized(data: bytes) -> DepthPicture:
    """
    Return the depth in a sensor_msgs/CompressedImage: `compressedDepth`, or a plain 16-bit PNG.

    :raises PerceptionError: the message is not a depth image or cannot be decoded.
    """
    try:
        reader = _after_header(data)
        form = reader.text()
        payload = bytes(reader.octets())
    except (KeyError, struct.error, ValueError):
        raise PerceptionError('bad_depth', 'the depth message is not a CompressedImage') from None
    # Example: "16UC1; compressedDepth rvl". Older versions name no codec and use PNG.
    encoding, _, transport = (each.strip() for each in form.partition(';'))
    if payload.startswith(PNG_SIGNATURE) and encoding != '32FC1':
        return DepthPicture(_decode_png(payload), DEPTH_ENCODINGS['16UC1'][1])
    codec = transport.removeprefix('compressedDepth').strip()
    if encoding not in DEPTH_ENCODINGS or codec not in ('', 'png', 'rvl'):
        raise PerceptionError(
            'bad_depth',
            f'a compressed depth image in the format {form[:60]!r}: compressedDepth of 16UC1 or '
            '32FC1 is needed, as png or rvl',
        )
    header = payload[: HEADER.size]
    body = payload[HEADER.size :]
    items = decode_rvl(body) if codec == 'rvl' else _decode_png(body)
    if encoding == '32FC1':
        return dequantize(items, header)
    return DepthPicture(items, DEPTH_ENCODINGS[encoding][1])


def cloud_from_serialized(data: bytes) -> NDArray[np.float64]:
    """
    Return the valid points of a sensor_msgs/PointCloud2 in its own frame, shape (n, 3).

    :raises PerceptionError: the message is invalid.
    """
    try:
        reader = _after_header(data)
        height = reader.length()
        width = reader.length()
        fields = {}
        for _ in range(reader.length()):
            name = reader.text()
            offset = reader.length()
            (datatype,) = reader.numbers('B', 1)
            reader.length()  # count
            fields[name] = (offset, int(datatype))
        (is_bigendian,) = reader.numbers('B', 1)
        point_step = reader.length()
        row_step = reader.length()
        points = reader.octets()
    except (KeyError, struct.error, ValueError):
        raise PerceptionError('bad_cloud', 'the cloud message is not a PointCloud2') from None
    return points_of_cloud(
        points,
        fields=fields,
        height=height,
        width=width,
        point_step=point_step,
        row_step=row_step,
        is_bigendian=bool(is_bigendian),
    )


def _after_header(data: bytes) -> CdrReader:
    reader = CdrReader(data, ORDERS[data[:2]])
    reader.stamp_ns()
    reader.text()
    return reader


def _decode_png(data: bytes) -> NDArray[np.uint16]:
    try:
        pixels = decode(data, PIXELS_MAX)
    except FrameError as error:
        raise PerceptionError('bad_depth', f'invalid compressed depth: {error}') from None
    if pixels.stored.dtype != np.uint16:
        raise PerceptionError('bad_depth', 'the compressed depth image has 8 bits instead of 16')
    return pixels.rows()[..., 0]


def header_from_serialized(data: bytes) -> tuple[int, str]:
    """
    Return the stamp and frame of any message that starts with a std_msgs/Header.

    :raises PerceptionError: the data has no header.
    """
    reader = open_reader(data)
    try:
        return reader.stamp_ns(), reader.text()
    except (struct.error, ValueError):
        raise PerceptionError('unreadable', 'the message has no valid header') from None


def depth_from_serialized(data: bytes) -> DepthPicture:
    """
    Return the depth image in a sensor_msgs/Image.

    :raises PerceptionError: the data is not a valid depth image.
    """
    reader = open_reader(data)
    try:
        reader.stamp_ns()
        reader.text()
        height = reader.length()
        width = reader.length()
        encoding = reader.text()
        (is_bigendian,) = reader.numbers('B', 1)
        step = reader.length()
        items = reader.octets()
    except (struct.error, ValueError):
        raise PerceptionError('bad_depth', 'the depth message is not an Image') from None
    return view_depth(
        items,
        encoding=encoding,
        height=height,
        width=width,
        step=step,
        is_bigendian=bool(is_bigendian),
    )


def scan_from_serialized(data: bytes) -> NDArray[np.float64]:
    """
    Return the points of a sensor_msgs/LaserScan in its own frame, shape (n, 3).

    :raises PerceptionError: the data is not a valid LaserScan.
    """
    reader = open_reader(data)
    try:
        reader.stamp_ns()
        reader.text()
        first, _, step, _, _, nearest, farthest = reader.numbers('f', 4, 7)
        ranges = np.array(reader.floats(), np.float64)
    except (struct.error, ValueError):
        raise PerceptionError('bad_scan', 'the scan message is not a LaserScan') from None
    return points_of_scan(ranges, first, step, nearest, farthest)
