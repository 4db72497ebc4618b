"""Robots with fast batteries share chargers in the fast world."""

from __future__ import annotations

from collections import Counter
from pathlib import Path

import pytest

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.fleet.site.checks import site_settings
from swarm_consensus.features.keyvalue.messages import KeyValueRequest
from swarm_consensus.features.keyvalue.protocol.operations import Delete
from swarm_consensus.simulation.fleet.shift import TransportShift

ROOT = Path(__file__).parents[5]
FILE = """
swarm: a
robots: 3
worker: {{type: nav2, charge_timeout: {timeout} s}}
site:
  map: {root}/worlds/two_rooms/map.yaml
  robot_radius: 0.2
  right_of_way: {right_of_way}
  locations:
    a: [2.5, 2.0]
    b: [5.0, 2.0]
    c: [2.5, 4.5]
    d: [5.0, 6.0]
    dock_1: {{at: [0.6, 7.0], heading: 180 deg, charger: true}}
    dock_2: {{at: [0.6, 1.0], heading: 180 deg, charger: {second}}}
simulation:
  seed: {seed}
  controller: mppi
  localization: amcl
  amcl_deviation: 0.05
  battery_range: 120 m
  battery_idle_time: 3000 s
  battery_charge_time: 40 s
  battery_start: {start}
"""


@pytest.fixture(autouse=True)
def _own_cache(tmp_path, monkeypatch):
    monkeypatch.setenv('XDG_CACHE_HOME', str(tmp_path))


class ChargingShift(TransportShift):
    """Checks each second that no battery is empty, and that no two robots use one charger."""

    def __init__(self, right_of_way=True, second=False, start=0.6, seed=1, timeout=15):
        text = FILE.format(root=ROOT, **{k: v for k, v in locals().items() if k != 'self'})
        file = parse_swarm(text, 'swarm.yaml')
        super().__init__(file, site_settings(file).load())
        self.charges, self.codes, self.on_power, self.lowest = Counter(), set(), set(), 1.0

    def charging(self, name):
        return self.fleet.robots[name].worker.charging

    def run(self, seconds, until=None):
        for _ in range(seconds):
            self.swarm.run(1.0)
            robots = self.fleet.robots
            now = {name for name, each in robots.items() if each.body.battery.charging}
            self.charges.update(now - self.on_power)
            self.on_power = now
            self.lowest = min(self.lowest, *[each.body.battery.level for each in robots.values()])
            assert self.lowest > 0.05
            visits = [self.charging(x).visit for x in robots if self.swarm.world.up(x)]
            used = [each.charger.name for each in visits if each.charger]
            assert len(used) == len(set(used))
            self.codes |= {each.code for each in self.fleet.findings()}
            if until and until():
                return
        assert until is None


@pytest.mark.slow
@pytest.mark.soak
@pytest.mark.parametrize('right_of_way', [True, False])
def test_three_robots_share_one_charger_through_a_kill_a_split_and_a_restart(right_of_way):
    shift = ChargingShift(right_of_way, timeout=60)
    swarm, fleet = shift.swarm, shift.fleet
    shift.run(200, lambda: shift.on_power)
    fleet.power_off(leader := swarm.leader)
    shift.run(10)
    fleet.power_on(leader)
    shift.run(200, lambda: len(shift.charges) > 1 and shift.on_power)
    (holder,) = shift.on_power
    fleet.power_off(holder)
    shift.run(3)
    fleet.power_on(holder)
    shift.run(200, lambda: shift.on_power - {holder})
    swarm.radio.split([shift.on_power, set(swarm.robots) - shift.on_power])
    shift.run(30)
    swarm.radio.heal()
    done = shift.done
    # The robot that was cut off has charged fully, and a charge lasts about 400 s.
    shift.run(500, lambda: min(shift.charges[x] for x in swarm.robots) >= 2 and shift.done > done)
    assert not shift.codes & {'robot-stranded', 'charger-held', 'charger-faulty', 'task-impossible'}
    assert not (shift.failed or (right_of_way and fleet.floor.robot_contacts))
    for name in swarm.robots:
        assert shift.charging(name).meter.measured_m == pytest.approx(110, rel=0.2)


@pytest.mark.slow
@pytest.mark.soak
def test_dead_robot_keeps_its_charger_until_a_person_frees_it():
    shift = ChargingShift(right_of_way=False, start=0.3)
    shift.run(100, lambda: shift.on_power)
    (dead,) = shift.on_power
    shift.fleet.power_off(dead)
    shift.run(120)
    found = {each.code: each for each in shift.fleet.findings()}
    others = set(shift.swarm.robots) - {dead}
    assert set(shift.charges) == {dead} and set(found['robot-stranded'].robots) == others
    assert dead in found['charger-held'].text
    shift.fleet.robots[dead].body.at = 12.0, 4.0, 0.0
    shift.fleet.robots[dead].body.battery._last = None
    key = found['charger-held'].fix.split()[-1].strip('`')
    shift.swarm.put(min(others), KeyValueRequest(1, Delete(key), '', SECOND))
    shift.run(150, lambda: others <= set(shift.charges))
    assert not {each.code for each in shift.fleet.findings()} & {'robot-stranded', 'charger-held'}


class ShiftWithLateWork(ChargingShift):
    """The robots have set out for the chargers when the first transports come."""

    def _add(self):
        if self.swarm.now_s < 8:
            self.swarm.world.at(8 * SECOND, self._add)
        else:
            super()._add()


@pytest.mark.slow
@pytest.mark.soak
def test_charger_without_power_is_reported_avoided_and_cleared_after_its_repair():
    shift = ShiftWithLateWork(second=True, start=0.3)
    fleet = shift.fleet
    broken = fleet.chargers.pop()
    shift.run(200, lambda: len(shift.charges) == 3)
    (fault,) = {each.text.split()[0] for each in fleet.findings() if each.code == 'charger-faulty'}
    assert fault == 'dock_2'
    fleet.chargers.append(broken)
    shift.run(400, lambda: 'charger-faulty' not in {each.code for each in fleet.findings()})


@pytest.mark.slow
@pytest.mark.soak
def test_robot_that_runs_low_in_a_pickup_finishes_it_charges_and_delivers():
    shift = ChargingShift(right_of_way=False, start=1.0)
    book = shift.swarm.world.runtime('robot_1').state.tasks
    shift.run(100, lambda: book.carried(book.loads.get('robot_1', '')))
    name = book.loads['robot_1']
    shift.fleet.robots['robot_1'].body.battery.level = 0.19
    shift.run(100, lambda: 'robot_1' in shift.on_power)
    assert book.carried(name)
    shift.run(100, lambda: shift.records[name].status.ended)
    assert not shift.failed and 'load-waiting' not in shift.codes
