"""
Reads a measurement from the fields of a message of any type. Needs no ROS.

ROS messages mark missing data with special values. None of them may count as a measurement, and an
unknown error may not count as no error.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
import math
from numbers import Real
import re
from typing import Any, TypeVar

from swarm_consensus.core.base.geometry.rigid import quaternion_yaw
from swarm_consensus.core.base.graph.topic_names import validate_topic
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.estimates import (
    Quantity,
    measurement_problem,
    measurement_row,
)
from swarm_consensus.core.settings.problems import did_you_mean, listed
from swarm_consensus.features.measurements.settings import MeasurementSettings

T = TypeVar('T')

_STEP = re.compile(r'([A-Za-z][A-Za-z0-9_]*)(?:\[([0-9]{1,9})\])?')
# The fields of sensor_msgs/Range and LaserScan, with those that limit their valid readings.
_LIMITS = {'range': ('min_range', 'max_range'), 'ranges': ('range_min', 'range_max')}


class FieldError(ValueError):
    """A message gives no measurement. The text is a short cause, a colon and the details."""


@value
class FieldPath:
    """A field such as `pose.covariance[7]`; each step is a name and an optional index."""

    text: str
    steps: tuple[tuple[str, int | None], ...]

    def find(self, message: Any) -> Any:
        """
        Return the content of the field.

        :raises FieldError: the message has no such field, or marks it as invalid.
        """
        found = message
        for name, index in self.steps:
            parent = found
            names = _field_names(parent)
            if name not in names:
                hint = did_you_mean(name, names) or f'; it has {listed(names) or "no fields"}'
                raise FieldError(f'no field {self.text}: {_kind(parent)} has no "{name}"{hint}')
            found = getattr(parent, name)
            if index is not None:
                found = self._element(found, name, index)
            self._check_validity(parent, name, found)
        return found

    def number(self, message: Any) -> float:
        """Return the field as a number; raise FieldError if it is none."""
        found = self.find(message)
        if isinstance(found, Real) and not isinstance(found, bool):
            return float(found)
        if names := _field_names(found):
            advice = f'name one of its fields {listed(names)}'
        elif _is_array(found):
            advice = f'name an element, such as {self.text}[0]'
        else:
            advice = 'name a field with an integer or a float'
        raise FieldError(f'{self.text} is not a number: its type is {_kind(found)}; {advice}')

    def _element(self, array: Any, name: str, index: int) -> Any:
        if not _is_array(array):
            raise FieldError(f'no field {self.text}: {name} is not an array')
        if index >= len(array):
            raise FieldError(f'no field {self.text}: the length of {name} is {len(array)}')
        return array[index]

    def _check_validity(self, parent: Any, name: str, found: Any) -> None:
        # sensor_msgs/Imu marks a quantity that the sensor lacks in this way.
        covariance: Any = getattr(parent, f'{name}_covariance', [])
        if _is_array(covariance) and len(covariance) and covariance[0] == -1:
            raise FieldError(f'the sensor does not give {name}: {name}_covariance[0] is -1')
        if name in _LIMITS and isinstance(found, Real):
            low, high = (getattr(parent, limit, 0.0) for limit in _LIMITS[name])
            if low < high and not low <= float(found) <= high:
                raise FieldError(
                    f'{self.text} is out of range: it is {found:g}, and the sensor measures from '
                    f'{low:g} to {high:g}'
                )


@value
class NumberSource:
    """
    The fields of one number.

    :param deviation: the configured standard deviation; None if there is none.
    :param error_field: the field with its deviation or variance; None if there is none.
    """

    quantity: Quantity
    field: FieldPath
    deviation: float | None
    error_field: FieldPath | None
    is_variance: bool

    def read_value(self, message: Any) -> float:
        """Return the number, or the heading of a quaternion; raise FieldError."""
        found = self.field.find(message)
        if _field_names(found) != ['x', 'y', 'z', 'w']:
            return self.field.number(message)
        if not self.quantity.is_angle:
            raise FieldError(
                f'{self.field.text} gives a heading: add {self.quantity.name} to the `angles` of '
                'the subject'
            )
        parts = found.x, found.y, found.z, found.w
        if not any(parts) or not all(map(math.isfinite, parts)):
            raise FieldError(f'{self.field.text} is not a rotation: it is {parts}')
        return quaternion_yaw(*parts)

    def read_deviation(self, message: Any) -> float:
        """Return the standard deviation; raise FieldError if it is unknown."""
        if self.error_field is None:
            assert self.deviation is not None
            return self.deviation
        given = self.error_field.number(message)
        if given > 0.0:
            return math.sqrt(given) if self.is_variance else given
        if given == 0.0 and self.deviation is not None:
            return self.deviation
        advice = '; set `deviation` for such messages' if given == 0.0 else ''
        raise FieldError(
            f'the error of {self.quantity.name} is unknown: {self.error_field.text} is '
            f'{given:g}{advice}'
        )


@value
class MeasurementReader:
    """Reads the numbers of one subject."""

    sources: tuple[NumberSource, ...]

    def read(self, message: Any) -> tuple[list[float], list[float]]:
        """
        Return the values and their standard deviations.

        :raises FieldError: the message gives no valid measurement.
        """
        values = [source.read_value(message) for source in self.sources]
        deviations = [source.read_deviation(message) for source in self.sources]
        quantities = [source.quantity for source in self.sources]
        if problem := measurement_problem(quantities, measurement_row(values, deviations)):
            raise FieldError(problem)
        return values, deviations


def measurement_reader(values: Mapping[str, Any]) -> MeasurementReader:
    """
    Return the reader for the parameters of measurement_node.

    :raises ValueError: they are invalid; the message begins with the parameter.
    """
    settings = MeasurementSettings.from_values(values)
    names = settings.numbers
    validate_topic('topic', settings.topic)
    if not settings.topic:
        raise ValueError("topic is empty; name the sensor's topic")
    if not names:
        raise ValueError('numbers is empty; it must be those of the subject')
    if len(settings.fields) != len(names):
        raise ValueError(
            f'fields must name one field for each of [{", ".join(names)}], but has '
            f'{len(settings.fields)}'
        )
    if settings.deviation_fields and settings.variance_fields:
        raise ValueError('variance_fields and deviation_fields are both set; leave one out')
    error_key = 'variance_fields' if settings.variance_fields else 'deviation_fields'
    error_texts = settings.variance_fields or settings.deviation_fields
    if not settings.deviation and not error_texts:
        raise ValueError(
            "deviation is missing; give the standard deviation of the sensor's error, or name "
            '`deviation_fields` or `variance_fields`'
        )
    deviations = _for_each('deviation', settings.deviation, len(names))
    error_fields = _for_each(error_key, [_path(error_key, x) for x in error_texts], len(names))
    return MeasurementReader(
        tuple(
            NumberSource(
                Quantity(name, tolerance=math.inf, is_angle=name in settings.angles),
                field=_path('fields', settings.fields[index]),
                deviation=deviations[index],
                error_field=error_fields[index],
                is_variance=bool(settings.variance_fields),
            )
            for index, name in enumerate(names)
        )
    )


def _for_each(key: str, given: Sequence[T], count: int) -> list[T | None]:
    if len(given) not in (0, 1, count):
        raise ValueError(
            f'{key} has {len(given)} items for {count} numbers; give one for all, or one for each'
        )
    return [given[index % len(given)] if given else None for index in range(count)]


def _path(key: str, text: str) -> FieldPath:
    steps = []
    for part in text.split('.'):
        step = _STEP.fullmatch(part)
        if step is None:
            raise ValueError(f'{key} has "{text}"; write a field as `pose.position.x` or `data[0]`')
        steps.append((step[1], None if step[2] is None else int(step[2])))
    return FieldPath(text, tuple(steps))


def _field_names(found: Any) -> list[str]:
    is_message = hasattr(found, 'get_fields_and_field_types')
    return list(found.get_fields_and_field_types()) if is_message else []


def _is_array(found: Any) -> bool:
    return hasattr(found, '__len__') and not isinstance(found, (str, bytes))


def _kind(found: Any) -> str:
    return 'array' if _is_array(found) else type(found).__name__
