"""Right of way on real runtimes and workers in virtual time, in two rooms with one door."""

from __future__ import annotations

from contextlib import closing
from copy import copy
from dataclasses import replace
import math
from pathlib import Path
from queue import SimpleQueue
import threading

import pytest
from swarm_testing.seeds import rest_in_soak
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.founding import found_generation
from swarm_consensus.core.log.raft.entry import Membership
from swarm_consensus.core.log.state.snapshots import encode_state, restore_state
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.core.storage.generation import restored_generation
from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd
from swarm_consensus.features.fleet.fleet_state.state import FleetState
from swarm_consensus.features.fleet.routes import messages, searches
from swarm_consensus.features.fleet.routes.driving.scan import ObstacleFinder
from swarm_consensus.features.fleet.routes.protocol import operations as ops
from swarm_consensus.features.fleet.routes.protocol.agent_tracker import nearest
from swarm_consensus.features.fleet.routes.protocol.phase import RoutePhase
from swarm_consensus.features.fleet.routes.protocol.table import RouteTable
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.fleet.tasks.messages import TaskRequest
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.protocol.itinerary import AddTaskWithPlaces, TaskPlace
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask
from swarm_consensus.features.fleet.tasks.protocol.record import TaskStatus
from swarm_consensus.features.stop.settings import VelocityGateSettings
from swarm_consensus.operations.recovery.plan import plan_recovery
from swarm_consensus.operations.recovery.rewriting import recover
from swarm_consensus.simulation.fleet.body import KinematicBody
from swarm_consensus.simulation.fleet.fleet import KinematicFleet
from swarm_consensus.simulation.fleet.shift import TransportShift
from swarm_consensus.simulation.node.parameters import SimulationSettings
from swarm_consensus.simulation.robot_settings import settings_of

MAP = Path(__file__).parents[5] / 'worlds/two_rooms/map.yaml'
SITE = f'{{map: {MAP}, robot_radius: 0.2, right_of_way: true}}'
A, B, C = ROBOTS = 'robot_1', 'robot_2', 'robot_3'
STARTS = {A: (4.5, 4.0, 0.0), B: (9.5, 4.0, 3.1), C: (4.5, 6.0, 0.0)}
ACROSS = {A: (10.5, 2.5), B: (3.5, 2.5), C: (10.5, 5.5)}
# AMCL with the shipped parameters, and with the stock ones.
TUNED = {'localization': 'amcl', 'amcl_deviation': 0.05, 'controller': 'mppi'}
STOCK = {'amcl_deviation': 0.25}
AREA = ops.CloseFloor(ops.FloorClosure('door', (6800, 3000), (7200, 5000), True))


class Floor:
    """Three robots. Each moving body must be on what the newest replica holds for it."""

    def __init__(self, change=lambda config: config, site=SITE, **models):
        robots = settings_of(parse_swarm(f'{{swarm: a, robots: 3, site: {site}}}', 'a'))
        self.swarm = VirtualSwarm.of_settings([replace(x, config=change(x.config)) for x in robots])
        self.world, self.site = self.swarm.world, robots[0].config.of(SiteSettings).site
        self.fleet = KinematicFleet(
            self.swarm.simulation,
            self.site.roadmap,
            STARTS,
            SimulationSettings(**TUNED | models),
            gates=dict.fromkeys(ROBOTS, VelocityGateSettings()),
        )
        self.ended = {}
        self.swarm.simulation.run_until_led()

    def state(self):
        states = [self.world.runtime(x).state for x in ROBOTS if self.world.up(x)]
        return max(states, key=lambda state: state.index)

    def rows(self):
        return self.state().of(RouteTable).view.routes

    def held(self, robot):
        return self.fleet.robots[robot].routes.held

    def x(self, robot):
        return self.fleet.robots[robot].body.at[0]

    def driven(self):
        return sum(each.body.driven_m for each in self.fleet.robots.values())

    def run(self, seconds, until=None):
        for _ in range(seconds * 5):
            if until and until():
                return
            self.swarm.run(0.2)
            assert self.fleet.floor.robot_contacts == 0
            for name, robot in self.fleet.robots.items():
                if robot.body.velocity[0]:
                    row, (x, y, _) = self.rows()[name], robot.body.at
                    held = row.points[row.reached : row.held + 1]
                    at = x * 1000, y * 1000
                    assert math.dist(at, nearest(at, held)) < row.clearance / 2 - 200
        assert not until, {name: self.held(name) for name in ROBOTS}

    def send(self, *robots, goals=ACROSS):
        for name in robots:
            self.ended.pop(name, None)

            def told(end, reason, name=name):
                self.ended[name] = end

            self.fleet.robots[name].routes.drive(self.world.now_ns, (*goals[name], 0), 0.0, told)

    def arrive(self, *robots):
        self.run(120, lambda: all(name in self.ended for name in robots))
        assert {self.ended[name] for name in robots} == {CallEnd.SUCCEEDED}

    def request(self, robot, operation):
        self.swarm.told.clear()
        key = self.swarm.request(robot, messages.RouteRequest, operation, '', 5 * SECOND)
        self.run(6, lambda: self.swarm.response(key, messages.RouteResponse))
        return self.swarm.response(key, messages.RouteResponse)

    def of(self, kind):
        return [each for _, _, each in self.swarm.told if isinstance(each, kind)]

    def settle(self):
        self.run(60, lambda: all(self.held(x).phase is RoutePhase.PARKED for x in ROBOTS))


