"""Fields of messages become measurements, and missing data never does."""

from __future__ import annotations

import math

from geometry_msgs.msg import PoseWithCovarianceStamped, Quaternion
import pytest
from sensor_msgs.msg import Imu, LaserScan, Range, Temperature
from std_msgs.msg import Bool, Float32MultiArray, Int32, String

from swarm_consensus.features.measurements.readers import topic_reader
from swarm_consensus.inference.fields.validity import FieldError


def read(message, field, **values):
    given = {'topic': 'sensor', 'numbers': ['x'], 'fields': [field], 'deviation': [0.5]}
    return topic_reader(given | values).read(message)


def test_nested_fields_with_their_variances():
    pose = PoseWithCovarianceStamped()
    pose.header.frame_id = 'map'
    pose.pose.pose.position.x = 3.0
    pose.pose.pose.orientation = Quaternion(z=math.sin(-1.0), w=math.cos(-1.0))
    pose.pose.covariance[0] = 0.04
    values, deviations = read(
        pose,
        '',
        numbers=['x', 'yaw'],
        angles=['yaw'],
        fields=['pose.pose.position.x', 'pose.pose.orientation'],
        variance_fields=['pose.covariance[0]', 'pose.covariance[35]'],
    )
    assert values == pytest.approx([3.0, -2.0])
    # The second variance is 0, which means unknown.
    assert deviations == [0.2, 0.5]


def test_integers_elements_and_deviation_fields():
    assert read(Int32(data=-4), 'data') == ([-4.0], [0.5])
    pair = Float32MultiArray(data=[0.25, 7.0])
    assert read(pair, 'data[1]', deviation_fields=['data[0]']) == ([7.0], [0.25])


def imu_without_orientation():
    imu = Imu()
    imu.orientation_covariance[0] = -1.0
    return imu


VARIANCE = {'variance_fields': ['variance']}
ANGLE = {'angles': ['x']}


@pytest.mark.parametrize(
    ('message', 'field', 'values', 'cause'),
    [
        (Temperature(), 'temperature', VARIANCE | {'deviation': []}, 'unknown: variance is 0'),
        (Temperature(variance=-1.0), 'temperature', VARIANCE, 'unknown: variance is -1'),
        (Temperature(variance=math.nan), 'temperature', VARIANCE, 'unknown: variance is nan'),
        (Temperature(temperature=math.inf), 'temperature', {}, 'x is inf'),
        (Temperature(), 'temprature', {}, 'did you mean "temperature"'),
        (Temperature(), 'temperature[0]', {}, 'temperature is not an array'),
        (Temperature(), 'temperature.x', {}, 'it has no fields'),
        (Float32MultiArray(data=[1.0]), 'data[1]', {}, 'the length of data is 1'),
        (Float32MultiArray(), 'data', {}, 'such as data[0]'),
        (String(data='1'), 'data', {}, 'its type is str'),
        (Bool(), 'data', {}, 'its type is bool'),
        (Imu(), 'angular_velocity', {}, 'name one of its fields'),
        (Imu(orientation=Quaternion(z=1.0)), 'orientation', {}, 'add x to the `angles`'),
        (Imu(orientation=Quaternion(w=0.0)), 'orientation', ANGLE, 'is not a rotation'),
        (imu_without_orientation(), 'orientation', ANGLE, 'does not give orientation'),
        (Range(range=5.0, max_range=4.0), 'range', {}, 'nothing is in range'),
        (LaserScan(ranges=[0.0], range_min=0.1, range_max=9.0), 'ranges[0]', {}, 'has no reading'),
    ],
)
def test_message_without_a_measurement_gives_the_cause(message, field, values, cause):
    with pytest.raises(FieldError) as error:
        read(message, field, **values)
    assert cause in str(error.value)
