"""
Subjects of numbers: their quantities, and the forms of their evidence and their answers.

Evidence has the place of the log-likelihoods: the value of each quantity, then the standard
deviation of each. An answer has the place of the label: a text such as `x=1.204 ± 0.031, y=...`.
So numbers need no message, command or stored state of their own. Two answers count as the same
while no value differs by its tolerance.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from decimal import ROUND_CEILING, Context, Decimal
from functools import lru_cache
import math
import re

from swarm_consensus.core.base.bounds import TEXT_CHARACTERS_MAX
from swarm_consensus.core.base.values import replace, value

# The probability that an answer's interval holds the true value.
COVERAGE = 0.95
# Within these limits no sum overflows, and an answer has a bounded length.
MAGNITUDE_MAX = 1e12
DEVIATION_MIN = 1e-9
_MARGIN_MAX = 4 * MAGNITUDE_MAX

# Numbers with these names are in degrees, and their tolerance is given in metres.
LATITUDE = 'latitude'
LONGITUDE = 'longitude'
GEODETIC = (LATITUDE, LONGITUDE)
# The length of a degree of latitude, and of longitude at the equator; within 0.7 %.
METRES_PER_DEGREE = 111_320.0
# A smaller tolerance was meant in degrees: no receiver is that good.
_GEODETIC_TOLERANCE_M_MIN = 0.005

_NAME = re.compile(r'[A-Za-z][A-Za-z0-9_]*')
_ESTIMATE = re.compile(rf'({_NAME.pattern})=(-?[0-9]+(?:\.[0-9]+)?) ± ([0-9]+(?:\.[0-9]+)?)')
_SEPARATOR = ', '
# The longest text of one estimate with its separator, excluding the name.
_ESTIMATE_CHARACTERS = 36
QUANTITIES_MAX = TEXT_CHARACTERS_MAX // _ESTIMATE_CHARACTERS
_MARGIN_DIGITS = 3
_VALUE_DIGITS_MAX = 13
# The thread's own context may have been changed by a user's code.
_DECIMAL = Context(prec=40)


@value
class Quantity:
    """
    One number of a subject.

    :param tolerance: the largest margin of a DECIDED answer, and the change that revises an answer.
    :param is_angle: whether it is in radians, and wraps round.
    :param metres_per_unit: for latitude and longitude, whose `tolerance` is in degrees; else 0.
    """

    name: str
    tolerance: float
    is_angle: bool = False
    metres_per_unit: float = 0.0

    @property
    def turn(self) -> float:
        """The period of a number that wraps round; 0 for others."""
        if self.metres_per_unit and self.name == LONGITUDE:
            return 360.0
        return math.tau if self.is_angle else 0.0

    @property
    def margin_max(self) -> float:
        """The margin of an interval that includes every value."""
        return self.turn / 2 or _MARGIN_MAX

    def difference(self, one: float, other: float) -> float:
        """Return `one - other`; for angles, by the shorter way."""
        return math.remainder(one - other, turn) if (turn := self.turn) else one - other

    def distance(self, one: float, other: float) -> float:
        """Return how far two values are apart."""
        return abs(self.difference(one, other))

    def estimate(self, number: float, margin: float) -> NumberEstimate:
        """Return an estimate of this quantity; an angle is brought within half a turn of 0."""
        return NumberEstimate(self.name, self.difference(number, 0.0), min(margin, self.margin_max))

    def describe_margin(self, margin: float) -> str:
        """Describe a margin that exceeds the tolerance."""
        tolerance = self.shown(self.tolerance)
        return f'{self.name} is known to ± {self.shown(margin)}, and the tolerance is {tolerance}'

    def shown(self, distance: float, digits: int = 6) -> str:
        """Return a distance in the unit in which the user gives the tolerance."""
        if self.metres_per_unit:
            return f'{distance * self.metres_per_unit:.3g} m'
        return f'{distance:.{digits}g}'


@value
class NumberEstimate:
    """
    The swarm's answer for one number.

    :param margin: the true value is within `value ± margin` with a probability of 95 %.
    """

    name: str
    value: float
    margin: float

    @property
    def low(self) -> float:
        """The lower end of the interval. That of an angle may be below -pi."""
        return self.value - self.margin

    @property
    def high(self) -> float:
        """The upper end of the interval. That of an angle may be above pi."""
        return self.value + self.margin


# -- settings -------------------------------------------------------------------------------------


def quantities_of(
    names: Sequence[str], tolerances: Sequence[float], angles: Sequence[str]
) -> tuple[Quantity, ...]:
    """
    Return the quantities for a subject's keys `numbers`, `tolerance` and `angles`.

    :raises ValueError: they are invalid; the message begins with the key.
    """
    if not names:
        if tolerances or angles:
            key = 'tolerance' if tolerances else 'angles'
            raise ValueError(f'{key} has no effect without `numbers`; leave it out')
        return ()
    for name in names:
        if not _NAME.fullmatch(name):
            raise ValueError(f"numbers has '{name}'; a name is a letter, then letters, digits or _")
        if names.count(name) > 1:
            raise ValueError(f"numbers has the duplicate name '{name}'")
    if sum(len(name) + _ESTIMATE_CHARACTERS for name in names) > TEXT_CHARACTERS_MAX:
        raise ValueError(
            f'numbers do not fit into an answer of {TEXT_CHARACTERS_MAX} characters, of which each '
            f'takes {_ESTIMATE_CHARACTERS} and its name; use shorter names, or several subjects'
        )
    if not tolerances:
        raise ValueError('tolerance is missing; it is the largest error that a decision may have')
    if len(tolerances) not in (1, len(names)):
        raise ValueError(
            f'tolerance has {len(tolerances)} values for {len(names)} numbers; give one for all, '
            'or one for each'
        )
    if min(tolerances) <= 0.0:
        raise ValueError('tolerance must be greater than 0')
    if unknown := [name for name in angles if name not in names]:
        raise ValueError(f"angles has '{unknown[0]}', which is not among `numbers`")
    return tuple(
        _quantity(name, tolerances[index % len(tolerances)], is_angle=name in angles)
        for index, name in enumerate(names)
    )


def _quantity(name: str, tolerance: float, *, is_angle: bool) -> Quantity:
    if name not in GEODETIC:
        return Quantity(name, tolerance, is_angle)
    if is_angle:
        raise ValueError(f"angles has '{name}', which is in degrees; leave it out")
    if tolerance < _GEODETIC_TOLERANCE_M_MIN:
        raise ValueError(
            f'tolerance is in metres for {name}; {tolerance:g} degrees are '
            f'{tolerance * METRES_PER_DEGREE:.3g} m'
        )
    return Quantity(name, tolerance / METRES_PER_DEGREE, metres_per_unit=METRES_PER_DEGREE)


def metres_per_degree(name: str, latitude: float) -> float:
    """Return the length of a degree of latitude or longitude."""
    if name == LATITUDE:
        return METRES_PER_DEGREE
    # The series of the cosine, since the last bit of the C library's varies.
    angle = min(abs(latitude), 89.0) * math.pi / 180.0
    cosine = 1.0
    for order in (10, 8, 6, 4, 2):
        cosine = 1.0 - cosine * angle * angle / (order * (order - 1))
    return METRES_PER_DEGREE * cosine


def quantities_at(
    quantities: Sequence[Quantity], estimates: Sequence[NumberEstimate]
) -> Sequence[Quantity]:
    """Return the quantities with the tolerance that a longitude has at an answer's latitude."""
    latitude = next((each.value for each in estimates if each.name == LATITUDE), None)
    if latitude is None:
        return quantities
    length_m = metres_per_degree(LONGITUDE, latitude)
    return [
        replace(x, tolerance=x.tolerance * x.metres_per_unit / length_m, metres_per_unit=length_m)
        if x.name == LONGITUDE
        else x
        for x in quantities
    ]