@pytest.mark.slow
@pytest.mark.parametrize(('distance', 'dock_x'), rest_in_soak([(-0.7, 2.7), (0.7, 1.3)]))
def test_drive_to_a_charger_ends_at_its_location_with_the_floor_to_the_dock(distance, dock_x):
    charger = '{c: {at: [2, 4], heading: 180 deg, charger: true}}'
    floor = Floor(site=f'{SITE[:-1]}, dock_distance: {distance}, locations: {charger}}}')
    floor.send(A, goals={A: (2.0, 4.0)})
    floor.arrive(A)
    assert floor.held(A).floor == ((dock_x, 4.0), (2.0, 4.0)) and not floor.held(A).points
    assert floor.x(A) == pytest.approx(2.0, abs=0.2)
    floor.settle()


@pytest.mark.slow
@pytest.mark.soak
def test_robots_cross_during_a_leader_change_and_an_idle_fleet_writes_nothing():
    floor = Floor()
    floor.send(*ROBOTS)
    floor.run(20, lambda: floor.driven() > 2)
    leader = floor.swarm.simulation.leader
    floor.world.stall(leader)
    floor.run(20, lambda: floor.swarm.simulation.leader != leader and floor.rows()[leader].lost)
    floor.world.resume(leader)
    floor.arrive(*ROBOTS)
    floor.settle()
    floor.run(3)
    # Workers on duty advance committed time; without them, the log stands still.
    for robot in floor.fleet.robots.values():
        robot.body.battery.level = 0.1
    floor.run(15)
    index = floor.state().index
    floor.swarm.told.clear()
    floor.run(20)
    assert floor.state().index == index
    assert {each.phase for each in floor.of(messages.HeldPath)} == {RoutePhase.PARKED}
    assert not any(row.lost for row in floor.rows().values())


@pytest.mark.slow
@pytest.mark.soak
def test_a_robot_that_installs_a_snapshot_goes_on():
    floor = Floor(lambda config: replace(config, snapshot_entries=10, trailing_entries=0))
    behind, *others = sorted(ROBOTS, key=lambda name: name == floor.swarm.simulation.leader)
    floor.settle()
    table = floor.world.runtime(behind).state.of(RouteTable)
    floor.swarm.simulation.radio.split([[behind], others])
    floor.send(*ROBOTS)
    floor.run(25)
    floor.swarm.simulation.radio.heal()
    floor.arrive(*ROBOTS)
    assert floor.world.runtime(behind).state.of(RouteTable) is not table


@pytest.mark.slow
def test_a_restarted_runtime_claims_anew_and_gets_its_goal_again():
    floor = Floor()
    floor.send(*ROBOTS)
    for _ in range(2):
        floor.run(60, lambda: floor.fleet.robots[A].body.velocity[0] > 0.3)
        floor.swarm.simulation.crash(A)
        floor.world.start(A)
        floor.run(10, lambda: floor.held(A).phase is RoutePhase.CLAIMING)
        assert not floor.held(A).points
        before = floor.rows()[A].id
        floor.run(20, lambda: floor.held(A).points)
        assert floor.rows()[A].id > before
    floor.arrive(*ROBOTS)


