"""Whether a robot has left the place at which a person must confirm a step of its transport."""

from __future__ import annotations

import math

from swarm_consensus.core.geometry.types import Point
from swarm_consensus.features.charging.protocol.status import CHARGING_CODES
from swarm_consensus.features.tasks.protocol.directive import PARK_ALL_CODE
from swarm_consensus.features.tasks.protocol.itinerary import Itinerary
from swarm_consensus.features.tasks.protocol.roster import WorkerRoster

# A robot is at a place within this distance. The log's position may be a metre behind.
AT_PLACE_M = 2.0


def absence(roster: WorkerRoster, trip: Itinerary, on_route: Point | None) -> str:
    """
    Return that a transport's robot is away from the place of the present step, or ''.

    :param on_route: the robot's position in the route table, if it has one.
    """
    place = trip.place
    at = on_route
    if at is None and (row := roster.rows.get(trip.carrier)):
        described = row.description
        # The roster has no new position of a robot that takes no tasks.
        if described.code in (*CHARGING_CODES, PARK_ALL_CODE):
            purpose = 'park' if described.code == PARK_ALL_CODE else 'charge'
            return f'{trip.carrier} has left {place.title} to {purpose}'
        if described.worker is not None:
            at = described.worker.x_m, described.worker.y_m
    if at is None or math.dist(at, (place.x, place.y)) <= AT_PLACE_M:
        return ''
    return f'{trip.carrier} is not at {place.title}'
