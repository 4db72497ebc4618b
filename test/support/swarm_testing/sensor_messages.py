"""Messages of the standard types, as their definitions and their usual drivers describe them."""

import math

from geometry_msgs.msg import (
    Point,
    PointStamped,
    PoseStamped,
    PoseWithCovarianceStamped,
    Quaternion,
)
from nav_msgs.msg import Odometry
import numpy as np
from sensor_msgs.msg import (
    BatteryState,
    FluidPressure,
    Illuminance,
    Imu,
    NavSatFix,
    NavSatStatus,
    Range,
    RelativeHumidity,
    Temperature,
)
from std_msgs.msg import Header

NAN = math.nan
INF = math.inf
MAP = Header(frame_id='map')


def about_z(yaw):
    return (0.0, 0.0, math.sin(yaw / 2), math.cos(yaw / 2))


def rotation(parts):
    return Quaternion(**dict(zip('xyzw', parts, strict=True)))


def fix(status=0, latitude=60.0, longitude=11.5, variances=(4.0, 9.0, 25.0), kind=2, altitude=5.0):
    return NavSatFix(
        status=NavSatStatus(status=status),
        latitude=latitude,
        longitude=longitude,
        altitude=altitude,
        position_covariance=np.diag(variances).ravel(),
        position_covariance_type=kind,
    )


def imu(parts=None, variances=(0.01, 0.04, 0.09), frame='base_link'):
    return Imu(
        header=Header(frame_id=frame),
        orientation=rotation(parts or about_z(1.0)),
        orientation_covariance=np.diag(variances).ravel(),
    )


def ranger(distance, least=0.1, most=4.0):
    return Range(range=distance, min_range=least, max_range=most, variance=0.25)


def battery(**fields):
    return BatteryState(**{'present': True, 'voltage': 12.0, 'percentage': 0.5, **fields})


def pose(
    kind=PoseWithCovarianceStamped,
    x=2.0,
    parts=None,
    variances=(0.04, 1, 0, 0, 0, 0.01),
    frame='map',
):
    message = kind(header=Header(frame_id=frame))
    inner = message.pose
    if kind is not PoseStamped:
        inner.covariance = np.diag(np.array(variances, float)).ravel()
        inner = inner.pose
    inner.position.x = x
    inner.orientation = rotation(parts or about_z(0.5))
    return message


# A message, a number that it does not give, and the cause.
INVALID = [
    *((fix(status), 'latitude', 'no fix') for status in (-2, -1)),
    (fix(latitude=0.0, longitude=0.0), 'altitude', 'no fix'),
    (fix(latitude=NAN), 'longitude', 'is invalid'),
    (fix(latitude=4807.0), 'latitude', 'is invalid'),
    (fix(altitude=NAN), 'altitude', 'is nan'),
    (fix(variances=(NAN, NAN, NAN)), 'latitude', 'is unknown'),
    (imu(variances=(-1.0, 0.0, 0.0)), 'yaw', 'does not give'),
    (Imu(), 'yaw', 'default value'),
    (imu((0.0, 0.0, 0.0, 0.0)), 'yaw', 'not a rotation'),
    (imu((NAN, 0.0, 0.0, 1.0)), 'roll', 'not a rotation'),
    (imu(variances=(0.1, 0.1, INF)), 'yaw', 'is unknown'),
    *((ranger(distance), 'd', 'no reading') for distance in (NAN, 0.0)),
    *((ranger(distance), 'd', 'nothing is in range') for distance in (INF, 4.0, 5.0)),
    *((ranger(distance), 'd', 'too close') for distance in (-INF, 0.05, -1.0)),
    (ranger(-INF, 0.5, 0.5), 'd', 'too close'),
    *((Temperature(temperature=x), 'air', 'no reading') for x in (-300.0, -127.0)),
    (Temperature(temperature=NAN), 'air', 'is nan'),
    (Temperature(temperature=20.0, variance=-1.0), 'air', 'is unknown'),
    *((RelativeHumidity(relative_humidity=x), 'air', '0 to 1') for x in (45.0, -0.1, NAN)),
    *((FluidPressure(fluid_pressure=x), 'air', 'above 0') for x in (0.0, -1.0, NAN)),
    *((Illuminance(illuminance=x), 'light', '0 or more') for x in (-1.0, NAN)),
    (Illuminance(illuminance=INF), 'light', 'is inf'),
    (battery(present=False), 'voltage', 'no battery'),
    (battery(percentage=NAN), 'percentage', 'does not give'),
    (battery(percentage=85.0), 'percentage', '0 to 1'),
    (battery(voltage=0.0), 'voltage', 'above 0'),
    (PointStamped(header=MAP, point=Point(x=NAN)), 'x', 'is nan'),
    (PointStamped(), 'x', 'no frame_id'),
    (pose(PoseStamped, parts=(0.0, 0.0, 0.0, 0.0)), 'yaw', 'not a rotation'),
    (pose(variances=(-1, 0, 0, 0, 0, 0)), 'x', 'is unknown'),
    (pose(Odometry, frame='odom'), 'x', 'robots do not share the frame odom'),
    (pose(frame='robot_1/base_link'), 'yaw', 'robots do not share'),
    (pose(frame='world'), 'x', 'or set `frame`'),
    (imu(frame='imu_link'), 'yaw', 'mounting of the IMU is unknown'),
]
