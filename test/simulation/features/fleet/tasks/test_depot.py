"""A closure, a dead robot, a spare or a restore costs only the work that depends on it."""

import math

import pytest
from swarm_testing.depot import DOOR, Depot
from swarm_testing.depot_checker import DepotChecker
from swarm_testing.depot_storm import DepotStorm
from swarm_testing.depot_truth import TOWED
from swarm_testing.finding_codes import produces
from swarm_testing.seeds import rest_in_soak, seeds

from swarm_consensus.features.fleet.routes.blockage_watch import BlockageWatch
from swarm_consensus.features.fleet.routes.messages import PlaceDemand
from swarm_consensus.features.fleet.schedules.messages import ScheduleRequest
from swarm_consensus.features.fleet.schedules.protocol.table import ScheduleAction, UpdateSchedule
from swarm_consensus.features.fleet.tasks.runtime.load_memory import LoadMemory

pytestmark = pytest.mark.slow
WEST = '2.35,0.55,0'
ONE_WEST_TWO_EAST = f'{WEST}, 13.45,1.275,0, 13.45,6.675,0'
NEIGHBOURS = '7.5,0.55,0, 8.4,0.55,0'
RESTOCK = "missions: ['restock=swarm_testing.depot:restock']"


def carry(depot, task, *locations):
    """Add a transport, and run until its robot is on its way with the load."""
    depot.add(task, *locations)
    assert depot.run(90, lambda: depot.load(task) == 'ON_ROBOT')
    depot.run(4)


def trigger(depot):
    assert depot.change(ScheduleRequest, UpdateSchedule('daily', ScheduleAction.TRIGGER))


@seeds(8, costly=True)
def test_fleet_works_through_random_faults(seed):
    DepotStorm(seed).run()


def test_checker_finds_robots_that_ignore_closed_floor(monkeypatch):
    monkeypatch.setattr(BlockageWatch, 'observe', lambda *_: None)
    depot = Depot(1, starts=WEST)
    checker = DepotChecker(depot)
    depot.close('spill', 'east_1')
    depot.add('far', 'east_1', 'west_2')
    depot.run(15)
    depot.add('near', 'west_1', 'west_3')
    with pytest.raises(AssertionError, match='robot_1 stands; near is open'):
        depot.run(150, checker.check)


def test_checker_finds_a_spare_that_delivers_nothing(monkeypatch):
    monkeypatch.setattr(LoadMemory, '_awaits_person', lambda *_: True)
    depot = Depot(3, starts=ONE_WEST_TWO_EAST)
    checker = DepotChecker(depot)
    carry(depot, 'pallet', 'west_1', 'east_3')
    depot.fleet.power_off('robot_1')
    depot.run(20)
    checker.truth.loads['pallet'] = TOWED
    depot.start_spare('robot_1', (10.275, 7.45))
    with pytest.raises(AssertionError, match='is DONE, but its load is towed away'):
        depot.run(120, checker.check)


@pytest.mark.parametrize('locations', [('east_1',), ('east_1', 'west_2'), ('east_3', 'east_1')])
def test_empty_robot_hands_back_a_task_that_is_closed_off_and_takes_it_later(locations):
    depot = Depot(1, starts=WEST)
    depot.add('far', *locations)
    assert depot.run(10, lambda: depot.status('far') == 'STARTED')
    depot.close('spill', 'east_1')
    depot.add('near', 'west_3')
    assert depot.finishes('near', 60)
    assert depot.why('far').startswith(
        "closed_off: the closed area 'spill' blocks the way to (11.5"
    )
    assert depot.state.tasks.record('far').failures == 0
    depot.reopen('spill')
    assert depot.finishes('far')


def test_loaded_robot_waits_out_of_the_way_and_leaves_other_tasks_to_others():
    depot = Depot(2, starts=f'{WEST}, 0.55,7.45,0')
    carry(depot, 'pallet', 'west_1', 'east_1')
    depot.close('door', DOOR)
    depot.add('other', 'west_1', 'west_3')
    assert depot.finishes('other', 70)
    assert "robot_1 has the load for east_1, but the closed area 'door'" in depot.why('pallet')
    spots = map(depot.site.roadmap.point, depot.site.parking.spots)
    assert min(math.dist(depot.body('robot_1').position, each) for each in spots) < 0.3
    depot.reopen('door')
    assert depot.finishes('pallet')


def test_robot_in_a_closed_area_finishes_its_work_and_leaves_for_the_next_task():
    depot = Depot(1, starts=WEST)
    depot.add('long', 'west_1', work=30.0)
    depot.run(20)
    depot.close('spill', 'west_1', 1.5)
    depot.add('next', 'east_1')
    assert depot.finishes('long', 30) and depot.finishes('next')


