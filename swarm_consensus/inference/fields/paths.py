"""Finds a field, such as `pose.covariance[7]`, in a message of any type. Needs no ROS."""

from __future__ import annotations

from numbers import Real
import re
from typing import Any, NamedTuple

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.settings.problems import did_you_mean, listed
from swarm_consensus.inference.fields.validity import (
    FieldError,
    WrongFieldError,
    kind_of,
    require_reading,
    require_twist,
)

_STEP = re.compile(r'([A-Za-z][A-Za-z0-9_]*)(?:\[([0-9]{1,9})\])?')


class FieldStep(NamedTuple):
    """One step of a path: a message, the name of one of its fields, and its content or element."""

    owner: Any
    name: str
    content: Any


@value
class FieldPath:
    """A field; each step is a name and an optional index."""

    text: str
    steps: tuple[tuple[str, int | None], ...]

    def walk(self, message: Any) -> list[FieldStep]:
        """
        Return the steps to the field.

        :raises FieldError: the message has no such field, or marks it as invalid.
        """
        steps = []
        found = message
        for name, index in self.steps:
            owner = found
            names = field_names(owner)
            if name not in names:
                hint = did_you_mean(name, names) or f'; it has {listed(names) or "no fields"}'
                raise WrongFieldError(f'no field {self.text}: {_kind(owner)} has no "{name}"{hint}')
            found = getattr(owner, name)
            if index is not None:
                found = self._element(found, name, index)
            steps.append(FieldStep(owner, name, found))
        for step in steps:
            require_reading(*step)
        if len(steps) > 2 and kind_of(steps[-3].owner) == 'TwistWithCovariance':
            require_twist(steps[-3].owner.covariance, steps[-2].name)
        return steps

    def number(self, message: Any) -> float:
        """Return the field as a number; raise FieldError if it is none."""
        return self.as_number(self.walk(message)[-1].content)

    def as_number(self, found: Any) -> float:
        """Return the content of the field as a number; raise WrongFieldError if it is none."""
        if isinstance(found, Real) and not isinstance(found, bool):
            return float(found)
        if names := field_names(found):
            advice = f'name one of its fields {listed(names)}'
        elif _is_array(found):
            advice = f'name an element, such as {self.text}[0]'
        else:
            advice = 'name a field with an integer or a float'
        raise WrongFieldError(f'{self.text} is not a number: its type is {_kind(found)}; {advice}')

    def _element(self, array: Any, name: str, index: int) -> Any:
        if not _is_array(array):
            raise WrongFieldError(f'no field {self.text}: {name} is not an array')
        if index >= len(array):
            raise FieldError(f'no field {self.text}: the length of {name} is {len(array)}')
        return array[index]


def field_path(text: str, key: str = 'fields') -> FieldPath:
    """Parse a path; raise ValueError, whose message begins with the key."""
    steps = []
    for part in text.split('.'):
        step = _STEP.fullmatch(part)
        if step is None:
            raise ValueError(f'{key} has "{text}"; write a field as `pose.position.x` or `data[0]`')
        steps.append((step[1], None if step[2] is None else int(step[2])))
    return FieldPath(text, tuple(steps))


def field_names(found: Any) -> list[str]:
    """Return the names of a message's fields; none if it is no message."""
    is_message = hasattr(found, 'get_fields_and_field_types')
    return list(found.get_fields_and_field_types()) if is_message else []


def stamp_ns_of(message: Any) -> int:
    """Return the stamp in a message's header; 0 if it has none."""
    stamp: Any = getattr(getattr(message, 'header', None), 'stamp', None)
    stamp_ns = stamp.sec * SECOND + stamp.nanosec if kind_of(stamp) == 'Time' else 0
    # With more than a second in `nanosec`, the time may not fit a stamp.
    return int(stamp_ns) if 0 < stamp_ns < 2**31 * SECOND else 0


def _is_array(found: Any) -> bool:
    return hasattr(found, '__len__') and not isinstance(found, (str, bytes))


def _kind(found: Any) -> str:
    return 'array' if _is_array(found) else kind_of(found)
