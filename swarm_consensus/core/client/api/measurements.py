"""Validates the arguments of the client's `measure`, and converts them to a message."""

from __future__ import annotations

from array import array
from collections.abc import Mapping
import math

from swarm_consensus.core.client.given import checked_text
from swarm_consensus.core.decide.values.estimates import (
    Quantity,
    measurement_problem,
    measurement_row,
)
from swarm_consensus.core.ros.convert import seconds_to_ns, stamp_from_ns
from swarm_consensus.msg import Measurement

# A program may measure many subjects at once.
MEASUREMENTS_DEPTH = 100


def measurement_message(
    subject: str,
    values: Mapping[str, float],
    deviation: float | Mapping[str, float],
    *,
    age_s: float,
    now_ns: int,
) -> Measurement:
    """
    Return the message for a measurement.

    :raises ValueError: the robot would refuse the numbers, or the age is invalid.
    """
    names = [checked_text(name) for name in values]
    if not names:
        raise ValueError("values is empty; give each of the subject's numbers by name")
    by_name = deviation if isinstance(deviation, Mapping) else dict.fromkeys(names, deviation)
    if set(by_name) != set(names):
        raise ValueError(f'the deviations are for {list(by_name)}, but the values for {names}')
    if not 0.0 <= age_s < math.inf:
        raise ValueError(f'the age is {age_s:g}; it must be 0 or more seconds')
    numbers = array('d', values.values())
    deviations = array('d', [by_name[name] for name in names])
    quantities = [Quantity(name, tolerance=math.inf) for name in names]
    if problem := measurement_problem(quantities, measurement_row(numbers, deviations)):
        raise ValueError(problem)
    message = Measurement(
        subject=checked_text(subject), names=names, values=numbers, deviations=deviations
    )
    message.header.stamp = stamp_from_ns(max(0, now_ns - seconds_to_ns(age_s)))
    return message
