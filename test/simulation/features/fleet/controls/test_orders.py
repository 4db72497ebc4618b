"""Orders to one robot and to all, on real runtimes and workers in the fast world."""

from collections import Counter
import math
from random import Random

import pytest
from swarm_testing.depot import LOCATIONS, Depot
from swarm_testing.finding_codes import produces

from swarm_consensus.features.fleet.controls.messages import ControlRequest, ParkAlarm
from swarm_consensus.features.fleet.missions.messages import MissionRequest
from swarm_consensus.features.fleet.missions.protocol.operations import BeginMission
from swarm_consensus.features.fleet.site.graph.waypoints import CORRIDOR
from swarm_consensus.features.fleet.tasks.protocol.control_values import OrderRobot, RobotAction
from swarm_consensus.features.stop.messages import ReleaseRequest, StopRequest
from swarm_consensus.simulation.probe import Probe

CHARGER = 'dock: {at: [0.7, 7.0], charger: true}'


def arrives(depot, *robots, seconds=60):
    return depot.run(seconds, lambda: all(depot.doing(x).progress == 'arrived' for x in robots))


def distance_m(depot, robot, location):
    return math.dist(depot.body(robot).position, depot.site.location(location).point)


def is_clear_of_passages(depot, robot):
    roadmap = depot.site.roadmap
    return roadmap.graph.kinds[roadmap.entries(depot.body(robot).position)[0]] < CORRIDOR


@pytest.mark.slow
def test_robot_out_of_service_delivers_parks_and_raises_no_finding_when_it_is_off():
    depot = Depot(5)
    assert depot.add('tray', 'west_1', 'west_3', robot='robot_5')
    assert depot.run(90, lambda: depot.doing('robot_5').activity == 'loaded')
    assert depot.order('robot_5', 'OUT_OF_SERVICE', hand_back=True, why='worn wheel')
    assert not depot.doing('robot_5').may_be_off
    assert depot.finishes('tray') and arrives(depot, 'robot_5')
    depot.fleet.power_off('robot_5')
    assert not depot.run(60, depot.findings)
    assert depot.doing('robot_5').activity == 'out_of_service'

    depot.fleet.power_on('robot_5')
    assert depot.add('next', 'west_2', robot='robot_5')
    assert not depot.run(25, lambda: depot.status('next') != 'OPEN')
    assert 'out of service' in depot.why('next')
    assert depot.order('robot_5', 'IN_SERVICE') and depot.finishes('next')


def test_robots_out_of_service_give_their_votes_away_or_the_order_warns():
    depot = Depot(4, consensus='voters_max: 3, replace_after: 10')

    def warning(robot):
        order = OrderRobot(robot, RobotAction.OUT_OF_SERVICE)
        return depot.ask(ControlRequest, order, '', 5 * 10**9).reason

    def voters():
        return set(Probe(depot.world.runtime('robot_4')).membership.voters)

    assert not warning('robot_1')
    assert depot.run(5, lambda: voters() == {'robot_2', 'robot_3', 'robot_4'})
    assert warning('robot_2').endswith('2 voters remain, of which the quorum needs 2')
    assert warning('robot_3').endswith('if they are switched off, the swarm loses its quorum')
    assert not depot.run(25, lambda: 'robot_1' in voters())
    for robot in ('robot_1', 'robot_2', 'robot_3'):
        assert depot.order(robot, 'IN_SERVICE')
    assert depot.run(25, lambda: voters() == {'robot_1', 'robot_2', 'robot_3'})


@pytest.mark.slow
@pytest.mark.parametrize('right_of_way', [True, False])
def test_robot_hands_back_its_task_stays_at_a_location_and_parks_with_the_others(right_of_way):
    depot = Depot(2, right_of_way=right_of_way)
    assert depot.add('job', 'east_1', work=20)
    assert depot.run(20, lambda: depot.status('job') == 'STARTED')
    (robot,) = depot.state.tasks.record('job').holders
    assert depot.order(robot, 'GO_TO', 'west_3', hand_back=True)
    assert depot.finishes('job') and arrives(depot, robot)
    assert robot not in depot.state.tasks.record('job').done
    assert not depot.state.roster.rows[robot].setbacks
    assert not depot.run(25, lambda: distance_m(depot, robot, 'west_3') > 0.5)
    assert depot.park_all() and arrives(depot, *depot.running)
    assert distance_m(depot, robot, 'west_3') > 1
    assert depot.park_all(False)
    assert depot.run(60, lambda: distance_m(depot, robot, 'west_3') < 0.5)