@pytest.mark.slow
def test_a_dead_robot_keeps_the_door_and_waiting_for_it_fails_no_task():
    floor = Floor()
    floor.send(A)
    floor.run(30, lambda: floor.x(A) > 6.8)
    assert 'still reports' in floor.request(B, ops.ClearRobot(A)).reason
    floor.fleet.power_off(A)
    floor.fleet.power_off(B)
    floor.world.start(B)
    floor.run(15)
    floor.swarm.world.put(C, TaskRequest(0, AddTask(Task('far', *ACROSS[C])), '', 5 * SECOND))
    floor.run(60)
    (task,) = floor.state().tasks.records()
    assert floor.rows()[A].lost and task.status is TaskStatus.OPEN
    assert not floor.fleet.robots[C].worker.stalled_s(floor.world.now_ns)
    floor.fleet.power_on(A)
    floor.fleet.robots[A].body.battery.level = 0.1
    floor.run(90, lambda: floor.state().tasks.records()[0].status is TaskStatus.DONE)
    assert floor.state().tasks.records()[0].failures == 0


@pytest.mark.slow
def test_a_goal_off_the_map_fails_and_a_closed_door_is_waited_for():
    floor = Floor()
    floor.settle()
    assert floor.request(B, AREA).status is Status.DECIDED
    floor.send(A, C, goals={A: (1e7, 0.0), C: ACROSS[C]})
    floor.run(20)
    assert floor.ended == {A: CallEnd.ABORTED} and 'closed' in floor.held(C).reason
    assert floor.request(C, ops.ReopenFloor('door')).status is Status.DECIDED
    floor.arrive(C)


@pytest.mark.slow
@pytest.mark.soak
@pytest.mark.parametrize('controller', ['pure_pursuit', 'mppi'])
def test_robots_with_a_stock_amcl_cross_the_door_and_the_gate_hardly_brakes(controller):
    floor = Floor(**STOCK, controller=controller)
    floor.send(*ROBOTS)
    floor.arrive(*ROBOTS)
    gates = [each.gate for each in floor.fleet.robots.values()]
    assert sum(each.reduced for each in gates) < 0.02 * sum(each.commands for each in gates)
    assert all(row.clearance > 1100 for row in floor.rows().values())
    assert floor.fleet.floor.wall_contacts == 0


@pytest.mark.slow
def test_a_door_frame_in_the_way_of_a_badly_localized_robot_is_sidestepped():
    floor = Floor(controller='pure_pursuit')
    body = floor.fleet.robots[A].body
    body.localization = Misplaced()
    floor.send(A)
    floor.run(45, lambda: floor.ended)
    assert floor.ended == {A: CallEnd.SUCCEEDED} and floor.fleet.floor.wall_contacts == 0
    assert not floor.fleet.robots[A].routes.recoveries


def test_a_robot_that_the_costmap_keeps_after_it_has_left_does_not_jam_the_door():
    floor = Floor()
    ghosts = floor.fleet.robots[A].chassis.ghosts
    ghosts.append((7.0, 4.0))
    floor.send(A)
    floor.arrive(A)
    assert not ghosts and not closures(floor)


class Misplaced:
    """A localization that is 0.27 m off across the door, and never improves."""

    deviation_m = 0.3

    def advance(self, true, duration_s):
        pass

    def pose(self, true):
        return true[0], true[1] + 0.27, true[2]

    newest_pose = pose


def put_box(floor, at):
    """Add a body that has claimed no floor."""
    box = copy(floor.fleet.robots[A].body)
    box.at = *at, 0.0
    floor.fleet.floor.bodies.append(box)
    return box


def closures(floor):
    return list(floor.state().of(RouteTable).view.closures.values())


