"""The level of a battery, from the readings of drivers with bad habits."""

from __future__ import annotations

import math

from hypothesis import given
from hypothesis import strategies as st
import pytest

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.charging.protocol.battery import BatteryGauge
from swarm_consensus.features.fleet.charging.protocol.consumption import RangeMeter
from swarm_consensus.features.fleet.charging.protocol.readings import BatteryReading, SupplyStatus
from swarm_consensus.features.fleet.charging.settings import ChargingSettings
from swarm_consensus.simulation.embedded.battery import BATTERY_KINDS, Battery, BatteryRates

CHARGING = SupplyStatus.CHARGING
DISCHARGING = SupplyStatus.DISCHARGING
FULL = SupplyStatus.FULL


class Bench:
    """A gauge that gets one reading a second."""

    def __init__(self, **settings):
        self.gauge = BatteryGauge(ChargingSettings(**settings))
        self.now_ns = 0
        self.moved_ns = 0

    def take(self, reading, *, drives=False, at_charger=False):
        self.now_ns += SECOND
        if drives:
            self.moved_ns = self.now_ns
        self.gauge.read(self.now_ns, reading)
        self.gauge.step(self.now_ns, moved_ns=self.moved_ns, at_charger=at_charger)
        return self.gauge.level(self.now_ns)

    def hold(self, seconds, percentage, status=SupplyStatus.UNKNOWN, **state):
        reading = BatteryReading(percentage, power_supply_status=status)
        return [self.take(reading, **state) for _ in range(seconds)][-1]


@pytest.mark.parametrize('at_charger', [False, True])
@pytest.mark.parametrize(
    'odd', [1.0, 1.004, 0.05, 95.0, 255.0, math.inf, math.nan, 0.0, -1.0], ids=str
)
def test_one_odd_reading_changes_nothing(odd, at_charger):
    bench = Bench()
    for _ in range(5):
        bench.hold(4, 0.4, at_charger=at_charger)
        assert bench.hold(1, odd, FULL, at_charger=at_charger) in (0.4, None)
        assert not bench.gauge.is_low and not bench.gauge.has_power


def test_steady_fall_counts_at_once_but_a_drop_in_it_does_not():
    bench = Bench()
    levels = [bench.hold(1, each, drives=True) for each in (0.5, 0.49, 0.48, 0.47, 0.1, 0.45)]
    assert levels[2:] == [0.48, 0.47, 0.47, 0.47]


@pytest.mark.parametrize('drives', [False, True])
@pytest.mark.parametrize('dip', [[0.17] * 6, [0.17] * 15, [0.33, 0.26, 0.21, *[0.17] * 8, 0.3]])
def test_short_dips_do_not_lower_the_level(dip, drives):
    bench = Bench()
    for _ in range(3):
        bench.hold(10, 0.42, drives=drives)
        assert {bench.hold(1, each, drives=drives) for each in dip} == {0.42}
    assert bench.hold(10, 0.42, drives=drives) == 0.42 and not bench.gauge.is_low


@pytest.mark.parametrize(
    ('before', 'reading', 'seconds'), [(0.42, 0.17, 21), (0.42, 0.08, 4), (0.9, 0.17, 4)]
)
def test_lasting_or_very_low_reading_counts(before, reading, seconds):
    bench = Bench()
    bench.hold(10, before, drives=True)
    assert bench.hold(seconds, reading, drives=True) == reading and bench.gauge.is_low


def test_a_new_battery_counts_after_a_few_seconds():
    bench = Bench()
    bench.hold(5, 0.1)
    assert bench.hold(4, 0.9) == 0.9 and not bench.gauge.is_low


@pytest.mark.parametrize(('before', 'level'), [(0.04, 0.0), (0.4, None)])
def test_zero_is_empty_only_after_a_countdown(before, level):
    bench = Bench()
    bench.hold(5, before)
    assert bench.hold(100, 0.0) == level


@pytest.mark.parametrize(
    ('readings', 'ratio', 'level'),
    [
        ([80.0, 40.0, 5.0, 0.9], 0.0, 0.009),
        ([0.99, 24.3, 24.3, 24.3, 24.3, 0.97], 0.0, 0.97),
        ([0.99, *[24.3] * 60, 0.97] * 2, 0.0, 0.97),
        ([0.45, 15.0, 15.0, 15.0], 0.0, 0.45),
        ([24.3, 24.3, 24.3, 0.97], 0.95, 0.97),
        ([1.0], 0.02, 0.01),
        ([1.0, *range(2, 80), *range(80, 0, -1)], 0.0, None),
        ([24.3, 24.3, 24.3, 0.97, 0.97], 0.0, None),
    ],
)
def test_unit_follows_continuity_and_charge(readings, ratio, level):
    bench = Bench()
    for each in (*readings, *readings[-1:] * 3):
        found = bench.take(BatteryReading(each, ratio, 1.0))
    assert found == pytest.approx(level)
    assert ('set battery_unit' in bench.gauge.why_unknown(bench.now_ns)) is (level is None)


def test_readings_after_a_silence_may_have_another_unit():
    bench = Bench()
    bench.hold(5, 80.0)
    bench.now_ns += 61 * SECOND
    assert bench.gauge.level(bench.now_ns) is None
    assert bench.hold(4, 0.9) == 0.9