def test_robot_charges_on_order_and_returns_to_its_earlier_state():
    depot = Depot(2, locations=CHARGER, simulation='battery_start: 0.8, battery_charge_time: 300')
    assert not depot.order('robot_1', 'GO_TO', 'dock')
    assert depot.order('robot_1', 'OUT_OF_SERVICE') and depot.order('robot_1', 'CHARGE')
    assert depot.run(90, lambda: 'charges at dock' in depot.doing('robot_1').reason)
    assert depot.park_all() and arrives(depot, 'robot_1', 'robot_2')
    assert depot.doing('robot_1').reason == 'it stays on its charger'
    assert depot.park_all(False)
    assert depot.run(120, lambda: depot.doing('robot_1').may_be_off)
    assert depot.body('robot_1').battery.level > 0.88 and distance_m(depot, 'robot_1', 'dock') > 0.8
    assert depot.order('robot_2', 'CHARGE')
    assert depot.run(200, lambda: 'robot_2' not in depot.state.controls.orders)
    assert depot.body('robot_2').battery.level > 0.88


@pytest.mark.slow
@pytest.mark.soak
@pytest.mark.parametrize('robots', [3, 10])
def test_park_all_clears_the_passages_and_each_load_is_then_delivered_once(robots):
    depot = Depot(robots)
    steps_done = Counter()
    depot.on_report = lambda robot, x: steps_done.update(
        [(x.task, depot.load(x.task))] if x.kind.name == 'DONE' else []
    )
    tasks = [f'load_{number}' for number in range(robots + 2)]
    for number, task in enumerate(tasks):
        assert depot.add(task, LOCATIONS[number % 6], LOCATIONS[(number + 3) % 6])
    assert depot.run(
        120, lambda: not all(is_clear_of_passages(depot, x) for x in depot.state.tasks.loads)
    )
    depot.swarm.put('robot_2', ParkAlarm())
    depot.run(60)
    assert all(is_clear_of_passages(depot, robot) for robot in depot.running)
    assert {each.activity for each in depot.listing().robots} == {'parked'}
    assert depot.state.tasks.loads and set(depot.findings()) == {'fleet-parked'}
    assert all('the load of' in depot.doing(robot).text for robot in depot.state.tasks.loads)
    depot.restart(depot.swarm.leader)
    assert not depot.run(20, depot.state.tasks.held)
    assert depot.park_all(False)
    assert depot.run(500, lambda: not depot.state.tasks.live)
    assert {depot.load(task) for task in tasks} == {'DELIVERED'}
    assert {steps_done[task, load] for task in tasks for load in ('PICKING_UP', 'ON_ROBOT')} == {1}
    assert depot.fleet.floor.robot_contacts == 0


@produces('order-failed')
def test_stop_overrides_park_all_and_a_dead_robot_is_not_reported_as_parked():
    depot = Depot(3)
    assert depot.order('robot_1', 'GO_TO', 'west_2') and arrives(depot, 'robot_1')
    depot.fleet.power_off('robot_3')
    depot.run(15)
    depot.ask(StopRequest, True, 0)
    assert depot.park_all()
    depot.run(15)
    assert distance_m(depot, 'robot_1', 'west_2') < 0.5
    assert depot.doing('robot_1').progress == 'failed'
    assert depot.change(ReleaseRequest, ()) and arrives(depot, 'robot_1', 'robot_2')
    assert depot.doing('robot_3').progress == 'unknown'
    assert depot.run(70, lambda: 'robot_3' in depot.findings().get('order-failed', ''))


@produces('alarm-pending')
def test_alarm_without_a_quorum_is_a_finding_and_parks_the_fleet_later():
    depot = Depot(2)
    depot.fleet.power_off('robot_2')
    depot.swarm.put('robot_1', ParkAlarm())
    assert depot.run(30, lambda: 'alarm-pending' in depot.findings())
    depot.fleet.power_on('robot_2')
    assert depot.run(30, lambda: depot.state.controls.parked)
    assert depot.park_all(False)
    assert not depot.run(10, lambda: depot.state.controls.parked)