@pytest.mark.slow
@pytest.mark.soak
@pytest.mark.parametrize('controller', ['pure_pursuit', 'mppi'])
def test_a_box_stalls_no_robot_and_its_floor_reopens_when_seen_free(controller):
    floor = Floor(controller=controller)
    goals = {A: (1.5, 4.15)}
    floor.send(A, goals=goals)
    floor.arrive(A)
    floor.fleet.robots[A].routes.drive(floor.world.now_ns, (6.0, 4.0, 0), 0.0, lambda *_: None)
    box = put_box(floor, (4.0, 4.15))
    floor.run(50, lambda: not floor.fleet.robots[A].routes.has_goal)
    assert floor.x(A) > 5.8 and floor.fleet.robots[A].routes.recoveries == 0
    (closure,) = closures(floor)
    # The area of a sighting is the core of what the lidar has seen.
    assert all(math.dist(each, (4000, 4150)) < 200 for each in (closure.a, closure.b))
    assert closure.by == A
    # A stays in sight of the box, while B drives past it.
    driver = floor.fleet.robots[A].routes
    driver.occupy(True, 100.0)
    driver.occupy = lambda *_: None
    floor.send(A, B, goals={A: (4.0, 6.0), B: goals[A]})
    floor.arrive(A, B)
    assert [floor.fleet.robots[x].routes.recoveries for x in (A, B)] == [0, 0]
    assert closures(floor)
    floor.fleet.floor.bodies.remove(box)
    floor.run(3, lambda: not closures(floor))


@pytest.mark.slow
@pytest.mark.parametrize('seed', rest_in_soak([10, 0, 7]))
def test_the_jumps_of_a_stock_amcl_do_not_hide_that_mppi_sways_before_a_box(seed, monkeypatch):
    """With these seeds, a driver that takes the jumps as progress needs over 35 s."""
    monkeypatch.setattr(ObstacleFinder, 'ahead', lambda *_: [])
    floor = Floor(amcl_deviation=0.6, seed=seed)
    floor.send(A, goals={A: (1.5, 4.0)})
    floor.arrive(A)
    floor.send(A, goals={A: (6.0, 4.0)})
    floor.run(30, lambda: len(floor.held(A).points) > 2)
    box = put_box(floor, floor.held(A).points[-1])
    body = floor.fleet.robots[A].body
    floor.run(15, lambda: math.dist(body.at[:2], box.at[:2]) < 1.1)
    floor.run(15, lambda: closures(floor) or A in floor.ended)


@pytest.mark.slow
@pytest.mark.soak
def test_a_trolley_in_the_only_door_is_waited_for_with_mppi():
    floor = Floor()
    trolley = put_box(floor, (7.0, 4.0))
    floor.send(A)
    floor.run(150)
    assert not floor.ended and floor.fleet.robots[A].routes.recoveries <= 3
    assert 'does not move' not in str(floor.fleet.findings())
    floor.fleet.floor.bodies.remove(trolley)
    floor.arrive(A)


@pytest.mark.slow
@pytest.mark.soak
def test_without_a_scan_an_obstacle_closes_its_edge_for_a_while(monkeypatch):
    monkeypatch.setattr(KinematicBody, 'scan', lambda body: None)
    floor = Floor(controller='pure_pursuit')
    floor.settle()
    floor.send(A, goals={A: (1.5, 1.5)})
    floor.run(30, lambda: len(floor.held(A).points) > 2)
    assert math.dist(put_box(floor, floor.held(A).points[-1]).at[:2], (1.5, 1.5)) > 1.0
    floor.run(30, lambda: closures(floor))
    assert not closures(floor)[0].area
    floor.arrive(A)
    floor.run(40, lambda: not closures(floor))


@pytest.mark.slow
def test_a_stop_keeps_an_idle_robot_from_parking():
    floor = Floor()
    floor.send(A)
    floor.run(30, lambda: floor.x(A) > 6.5)
    robot = floor.fleet.robots[A]
    robot.worker.hold(floor.world.now_ns, 'stop')
    robot.routes.cancel()
    floor.run(1)
    at = robot.body.at
    floor.run(20)
    assert robot.body.at == at and not floor.state().of(RouteTable).view.closures
    robot.worker.hold(floor.world.now_ns, None)
    floor.settle()
    assert robot.body.at != at


def restore(floor, backup):
    for name in ROBOTS:
        floor.world.replace_disk(name, clock_ms=100)
        state = FleetState()
        restore_state(state, backup)
        with closing(floor.world.disk(name).open()) as storage:
            found_generation(storage, state, restored_generation(b'a'), Membership(ROBOTS))


def recover_b(floor, backup):
    with closing(floor.world.disk(B).open()) as storage:
        stored = storage.load()
        recover(storage, stored, plan_recovery(B, stored, (), allowed=ROBOTS, now_ms=2 * 10**12))


