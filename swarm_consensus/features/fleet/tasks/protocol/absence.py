"""Whether a robot has left the place at which a person must confirm a step of its transport."""

from __future__ import annotations

import math

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.features.fleet.charging.protocol.status import CHARGING_CODES
from swarm_consensus.features.fleet.tasks.protocol.directive import PARK_ALL_CODE
from swarm_consensus.features.fleet.tasks.protocol.itinerary import Itinerary
from swarm_consensus.features.fleet.tasks.protocol.roster import WorkerRoster

# A robot is at a place within this distance. The log's position may be a metre behind.
AT_PLACE_M = 2.0
# The limit for a robot that parks or charges, since it may do so within AT_PLACE_M.
PARKED_AT_PLACE_M = 0.5


def absence(roster: WorkerRoster, trip: Itinerary, on_route: Point | None) -> str:
    """
    Return that a transport's robot is away from the place of the present step, or ''.

    :param on_route: the robot's position in the route table, if it has one.
    """
    place = trip.place
    row = roster.rows.get(trip.carrier)
    code = '' if row is None else row.description.code
    if on_route is not None:
        has_other_goal = code == PARK_ALL_CODE or code in CHARGING_CODES
        distance_m_max = PARKED_AT_PLACE_M if has_other_goal else AT_PLACE_M
        is_there = math.dist(on_route, (place.x, place.y)) <= distance_m_max
        return '' if is_there else f'{trip.carrier} is not at {place.title}'
    # The roster's position may be stale: a worker need not update it, and cannot while off duty.
    if code == PARK_ALL_CODE:
        return f'{trip.carrier} has left {place.title} to park'
    return f'{trip.carrier} has left {place.title} to charge' if code in CHARGING_CODES else ''