@produces('fleet-parked')
def test_mission_keeps_its_robot_while_all_park_and_starts_no_step():
    codes = 'missions: [swarm_testing.depot:hold, swarm_testing.depot:nudge]'
    depot = Depot(1, consensus=f'{codes}, activities: [swarm_testing.depot:move]')
    assert depot.change(MissionRequest, BeginMission('held', 'hold', b'null'))
    assert depot.run(20, lambda: depot.doing('robot_1').activity == 'mission')
    assert depot.park_all() and arrives(depot, 'robot_1')
    assert depot.change(MissionRequest, BeginMission('moving', 'nudge', b'null'))
    depot.run(40)
    (step,) = depot.state.missions.get('moving').activities.values()
    assert not step.robot and set(depot.findings()) == {'fleet-parked'}
    assert depot.park_all(False)
    assert depot.run(60, lambda: not depot.state.missions.running)
    assert {row.status.name for row in depot.state.missions.rows()} == {'COMPLETED'}


@produces('worker-silent')
def test_worker_that_has_died_out_of_service_is_reported_once_it_should_work():
    depot = Depot(1)
    assert depot.order('robot_1', 'OUT_OF_SERVICE') and arrives(depot, 'robot_1')
    depot.fleet.robots['robot_1']._orders.report = lambda now_ns: None
    assert not depot.run(40, depot.findings)
    assert depot.order('robot_1', 'IN_SERVICE')
    assert depot.run(15, lambda: 'worker-silent' in depot.findings())


@pytest.mark.parametrize(('work_s', 'load'), [(15, 'ON_ROBOT'), (100, 'PICKING_UP')])
def test_park_all_waits_for_a_pickup_only_within_its_grace(work_s, load):
    depot = Depot(1)
    assert depot.add('tray', 'west_1', 'east_1', work=work_s)
    assert depot.run(90, lambda: depot.load('tray') == 'PICKING_UP')
    depot.run(1)
    assert depot.park_all() and arrives(depot, 'robot_1')
    assert depot.load('tray') == load
    assert ('load-waiting' in depot.findings()) == (load == 'PICKING_UP')


def test_robot_undocks_before_it_goes_out_of_service():
    dock = 'dock: {at: [1.2, 7.0], heading: 180 deg, charger: true}'
    depot = Depot(
        1, locations=dock, site='dock_distance: 0.6', simulation='dock: nav2, battery_start: 0.3'
    )
    assert depot.run(120, lambda: 'charges at' in depot.doing('robot_1').reason)
    assert depot.order('robot_1', 'GO_TO', 'west_1') and arrives(depot, 'robot_1')
    assert depot.fleet.robots['robot_1'].worker.charging.visit.docked is None
    assert distance_m(depot, 'robot_1', 'west_1') < 0.5 and not depot.fleet.floor.wall_contacts


@pytest.mark.slow
@pytest.mark.soak
@pytest.mark.parametrize('seed', [0])
def test_random_orders_lose_no_load_and_leave_no_robot_behind(seed):
    random = Random(seed)
    depot = Depot(
        4, seed, locations=CHARGER, simulation='battery_start: 0.6, battery_charge_time: 150'
    )

    def confirm_all():
        for each in depot.listing().tasks:
            if each.confirm:
                depot.confirm(each.task, each.confirm)
        return not depot.state.tasks.live

    for number in range(25):
        robot = random.choice(depot.running)
        action = random.choice(['OUT_OF_SERVICE', 'IN_SERVICE', 'IN_SERVICE', 'CHARGE', 'GO_TO'])
        place = random.choice(LOCATIONS) if action == 'GO_TO' else ''
        assert depot.order(robot, action, place, hand_back=random.random() < 0.5)
        assert depot.park_all(random.random() < 0.2)
        if number % 3 == 0:
            confirm_all()
            terms = {x: random.random() < 0.5 for x in ('confirm_pickup', 'confirm_dropoff')}
            assert depot.add(f't{number}', *random.sample(LOCATIONS, 2), **terms)
        depot.run(random.uniform(0, 20))
    assert depot.park_all() and arrives(depot, *depot.running)
    assert depot.park_all(False) and all(depot.order(x, 'IN_SERVICE') for x in depot.running)
    assert depot.run(500, confirm_all), depot.findings()
    assert {each.status.name for each in depot.state.tasks.records()} == {'DONE'}
    assert depot.fleet.floor.robot_contacts == 0 and depot.findings() == {}


