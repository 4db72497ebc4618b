"""Converts messages between Gazebo and ROS, with the same results as ros_gz_bridge."""

from __future__ import annotations

from array import array
from collections.abc import Callable
import math
from typing import Any

from geometry_msgs.msg import TransformStamped, Twist, TwistStamped
from nav_msgs.msg import Odometry
from rosgraph_msgs.msg import Clock
from sensor_msgs.msg import CameraInfo, Image, LaserScan
from std_msgs.msg import Bool
from tf2_msgs.msg import TFMessage

# ROS encoding for each gz.msgs.PixelFormatType value.
_ENCODINGS = {1: 'mono8', 2: 'mono16', 3: 'rgb8', 4: 'rgba8', 5: 'bgra8', 8: 'bgr8', 13: '32FC1'}
_DISTORTION_MODELS = ('plumb_bob', 'rational_polynomial', 'equidistant')


def _copy(source: Any, target: Any, fields: str = 'xyz') -> None:
    for field in fields:
        setattr(target, field, getattr(source, field))


def _header(source: Any, target: Any) -> None:
    stamp = source.header.stamp
    target.header.stamp.sec, target.header.stamp.nanosec = stamp.sec, stamp.nsec
    for pair in source.header.data:
        if pair.key == 'frame_id' and pair.value:
            target.header.frame_id = pair.value[0].replace('::', '/')
        elif pair.key == 'child_frame_id' and pair.value:
            target.child_frame_id = pair.value[0].replace('::', '/')


def _clock(source: Any, target: Clock) -> None:
    target.clock.sec, target.clock.nanosec = source.sim.sec, source.sim.nsec


def _twist(source: Any, target: Any) -> None:
    _copy(source.linear, target.linear)
    _copy(source.angular, target.angular)


def _command(source: Twist | TwistStamped, target: Any) -> None:
    _twist(getattr(source, 'twist', source), target)
    if not all(math.isfinite(each.x + each.y + each.z) for each in (target.linear, target.angular)):
        raise ValueError('the velocity is not finite')


def _odometry(source: Any, target: Odometry) -> None:
    _header(source, target)
    _copy(source.pose.position, target.pose.pose.position)
    _copy(source.pose.orientation, target.pose.pose.orientation, 'xyzw')
    _twist(source.twist, target.twist.twist)


def _transforms(source: Any, target: TFMessage) -> None:
    for pose in source.pose:
        step = TransformStamped()
        _header(pose, step)
        _copy(pose.position, step.transform.translation)
        _copy(pose.orientation, step.transform.rotation, 'xyzw')
        target.transforms.append(step)


def _scan(source: Any, target: LaserScan) -> None:
    _header(source, target)
    target.angle_min, target.angle_max = source.angle_min, source.angle_max
    target.angle_increment = source.angle_step
    target.range_min, target.range_max = source.range_min, source.range_max
    first = source.vertical_count // 2 * source.count  # the middle beam of a 3D lidar
    target.ranges = array('f', source.ranges[first : first + source.count])
    target.intensities = array('f', source.intensities[first : first + source.count])


def _image(source: Any, target: Image) -> None:
    if source.pixel_format_type not in _ENCODINGS:
        raise ValueError(f'pixel format {source.pixel_format_type} is not supported')
    _header(source, target)
    target.width, target.height, target.step = source.width, source.height, source.step
    target.encoding = _ENCODINGS[source.pixel_format_type]
    target.data = array('B', source.data)


def _camera_info(source: Any, target: CameraInfo) -> None:
    _header(source, target)
    target.width, target.height = source.width, source.height
    target.distortion_model = _DISTORTION_MODELS[source.distortion.model]
    target.d, target.k = list(source.distortion.k), list(source.intrinsics.k)
    target.r, target.p = list(source.rectification_matrix), list(source.projection.p)


def _flag(source: Bool, target: Any) -> None:
    target.data = source.data


# Maps (direction, ROS type, Gazebo type) to the ROS class and a converter of (source, target),
# which raises ValueError if a message cannot be converted.
CONVERSIONS: dict[tuple[str, str, str], tuple[type, Callable[[Any, Any], None]]] = {
    ('GZ_TO_ROS', 'rosgraph_msgs/msg/Clock', 'gz.msgs.Clock'): (Clock, _clock),
    ('GZ_TO_ROS', 'nav_msgs/msg/Odometry', 'gz.msgs.Odometry'): (Odometry, _odometry),
    ('GZ_TO_ROS', 'tf2_msgs/msg/TFMessage', 'gz.msgs.Pose_V'): (TFMessage, _transforms),
    ('GZ_TO_ROS', 'sensor_msgs/msg/LaserScan', 'gz.msgs.LaserScan'): (LaserScan, _scan),
    ('GZ_TO_ROS', 'sensor_msgs/msg/Image', 'gz.msgs.Image'): (Image, _image),
    ('GZ_TO_ROS', 'sensor_msgs/msg/CameraInfo', 'gz.msgs.CameraInfo'): (CameraInfo, _camera_info),
    ('ROS_TO_GZ', 'geometry_msgs/msg/Twist', 'gz.msgs.Twist'): (Twist, _command),
    ('ROS_TO_GZ', 'geometry_msgs/msg/TwistStamped', 'gz.msgs.Twist'): (TwistStamped, _command),
    ('ROS_TO_GZ', 'std_msgs/msg/Bool', 'gz.msgs.Boolean'): (Bool, _flag),
}
