"""Comparison of maps with the arena's ground truth and with each other."""

from __future__ import annotations

from collections.abc import Sequence
import math

from rich.table import Table

from swarm_consensus.client import Level, MapObject, Status
from swarm_consensus.core.base.quantities import floor_percent
from swarm_consensus.core.base.values import value
from swarm_consensus.features.mapping.objects.perception.assignment import assign
from swarm_consensus.simulation.embedded.arena import Thing

# An object counts as found within this distance of its true position.
FOUND_M = 0.15
# Robots share a position only after it changed by 3 cm, so their maps may differ by this much.
SAME_M = 0.05


@value
class RunScore:
    """The result of a run: its simulated time, the share of floor seen, and numbers of objects."""

    robots: int
    seconds: float
    share: float
    found: int
    right: int
    false: int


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


def map_score(objects: Sequence[MapObject], things: Sequence[Thing]) -> tuple[int, int, int]:
    """Count the found objects, those with the right committed label, and the false ones."""
    found = matches([each.position for each in objects], things)
    right = [objects[row] for row, thing in found.items() if objects[row].label == thing.label]
    return len(found), sum(map(is_committed, right)), len(objects) - len(found)


def table(objects: int, runs: Sequence[RunScore]) -> Table:
    """Return a table with a row for each run."""
    title = f'{objects} objects, found within {100 * FOUND_M:.0f} cm'
    found = Table('', title=title, title_justify='left')
    for column in ('time', 'floor seen', 'found', 'right', 'false'):
        found.add_column(column, justify='right')
    for each in runs:
        name = f'swarm of {each.robots}' if each.robots > 1 else 'one robot'
        counts = map(str, (each.found, each.right, each.false))
        found.add_row(name, f'{each.seconds:.0f} s', f'{floor_percent(each.share)}%', *counts)
    return found


def is_same_map(one: Sequence[MapObject], other: Sequence[MapObject]) -> bool:
    """Return whether two maps have the same ids, labels and positions."""
    places = {(each.id, each.label): each.position for each in other}
    return places.keys() == {(each.id, each.label) for each in one} and all(
        math.dist(each.position, places[each.id, each.label]) <= SAME_M for each in one
    )