@pytest.mark.slow
@pytest.mark.parametrize(('renew', 'back'), [(restore, (B, C)), (recover_b, (B,))])
def test_after_a_restore_or_recovery_no_robot_moves_until_all_are_accounted_for(renew, back):
    floor = Floor()
    floor.send(*ROBOTS)
    floor.run(20, lambda: floor.driven() > 1)
    backup = encode_state(floor.state())
    floor.run(4)
    for name in ROBOTS:
        floor.fleet.power_off(name)
    floor.swarm.run(2)
    renew(floor, backup)
    driven, absent = floor.driven(), tuple(x for x in ROBOTS if x not in back)
    for _ in range(2):
        for name in back:
            floor.swarm.simulation.crash(name)
            floor.fleet.power_off(name)
            floor.fleet.power_on(name)
        floor.send(B, goals={B: (12.0, 6.0)})
        floor.run(15)
        assert floor.driven() == driven and floor.held(B).waits_for == absent
        assert all(floor.rows()[name].lost for name in absent)
    # The table enforces it too.
    view = floor.state().of(RouteTable).view
    table = RouteTable.restored(floor.state().of(RouteTable).to_image(), 0)
    step = ops.ProposeRoute(B, view.version, 1, 0, 0, ((100, 0, 200),))
    assert table.execute(step, view.time_ms).robots == absent
    for name in absent:
        floor.fleet.floor.bodies.remove(floor.fleet.robots[name].body)
        assert floor.request(B, ops.ClearRobot(name)).status is Status.DECIDED
    floor.arrive(B)


@pytest.mark.slow
def test_leader_without_right_of_way_writes_the_progress_of_the_others():
    def off_on_c(config):
        off = config.having(replace(config.of(SiteSettings), right_of_way=False))
        return off if config.robot == C else config

    floor = Floor(off_on_c)
    floor.swarm.run(30)
    assert any('site.right_of_way is false' in each.text for each in floor.fleet.findings())

    floor.fleet.floor.bodies.remove(floor.fleet.robots[C].body)
    while (leader := floor.swarm.simulation.run_until_led()) != C:
        floor.world.stall(leader)
        floor.swarm.run(4)
        floor.world.resume(leader)
        floor.swarm.run(1)
    floor.send(A, B)
    floor.arrive(A, B)
    assert 'is off' in floor.request(C, AREA).reason


@pytest.mark.slow
@pytest.mark.parametrize('margin', ['0.3', '0.5'])
def test_results_warn_of_a_margin_below_the_localization_error(margin):
    site = SITE.replace('right_of', f'margin: {margin}, right_of')
    file = parse_swarm(f'{{swarm: a, robots: 1, site: {site}}}', 'a')
    lines = TransportShift(file, settings_of(file)[0].config.of(SiteSettings).site).lines()
    assert any('site.margin' in line for line in lines) == (margin == '0.3')


def test_searches_run_in_a_thread():
    floor = Floor()
    floor.send(A)
    floor.run(20, lambda: floor.driven() > 1)
    job, results = floor.of(messages.RouteSearch)[-1], SimpleQueue()
    inline = searches.search(floor.site, job)

    def put(result):
        results.put((result, threading.current_thread()))

    with closing(searches.RouteSearches(floor.site, put, results.put)) as thread:
        thread.start(job)
        result, where = results.get(timeout=60)
        assert result == inline and where is not threading.current_thread()
        thread.start(replace(job, view=None))
        assert isinstance(results.get(timeout=60), AttributeError)


@pytest.mark.slow
def test_robot_with_an_urgent_task_plans_ahead_of_the_others():
    floor = Floor()
    floor.settle()
    for name, priority in ((A, 0), (B, 5)):
        add = AddTaskWithPlaces(AddTask(Task(name, 0, 0)), (TaskPlace(*ACROSS[name]),) * 2)
        floor.swarm.world.put(A, TaskRequest(0, replace(add, priority=priority), '', 5 * SECOND))
        floor.run(20, lambda name=name: (x := floor.state().tasks.record(name)) and x.holders)
    floor.run(120, lambda: not floor.state().tasks.live)
    low, high = (floor.state().tasks.record(name).robots[0][0] for name in (A, B))
    queries = [each.query for each in floor.of(messages.RouteSearch)]
    assert {(x.robot, x.passes) for x in queries if x.passes} == {(high, (low,))}
