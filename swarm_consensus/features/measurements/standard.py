"""Where the standard message types have their values and variances. Needs no ROS."""

from __future__ import annotations

from collections.abc import Sequence

from swarm_consensus.core.decide.values.estimates import LATITUDE, LONGITUDE
from swarm_consensus.core.settings.problems import listed
from swarm_consensus.inference.fields.paths import FieldStep
from swarm_consensus.inference.fields.validity import BATTERY_FIELDS, WrongFieldError, kind_of

# The axis of each number that a quaternion gives. A number with another name is its yaw.
ROTATION_AXES = {'roll': 0, 'pitch': 1, 'yaw': 2, 'heading': 2}
AXES = {'x': 0, 'y': 1, 'z': 2}
# The diagonal of NavSatFix.position_covariance is east, north, up.
_FIX_VARIANCES = {LONGITUDE: 0, LATITUDE: 4, 'altitude': 8}
# The types with one value, whose number may have any name.
_ONLY_FIELDS = {
    'Range': 'range',
    'Temperature': 'temperature',
    'RelativeHumidity': 'relative_humidity',
    'FluidPressure': 'fluid_pressure',
    'Illuminance': 'illuminance',
    'Float32': 'data',
    'Float64': 'data',
}


def _pose_fields(pose: str) -> dict[str, str]:
    position = {axis: f'{pose}.position.{axis}' for axis in AXES}
    return position | dict.fromkeys(ROTATION_AXES, f'{pose}.orientation')


# The field of each number's name.
_NAMED_FIELDS = {
    'NavSatFix': {name: name for name in _FIX_VARIANCES},
    'BatteryState': {name: name for name in BATTERY_FIELDS},
    'Imu': dict.fromkeys(ROTATION_AXES, 'orientation'),
    'PointStamped': {axis: f'point.{axis}' for axis in AXES},
    'PoseStamped': _pose_fields('pose'),
    'PoseWithCovarianceStamped': _pose_fields('pose.pose'),
    'Odometry': _pose_fields('pose.pose'),
}


def standard_fields(kind: str, numbers: Sequence[str]) -> list[str]:
    """Return the field of each number in a type; raise WrongFieldError if that is not known."""
    if kind in _ONLY_FIELDS:
        if len(numbers) > 1:
            raise WrongFieldError(f'{kind} has one number: the subject has {listed(numbers)}')
        return [_ONLY_FIELDS[kind]]
    if kind not in _NAMED_FIELDS:
        raise WrongFieldError(f'{kind} is not a standard sensor: name its `fields`')
    known = _NAMED_FIELDS[kind]
    if unknown := [name for name in numbers if name not in known]:
        raise WrongFieldError(
            f'{kind} has no number "{unknown[0]}": call it one of {listed(known)}, or name `fields`'
        )
    return [known[name] for name in numbers]


def standard_variance(steps: Sequence[FieldStep], axis: int | None) -> float:
    """
    Return the variance that a message gives for a field; 0 if it is unknown. A fix's is in m².

    :param axis: that of a coordinate or an angle; None for other numbers.
    """
    owner, name, _ = steps[-1]
    kind = kind_of(owner)
    if kind == 'NavSatFix' and name in _FIX_VARIANCES:
        is_known = owner.position_covariance_type != owner.COVARIANCE_TYPE_UNKNOWN
        return float(owner.position_covariance[_FIX_VARIANCES[name]]) if is_known else 0.0
    if _ONLY_FIELDS.get(kind) == name:
        return float(getattr(owner, 'variance', 0.0))
    if axis is None:
        return 0.0
    for index, (owner, name, _) in enumerate(steps):
        kind = kind_of(owner)
        if kind == 'Imu':
            return float(getattr(owner, f'{name}_covariance')[4 * axis])
        if kind in ('PoseWithCovariance', 'TwistWithCovariance'):
            is_rotation = steps[index + 1].name in ('orientation', 'angular')
            return float(owner.covariance[7 * (axis + 3 * is_rotation)])
    return 0.0
