"""
Builds ROS messages from the sensor data of robots in the embedded simulator.

The frames match launch/gazebo_bridge.yaml and models/swarm_robot: `<robot>/odom`,
`<robot>/base_link`, `<robot>/lidar`, `<robot>/camera`, and `<robot>/camera_optical` for images.
"""

from __future__ import annotations

from array import array
from collections.abc import Collection, Sequence
import math
import sys

from builtin_interfaces.msg import Time
from geometry_msgs.msg import PoseStamped, PoseWithCovarianceStamped, Quaternion, TransformStamped
from nav_msgs.msg import OccupancyGrid, Odometry, Path
import numpy as np
from numpy.typing import NDArray
from sensor_msgs.msg import CameraInfo, Image, LaserScan

from swarm_consensus.core.base.geometry.types import Point, Pose
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.ros.convert import stamp_from_ns
from swarm_consensus.msg import RadioLinks, RadioReach
from swarm_consensus.simulation.embedded.arena import Arena
from swarm_consensus.simulation.embedded.model import (
    CAMERA_AHEAD_M,
    CAMERA_DOWN,
    CAMERA_HEIGHT_M,
    LIDAR_HEIGHT_M,
    MAST_M,
)
from swarm_consensus.simulation.embedded.odometry import WheelOdometry
from swarm_consensus.simulation.embedded.physics import LIDAR_RANGE_M, RAYS

# The frames of a robot, without its prefix.
ODOM = 'odom'
BASE = 'base_link'
LIDAR = 'lidar'
CAMERA = 'camera'
OPTICAL = 'camera_optical'
# The reported standard deviation of the heading, for each metre of that of the position. It is
# chosen, not measured: as for the position, it is a few times the error of the model of AMCL.
HEADING_RAD_PER_M = 0.25


def stamp(seconds: float) -> Time:
    """Convert simulated seconds to a Time message."""
    return stamp_from_ns(round(seconds * SECOND))


def frame(robot: str, name: str) -> str:
    """Return a frame name prefixed with the robot's name."""
    return f'{robot}/{name}'


def odometry(robot: str, at: Time, wheels: WheelOdometry) -> Odometry:
    """Return the Odometry message: the estimated pose and the body-frame velocity."""
    message = Odometry(child_frame_id=frame(robot, BASE))
    message.header.stamp = at
    message.header.frame_id = frame(robot, ODOM)
    message.pose.pose.position.x = wheels.x_m
    message.pose.pose.position.y = wheels.y_m
    message.pose.pose.orientation = _turned(wheels.yaw)
    message.twist.twist.linear.x = wheels.speed_mps
    message.twist.twist.angular.z = wheels.turn_radps
    return message


def transform(robot: str, at: Time, wheels: WheelOdometry) -> TransformStamped:
    """Return the odometry pose as a transform for /tf."""
    message = TransformStamped(child_frame_id=frame(robot, BASE))
    message.header.stamp = at
    message.header.frame_id = frame(robot, ODOM)
    message.transform.translation.x = wheels.x_m
    message.transform.translation.y = wheels.y_m
    message.transform.rotation = _turned(wheels.yaw)
    return message


def localization(
    robot: str, at: Time, map_frame: str, pose: Pose, wheels: Pose
) -> TransformStamped:
    """
    Return the map -> odom transform that puts a robot at a pose.

    :param map_frame: name of the world frame.
    :param pose: pose of the robot in the world frame: x and y in m, yaw in rad.
    :param wheels: pose of the robot according to its odometry.
    """
    x_m, y_m, yaw = pose
    wheels_x_m, wheels_y_m, wheels_yaw = wheels
    turned = math.remainder(yaw - wheels_yaw, math.tau)
    cos = math.cos(turned)
    sin = math.sin(turned)
    message = TransformStamped(child_frame_id=frame(robot, ODOM))
    message.header.stamp = at
    message.header.frame_id = map_frame
    message.transform.translation.x = x_m - cos * wheels_x_m + sin * wheels_y_m
    message.transform.translation.y = y_m - sin * wheels_x_m - cos * wheels_y_m
    message.transform.rotation = _turned(turned)
    return message


def pose(at: Time, map_frame: str, located: Pose, deviation_m: float) -> PoseWithCovarianceStamped:
    """Return the pose of a localization, with a standard deviation on each axis."""
    message = PoseWithCovarianceStamped()
    message.header.stamp = at
    message.header.frame_id = map_frame
    message.pose.pose.position.x, message.pose.pose.position.y, yaw = located
    message.pose.pose.orientation = _turned(yaw)
    variance_m2 = deviation_m**2
    heading_rad2 = (HEADING_RAD_PER_M * deviation_m) ** 2
    # The rows are x, y, z, roll, pitch and yaw.
    covariance = np.diag([variance_m2, variance_m2, 0.0, 0.0, 0.0, heading_rad2])
    message.pose.covariance = covariance.reshape(-1)
    return message


def floor_plan(at: Time, map_frame: str, arena: Arena) -> OccupancyGrid:
    """Return the walls of an arena as a grid."""
    cells, cell_m = arena.grid()
    message = OccupancyGrid(data=array('b', cells.tobytes()))
    message.header.stamp = at
    message.header.frame_id = map_frame
    info = message.info
    info.resolution = cell_m
    info.height, info.width = cells.shape
    info.origin.position.x = arena.area.left_m
    info.origin.position.y = arena.area.bottom_m
    return message


