"""Comparison of maps with the arena's ground truth and with each other."""

from __future__ import annotations

from collections.abc import Sequence
import math

from swarm_consensus.client import Level, MapObject, Status
from swarm_consensus.examples.demo.search.mission import SearchScore
from swarm_consensus.features.objects.perception.assignment import assign
from swarm_consensus.features.objects.perception.tracker import Tracks
from swarm_consensus.simulation.embedded.arena import Thing

# An object counts as found within this distance of its true position.
FOUND_M = 0.15
# Robots share a position only after it changed by 3 cm, so their maps may differ by this much.
SAME_M = 0.05


def matches(places: Sequence[Sequence[float]], things: Sequence[Thing]) -> dict[int, Thing]:
    """Return the real object for each index of `places` that has one; no object is used twice."""
    pairs = [
        (row, column, FOUND_M - error_m(place, thing))
        for row, place in enumerate(places)
        for column, thing in enumerate(things)
    ]
    return {pairs[pair][0]: things[pairs[pair][1]] for pair in assign(pairs)}


def error_m(place: Sequence[float], thing: Thing) -> float:
    """Return the horizontal distance of a position from an object."""
    return math.dist(place[:2], (thing.x_m, thing.y_m))


def is_committed(each: MapObject) -> bool:
    """Return whether the replicated log has decided an object's label."""
    return each.level is Level.COMMITTED and each.status is Status.DECIDED


def map_score(objects: Sequence[MapObject], things: Sequence[Thing]) -> SearchScore:
    """Score the swarm's map; only committed labels count as correct."""
    found = matches([each.position for each in objects], things)
    right = [objects[row] for row, thing in found.items() if objects[row].label == thing.label]
    return SearchScore(len(found), sum(map(is_committed, right)))


def tracks_score(tracks: Tracks | None, things: Sequence[Thing]) -> SearchScore:
    """Score a tracker's tracks; None means that it had no input."""
    if tracks is None:
        return SearchScore(0, 0)
    found = matches(tracks.states[:, :2].tolist(), things)
    labels = {row: tracks.labels[tracks.log_beliefs[row].argmax()] for row in found}
    return SearchScore(len(found), sum(labels[row] == thing.label for row, thing in found.items()))


def is_same_map(one: Sequence[MapObject], other: Sequence[MapObject]) -> bool:
    """Return whether two maps have the same ids, labels and positions."""
    places = {(each.id, each.label): each.position for each in other}
    return places.keys() == {(each.id, each.label) for each in one} and all(
        math.dist(each.position, places[each.id, each.label]) <= SAME_M for each in one
    )
