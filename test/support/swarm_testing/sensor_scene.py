"""Valid messages, with small images, for all sensors of robots facing a barrel."""

from __future__ import annotations

from array import array
from functools import cache
import io
import struct
from typing import Any

from builtin_interfaces.msg import Time
from geometry_msgs.msg import PoseWithCovarianceStamped, TransformStamped, Twist, TwistStamped
from nav_msgs.msg import Odometry
import numpy as np
from PIL import Image as Pillow
from sensor_msgs.msg import (
    BatteryState,
    CameraInfo,
    CompressedImage,
    Image,
    LaserScan,
    PointCloud2,
    PointField,
)
from std_msgs.msg import Float32MultiArray, Header
from tf2_msgs.msg import TFMessage
from vision_msgs.msg import Detection3D, Detection3DArray, ObjectHypothesisWithPose

from swarm_consensus.inference.settings import PLACE_PARAMETERS

WIDTH, HEIGHT, FOCAL_PX = 64, 48, 50.0
CAMERA_HEIGHT_M, BARREL_M, WALL_M = 0.35, 2.0, 4.0
# Left, top, right and bottom of the barrel, in px.
BOX = (27, 20, 37, 33)
RAYS, TENSOR_SIZE = 91, 4
# Other objects around the robot, in m; enough to align two robots.
LANDMARKS = {
    (1.1, 2.2): 'jug', (-0.8, 1.9): 'cup', (-2.4, 0.2): 'box', (-1.5, -1.7): 'jug',
    (0.4, -2.3): 'box', (2.3, -1.4): 'jug', (3.1, 1.6): 'box',
}  # fmt: skip
FRAMES = ('odom', 'base_link', 'camera', 'laser')
# Strings that are valid in some field.
WORDS = (
    *('map', *FRAMES, *(f'robot_{number}/{frame}' for number in (1, 2) for frame in FRAMES)),
    *('rgb8', 'bgra8', 'mono8', 'mono16', '16UC1', '32FC1', '64FC1', 'yuv422', 'bayer_rggb8'),
    *('jpeg', 'png', '16UC1; compressedDepth png', '32FC1; compressedDepth png'),
    *('16UC1; compressedDepth rvl', 'plumb_bob', 'equidistant', 'rational_polynomial', 'x', 'z'),
)
(_MODES,) = (each.choices for each in PLACE_PARAMETERS if each.name == 'places')
_SETTINGS = {
    'depth': {'places_topic': 'camera/depth/image_raw'},
    'scan': {'places_topic': 'scan'},
    'cloud': {'places_topic': 'camera/points'},
    'size': {'places_heights': ['barrel=0.52']},
}
# Settings of a detector for each value of `places`, and for compressed depth.
PLACES = (
    *({'places': mode, **_SETTINGS.get(mode, {})} for mode in _MODES if mode != 'none'),
    {'places': 'depth', 'places_topic': 'camera/depth/image_raw/compressedDepth'},
)


@cache
def _depth() -> np.ndarray:
    below = (np.arange(HEIGHT) - (HEIGHT - 1) / 2) / FOCAL_PX
    ground = CAMERA_HEIGHT_M / np.maximum(below, 1e-6)
    depth = np.repeat(np.minimum(ground, WALL_M)[:, None], WIDTH, axis=1)
    depth[BOX[1] : BOX[3], BOX[0] : BOX[2]] = BARREL_M
    return depth.astype('<f4')


@cache
def _buffers() -> dict[str, array]:
    def encoded(pixels: np.ndarray, form: str) -> bytes:
        file = io.BytesIO()
        Pillow.fromarray(pixels).save(file, form)
        return file.getvalue()

    depth = _depth()
    colour = np.repeat((depth * 60).astype(np.uint8)[..., None], 3, axis=2)
    x, y = np.meshgrid(np.arange(WIDTH) - (WIDTH - 1) / 2, np.arange(HEIGHT) - (HEIGHT - 1) / 2)
    points = np.stack((x * depth / FOCAL_PX, y * depth / FOCAL_PX, depth), axis=2)
    found = {
        'colour': colour.tobytes(),
        'jpeg': encoded(colour, 'JPEG'),
        'depth': depth.tobytes(),
        'png': struct.pack('<iff', 0, 0, 0) + encoded((depth * 1000).astype(np.uint16), 'PNG'),
        'points': points.astype('<f4').tobytes(),
    }
    return {name: array('B', data) for name, data in found.items()}


def transform(parent: str, child: str, stamp: Time, z: float = 0.0) -> TransformStamped:
    step = TransformStamped(header=Header(stamp=stamp, frame_id=parent), child_frame_id=child)
    step.transform.translation.z = z
    return step


