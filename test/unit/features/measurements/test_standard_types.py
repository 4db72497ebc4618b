"""For a standard type the topic is enough, and no invalid message becomes a measurement."""

import math

from geometry_msgs.msg import Point, PointStamped, PoseStamped, TwistWithCovarianceStamped
from nav_msgs.msg import Odometry
import numpy as np
import pytest
from sensor_msgs.msg import FluidPressure, Illuminance, RelativeHumidity, Temperature
from std_msgs.msg import Bool, Header, Int32, String
from swarm_testing.sensor_messages import (
    INVALID,
    MAP,
    NAN,
    about_z,
    battery,
    fix,
    imu,
    pose,
    ranger,
)

from swarm_consensus.core.base.geometry.uncertainty import MOVING_DEVIATIONS
from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.measurements.node.latched import MessageRhythm
from swarm_consensus.features.measurements.readers import topic_reader
from swarm_consensus.features.measurements.standard import ROTATION_AXES, standard_fields
from swarm_consensus.inference.fields.validity import (
    FieldError,
    NothingToMeasureError,
    WrongFieldError,
)

DEGREE_M = 111_320
UPSIDE_DOWN = (1.0, 0.0, 0.0, 0.0)


def reader(numbers, **keys):
    angles = [name for name in numbers.split() if name in ROTATION_AXES]
    return topic_reader({'topic': 'sensor', 'numbers': numbers.split(), 'angles': angles, **keys})


@pytest.mark.parametrize(
    ('message', 'numbers', 'values', 'deviations'),
    [
        (fix(), 'latitude longitude altitude', [60, 11.5, 5], [3 / DEGREE_M, 4 / DEGREE_M, 5]),
        (fix(status=2, altitude=NAN), 'longitude', [11.5], [4 / DEGREE_M]),
        (imu(), 'roll pitch heading', [0, 0, 1], [0.1, 0.2, 0.3]),
        (imu((math.sin(0.1), 0.0, 0.0, math.cos(0.1))), 'roll', [0.2], [0.1]),
        (imu((0.0, 2 * math.sin(0.1), 0.0, 2 * math.cos(0.1))), 'pitch', [0.2], [0.2]),
        (ranger(1.5), 'height', [1.5], [0.5]),
        (Temperature(temperature=-5.0, variance=4.0), 'air', [-5], [2]),
        (RelativeHumidity(relative_humidity=1.0, variance=0.01), 'air', [1], [0.1]),
        (FluidPressure(fluid_pressure=1e5, variance=100.0), 'air', [1e5], [10]),
        (Illuminance(illuminance=0.0, variance=1.0), 'light', [0], [1]),
        (pose(), 'x y yaw', [2, 0, 0.5], [0.2, 1, 0.1]),
        (pose(Odometry), 'x yaw', [2, 0.5], [0.2, 0.1]),
    ],
)
def test_valid_message_gives_its_values_and_errors(message, numbers, values, deviations):
    read = reader(numbers).read(message)
    assert read == (pytest.approx(values, abs=1e-9), pytest.approx(deviations, rel=1e-5))


@pytest.mark.parametrize(
    ('message', 'numbers', 'values'),
    [
        (battery(), 'voltage percentage', [12, 0.5]),
        (PointStamped(header=MAP, point=Point(x=1.0, z=3.0)), 'x z', [1, 3]),
        (pose(PoseStamped), 'x yaw', [2, 0.5]),
        (Temperature(temperature=20.0), 'air', [20]),
        (fix(kind=0), 'altitude', [5]),
    ],
)
def test_message_without_a_variance_needs_a_deviation(message, numbers, values):
    with pytest.raises(FieldError, match='is unknown.*set `deviation`'):
        reader(numbers).read(message)
    read = reader(numbers, deviation=[0.25]).read(message)
    assert read == (pytest.approx(values), [0.25] * len(values))


def test_larger_of_the_stated_and_the_given_error_counts():
    assert [reader('d', deviation=[x]).read(ranger(1.0))[1] for x in (0.1, 2.0)] == [[0.5], [2.0]]
    _, deviations = reader('latitude longitude', deviation=[3.5]).read(fix())
    assert deviations == pytest.approx([3.5 / DEGREE_M, 7 / DEGREE_M], rel=1e-5)


def test_covariance_of_a_fix_is_never_taken_for_degrees():
    keys = {'fields': ['latitude', 'longitude'], 'variance_fields': ['position_covariance[0]']}
    _, deviations = reader('lat lon', **keys).read(fix())
    assert deviations == pytest.approx([3 / DEGREE_M, 4 / DEGREE_M], rel=1e-5)


@pytest.mark.parametrize(('message', 'numbers', 'cause'), INVALID)
@pytest.mark.parametrize('names_fields', [False, True])
def test_invalid_message_gives_no_measurement(message, numbers, cause, names_fields):
    fields = standard_fields(type(message).__name__, [numbers]) if names_fields else []
    with pytest.raises((FieldError, PerceptionError), match=cause) as error:
        reader(numbers, fields=fields, deviation=[0.5]).read(message)
    is_normal = cause in ('nothing is in range', 'too close')
    assert isinstance(error.value, NothingToMeasureError) == is_normal


def test_twist_without_angular_rates_has_only_linear_ones():
    twist = TwistWithCovarianceStamped()
    twist.twist.covariance[[0, 21]] = 0.25, -1.0
    assert reader('v', fields=['twist.twist.linear.x']).read(twist) == ([0.0], [0.5])
    with pytest.raises(FieldError, match='does not give the angular twist'):
        reader('w', fields=['twist.twist.angular.z'], deviation=[1.0]).read(twist)


