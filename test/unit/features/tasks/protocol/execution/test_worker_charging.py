"""The rules of charging, with real worker cores and a real store, and robots that jump."""

from __future__ import annotations

import math
from pathlib import Path

import pytest

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.driving.protocol.calls import CallEnd
from swarm_consensus.features.driving.protocol.motion import RobotLocation
from swarm_consensus.features.keyvalue.protocol.operations import Put, prefix_end
from swarm_consensus.features.keyvalue.protocol.store import KeyValueStore
from swarm_consensus.features.site.graph.cache import load_roadmap
from swarm_consensus.features.site.graph.grid import read_floor
from swarm_consensus.features.site.locations import Location
from swarm_consensus.features.site.site import Site
from swarm_consensus.features.tasks.protocol.execution.charger_board import PREFIX
from swarm_consensus.features.tasks.protocol.execution.charging import Charging
from swarm_consensus.features.tasks.protocol.execution.consumption import Consumption
from swarm_consensus.features.tasks.protocol.execution.duty import Duty, DutySettings
from swarm_consensus.features.tasks.protocol.execution.execution import (
    ExecutionOutcome,
    ExecutionPlan,
)
from swarm_consensus.features.tasks.protocol.execution.worker_core import WorkerCore
from swarm_consensus.features.tasks.protocol.itinerary import DROPOFF, PICKUP
from swarm_consensus.features.tasks.worker.findings import worker_findings

MAP = Path(__file__).parents[6] / 'worlds/two_rooms/map.yaml'
ROADMAP = load_roadmap(read_floor(MAP), 0.2, margin=0.5)
CHARGERS = [Location(f'c{n}', 0.6, 7.0 - 2 * n, charger=True) for n in range(4)]


class Robot:
    """The driver, the dock and the store of a worker. A drive takes one step."""

    recovered_ns = waited_ns = 0
    taken_over, available = False, True

    def __init__(self, hall, name, level, at=(4.0, 4.0), range_m=0.0):
        self.hall, self.name, self.level, self.at, self.range_m = hall, name, level, at, range_m
        self.calls, self.results, self.ends, self.connected = [], [], {}, True
        self.boot()

    def boot(self):
        self.duty = Duty(DutySettings(range_m=self.range_m, unit='fraction'))
        self.charging = Charging.of(self.name, self.hall.site, self.duty, self, self, timeout_s=30)
        self.core = WorkerCore(self.hall.now_ns, self.duty, self, ROADMAP, self.charging)

    def refusal(self, *_):
        return None

    occupy = cancel = refusal

    def drive(self, now_ns, place, yaw, told):
        self.at = place[:2]
        self._call('drive', told)

    def dock(self, charger, told):
        return self._call('dock', told)

    def undock(self, charger, told):
        return self._call('undock', told)

    def _call(self, name, told):
        self.calls.append(name)
        told(self.ends.get(name, CallEnd.SUCCEEDED), '')
        return self.cancel

    def read(self, done):
        if self.connected:
            done(self.hall.store.range(PREFIX, prefix_end(PREFIX), 1000, 10**6).items)

    def write(self, change):
        self.hall.index += 1
        self.hall.store.apply(self.hall.index, change)

    @property
    def code(self):
        return (self.charging.status or ('',))[0]

    @property
    def findings(self):
        return [each.code for each in worker_findings(self.core, self.hall.now_ns)]


class Hall:
    def __init__(self, chargers, *levels, **options):
        self.site = Site(ROADMAP, 0.5, tuple(CHARGERS[:chargers]))
        self.store, self.index, self.now_ns = KeyValueStore(), 0, 0
        self.robots = [Robot(self, f'r{n}', level, **options) for n, level in enumerate(levels)]

    def run(self, seconds):
        for _ in range(5 * seconds):
            self.now_ns += SECOND // 5
            for each in self.robots:
                each.duty.battery(self.now_ns, each.level, math.nan, math.nan)
                each.core.locate(
                    self.now_ns, RobotLocation(self.now_ns, *each.at, 0, (*each.at, 0))
                )
                each.results += filter(None, [each.core.step(self.now_ns)])
        return [each.code for each in self.robots]


def test_nothing_changes_without_chargers():
    hall = Hall(0, 0.1)
    (robot,) = hall.robots
    assert robot.charging is None
    assert Charging.of('r', Hall(1).site, Duty(DutySettings(reserve=0.0)), robot) is None


