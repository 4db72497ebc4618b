"""Tests of when a robot accepts tasks."""

from __future__ import annotations

import math

import pytest

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.charging.protocol.battery import BatteryGauge
from swarm_consensus.features.fleet.charging.protocol.readings import BatteryReading
from swarm_consensus.features.fleet.charging.settings import ChargingSettings
from swarm_consensus.features.fleet.tasks.protocol.execution.duty import Duty


def why(duty, now_ns):
    refusal = duty.refusal(now_ns)
    return refusal.text if refusal else ''


def new_duty(**settings):
    return Duty(BatteryGauge(ChargingSettings(**settings)))


def test_low_battery_refuses_tasks_until_charged() -> None:
    # The levels jump, so they must not be taken for dips.
    duty = new_duty(battery_range=1000.0, battery_rest_time=0.0)
    assert why(duty, 0) == '' and duty.range_m(0, 7.0) == 7.0
    now_ns = 0
    for level, works in ((0.3, True), (0.1, False), (0.4, False), (0.6, True), (0.3, True)):
        duty.battery.read(now_ns, BatteryReading(level))
        now_ns += 5 * SECOND
        duty.battery.step(now_ns, moved_ns=0, at_charger=False)
        assert (why(duty, now_ns) == '') is works, level
    assert math.isclose(duty.range_m(now_ns, 7.0), 100.0)
    assert 'no message from its battery' in why(duty, now_ns + 61 * SECOND)


@pytest.mark.parametrize(
    ('settings', 'fields', 'refusal'),
    [
        ({}, (0.0, 1.0, 10.0), 'at 10%'),
        ({}, (math.nan, 1.0, 10.0), 'at 10%'),
        ({}, (0.0, 0.0, 10.0), 'unset'),
        ({}, (math.nan, 0.0, 10.0), 'battery_reserve: 0'),
        ({'battery_unit': 'percent'}, (1.0, 0.0, 0.0), 'at 1%'),
        ({'battery_unit': 'fraction'}, (80.0, 0.0, 0.0), 'invalid'),
    ],
)
def test_unset_battery_fields_are_ignored_and_configured_unit_is_used(settings, fields, refusal):
    duty = new_duty(**settings)
    duty.battery.read(0, BatteryReading(*fields))
    assert refusal in why(duty, 0)


def test_robot_without_a_reserve_needs_no_level() -> None:
    duty = new_duty(battery_reserve=0.0)
    duty.battery.read(0, BatteryReading(math.nan))
    assert why(duty, 0) == ''


def test_repeated_failures_pause_duty_with_backoff() -> None:
    duty = new_duty()
    now_ns = 0
    for pause_s in (5, 10, 20, 40, 60, 60):
        duty.went_wrong(now_ns, 'a wall')
        assert 'a wall' in why(duty, now_ns + pause_s * SECOND - 1)
        now_ns += pause_s * SECOND
        assert why(duty, now_ns) == ''
    duty.went_well()
    duty.went_wrong(now_ns, 'a wall')
    assert why(duty, now_ns + 5 * SECOND) == ''