@pytest.mark.parametrize(
    ('message', 'numbers', 'cause'),
    [
        (fix(), 'lat lon', 'call it one of'),
        (ranger(1.0), 'x y', 'has one number'),
        (Int32(), 'count', 'name its `fields`'),
    ],
)
def test_numbers_that_a_type_lacks_are_a_mistake(message, numbers, cause):
    with pytest.raises(WrongFieldError, match=cause):
        reader(numbers).read(message)


def test_pose_and_covariance_follow_a_fixed_transform():
    poses = reader('x y yaw')
    poses.frame.transforms.add('map', 'camera', 0, (1.0, 1.0, 0.0), about_z(math.pi / 2), True)
    values, deviations = poses.read(pose(frame='camera'))
    assert values == pytest.approx([1, 3, 0.5 + math.pi / 2])
    assert deviations == pytest.approx([1, 0.2, 0.1])
    # Rounding must not turn an unknown variance into a tiny one.
    with pytest.raises(FieldError, match='the error of x is unknown'):
        poses.read(pose(frame='camera', variances=(0.04, 0, 0, 0, 0, 0.01)))


def test_point_of_a_moving_robot_gains_the_error_of_its_localisation():
    points = reader('x z', deviation=[0.1])
    transforms = points.frame.transforms
    for second, x in ((1, 100.0), (3, 102.0)):
        transforms.add('map', 'odom', second * SECOND, (0.0, 0.0, 0.0), about_z(0.0))
        transforms.add('odom', 'base_link', second * SECOND, (x, 0.0, 0.0), about_z(0.0))
    for frame, x in (('base_link', 11.0), ('odom', 112.0)):
        seen = PointStamped(header=Header(frame_id=frame), point=Point(x=x))
        seen.header.stamp.sec = 2
        values, deviations = points.read(seen, 3 * SECOND)
        position_m, heading = MOVING_DEVIATIONS
        assert values == pytest.approx([112, 0])
        assert deviations == pytest.approx([math.hypot(0.1, position_m, 10 * heading), 0.1])


def test_pose_of_amcl_counts_once_it_has_had_one():
    frame = reader('x').frame
    for topic, deviation, counted in (('pose', 1, 1), ('amcl_pose', 2, 2), ('pose', 3, 2)):
        frame.take_pose(topic, np.eye(6).ravel() * deviation**2)
        assert frame._pose_deviations == (counted, counted)


@pytest.mark.parametrize(
    ('frame', 'mounting', 'parts', 'yaw'),
    [
        ('imu_link', about_z(0.25), about_z(1.25), 1.0),
        ('imu_link', UPSIDE_DOWN, (math.cos(0.5), math.sin(0.5), 0.0, 0.0), 1.0),
        # North is a quarter turn from east, and a bearing grows clockwise.
        ('imu_link_ned', UPSIDE_DOWN, about_z(0.5), math.pi / 2 - 0.5),
    ],
)
def test_imu_gives_the_orientation_of_the_robot(frame, mounting, parts, yaw):
    angles = reader('roll pitch yaw')
    angles.frame.transforms.add('base_link', frame, 0, (0.1, 0.0, 0.0), mounting, True)
    values, deviations = angles.read(imu(parts, frame=frame))
    assert values == pytest.approx([0, 0, yaw], abs=1e-9)
    assert deviations[2] == pytest.approx(0.3)


def test_rates_of_an_imu_follow_its_mounting():
    rates = reader('turn', fields=['angular_velocity.z'], deviation=[0.1])
    rates.frame.transforms.add('base_link', 'imu_link', 0, (0.0, 0.0, 0.0), UPSIDE_DOWN, True)
    message = imu(frame='imu_link')
    message.angular_velocity.z = 2.0
    assert rates.read(message) == ([-2.0], [0.1])


def probabilities(message, labels, **keys):
    values = {'topic': 'sensor', 'labels': labels.split(), 'accuracy': 0.8, **keys}
    return np.exp(topic_reader(values).read(message))


def test_bool_and_string_give_a_belief_with_the_stated_accuracy():
    assert probabilities(Bool(data=True), 'clear hit') == pytest.approx([0.2, 0.8])
    assert probabilities(Bool(data=True), 'yes no') == pytest.approx([0.8, 0.2])
    assert probabilities(String(data='c'), 'a b c') == pytest.approx([0.1, 0.1, 0.8])
    assert probabilities(battery(), 'a b', fields=['present']) == pytest.approx([0.2, 0.8])
    for message, cause in (
        (Bool(), 'needs two labels'),
        (String(data='C'), 'is no label'),
        (String(), 'is empty'),
        (Int32(), 'no bool or string'),
    ):
        with pytest.raises(FieldError, match=cause):
            probabilities(message, 'a b c')


@pytest.mark.parametrize(
    ('intervals_s', 'is_steady'),
    [
        ([0.1] * 7, True),
        ([1, 1, 5, 1, 0.1, 1, 1], True),
        ([1] * 6, False),
        ([1, 9, 2, 60, 4, 0.2, 30], False),
    ],
)
def test_latched_topic_at_a_steady_rate_is_a_stream(intervals_s, is_steady):
    rhythm = MessageRhythm()
    for time_s in np.cumsum([0, *intervals_s]):
        rhythm.add(time_s)
    assert rhythm.is_steady == is_steady
