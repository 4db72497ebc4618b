"""
Confidences as text. No evidence gives certainty, so the text is never 1.00 or 100 %.

This includes a value of exactly 1.0, which fusion reaches only by floating-point rounding.
"""

from __future__ import annotations

import math


def format_confidence(value: float) -> str:
    """Return a probability with two decimals, and at most '0.99'."""
    return f'{min(value, 0.99):.2f}' if math.isfinite(value) else '?'


def format_confidence_percent(value: float) -> str:
    """Return a probability in percent, from 'under 0.1 %' to 'over 99.9 %'."""
    if not math.isfinite(value):
        return '? %'
    if value >= 0.9995:
        return 'over 99.9 %'
    return 'under 0.1 %' if value < 0.0005 else f'{round(100 * value, 1):g} %'
