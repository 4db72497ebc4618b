"""Benchmark result rows and shared statistics helpers."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

import numpy as np


def row(
    name: str,
    value: float,
    unit: str,
    better: str = 'lower',
    goal: float | None = None,
    floor: float | None = None,
    peer: str = '',
    peer_value: float | None = None,
) -> dict[str, Any]:
    """
    Create one row of build/bench.json.

    :param better: 'lower' or 'higher'.
    :param goal: target value; the row passes if the value is no worse.
    :param floor: lower bound, measured in the same run and unit.
    :param peer: name of a comparable program, whose result is `peer_value`.
    """
    if better not in ('lower', 'higher'):
        raise ValueError(f"better is '{better}', must be 'lower' or 'higher'")
    result: dict[str, Any] = {'name': name, 'value': value, 'unit': unit, 'better': better}
    result['goal'] = goal
    result['holds'] = (
        None if goal is None else (value <= goal if better == 'lower' else value >= goal)
    )
    if floor is not None:
        result['floor'] = floor
        result['ratio'] = value / floor if floor else None
    if peer_value is not None:
        result['peer'] = peer
        result['peer_value'] = peer_value
        result['ratio'] = value / peer_value if peer_value else None
    return result


def point(
    series: str,
    x: float,
    x_unit: str,
    value: float,
    unit: str,
    better: str = 'lower',
    goal: float | None = None,
) -> dict[str, Any]:
    """Create a row that is one point of a curve."""
    name = f'{series} at {x:g} {x_unit}'
    return row(name, value, unit, better, goal) | {'series': series, 'x': x}


def sampled(name: str, samples: Sequence[float], unit: str) -> dict[str, Any]:
    """Create a row that has the median of a few samples, and keeps them."""
    kept = [round(each, 4) for each in samples]
    return row(name, percentile(samples, 50), unit) | {'samples': kept}


def median_rows(
    measure: Callable[[int], list[dict[str, Any]]], rounds: int
) -> list[dict[str, Any]]:
    """
    Measure several rounds, and return each row from the round in which it was the median.

    :param measure: takes the number of the round. Rows with a ratio are ordered by that ratio.
    """
    return [
        sorted(same, key=lambda each: each.get('ratio') or each['value'])[rounds // 2]
        for same in zip(*map(measure, range(rounds)), strict=True)
    ]


def percentile(values: Sequence[float], share: float) -> float:
    """
    Return the given percentile of the values.

    :param share: percentile, from 0 to 100.
    :raises ValueError: `values` is empty.
    """
    if not len(values):
        raise ValueError('nothing was measured')
    return float(np.percentile(np.asarray(values, dtype=np.float64), share))
