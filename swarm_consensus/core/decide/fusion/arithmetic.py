"""
Arithmetic that gives bit-identical results on every robot.

Robots must compute the same outcome from the same ballots. The last bit can change a comparison,
and outcomes are compared byte by byte. In numpy and the C library, exponentials and long sums vary
with processor and version. This module therefore uses only operations that IEEE 754 rounds exactly
(+ - * / of two numbers, scaling by powers of two) and `math.fsum`, which is exactly rounded in any
order.
"""

from __future__ import annotations

from collections.abc import Sequence
from fractions import Fraction
import math

# ln 2 in two parts (W. J. Cody, W. Waite: Software Manual for the Elementary Functions, 1980). The
# first has so few bits that its product with a small integer is exact.
_LN2_HIGH = float.fromhex('0x1.62e42fee00000p-1')
_LN2_LOW = float.fromhex('0x1.a39ef35793c76p-33')
_PER_LN2 = float.fromhex('0x1.71547652b82fep+0')
# Below this value, exp(x) underflows to 0.
_EXP_MIN = -746.0
# Series coefficients, highest order first. Since |x| is at most ln 2 / 2, the first omitted term is
# less than half of the last bit.
_SERIES = tuple(1.0 / math.factorial(power) for power in range(13, -1, -1))


def exp(x: float) -> float:
    """
    Return e to the power of x, accurate to 2 ULP and bit-identical on every platform.

    :param x: exponent, at most 0; -inf is allowed.
    """
    if x < _EXP_MIN:
        return 0.0
    power = math.floor(x * _PER_LN2 + 0.5)
    rest = (x - power * _LN2_HIGH) - power * _LN2_LOW
    result = 0.0
    for coefficient in _SERIES:
        result = result * rest + coefficient
    return math.ldexp(result, power)


def normalise(log_weights: Sequence[float]) -> list[float]:
    """
    Return the probabilities of unnormalised natural-log weights.

    :param log_weights: one finite weight per label.
    :returns: one probability per label, 0..1.
    """
    highest = max(log_weights)
    shares = [exp(value - highest) for value in log_weights]
    return scaled(shares)


def scaled(shares: Sequence[float]) -> list[float]:
    """
    Return shares divided by their sum.

    :param shares: non-negative values, at least one of them positive.
    """
    total = math.fsum(shares)
    return [share / total for share in shares]


def median(ordered: Sequence[float]) -> float:
    """
    Return the middle value, or the mean of the two middle values, within their range.

    :param ordered: non-empty list of finite values in ascending order.
    """
    half = len(ordered) // 2
    if len(ordered) % 2:
        return ordered[half]
    low = ordered[half - 1]
    high = ordered[half]
    total = low + high
    # The sum of two very large numbers with the same sign can overflow.
    return total / 2 if math.isfinite(total) else low / 2 + high / 2


def mean(ordered: Sequence[float]) -> float:
    """
    Return the mean, clamped to the range of the values.

    :param ordered: non-empty list of finite values in ascending order.
    """
    try:
        value = math.fsum(ordered) / len(ordered)
    except OverflowError:
        value = float(sum(map(Fraction, ordered)) / len(ordered))
    # Double rounding can put the mean of equal numbers off by one bit.
    return min(max(value, ordered[0]), ordered[-1])


def trimmed_mean(ordered: Sequence[float], trim: int) -> float:
    """
    Return the mean after dropping the `trim` lowest and `trim` highest values.

    :param ordered: more than 2 * `trim` finite values in ascending order.
    """
    return mean(ordered[trim : len(ordered) - trim])
