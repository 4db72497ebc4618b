"""The calibration of a camera, from its `camera_info`."""

from __future__ import annotations

from collections.abc import Callable

from rclpy.serialization import deserialize_message
from sensor_msgs.msg import CameraInfo

from swarm_consensus.core.base.problems import PerceptionError, Problems
from swarm_consensus.core.ros.same_fields import from_message
from swarm_consensus.inference.places.camera import Camera, CameraCalibration

# Size of the encapsulation and stamp. The message comes with every image, but the rest rarely
# changes.
STAMP_END = 12


def calibration_from_message(message: CameraInfo) -> CameraCalibration:
    """Convert a CameraInfo message to a calibration."""
    roi = message.roi
    region = (roi.x_offset, roi.y_offset, roi.width, roi.height)
    return from_message(CameraCalibration, message, roi=region)


def camera_info_callback(
    changed: Callable[[str, Camera], object], problems: Problems, rectified: bool = False
) -> Callable[[type, bytes], None]:
    """
    Return a `camera_info` callback that reports changes of the camera model.

    :param changed: called with the camera's frame and model.
    :param rectified: whether the images are rectified.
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