# -- evidence -------------------------------------------------------------------------------------


def measurement_row(values: Sequence[float], deviations: Sequence[float]) -> tuple[float, ...]:
    """Return a measurement as evidence; that is empty, and so invalid, if the lengths differ."""
    return (*values, *deviations) if len(values) == len(deviations) else ()


def measured_pairs(row: Sequence[float]) -> list[tuple[float, float]]:
    """Return the value and the standard deviation of each quantity in valid evidence."""
    count = len(row) // 2
    return list(zip(row[:count], row[count:], strict=True))


def measurement_problem(quantities: Sequence[Quantity], row: Sequence[float]) -> str:
    """Return why evidence is invalid, or ''."""
    if len(row) != 2 * len(quantities):
        names = ', '.join(quantity.name for quantity in quantities)
        return f'the wrong length: [{names}] need one value and one deviation each'
    for quantity, (number, deviation) in zip(quantities, measured_pairs(row), strict=True):
        if not abs(number) <= MAGNITUDE_MAX:
            return f'{quantity.name} is {number:g}: a value must be within ±{MAGNITUDE_MAX:g}'
        if not DEVIATION_MIN <= deviation <= MAGNITUDE_MAX:
            return (
                f'the deviation of {quantity.name} is {deviation:g}: it must be from '
                f'{DEVIATION_MIN:g} to {MAGNITUDE_MAX:g}'
            )
    return ''