def test_range_is_measured_only_while_driving_and_follows_a_change():
    consumption, level, x = Consumption(), 1.0, 0.0
    for _ in range(100):
        consumption.sample(level := level - 0.001, (x, 0.0))
    assert consumption.range_m == 0.0
    for range_m in (1000, 400):
        level = 1.0
        for _ in range(int(1.8 * range_m)):
            # The driver reports whole per cent.
            consumption.sample(round(level := level - 0.5 / range_m, 2), (x := x + 0.5, 0.0))
        assert consumption.range_m == pytest.approx(range_m, rel=0.05)


def test_range_for_tasks_leaves_the_way_back_and_survives_a_restart():
    hall = Hall(1, 0.8, range_m=100.0)
    (robot,) = hall.robots
    hall.run(7)
    back_m = ROADMAP.distance((13.0, 1.0), CHARGERS[0].point)
    assert 30 < robot.core.range_m(1e9) < 0.6 * 100 - back_m
    assert robot.charging.board.entries['r0'].range_m == 0.0, 'a setting is no measurement'
    robot.charging.consumption.range_m = 50.0
    hall.run(6)
    robot.boot()
    hall.run(2)
    assert 5 < robot.core.range_m(1e9) < 0.6 * 50 - back_m


def test_restart_below_battery_charged_does_not_make_charging_urgent():
    hall = Hall(1, 0.8, 0.1)
    robot = hall.robots[0]
    robot.charging.consumption.range_m = 500.0
    hall.run(7)
    robot.level = 0.45
    robot.boot()
    assert hall.run(5) == ['', 'charging']


def test_robot_without_a_measurement_works_only_when_well_charged():
    hall = Hall(1, 0.55, 0.45)
    hall.run(1)
    assert [each.core.range_m(1e9) for each in hall.robots] == [1e9, 0.0]


def test_emptiest_goes_first_and_a_charged_robot_makes_room():
    hall = Hall(1, 0.18, 0.1, 0.15)
    _, first, second = hall.robots
    assert hall.run(10) == ['charger_queue', 'charging', 'charger_queue']
    first.level = 0.45
    assert hall.run(10) == ['charger_queue', 'charging', 'charger_queue']
    first.level = 0.51
    assert hall.run(10) == ['charger_queue', '', 'charging']
    assert first.calls[-2:] == ['undock', 'drive'] and math.dist(first.at, second.at) > 1.0


def test_silent_robot_loses_its_turn_but_not_its_charger():
    hall = Hall(1, 0.1, 0.12, 0.15)
    holder, silent, last = hall.robots
    hall.run(10)
    silent.connected = False
    hall.run(22)
    holder.level = 0.6
    hall.run(10)
    assert last.code == 'charging'
    hall.robots.remove(last)
    holder.level = 0.1
    assert hall.run(600)[0] == 'no_charger'
    assert holder.findings == ['robot-stranded', 'charger-held']
    assert silent.findings == [], 'a robot that is cut off cannot judge others'


def test_half_of_an_idle_fleet_charges_early_and_stays_on_duty():
    hall = Hall(4, 0.6, 0.65, 0.55, 0.68)
    assert hall.run(10) == [''] * 4
    assert hall.run(12) == ['charging', '', 'charging', '']
    robot = hall.robots[0]
    assert robot.core.refusal(hall.now_ns) is None
    assert robot.core.begin(hall.now_ns, (4.0, 2.0, 0.0), ExecutionPlan(), None) is None
    hall.run(3)
    assert robot.calls == ['drive', 'dock', 'undock', 'drive']
    assert [each.outcome for each in robot.results] == [ExecutionOutcome.DONE]
    assert 'r0' not in robot.charging.board.holders.values()


def test_robot_on_loan_to_a_mission_does_not_charge_early():
    hall = Hall(1, 0.6)
    hall.robots[0].charging.lent = True
    assert hall.run(30) == [''] and not hall.robots[0].calls


@pytest.mark.parametrize('ends', [{}, {'dock': CallEnd.ABORTED}])
def test_faulty_charger_is_reported_and_retried(ends):
    hall = Hall(1, 0.1)
    (robot,) = hall.robots
    robot.ends = dict(ends)
    assert hall.run(45) == ['no_charger']
    assert robot.findings == ['robot-stranded', 'charger-faulty']
    assert not robot.charging.board.holders and math.dist(robot.at, CHARGERS[0].point) > 1.0
    robot.ends.clear()
    assert hall.run(40 if ends else 60) == ['charging']
    robot.level = 0.15
    hall.run(3)
    assert robot.findings == []


def test_battery_that_stops_at_80_per_cent_is_no_fault():
    hall = Hall(1, 0.1)
    hall.run(10)
    hall.robots[0].level = 0.8
    assert hall.run(60) == [''] and not hall.robots[0].findings


