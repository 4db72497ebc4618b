"""People and carts in the fast world."""

from __future__ import annotations

import math

import pytest
from swarm_testing.floors import roadmap_of

from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.simulation.fleet.fleet import KinematicFleet
from swarm_consensus.simulation.in_process import InProcessSwarm
from swarm_consensus.simulation.node.parameters import SimulationSettings
from swarm_consensus.simulation.node.settings import arena_from
from swarm_consensus.simulation.robot_settings import settings_of

ROOM = roadmap_of([], 10, 4)


def fleet_of(floor=ROOM, start=(5.0, 2.0, 0.0), **settings):
    swarm = InProcessSwarm(settings_of(parse_swarm('{swarm: a, robots: 1}', 'a')))
    return swarm, KinematicFleet(swarm, floor, {'robot_1': start}, SimulationSettings(**settings))


def places_after(seconds, **settings):
    swarm, fleet = fleet_of(people=2, carts=1, **settings)
    swarm.run(seconds)
    return [each.at for each in (*fleet.crowd.people, *fleet.crowd.carts)]


def test_people_stay_after_a_walk_and_follow_the_seed():
    *people, cart = places_after(6.0)
    assert places_after(9.0) == [*people, cart] != places_after(9.0, seed=2)
    *walkers, same_cart = places_after(9.0, people_stay=0.0)
    assert same_cart == cart and not set(walkers) & set(people)


def test_contact_with_a_cart_is_not_one_between_robots():
    _, fleet = fleet_of(carts=1)
    fleet.crowd.carts[0].put((6.0, 2.0))
    body = fleet.robots['robot_1'].body
    for _ in range(30):
        body.move((0.5, 0.0), 0.1)
    assert math.dist(body.position, (6.0, 2.0)) == pytest.approx(0.4 + body.radius_m, abs=0.05)
    assert (fleet.floor.people_contacts, fleet.floor.robot_contacts) == (1, 0)


def test_crowd_leaves_for_good():
    swarm, fleet = fleet_of(people=2, carts=1)
    fleet.crowd.leave()
    swarm.run(1.0)
    assert fleet.floor.bodies == [fleet.robots['robot_1'].body]


def test_site_without_room_for_a_cart_is_rejected():
    with pytest.raises(ValueError, match='no room'):
        fleet_of(roadmap_of([], 2, 2), (1.0, 1.0, 0.0), carts=1)


def test_world_with_physics_rejects_people():
    with pytest.raises(ValueError, match='only in the fast world'):
        arena_from({'robots': ['robot_1'], 'people': 1})