@pytest.mark.soak
def test_dead_robot_in_the_door_costs_only_the_tasks_through_it():
    depot = Depot(3, starts=ONE_WEST_TWO_EAST)
    carry(depot, 'pallet', 'west_1', 'east_1')
    assert depot.run(30, lambda: depot.body('robot_1').at[0] > 6.5)
    depot.fleet.power_off('robot_1')
    for name in ('across_1', 'across_2'):
        depot.add(name, 'west_2', 'east_2')
    depot.run(5)
    depot.add('local', 'east_1', 'east_3')
    assert depot.finishes('local', 90)
    assert 'the floor that robot_1 holds' in depot.why('across_1')
    depot.fleet.power_on('robot_1')
    assert depot.finishes('across_1') and depot.finishes('across_2')


def test_robot_does_not_choose_the_nearer_charger_behind_a_closed_door():
    chargers = 'near: {at: [8.5, 5.5], charger: true}, far: {at: [0.6, 7.0], charger: true}'
    depot = Depot(1, starts='6.3,1.5,0', locations=chargers)
    depot.close('door', DOOR)
    depot.run(12)
    depot.body('robot_1').battery.level = 0.18
    visit = depot.fleet.robots['robot_1'].worker.charging.visit
    assert depot.run(60, lambda: visit.charger) and visit.charger.name == 'far'


@pytest.mark.parametrize(
    'localization', rest_in_soak(['localization: amcl, amcl_deviation: 0.05', ''])
)
@pytest.mark.parametrize('pause_s', rest_in_soak([0, 20]))
def test_neighbours_part_each_time_the_margin_is_raised(localization, pause_s):
    depot = Depot(2, starts=NEIGHBOURS, simulation=localization)
    for margin in (0.8, 1.1):
        for robot in depot.swarm.robots:
            depot.restart(robot, margin=margin)
            depot.run(pause_s)
        depot.run(45)
        assert all(x.clearance > 1000 * margin + 390 for x in depot.routes.routes.values())
        assert not depot.findings()
    depot.add('visit', 'east_2')
    assert depot.finishes('visit') and not depot.fleet.floor.robot_contacts


def test_robot_does_not_claim_a_waypoint_that_is_nearer_to_its_neighbour_than_it_stands():
    depot = Depot(2, starts=f'{WEST}, 13.45,1.275,0', simulation='localization_error: 0')
    depot.add('long', 'west_2', work=60.0)
    depot.run(20)
    depot.body('robot_2').at = (3.43, 4.2, 0.0)
    assert not depot.run(15, lambda: any(x.conflicts for x in depot.routes.routes.values()))


def test_robots_that_are_put_too_near_to_part_safely_stay():
    depot = Depot(2, starts='7.5,0.55,0, 8.0,0.55,0')
    depot.run(30)
    assert 'floor-conflict' in depot.findings()
    assert not any(depot.body(each).driven_m for each in depot.running)


@pytest.mark.soak
@pytest.mark.parametrize(('down_s', 'resolution'), [(2, 'AT_PICKUP'), (45, 'ON_ROBOT')])
def test_spare_vouches_for_neither_the_load_nor_the_floor(down_s, resolution):
    depot = Depot(3, starts=ONE_WEST_TWO_EAST)
    carry(depot, 'pallet', 'west_1', 'east_3')
    depot.fleet.power_off('robot_1')
    depot.run(down_s)
    x_m, y_m = depot.body('robot_1').position
    depot.start_spare('robot_1', (10.275, 7.45))
    assert not depot.finishes('pallet', 50)
    depot.restart('robot_1')
    assert not depot.finishes('pallet', 50)
    assert 'cannot vouch' in depot.findings()['load-waiting']
    (area,) = depot.routes.closures.values()
    assert area.a[0] < 1000 * x_m < area.b[0] and area.a[1] < 1000 * y_m < area.b[1]
    assert f'swarm routes reopen {area.name}' in depot.findings()['robot-replaced']
    assert depot.reopen(area.name) and depot.resolve('pallet', resolution)
    assert depot.finishes('pallet') and not depot.findings()


@produces('robot-replaced')
def test_spare_that_restarts_before_it_has_a_worker_still_does_not_vouch():
    depot = Depot(3, starts=ONE_WEST_TWO_EAST)
    carry(depot, 'pallet', 'west_1', 'east_3')
    depot.fleet.power_off('robot_1')
    depot.run(2)
    depot.start_spare('robot_1', (10.275, 7.45))
    depot.fleet.power_off('robot_1')
    depot.world.start('robot_1')
    depot.run(40)
    depot.restart('robot_1')
    assert not depot.finishes('pallet', 60)
    assert {'load-waiting', 'robot-replaced'} <= depot.findings().keys()


