"""
The marks by which the standard messages, and their usual drivers, say that a field has no reading.

The rules go by the name of the type, so they need no ROS, and hold inside other messages too.
"""

from __future__ import annotations

from collections.abc import Callable
import math
from typing import Any

_ABSOLUTE_ZERO_C = -273.15
# The reading of the usual library for a DS18B20 that is not connected.
_DISCONNECTED_C = -127.0
# The first variance of each part of a twist, in its covariance of 6 x 6.
_TWIST_VARIANCES = {'linear': 0, 'angular': 21}


class FieldError(ValueError):
    """A message gives no reading. The text is a short cause, a colon and the details."""


class WrongFieldError(FieldError):
    """The settings do not fit the type of a message, so no later message can give a reading."""


class NothingToMeasureError(FieldError):
    """A sound sensor has no reading, as a ranger with nothing in its range."""


def kind_of(message: Any) -> str:
    """Return the name of a message's type, without its package."""
    return type(message).__name__


def require_reading(owner: Any, name: str, content: Any) -> None:
    """Raise FieldError if a message marks its field `name`, or that element of it, as invalid."""
    # sensor_msgs/Imu marks a quantity that the sensor lacks in this way, and others copy it.
    covariance: Any = getattr(owner, f'{name}_covariance', ())
    if hasattr(covariance, '__len__') and len(covariance) and covariance[0] == -1:
        raise FieldError(f'the sensor does not give {name}: {name}_covariance[0] is -1')
    if rule := _RULES.get((kind_of(owner), name)):
        rule(owner, name, content)


def require_twist(covariance: Any, part: str) -> None:
    """Raise FieldError if the covariance of a twist marks its linear or angular part as missing."""
    index = _TWIST_VARIANCES[part]
    if covariance[index] == -1:
        raise FieldError(f'the sensor does not give the {part} twist: covariance[{index}] is -1')


def _fix(fix: Any, _name: str, _content: Any) -> None:
    if fix.status.status < 0:
        raise FieldError(f'the receiver has no fix: status.status is {fix.status.status}')
    if fix.latitude == fix.longitude == 0.0:
        raise FieldError('the receiver has no fix: latitude and longitude are 0')
    if not (abs(fix.latitude) <= 90.0 and abs(fix.longitude) <= 180.0):
        raise FieldError(f'the fix is invalid: it is {fix.latitude:g}, {fix.longitude:g}')


def _range(message: Any, name: str, content: Any) -> None:
    _distance(name, content, message.min_range, message.max_range)


def _scan(message: Any, name: str, content: Any) -> None:
    if isinstance(content, float):
        _distance(name, content, message.range_min, message.range_max)


def _distance(name: str, distance_m: float, least_m: float, most_m: float) -> None:
    """Apply REP 117. Many drivers send a limit in place of infinity, and 0 after a failure."""
    if math.isnan(distance_m) or distance_m == 0.0:
        raise FieldError(f'the ranger has no reading: {name} is {distance_m:g}')
    if distance_m >= (most_m or math.inf):
        raise NothingToMeasureError('nothing is in range')
    if distance_m <= least_m or least_m == most_m != 0.0:
        raise NothingToMeasureError('something is too close to measure')


def _orientation(imu: Any, _name: str, rotation: Any) -> None:
    is_identity = (rotation.x, rotation.y, rotation.z, rotation.w) == (0.0, 0.0, 0.0, 1.0)
    if is_identity and not any(imu.orientation_covariance):
        raise FieldError('the sensor does not give orientation: it has the default value')


def _temperature(_message: Any, name: str, content: Any) -> None:
    if content < _ABSOLUTE_ZERO_C or content == _DISCONNECTED_C:
        raise FieldError(f'the thermometer has no reading: {name} is {content:g}')


def _share(_message: Any, name: str, content: Any) -> None:
    if not 0.0 <= content <= 1.0:
        raise FieldError(f'{name} is not from 0 to 1: it is {content:g}')


def _positive(_message: Any, name: str, content: Any) -> None:
    if not content > 0.0:
        raise FieldError(f'{name} is not above 0: it is {content:g}')


def _not_negative(_message: Any, name: str, content: Any) -> None:
    if not content >= 0.0:
        raise FieldError(f'{name} is not 0 or more: it is {content:g}')


def _battery(battery: Any, name: str, content: Any) -> None:
    if not battery.present:
        raise FieldError('there is no battery: `present` is false')
    if math.isnan(content):
        raise FieldError(f'the battery does not give {name}: it is NaN')
    if name == 'percentage':
        _share(battery, name, content)
    elif name == 'voltage':
        _positive(battery, name, content)


BATTERY_FIELDS = ('voltage', 'percentage', 'current', 'charge', 'capacity', 'temperature')
_RULES: dict[tuple[str, str], Callable[[Any, str, Any], None]] = {
    **{('NavSatFix', name): _fix for name in ('latitude', 'longitude', 'altitude')},
    **{('BatteryState', name): _battery for name in BATTERY_FIELDS},
    ('Range', 'range'): _range,
    ('LaserScan', 'ranges'): _scan,
    ('Imu', 'orientation'): _orientation,
    ('Temperature', 'temperature'): _temperature,
    ('RelativeHumidity', 'relative_humidity'): _share,
    ('FluidPressure', 'fluid_pressure'): _positive,
    ('Illuminance', 'illuminance'): _not_negative,
}
