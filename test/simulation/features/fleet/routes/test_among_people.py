"""A fleet among people, carts and closed areas: it passes them, watches them, and leaves them."""

import dataclasses
import math

import pytest
from swarm_testing.depot import Depot
from swarm_testing.finding_codes import produces

from swarm_consensus.core.base.values import replace
from swarm_consensus.features.fleet.routes.messages import SIGHTING, ObstacleReport
from swarm_consensus.features.fleet.routes.obstacle_watch import ObstacleWatch
from swarm_consensus.features.fleet.routes.protocol.barriers import barriers
from swarm_consensus.features.fleet.routes.searches import planner_of
from swarm_consensus.features.fleet.site.blockages import PASSING_S
from swarm_consensus.simulation.fleet.floor import Bystander

pytestmark = pytest.mark.slow

NAV2 = 'controller: mppi, localization: amcl, amcl_deviation: 0.05'
GATE = 'velocity_gate: {enabled: true}'
DOOR = (7.0, 4.0)


def depot_of(robots=1, starts='2.35, 0.55, 0', simulation=NAV2, **settings):
    return Depot(robots, starts=starts, simulation=simulation, more=GATE, **settings)


def put(depot, place, radius_m=0.25):
    thing = Bystander(place, radius_m)
    depot.fleet.floor.bodies.append(thing)
    return thing


def x_m(depot, robot='robot_1'):
    return depot.body(robot).position[0]


def test_robot_passes_a_standing_person_without_a_stop():
    depot = depot_of(starts='0.55, 2.0, 0', locations='start: [1.0, 2.0], end: [6.2, 2.0]')
    put(depot, (4.6, 2.0))
    depot.add('tray', 'start', 'end')
    assert depot.run(30, lambda: x_m(depot) > 1.6)
    body = depot.body('robot_1')
    assert depot.run(20, lambda: x_m(depot) > 5.0 or body.speed_mps < 0.03)
    assert x_m(depot) > 5.0 and len(depot.routes.closures) == 1
    assert depot.finishes('tray') and not depot.fleet.floor.people_contacts


def test_people_who_walk_by_and_other_robots_close_no_floor():
    depot = depot_of(3, starts='', simulation=f'{NAV2}, people: 4, people_stay: 0')
    for number in range(1, 4):
        depot.add(f'tray_{number}', f'west_{number}', f'east_{4 - number}')
    assert not depot.run(60, lambda: depot.routes.closures)


@produces('goal-closed-off')
def test_loaded_robot_watches_a_cart_and_calls_only_if_it_stays():
    depot = depot_of()
    cart = put(depot, DOOR, 0.3)
    depot.add('tray', 'west_1', 'east_2')
    assert depot.run(60, lambda: depot.routes.closures)
    (name,) = depot.routes.closures
    assert not depot.run(PASSING_S - 10, lambda: depot.findings() or not depot.routes.closures)
    assert depot.run(30, depot.findings)
    text = depot.findings()['goal-closed-off']
    assert name in text and 'an obstacle near ' in text
    depot.fleet.floor.bodies.remove(cart)
    assert depot.run(20, lambda: x_m(depot) > DOOR[0])


def test_idle_robot_goes_to_look_at_a_cart_that_keeps_it_from_a_task():
    depot = depot_of()
    cart = put(depot, DOOR, 0.3)
    depot.add('tray', 'east_1', 'east_2')
    assert depot.run(60, lambda: depot.routes.closures)
    depot.add('errand', 'west_3', 'west_1')
    assert not depot.run(PASSING_S - 10, depot.findings)
    assert depot.status('errand') == 'DONE' and depot.status('tray') == 'OPEN'
    depot.fleet.floor.bodies.remove(cart)
    assert depot.run(20, lambda: x_m(depot) > DOOR[0])


@pytest.mark.parametrize('order', ['', 'park all', 'out of service'])
def test_parked_robot_leaves_a_closed_area(order):
    depot = depot_of()
    if order == 'park all':
        depot.park_all()
    elif order:
        depot.order('robot_1', 'OUT_OF_SERVICE')
    depot.run(10)
    spot = depot.body('robot_1').position
    depot.close('exit', (spot[0] - 0.6, spot[1] - 0.6, spot[0] + 0.6, spot[1] + 0.6))
    assert not depot.run(60, lambda: 'robot-in-closed-area' in depot.findings())
    assert math.dist(depot.body('robot_1').position, spot) > 0.8


@produces('robot-in-closed-area')
def test_robot_that_cannot_leave_a_closed_area_names_it():
    depot = depot_of()
    depot.close('everything', (0, 0, 14, 8))
    assert depot.run(60, depot.findings)
    assert "'everything'" in depot.findings()['robot-in-closed-area']
    depot.reopen('everything')
    assert depot.run(10, lambda: not depot.findings())


def test_cart_that_is_seen_beside_the_way_into_a_door_does_not_close_the_door():
    depot = depot_of(2, starts='6.05, 4.0, 3.14, 13.45, 1.275, 0', simulation='')
    planner = planner_of(depot.site)
    view = depot.routes
    leaving = replace(
        view.routes['robot_1'], points=((6050, 4000), (5050, 4150)), reached=0, held=0, goal=0
    )
    view = dataclasses.replace(view, routes={**view.routes, 'robot_1': leaving})
    cart = ObstacleReport(SIGHTING, (5.126, 4.185, 5.792, 4.901))
    closure = ObstacleWatch('robot_1').on_sighting(view, cart, planner, 0).closure
    closed = dataclasses.replace(view, closures={closure.name: closure})
    assert not barriers(planner, closed, 'robot_2', (2500, 4000))
