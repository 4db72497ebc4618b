"""A confidence is never shown as certainty."""

import math

import pytest

from swarm_consensus.core.base.confidence import format_confidence, format_confidence_percent


@pytest.mark.parametrize(
    ('value', 'decimal', 'percent'),
    [
        (0.0, '0.00', 'under 0.1 %'),
        (0.89999998, '0.90', '90 %'),
        (0.996, '0.99', '99.6 %'),
        (0.9995, '0.99', 'over 99.9 %'),
        (1.0, '0.99', 'over 99.9 %'),
        (math.nan, '?', '? %'),
    ],
)
def test_confidence_is_not_rounded_up_to_certainty(value, decimal, percent):
    assert format_confidence(value) == decimal
    assert format_confidence_percent(value) == percent
