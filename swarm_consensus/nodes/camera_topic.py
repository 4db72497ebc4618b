"""The calibration of a camera, from its `camera_info`."""

from __future__ import annotations

from collections.abc import Callable

from rclpy.serialization import deserialize_message
from sensor_msgs.msg import CameraInfo

from swarm_consensus.nodes.same_fields import from_message
from swarm_consensus.perception.camera import Calibration, Camera
from swarm_consensus.perception.errors import PerceptionError, Problems

# Encapsulation and stamp: it comes with each picture, and what follows hardly ever changes.
STAMP_END = 12


def calibration_from_message(message: CameraInfo) -> Calibration:
    """Return the numbers of a message."""
    roi = message.roi
    region = (roi.x_offset, roi.y_offset, roi.width, roi.height)
    return from_message(Calibration, message, roi=region)


def camera_taker(
    changed: Callable[[str, Camera], object], problems: Problems, rectified: bool = False
) -> Callable[[type, bytes], None]:
    """
    Return what takes the messages of a `camera_info`, and tells of its camera when it changes.

    :param changed: called with the frame of the camera and its model.
    :param rectified: whether the pictures are.
    """
    known = b''

    def take(_: type, data: bytes) -> None:
        nonlocal known
        if data[STAMP_END:] == known:
            return
        known = data[STAMP_END:]
        message = deserialize_message(data, CameraInfo)
        try:
            camera = Camera(calibration_from_message(message), rectified)
        except PerceptionError as error:
            problems.add(error)
            return
        changed(message.header.frame_id, camera)

    return take
