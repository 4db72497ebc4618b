"""
Reads a measurement from a message. Needs no ROS.

ROS messages mark missing data with special values. None of them may count as a measurement, and an
unknown error may not count as no error.
"""

from __future__ import annotations

from collections.abc import Sequence
import math
from typing import Any, TypeVar

from swarm_consensus.core.base.geometry.rigid import matrix_yaw
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.estimates import (
    GEODETIC,
    LATITUDE,
    Quantity,
    measurement_problem,
    measurement_row,
    metres_per_degree,
)
from swarm_consensus.features.measurements.frames import (
    AddedDeviations,
    SharedFrame,
    geometry_of,
    rotation_of,
)
from swarm_consensus.features.measurements.settings import MeasurementSettings
from swarm_consensus.features.measurements.standard import (
    AXES,
    ROTATION_AXES,
    standard_fields,
    standard_variance,
)
from swarm_consensus.inference.fields.paths import FieldPath, FieldStep, field_names, field_path
from swarm_consensus.inference.fields.validity import FieldError, WrongFieldError, kind_of

T = TypeVar('T')

_VECTORS = ('Point', 'Point32', 'Vector3', 'Quaternion')


@value
class _Source:
    """
    The settings of one number.

    :param deviation: 0 if none is set.
    :param error_field: the field with its deviation or variance; None for the standard one.
    """

    quantity: Quantity
    deviation: float
    error_field: FieldPath | None
    is_variance: bool

    def read_value(self, path: FieldPath, last: FieldStep) -> float:
        """Return the number, or an angle of a quaternion; raise FieldError."""
        if not _is_quaternion(last.content):
            # A transform has replaced the coordinates since the path was followed.
            is_coordinate = kind_of(last.owner) in _VECTORS
            return path.as_number(getattr(last.owner, last.name) if is_coordinate else last.content)
        name = self.quantity.name
        if not self.quantity.is_angle:
            raise WrongFieldError(
                f'{path.text} gives an angle: add {name} to the `angles` of the subject'
            )
        rotation = rotation_of(last.content)
        if rotation is None:
            raise FieldError(f'{path.text} is not a rotation: it is zero, or not finite')
        if name == 'roll':
            return math.atan2(rotation[2, 1], rotation[2, 2])
        if name == 'pitch':
            return math.atan2(-rotation[2, 0], math.hypot(rotation[2, 1], rotation[2, 2]))
        return matrix_yaw(rotation)

    def axis(self, last: FieldStep) -> int | None:
        """Return the axis of a coordinate or an angle; None for other numbers."""
        if _is_quaternion(last.content):
            return ROTATION_AXES.get(self.quantity.name, ROTATION_AXES['yaw'])
        is_coordinate = kind_of(last.owner) in _VECTORS and not _is_quaternion(last.owner)
        return AXES[last.name] if is_coordinate else None

    def read_deviation(self, message: Any, steps: Sequence[FieldStep], latitude: float) -> float:
        """Return the standard deviation in the unit of the value; raise FieldError."""
        name = self.quantity.name
        owner, field, _ = steps[-1]
        # Whatever field is named, the covariance of a fix is in m², and not in the value's unit.
        is_fix = kind_of(owner) == 'NavSatFix' and field in GEODETIC
        if is_fix:
            latitude = owner.latitude
        unit = metres_per_degree(name, latitude) if name in GEODETIC else 1.0
        if self.error_field is None or is_fix:
            own = self._checked('its variance', standard_variance(steps, self.axis(steps[-1])))
            own_unit = metres_per_degree(field, latitude) if is_fix else unit
            return max(math.sqrt(own) / own_unit, self.deviation / unit)
        own = self._checked(self.error_field.text, self.error_field.number(message))
        return ((math.sqrt(own) if self.is_variance else own) or self.deviation) / unit

    def _checked(self, source: str, error: float) -> float:
        if error > 0.0 or (error == 0.0 and self.deviation):
            return error
        advice = "; set `deviation` to the sensor's standard deviation" if error == 0.0 else ''
        cause = f'the error of {self.quantity.name} is unknown'
        raise FieldError(f'{cause}: {source} is {error:g}{advice}')


