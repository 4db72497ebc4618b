"""
Tells a difference in floating-point rounding from a real one.

Processors and versions of numpy round the same computation differently. The limits are mostly
absolute: a result that cancels to near zero keeps the error of its operands, and a relative limit
that suits float32 would hide metres in a UTM coordinate.
"""

from __future__ import annotations

import math
import re
import struct

# Covers the difference of two UTM coordinates, and the square root of a cancelled sum.
_FLOAT64_ABSOLUTE = 1e-7
_FLOAT64_RELATIVE = 1e-14
_FLOAT32_ABSOLUTE = 1e-4
_FLOAT32_RELATIVE = 1e-6
# Above this magnitude, the tolerance of float32 would exceed 0.01.
_FLOAT32_MAGNITUDE_MAX = 1e4
# A rounding error fills the digits of a number. Shorter numbers were written or rounded on purpose.
_LITERAL_DIGITS_MAX = 9

_FLOAT32 = struct.Struct('<f')
_NUMBER = re.compile(r'(?<![\w.])(-?\d+(?:\.\d+)?(?:e[-+]\d+)?)', re.ASCII)


def rounding_error(recorded: str, replayed: str) -> float | None:
    """
    Compare two texts whose numbers were written by `repr` or as JSON.

    :returns: the largest difference between their numbers; None if rounding does not explain
        every difference between the texts.
    """
    if recorded == replayed:
        return 0.0
    old_parts = _NUMBER.split(recorded)
    new_parts = _NUMBER.split(replayed)
    if old_parts[::2] != new_parts[::2]:
        return None
    largest = 0.0
    for old, new in zip(old_parts[1::2], new_parts[1::2], strict=True):
        if old != new:
            if not _is_rounding(old, new):
                return None
            largest = max(largest, abs(float(old) - float(new)))
    return largest


def _is_rounding(old: str, new: str) -> bool:
    if {old, new} == {'0.0', '-0.0'}:
        return True
    # The other number may be an integer, as from `max(0, x)`.
    if not (_is_computed(old) or _is_computed(new)):
        return False
    error = abs(float(old) - float(new))
    return math.isfinite(error) and error <= _tolerance(float(old), float(new))


def _is_computed(text: str) -> bool:
    """Return whether a text is a float with more digits than a literal has."""
    number = float(text)
    return repr(number) == text and float(f'{number:.{_LITERAL_DIGITS_MAX}g}') != number


def _tolerance(old: float, new: float) -> float:
    magnitude = max(abs(old), abs(new))
    if magnitude <= _FLOAT32_MAGNITUDE_MAX and _is_float32(old) and _is_float32(new):
        return max(_FLOAT32_ABSOLUTE, _FLOAT32_RELATIVE * magnitude)
    return max(_FLOAT64_ABSOLUTE, _FLOAT64_RELATIVE * magnitude)


def _is_float32(number: float) -> bool:
    return _FLOAT32.unpack(_FLOAT32.pack(number)) == (number,)