def mounts(robot: str) -> TFMessage:
    """Return the static transforms of a robot."""
    camera, laser = (
        transform(f'{robot}/base_link', f'{robot}/{frame}', Time(), z)
        for frame, z in (('camera', CAMERA_HEIGHT_M), ('laser', 0.2))
    )
    turn = camera.transform.rotation
    turn.x, turn.y, turn.z, turn.w = -0.5, 0.5, -0.5, 0.5
    return TFMessage(transforms=[camera, laser])


def motion(robot: str, stamp: Time, *, localized: bool) -> TFMessage:
    """Return the transforms of a robot's odometry, and of its localization if it has one."""
    steps = [transform(f'{robot}/odom', f'{robot}/base_link', stamp)]
    return TFMessage(transforms=steps + [transform('map', f'{robot}/odom', stamp)] * localized)


def camera(robot: str, stamp: Time) -> dict[str, Any]:
    """Return the messages of an RGB-D camera, by topic."""
    header, data = Header(stamp=stamp, frame_id=f'{robot}/camera'), _buffers()
    sized = {'header': header, 'width': WIDTH, 'height': HEIGHT}
    k = [FOCAL_PX, 0.0, (WIDTH - 1) / 2, 0.0, FOCAL_PX, (HEIGHT - 1) / 2, 0.0, 0.0, 1.0]
    axes = [
        PointField(name=name, offset=4 * place, datatype=PointField.FLOAT32, count=1)
        for place, name in enumerate('xyz')
    ]
    return {
        'camera/camera_info': CameraInfo(
            **sized, distortion_model='plumb_bob', d=[-0.01, 0.0, 0.0, 0.0, 0.0], k=k
        ),
        'camera/depth/image_raw': Image(
            **sized, encoding='32FC1', step=4 * WIDTH, data=data['depth']
        ),
        'camera/depth/image_raw/compressedDepth': CompressedImage(
            header=header, format='16UC1; compressedDepth png', data=data['png']
        ),
        'camera/points': PointCloud2(
            **sized, fields=axes, point_step=12, row_step=12 * WIDTH, data=data['points']
        ),
        'camera/image_raw': Image(**sized, encoding='rgb8', step=3 * WIDTH, data=data['colour']),
        'camera/image_raw/compressed': CompressedImage(
            header=header, format='jpeg', data=data['jpeg']
        ),
    }


def scan(robot: str, stamp: Time) -> LaserScan:
    angles = np.radians(np.arange(RAYS) - RAYS // 2)
    ranges = np.where(np.abs(angles) < 0.1, BARREL_M, WALL_M) / np.cos(angles)
    return LaserScan(
        header=Header(stamp=stamp, frame_id=f'{robot}/laser'),
        angle_min=angles[0],
        angle_max=angles[-1],
        angle_increment=angles[1] - angles[0],
        range_min=0.1,
        range_max=9.0,
        ranges=ranges.tolist(),
    )


def landmarks(robot: str, stamp: Time) -> Detection3DArray:
    """Return the detections of a driver that finds the landmarks; some have a covariance."""
    message = Detection3DArray(header=Header(stamp=stamp, frame_id=f'{robot}/base_link'))
    for (x, y), label in LANDMARKS.items():
        found = ObjectHypothesisWithPose()
        found.hypothesis.class_id, found.hypothesis.score = label, 0.9
        found.pose.pose.position.x, found.pose.pose.position.y = x, y
        found.pose.covariance = (np.eye(6) * 0.002 * (label == 'jug')).ravel()
        detection = Detection3D(results=[found])
        detection.bbox.center.position.x, detection.bbox.center.position.y = x, y
        detection.bbox.size.x = detection.bbox.size.y = detection.bbox.size.z = 0.2
        message.detections.append(detection)
    return message


def pose(kind: type[Odometry | PoseWithCovarianceStamped], frame: str, stamp: Time) -> Any:
    message = kind(header=Header(stamp=stamp, frame_id=frame))
    message.pose.covariance = (np.eye(6) * 1e-4).ravel()
    return message


def command(stamp: Time | None = None) -> Twist | TwistStamped:
    twist = Twist()
    twist.linear.x = 0.1
    return twist if stamp is None else TwistStamped(header=Header(stamp=stamp), twist=twist)


def battery(stamp: Time) -> BatteryState:
    return BatteryState(header=Header(stamp=stamp), percentage=0.9, present=True)


def tensor() -> Float32MultiArray:
    return Float32MultiArray(data=[0.5] * TENSOR_SIZE)