class MeasurementReader:
    """
    Reads the numbers of one subject on one robot.

    :raises ValueError: the settings are invalid; the message begins with the parameter.
    :ivar frame: its owner feeds it with the robot's transforms.
    """

    def __init__(self, settings: MeasurementSettings) -> None:
        names = settings.numbers
        if len(settings.fields) not in (0, len(names)):
            raise ValueError(
                f'fields must name one field for each of [{", ".join(names)}], but has '
                f'{len(settings.fields)}'
            )
        if settings.accuracy:
            raise ValueError('accuracy is for labels; numbers have a `deviation`')
        if settings.deviation_fields and settings.variance_fields:
            raise ValueError('variance_fields and deviation_fields are both set; leave one out')
        error_key = 'variance_fields' if settings.variance_fields else 'deviation_fields'
        error_texts = settings.variance_fields or settings.deviation_fields
        error_paths = [field_path(text, error_key) for text in error_texts]
        self._sources = [
            _Source(
                Quantity(name, tolerance=math.inf, is_angle=name in settings.angles),
                deviation=deviation or 0.0,
                error_field=error_field,
                is_variance=bool(settings.variance_fields),
            )
            for name, deviation, error_field in zip(
                names,
                _for_each('deviation', settings.deviation, len(names)),
                _for_each(error_key, error_paths, len(names)),
                strict=True,
            )
        ]
        self._names = names
        self._paths = [field_path(text) for text in settings.fields]
        self.frame = SharedFrame(settings.frame, settings.robot)

    def read(self, message: Any, arrival_ns: int = 0) -> tuple[list[float], list[float]]:
        """
        Return the values and their standard deviations. The message is changed.

        :raises FieldError: the message gives no valid measurement.
        :raises PerceptionError: a transform is missing; the message is unchanged.
        """
        paths = self._paths or list(map(field_path, standard_fields(kind_of(message), self._names)))
        walks = [path.walk(message) for path in paths]
        added = self._transform(walks, arrival_ns)
        values = [
            source.read_value(path, steps[-1])
            for source, path, steps in zip(self._sources, paths, walks, strict=True)
        ]
        latitude = dict(zip(self._names, values, strict=True)).get(LATITUDE, 0.0)
        deviations = [
            math.hypot(source.read_deviation(message, steps, latitude), more)
            for source, steps, more in zip(self._sources, walks, added, strict=True)
        ]
        quantities = [source.quantity for source in self._sources]
        if problem := measurement_problem(quantities, measurement_row(values, deviations)):
            raise FieldError(problem)
        return values, deviations

    def _transform(self, walks: Sequence[Sequence[FieldStep]], arrival_ns: int) -> list[float]:
        """Bring the fields into the subject's frame; return the deviation that each gains."""
        geometries = list(map(geometry_of, walks))
        distinct = {id(each.part): each for each in geometries if each is not None}
        transforms = {key: self.frame.transform_of(x, arrival_ns) for key, x in distinct.items()}
        errors = {
            key: self.frame.apply(x, transforms[key], arrival_ns) for key, x in distinct.items()
        }
        added = []
        for source, steps, geometry in zip(self._sources, walks, geometries, strict=True):
            error = AddedDeviations() if geometry is None else errors[id(geometry.part)]
            is_vertical = source.axis(steps[-1]) == AXES['z']
            if _is_quaternion(steps[-1].content):
                added.append(error.heading if is_vertical else 0.0)
            else:
                added.append(0.0 if is_vertical else error.position_m)
        return added


def _is_quaternion(found: Any) -> bool:
    return field_names(found) == ['x', 'y', 'z', 'w']


def _for_each(key: str, given: Sequence[T], count: int) -> list[T | None]:
    if len(given) not in (0, 1, count):
        raise ValueError(
            f'{key} has {len(given)} items for {count} numbers; give one for all, or one for each'
        )
    return [given[index % len(given)] if given else None for index in range(count)]
