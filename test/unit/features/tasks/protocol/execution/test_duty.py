"""Tests of when a robot accepts tasks."""

from __future__ import annotations

import math

import pytest

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.tasks.protocol.execution.duty import Duty, DutySettings


def why(duty, now_ns):
    refusal = duty.refusal(now_ns)
    return refusal.text if refusal else ''


def test_low_battery_refuses_tasks_until_charged() -> None:
    duty = Duty(DutySettings(reserve=0.2, charged=0.5, range_m=1000.0))
    assert why(duty, 0) == '' and duty.range_m(7.0) == 7.0
    for level, works in ((0.3, True), (0.1, False), (0.4, False), (0.6, True), (0.3, True)):
        duty.battery(0, level, math.nan, math.nan)
        assert (why(duty, 0) == '') is works, level
    assert math.isclose(duty.range_m(7.0), 100.0)
    assert 'no message from its battery' in why(duty, 61 * SECOND)


def test_battery_level_is_read_in_percent_or_ampere_hours() -> None:
    duty = Duty(DutySettings())
    for percentage in (80.0, 40.0, 5.0, 0.9):
        duty.battery(0, percentage, math.nan, math.nan)
    assert 'its battery is at 1%' in why(duty, 0)
    # After a gap in the readings, they may come from a different driver.
    duty.battery(61 * SECOND, 0.9, math.nan, math.nan)
    assert why(duty, 61 * SECOND) == ''
    other = Duty(DutySettings())
    other.battery(0, math.nan, 1.0, 10.0)
    assert 'its battery is at 10%' in why(other, 0)
    other.battery(0, math.nan, math.nan, math.nan)
    assert 'battery_reserve: 0' in why(other, 0)
    without = Duty(DutySettings(reserve=0.0))
    without.battery(0, math.nan, math.nan, math.nan)
    assert why(without, 0) == ''


def test_repeated_failures_pause_duty_with_backoff() -> None:
    duty = Duty(DutySettings(pause_ns=5 * SECOND))
    now_ns = 0
    for pause_s in (5, 10, 20, 40, 60, 60):
        duty.went_wrong(now_ns, 'a wall')
        assert 'a wall' in why(duty, now_ns + pause_s * SECOND - 1)
        now_ns += pause_s * SECOND
        assert why(duty, now_ns) == ''
    duty.went_well()
    duty.went_wrong(now_ns, 'a wall')
    assert why(duty, now_ns + 5 * SECOND) == ''


@pytest.mark.parametrize('odd', [[1.004] * 100, [95.0], [255.0] * 5, [math.inf] * 5, [0.0], [-1.0]])
def test_invalid_battery_readings_have_no_lasting_effect(odd: list[float]) -> None:
    duty = Duty(DutySettings())
    for percentage in [*odd, 0.4] * 5:
        duty.battery(0, percentage, 0.0, 0.0)
        assert not duty.needs_charge
    assert why(duty, 0) == ''


@pytest.mark.parametrize(
    ('unit', 'fields', 'refusal'),
    [
        ('auto', (0.0, 1.0, 10.0), 'at 10%'),
        ('auto', (0.0, 0.0, 10.0), 'unset'),
        ('auto', (math.nan, 0.0, 10.0), 'unset'),
        ('percent', (1.0, 0.0, 0.0), 'at 1%'),
        ('fraction', (80.0, 0.0, 0.0), 'invalid'),
    ],
)
def test_unset_battery_fields_are_ignored_and_configured_unit_is_used(
    unit: str, fields: tuple[float, float, float], refusal: str
) -> None:
    duty = Duty(DutySettings(unit=unit))
    duty.battery(0, *fields)
    assert refusal in why(duty, 0)


@pytest.mark.parametrize(
    ('readings', 'ratio', 'level'),
    [
        ([0.99, 24.3, 24.3, 24.3, 24.3, 0.97], 0.0, 0.97),
        ([0.99, *[24.3] * 60, 0.97] * 2, 0.0, 0.97),
        ([0.45, 15.0, 15.0, 15.0], 0.0, 0.45),
        ([24.3, 24.3, 24.3, 0.97], 0.95, 0.97),
        ([1.0], 0.02, 0.01),
        ([1.0, *range(2, 80), *range(80, 0, -1)], 0.0, None),
        ([24.3, 24.3, 24.3, 0.97, 0.97], 0.0, None),
    ],
)
def test_battery_unit_follows_continuity_and_charge(readings, ratio, level) -> None:
    duty = Duty(DutySettings())
    for second, reading in enumerate(readings):
        duty.battery(second * SECOND, reading, ratio, 1.0)
    assert duty.level(second * SECOND) == level
    assert ('set battery_unit' in why(duty, second * SECOND)) is (level is None)