def test_parked_robot_that_has_lost_its_disk_needs_no_person():
    depot = Depot(3, starts=ONE_WEST_TWO_EAST)
    depot.fleet.power_off('robot_1')
    depot.start_spare('robot_1')
    depot.run(40)
    carry(depot, 'pallet', 'west_1', 'west_3')
    depot.restart('robot_1')
    assert depot.finishes('pallet') and not depot.routes.closures


@pytest.mark.parametrize('keeps_loads', [True, False])
@produces('transport-may-repeat')
def test_restored_mission_does_not_repeat_its_pickup(keeps_loads):
    daily = 'schedules: {daily: {every: 24 h, mission: restock}}'
    depot = Depot(1, starts=WEST, consensus=RESTOCK, more=daily)
    trigger(depot)
    backup = depot.backup()
    assert depot.run(80, lambda: depot.load('pallet') == 'ON_ROBOT')
    depot.restore(backup, keeps_loads)
    depot.run(90)
    assert depot.load('pallet') == 'WAITING' and depot.why('pallet').startswith('may_repeat')
    assert depot.acknowledge('transport-may-repeat')
    if keeps_loads:
        depot.restart('robot_1')
        depot.run(40)
        assert depot.status('pallet') == 'OPEN' and "'pallet'" in depot.findings()['load-unknown']
        assert depot.acknowledge('load-unknown')
    assert depot.finishes('pallet')
    depot.run(5)
    depot.restore(depot.backup())
    depot.run(30)
    assert not depot.findings()


@produces('load-unknown')
def test_each_unknown_load_needs_its_own_acknowledgement():
    depot = Depot(2, starts=f'{WEST}, 13.45,1.275,0')
    backup = depot.backup()
    depot.add('west', 'west_1', 'east_3')
    carry(depot, 'east', 'east_1', 'west_3')
    depot.restore(backup)
    depot.run(30)
    assert depot.acknowledge('load-unknown', 'robot_2')
    depot.run(15)
    assert [(x.code, x.robots) for x in depot.fleet.findings()] == [('load-unknown', ('robot_1',))]


@pytest.mark.parametrize('is_triggered', [False, True])
@produces('schedule-stuck')
def test_run_that_does_not_end_is_a_finding_of_its_schedule(is_triggered):
    daily = 'schedules: {daily: {every: 1 min, at: east_1}}'
    depot = Depot(1, starts=WEST, consensus='schedules_stuck_after: 180', more=daily)
    depot.close('spill', 'east_1')
    if is_triggered:
        trigger(depot)
    assert not depot.run(150, lambda: 'schedule-stuck' in depot.findings())
    assert depot.run(120, lambda: 'schedule-stuck' in depot.findings())
    (task,) = depot.state.tasks.live
    assert f'swarm tasks cancel {task}' in depot.findings()['schedule-stuck']
    depot.reopen('spill')
    assert depot.run(90, lambda: 'schedule-stuck' not in depot.findings())


@pytest.mark.parametrize('mission', ['hold', 'nudge'])
def test_driver_learns_when_a_mission_uses_the_robot(mission):
    code = (
        f"missions: ['{mission}=swarm_testing.depot:{mission}'], "
        "activities: ['move=swarm_testing.depot:move']"
    )
    daily = f'schedules: {{daily: {{every: 24 h, mission: {mission}}}}}'
    depot = Depot(1, starts=WEST, consensus=code, more=daily)
    missions = []
    depot.swarm.listen(lambda _, __, x: isinstance(x, PlaceDemand) and missions.append(x.mission))
    trigger(depot)
    depot.run(15)
    assert missions == list(depot.state.missions.running) != []
    depot.run(20)
    assert missions[1:] == ['']


@pytest.mark.soak
def test_driver_learns_which_robot_waits_for_its_place():
    depot = Depot(2, starts=f'{WEST}, 0.55,7.45,0')
    demands = {}
    depot.swarm.listen(lambda _, name, x: isinstance(x, PlaceDemand) and demands.update({name: x}))
    depot.add('long', 'west_1', work=90.0)
    depot.run(15)
    depot.add('next', 'west_1')
    assert depot.run(80, lambda: any(each.waiting for each in demands.values()))
    assert depot.run(180, lambda: not depot.state.tasks.live)
    assert not any(each.waiting for each in demands.values())