def plan(at: Time, map_frame: str, places: Sequence[Point]) -> Path:
    """Return a route as Nav2 publishes it, but without orientations."""
    message = Path()
    message.header.stamp = at
    message.header.frame_id = map_frame
    for place in places:
        step = PoseStamped()
        step.pose.position.x, step.pose.position.y = place
        message.poses.append(step)
    return message


def mounts(robot: str, at: Time) -> list[TransformStamped]:
    """Return the sensor transforms for /tf_static; x points forward, or z for images."""

    def mount(
        parent: str, name: str, rotation: Quaternion, *, ahead_m: float = 0.0, up_m: float = 0.0
    ) -> TransformStamped:
        message = TransformStamped(child_frame_id=frame(robot, name))
        message.header.stamp = at
        message.header.frame_id = frame(robot, parent)
        message.transform.translation.x = ahead_m
        message.transform.translation.z = up_m
        message.transform.rotation = rotation
        return message

    tilt = _pitched(math.atan(CAMERA_DOWN))
    return [
        mount(BASE, LIDAR, Quaternion(), up_m=LIDAR_HEIGHT_M),
        mount(BASE, CAMERA, tilt, ahead_m=CAMERA_AHEAD_M, up_m=CAMERA_HEIGHT_M),
        mount(CAMERA, OPTICAL, Quaternion(x=-0.5, y=0.5, z=-0.5, w=0.5)),
    ]


def scan(robot: str, at: Time, ranges: NDArray[np.float64], period_s: float) -> LaserScan:
    """
    Return a full scan from -pi to pi; out-of-range rays are inf (REP-117).

    :param ranges: distances in m, counter-clockwise from straight ahead.
    :param period_s: time between scans.
    """
    seen = np.where(ranges < LIDAR_RANGE_M, ranges, math.inf)
    message = LaserScan(
        angle_min=-math.pi,
        angle_max=math.pi - math.tau / RAYS,
        angle_increment=math.tau / RAYS,
        scan_time=period_s,
        range_min=MAST_M,
        range_max=LIDAR_RANGE_M,
        ranges=array('f', np.roll(seen, RAYS // 2).astype(np.float32).tobytes()),
    )
    message.header.stamp = at
    message.header.frame_id = frame(robot, LIDAR)
    return message


def image(robot: str, at: Time, pixels: NDArray[np.uint8]) -> Image:
    """
    Return the Image message for a camera image.

    :param pixels: shape (height, width, 3), RGB.
    """
    height, width, channels = pixels.shape
    message = Image(
        height=height,
        width=width,
        encoding='rgb8',
        step=width * channels,
        data=array('B', pixels.tobytes()),
    )
    message.header.stamp = at
    message.header.frame_id = frame(robot, OPTICAL)
    return message


def depth_image(robot: str, at: Time, ahead_m: NDArray[np.float32]) -> Image:
    """
    Return the depth Image message for a camera image (REP 118).

    :param ahead_m: depths with shape (height, width); inf if out of range.
    """
    height, width = ahead_m.shape
    message = Image(
        height=height,
        width=width,
        encoding='32FC1',
        is_bigendian=sys.byteorder == 'big',
        step=width * 4,
        data=array('B', ahead_m.astype(np.float32).tobytes()),
    )
    message.header.stamp = at
    message.header.frame_id = frame(robot, OPTICAL)
    return message


def camera_info(robot: str, at: Time, size: tuple[int, int], focal_px: float) -> CameraInfo:
    """
    Return the CameraInfo of a robot's camera, which has no distortion.

    :param size: width and height in pixels.
    """
    width, height = size
    # The centre of the first pixel is at (0, 0).
    x = (width - 1) / 2.0
    y = (height - 1) / 2.0
    message = CameraInfo(
        width=width,
        height=height,
        distortion_model='plumb_bob',
        d=[0.0] * 5,
        k=[focal_px, 0.0, x, 0.0, focal_px, y, 0.0, 0.0, 1.0],
        r=[1.0, 0.0, 0.0, 0.0, 1.0, 0.0, 0.0, 0.0, 1.0],
        p=[focal_px, 0.0, x, 0.0, 0.0, focal_px, y, 0.0, 0.0, 0.0, 1.0, 0.0],
    )
    message.header.stamp = at
    message.header.frame_id = frame(robot, OPTICAL)
    return message


def radio_links(at: Time, robots: Sequence[str], links: Collection[tuple[str, str]]) -> RadioLinks:
    """
    Return the RadioLinks message, which lists the robots in radio range of each robot.

    :param robots: names of all robots.
    :param links: (sender, receiver) pairs.
    """
    return RadioLinks(
        stamp=at,
        robots=[
            RadioReach(robot=robot, hears=[each for each in robots if (each, robot) in links])
            for robot in robots
        ],
    )


def _turned(yaw: float) -> Quaternion:
    return Quaternion(z=math.sin(yaw / 2.0), w=math.cos(yaw / 2.0))


def _pitched(pitch: float) -> Quaternion:
    return Quaternion(y=math.sin(pitch / 2.0), w=math.cos(pitch / 2.0))
