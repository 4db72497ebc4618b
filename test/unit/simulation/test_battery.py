"""The battery of simulated robots."""

import pytest

from swarm_consensus.simulation.embedded.battery import Battery, BatteryRates

RATES = BatteryRates(range_m=100.0, idle_s=1000.0, charge_s=50.0)
CHARGERS = [(10.0, 0.0)]


def levels(battery, *steps):
    found = []
    for x_m, now_s in steps:
        battery.update((x_m, 0.0), now_s, CHARGERS)
        found.append(battery.level)
    return pytest.approx(found)


def test_drains_by_distance_and_time_until_empty():
    battery = Battery(RATES)
    assert levels(battery, (0, 5), (0, 105), (20, 205), (200, 305)) == [1.0, 0.9, 0.6, 0.0]
    assert battery.empty


def test_charges_only_at_rest_on_a_charger():
    battery = Battery(RATES, 0.05)
    assert levels(battery, (0, 0), (10, 10), (10, 35), (10, 99)) == [0.05, 0.0, 0.5, 1.0]
    assert battery.charging
    assert levels(battery, (11, 109), (11, 119)) == [0.98, 0.97]
    assert not battery.charging


def test_reset_of_the_world_costs_nothing():
    assert levels(Battery(RATES), (50, 100), (0, 0), (0, 100)) == [1.0, 1.0, 0.9]


def test_zero_disables_a_rate():
    battery = Battery(BatteryRates(0.0, 0.0, 0.0), 0.5)
    assert levels(battery, (0, 0), (10, 10), (10, 99)) == [0.5] * 3
    assert not battery.charging
