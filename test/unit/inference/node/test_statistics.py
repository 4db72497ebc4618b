"""Tests of the duration statistics over recent frames."""

from __future__ import annotations

import math

import numpy as np
import pytest

from swarm_consensus.inference.node.statistics import DurationWindow


def test_empty_window_has_nan_quantiles():
    assert math.isnan(DurationWindow().quantiles().p50)


@pytest.mark.parametrize('count', [1, 7, 8, 9, 100])
def test_quantiles_use_only_the_most_recent_values(count):
    window = DurationWindow(8)
    for value in range(count):
        window.add(float(value))
    held = list(range(max(0, count - 8), count))
    quantiles = window.quantiles()
    assert quantiles.p50 == pytest.approx(np.median(held))
    assert quantiles.largest == held[-1]
    assert quantiles.p50 <= quantiles.p99 <= quantiles.largest