# -- answers --------------------------------------------------------------------------------------


def format_estimates(estimates: Iterable[NumberEstimate]) -> str:
    """Return the text of an answer. Rounding only widens its intervals."""
    return _SEPARATOR.join(map(_format_estimate, estimates))


def _format_estimate(estimate: NumberEstimate) -> str:
    exact = Decimal(estimate.value)
    margin = Decimal(min(max(estimate.margin, DEVIATION_MIN), _MARGIN_MAX))
    exponent = max(margin.adjusted() - _MARGIN_DIGITS, exact.adjusted() - _VALUE_DIGITS_MAX) + 1
    step = Decimal(f'1e{exponent}')
    rounded = _DECIMAL.plus(_DECIMAL.quantize(exact, step))
    margin = _DECIMAL.add(margin, _DECIMAL.subtract(rounded, exact).copy_abs())
    margin = margin.quantize(step, ROUND_CEILING, _DECIMAL)
    return f'{estimate.name}={rounded:f} ± {margin:f}'


@lru_cache(maxsize=1024)
def parse_estimates(choice: str) -> tuple[NumberEstimate, ...]:
    """Return the estimates in the text of an answer; () if it is a label or other text."""
    estimates = []
    for part in choice.split(_SEPARATOR):
        match = _ESTIMATE.fullmatch(part)
        if match is None:
            return ()
        estimates.append(NumberEstimate(match[1], float(match[2]), float(match[3])))
    return tuple(estimates)


def estimates_for(quantities: Sequence[Quantity], choice: str) -> tuple[NumberEstimate, ...]:
    """Return the estimates of an answer; () if it was decided under another swarm.yaml."""
    estimates = parse_estimates(choice)
    names = [estimate.name for estimate in estimates]
    return estimates if names == [quantity.name for quantity in quantities] else ()


def is_within_tolerance(
    quantities: Sequence[Quantity], choice: str, values: Sequence[float]
) -> bool:
    """Return whether no value differs from that of an answer by its tolerance."""
    estimates = estimates_for(quantities, choice)
    return 0 < len(estimates) == len(values) and all(
        quantity.distance(estimate.value, number) < quantity.tolerance
        for quantity, estimate, number in zip(
            quantities_at(quantities, estimates), estimates, values, strict=True
        )
    )