def test_level_that_reads_full_at_once_is_estimated_from_the_time_and_says_so():
    bench = Bench(battery_charge_time=1000.0)
    bench.hold(5, 0.15, DISCHARGING)
    for each in (0.3, 0.5, 0.7, 0.9):
        bench.hold(1, each, CHARGING, at_charger=True)
    assert bench.hold(200, 1.0, CHARGING, at_charger=True) == pytest.approx(0.35, abs=0.01)
    assert bench.gauge.estimated_from == 'battery_charge_time' and bench.gauge.is_low
    assert bench.hold(100, 0.8, DISCHARGING) < 0.36, 'the surface charge does not count'
    assert bench.hold(30, 0.4, DISCHARGING) == 0.4


def test_estimate_uses_the_current_and_the_capacity():
    bench = Bench()
    bench.hold(5, 0.15)
    for _ in range(360):
        level = bench.take(BatteryReading(1.0, capacity=20.0, current=40.0), at_charger=True)
    assert level == pytest.approx(0.35, abs=0.01) and bench.gauge.estimated_from == 'the current'


@pytest.mark.parametrize(('charging_s', 'is_full'), [(100, True), (5, False)])
def test_status_full_ends_an_estimate_unless_it_comes_with_the_jump(charging_s, is_full):
    bench = Bench()
    bench.hold(5, 0.15, DISCHARGING)
    bench.hold(charging_s, 1.0, CHARGING, at_charger=True)
    assert (bench.hold(200, 1.0, FULL, at_charger=True) == 1.0) is is_full


def test_status_that_reports_power_while_the_robot_drives_is_ignored():
    bench = Bench()
    bench.hold(10, 0.5, CHARGING, drives=True)
    bench.hold(10, 0.5, CHARGING, at_charger=True)
    assert not bench.gauge.has_power


def test_recovery_at_a_dead_charger_is_not_estimated_to_go_on():
    bench = Bench()
    bench.hold(10, 0.2, drives=True)
    assert bench.hold(300, 0.32, at_charger=True) == 0.32 and not bench.gauge.estimated_from


def test_level_from_before_a_restart_outweighs_a_reading_on_the_charger():
    bench = Bench()
    bench.gauge.recall(0.3, on_charger=True)
    assert bench.hold(10, 0.93, CHARGING, at_charger=True) == pytest.approx(0.3, abs=0.01)


@pytest.mark.parametrize('kind', BATTERY_KINDS)
def test_each_kind_of_battery_is_followed_and_its_range_is_measured(kind):
    battery = Battery(BatteryRates(600.0, 0.0, 1000.0), 0.75, BATTERY_KINDS[kind])
    bench = Bench(battery_charge_time=1000.0)
    meter = RangeMeter(0.0)
    x_m = 0.0
    # A long rest, legs with short rests, another long rest, and a charge.
    phases = [(40, 0.0), *[(50, 0.5), (12, 0.0)] * 10, (40, 0.0), (300, None), (200, 0.0)]
    for number, (seconds, speed_mps) in enumerate(phases):
        for _ in range(seconds):
            x_m += speed_mps or 0.0
            chargers = [(x_m, 0.0)] if speed_mps is None else []
            battery.update((x_m, 0.0), bench.now_ns / SECOND, chargers)
            level = bench.take(battery.reading(), drives=bool(speed_mps), at_charger=bool(chargers))
            # The first drive shows the sag.
            assert level - battery.level > -0.13
            assert number < 3 or level - battery.level > -0.04
            is_charged = number >= len(phases) - 2
            # A small surplus that builds up slowly looks like a charge, until it has faded.
            assert level - battery.level < (0.09 if is_charged and kind == 'voltage' else 0.02)
            if not is_charged:
                meter.sample(
                    (x_m, 0.0), bench.gauge.level_at_rest(bench.now_ns), bench.gauge.sag.amount
                )
                assert meter.measured_m == 0.0 or 480.0 < meter.measured_m < 720.0
    assert meter.measured_m == pytest.approx(600.0, rel=0.05)
    assert level == pytest.approx(battery.level, abs=0.01)


def test_range_ignores_standby_and_follows_a_change():
    meter = RangeMeter(0.0)
    x_m = 0.0
    for range_m in (1000.0, 400.0):
        level = 100.0
        for _ in range(int(range_m / 4)):
            meter.sample((x_m := x_m + 8.0, 0.0), None, 0.0)
            meter.sample((x_m, 0.0), level := level - 8.0 / range_m, 0.0)
            meter.sample((x_m, 0.0), level := level - 0.01, 0.0)
        assert meter.measured_m == pytest.approx(range_m, rel=0.05)


def test_range_that_a_slow_recovery_has_shrunk_is_withdrawn():
    meter = RangeMeter(0.0)
    for x_m, level in ((0.0, None), (0.0, 0.9), (8.0, None), (8.0, 0.78)):
        meter.sample((x_m, 0.0), level, 0.0)
    assert meter.measured_m > 0.0
    meter.sample((8.0, 0.0), 0.898, 0.12)
    assert meter.measured_m == 0.0


NUMBERS = st.floats() | st.floats(0.0, 1.0)
READINGS = st.builds(BatteryReading, NUMBERS, NUMBERS, NUMBERS, NUMBERS, st.integers(0, 6))


@given(st.lists(st.tuples(READINGS, st.integers(1, 5), st.booleans(), st.booleans()), max_size=12))
def test_any_readings_give_a_level_from_0_to_1_or_none(steps):
    bench = Bench()
    for reading, seconds, drives, at_charger in steps:
        for _ in range(seconds):
            level = bench.take(reading, drives=drives, at_charger=at_charger)
            assert level is None or 0.0 <= level <= 1.0