@pytest.mark.slow
def test_robot_that_is_sent_to_a_charger_in_use_is_shown_as_waiting():
    depot = Depot(2, locations=CHARGER, simulation='battery_start: 0.6')
    assert depot.order('robot_1', 'CHARGE')
    assert depot.run(60, lambda: depot.body('robot_1').battery.charging)
    assert depot.order('robot_2', 'CHARGE')
    depot.run(10)
    assert [each.activity for each in depot.listing().robots] == ['charging', 'waits_for_charger']


@pytest.mark.slow
@pytest.mark.parametrize('is_ordered', [False, True])
def test_robot_that_stands_on_its_way_to_a_charger_is_not_shown_as_charging(is_ordered):
    depot = Depot(
        2, locations=CHARGER, starts='13.45,1.275,0, 7.0,4.0,0', simulation='battery_start: 0.6'
    )
    depot.body('robot_2').at = (7.0, 4.0, 0.0)
    assert depot.set_manual('robot_2', True)
    depot.body('robot_1').battery.level = 0.6 if is_ordered else 0.18
    assert not is_ordered or depot.order('robot_1', 'CHARGE')
    assert depot.run(60, lambda: depot.doing('robot_1').activity == 'waits_for_robot')
    assert 'robot_2' in depot.doing('robot_1').reason

    depot.body('robot_1').move = lambda command, duration_s: None
    assert depot.set_manual('robot_2', False)
    assert depot.run(40, lambda: depot.doing('robot_1').activity == 'blocked')


@pytest.mark.slow
@pytest.mark.parametrize('activity', ['unavailable', 'mission'])
def test_robot_that_follows_the_goal_of_a_user_is_not_free_and_a_mission_keeps_it(activity):
    depot = Depot(1, starts='2.35,0.55,0', consensus='missions: [swarm_testing.depot:occupy]')
    if activity == 'mission':
        order = b'{"at": "west_1", "seconds": 100}'
        assert depot.change(MissionRequest, BeginMission('held', 'occupy', order))
        assert depot.run(20, lambda: depot.doing('robot_1').activity == 'mission')
    nav2 = depot.fleet.robots['robot_1'].nav2
    assert nav2.send('user', (11.5, 6.0, 0.0), depot.swarm.now_s)
    depot.run(15)
    assert depot.doing('robot_1').activity == activity
    nav2.cancel('user')
    assert depot.run(10, lambda: depot.doing('robot_1').activity != 'unavailable')


@pytest.mark.slow
def test_gate_holds_a_robot_with_the_goal_of_a_user_during_a_stop():
    depot = Depot(1, starts='2.35,0.55,0', more='velocity_gate: {enabled: true}')
    depot.stop()
    depot.run(2)
    before = depot.body('robot_1').at
    assert depot.fleet.robots['robot_1'].nav2.send('user', (2.5, 6.0, 0.0), depot.swarm.now_s)
    depot.run(5)
    assert depot.body('robot_1').at == before


@pytest.mark.slow
def test_idle_robot_is_not_free_while_all_wait_for_a_lost_robot_in_manual_mode():
    depot = Depot(3)
    assert depot.set_manual('robot_3', True)
    depot.fleet.power_off('robot_3')
    assert depot.run(30, lambda: depot.doing('robot_1').activity == 'waits_for_robot')
    assert 'robot_3' in depot.doing('robot_1').reason
    assert depot.clear('robot_3') and depot.doing('robot_1').activity == 'free'


@pytest.mark.slow
def test_idle_robot_is_not_free_beside_a_robot_in_manual_mode():
    depot = Depot(2, starts='2.35,0.55,0, 3.7,0.55,0')
    assert depot.set_manual('robot_2', True)
    assert depot.run(10, lambda: depot.doing('robot_1').activity == 'waits_for_robot')


@pytest.mark.slow
def test_robot_that_must_first_finish_its_work_is_not_shown_as_charging():
    depot = Depot(
        1,
        locations='dock: {at: [0.7, 7.0], charger: true}',
        consensus='missions: [swarm_testing.depot:occupy]',
    )
    order = b'{"at": "west_1", "seconds": 100}'
    assert depot.change(MissionRequest, BeginMission('held', 'occupy', order))
    assert depot.run(20, lambda: depot.doing('robot_1').activity == 'mission')
    assert depot.order('robot_1', 'CHARGE')
    depot.run(5)
    doing = depot.doing('robot_1')
    assert (doing.activity, doing.reason) == ('unavailable', 'it finishes its work first')
