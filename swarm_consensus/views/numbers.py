"""Measurements and estimates in the views, which do not know the policy of a subject."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from itertools import combinations
import math

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.estimates import (
    NumberEstimate,
    Quantity,
    measurement_problem,
    measurement_row,
)
from swarm_consensus.features.event_log.protocol.evidence import MeasuredNumber, measurement_text
from swarm_consensus.views.values import BeliefRow, RobotDecision

NUMBERS_MAX = 16
# Two measurements conflict beyond this many deviations of their difference. Views refresh often,
# so a lower limit would mark sound sensors now and then.
CONFLICT_DEVIATIONS = 4.0


@value
class LastMeasurement:
    """A robot's newest measurement, and when the view received it."""

    numbers: tuple[MeasuredNumber, ...]
    received_ns: int


def measured_numbers(
    names: Sequence[str], values: Sequence[float], deviations: Sequence[float]
) -> tuple[MeasuredNumber, ...]:
    """Return the numbers of a message; () if it is invalid."""
    if len(values) > NUMBERS_MAX:
        return ()
    names = names or [f'#{index}' for index in range(len(values))]
    quantities = [Quantity(name, tolerance=math.inf) for name in names]
    if measurement_problem(quantities, measurement_row(values, deviations)):
        return ()
    return tuple(map(MeasuredNumber, names, values, deviations))


def measurement_rows(
    measurements: Mapping[str, LastMeasurement], now_ns: int, age_max_ns: int
) -> list[BeliefRow]:
    """Return a row for each robot; one that conflicts with most fresh measurements is `apart`."""
    fresh = {
        robot: last.numbers
        for robot, last in measurements.items()
        if now_ns - last.received_ns <= age_max_ns
    }
    return [
        BeliefRow(
            robot,
            probabilities=(),
            choice=measurement_text(last.numbers),
            confidence=0.0,
            age_s=(now_ns - last.received_ns) / SECOND,
            fresh=robot in fresh,
            apart=robot in fresh and _conflicts_with_most(last.numbers, fresh.values()),
            measured=last.numbers,
        )
        for robot, last in sorted(measurements.items())
    ]


def are_at_one(answers: Iterable[RobotDecision]) -> bool:
    """Return whether robots have the same choice, or numbers whose intervals all overlap."""
    distinct = {answer.choice: answer.numbers for answer in answers}
    return all(_overlap(*pair) for pair in combinations(distinct.values(), 2))


def _conflicts_with_most(
    own: Sequence[MeasuredNumber], measurements: Collection[Sequence[MeasuredNumber]]
) -> bool:
    by_name = {number.name: number for number in own}
    conflicts = sum(
        any(_conflict(by_name[other.name], other) for other in numbers if other.name in by_name)
        for numbers in measurements
    )
    return 2 * conflicts > len(measurements)


def _conflict(one: MeasuredNumber, other: MeasuredNumber) -> bool:
    limit = CONFLICT_DEVIATIONS * math.hypot(one.deviation, other.deviation)
    return _distance(one.value, other.value) > limit


def _overlap(ones: Sequence[NumberEstimate], others: Sequence[NumberEstimate]) -> bool:
    return 0 < len(ones) == len(others) and all(
        one.name == other.name and _distance(one.value, other.value) <= one.margin + other.margin
        for one, other in zip(ones, others, strict=True)
    )


def _distance(one: float, other: float) -> float:
    """Return the distance of two values; those that could be angles may be a turn apart."""
    distance = abs(one - other)
    may_be_angles = max(abs(one), abs(other)) <= math.tau
    return min(distance, abs(distance - math.tau)) if may_be_angles else distance