def test_unknown_level_on_a_charger_is_neither_charging_nor_a_fault():
    hall = Hall(1, 0.1)
    (robot,) = hall.robots
    hall.run(10)
    robot.level = math.nan
    assert hall.run(60) == [''] and not robot.findings
    assert robot.core.refusal(hall.now_ns).code == 'battery_unknown'


def test_robot_beyond_its_measured_range_parks_and_calls_for_help():
    hall = Hall(1, 0.05, at=(11.5, 4.0))
    (robot,) = hall.robots
    robot.charging.consumption.range_m = 100.0
    assert hall.run(20) == ['no_charger']
    assert robot.calls == ['drive'] and robot.at[0] > 7 and robot.findings == ['robot-stranded']


def test_restart_on_the_charger_keeps_it_and_a_failed_undock_keeps_it_too():
    hall = Hall(1, 0.1, 0.15)
    robot = hall.robots[0]
    hall.run(10)
    claim, robot.level = robot.charging.board.index(PREFIX + 'chargers/c0'), 0.3
    robot.boot()
    assert hall.run(10) == ['charging', 'charger_queue']
    assert robot.charging.board.index(PREFIX + 'chargers/c0') == claim
    robot.level, robot.ends = 0.97, {'undock': CallEnd.ABORTED}
    assert hall.run(20) == ['no_charger', 'charger_queue'] and robot.findings == ['robot-stranded']
    robot.ends.clear()
    assert hall.run(15) == ['', 'charging']


def test_robot_that_starts_on_a_charger_without_its_key_clears_it():
    hall = Hall(1, 0.9, at=CHARGERS[0].point)
    hall.run(5)
    assert hall.robots[0].calls == ['undock', 'drive']


@pytest.mark.parametrize('junk', [b'\xff', b'[]', b'{"level": NaN}', b'[' * 10**5], ids=range(4))
def test_invalid_entries_are_ignored_and_replaced(junk):
    hall = Hall(1, 0.1)
    for name in ('r0', 'other'):
        hall.robots[0].write(Put(f'{PREFIX}robots/{name}', junk))
    assert hall.run(10) == ['charging']


def test_long_stop_during_docking_is_no_fault_of_the_charger():
    hall = Hall(1, 0.1)
    (robot,) = hall.robots
    robot.dock = lambda charger, told: lambda: told(CallEnd.CANCELLED, '')
    assert hall.run(10) == ['to_charger'] and robot.charging.docked
    robot.core.hold(hall.now_ns, 'a fleet stop')
    hall.run(400)
    assert not robot.findings
    del robot.dock
    robot.core.hold(hall.now_ns, None)
    assert hall.run(10) == ['charging']


def test_robot_with_an_unknown_level_makes_room_after_the_timeout():
    hall = Hall(1, 0.1, 0.15)
    hall.run(10)
    hall.robots[0].level = math.nan
    assert hall.run(15) == ['', 'charger_queue']
    assert hall.run(25) == ['', 'charging']


def test_robot_that_runs_empty_on_its_way_calls_for_help():
    hall = Hall(1, 0.1)
    (robot,) = hall.robots
    robot.drive = lambda *_: None
    assert hall.run(10) == ['to_charger'] and not robot.findings
    robot.connected, robot.level = False, 0.03
    hall.run(5)
    assert robot.findings == ['robot-stranded']


def test_key_of_a_removed_charger_causes_no_writes_and_blocks_no_early_charge():
    hall = Hall(1, 0.9)
    (robot,) = hall.robots
    robot.write(Put(f'{PREFIX}chargers/removed', b'r0'))
    hall.run(10)
    index = hall.index
    hall.run(30)
    assert hall.index == index
    robot.level = 0.6
    assert hall.run(15) == ['charging']


@pytest.mark.slow
def test_writes_do_not_grow_with_the_queue_and_its_order_holds():
    hall = Hall(1, *[0.19 - n / 200 for n in range(20)])
    assert hall.run(15)[-1] == 'charging'
    index = hall.index
    hall.run(15)
    assert hall.index - index <= 12
    for robot in hall.robots[:-6:-1]:
        assert robot.code == 'charging'
        robot.level = 0.8
        hall.run(10)


def test_loaded_robot_does_not_charge_early_after_a_pause():
    hall = Hall(1, 0.3, range_m=500.0)
    (robot,) = hall.robots
    for step, code in ((PICKUP, ''), (DROPOFF, 'charging')):
        robot.core.locate(hall.now_ns, RobotLocation(hall.now_ns, *robot.at, 0, (*robot.at, 0)))
        assert not robot.core.begin(hall.now_ns, (4.0, 2.0, 0.0), ExecutionPlan(step=step), None)
        assert hall.run(30) == [code]
