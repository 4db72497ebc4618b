"""Chooses waypoints: centre lines first, then lanes along the walls, then a lattice."""

from __future__ import annotations

import numpy as np

from swarm_consensus.features.fleet.site.graph.clearance import (
    FINE,
    ClearanceField,
    Ints,
    fine_length,
)
from swarm_consensus.features.fleet.site.graph.grid import Mask

# The directions, as columns and rows, in which a node is tested for walls on both sides.
_ACROSS = ((1, 0), (0, 1), (1, 1), (-1, 1), (2, 1), (1, 2), (-1, 2), (-2, 1))
# Towards a wall, the clearance falls by 100 % of the way between parallel walls, and by 71 % in a
# square corner. A centre line needs a value between them.
_SLOPE_MIN_PERCENT = 80
# A chain continues on a node that is less than this many nodes beyond the spacing.
_CHAIN_SLACK = 3
# Nodes are filtered by numpy in batches of this size, because most are no longer vacant.
_BATCH_NODES = 1024


class CentreLines:
    """
    The nodes midway between two opposite walls, narrowest first.

    :ivar ahead: for each node, the offset of one spacing along its line.
    :ivar single_lane: for each node, whether two robots cannot pass each other there.
    """

    def __init__(self, field: ClearanceField) -> None:
        ridges = _ridge_nodes(field)
        room = field.values[ridges].astype(np.int64)
        slopes_percent = np.array([_slopes_percent(field, ridges, x, y) for x, y in _ACROSS])
        narrowest_first = np.argsort(room, kind='stable')
        is_steep = slopes_percent.max(axis=0) >= _SLOPE_MIN_PERCENT
        chosen = narrowest_first[is_steep[narrowest_first]]
        # A line runs at a right angle to the direction of its steepest slope.
        offsets_along = np.array([_one_spacing(field, -y, x) for x, y in _ACROSS], np.int64)
        steepest = slopes_percent.argmax(axis=0)
        self.nodes: Ints = ridges[chosen]
        self.ahead: Ints = offsets_along[steepest[chosen]]
        self.single_lane: Mask = room[chosen] < field.two_lanes


def _ridge_nodes(field: ClearanceField) -> Ints:
    """Return the nodes where the robot fits, and the clearance peaks along a row or a column."""
    values = field.values
    is_peak = np.zeros(len(values), bool)
    for step in (1, field.width):
        before = values[: -2 * step]
        here = values[step:-step]
        after = values[2 * step :]
        is_not_lower = here >= np.maximum(before, after)
        is_peak[step:-step] |= is_not_lower & (here > np.minimum(before, after))
    # The field does not measure clearances of two spacings or more.
    is_measured = values < 2 * FINE * field.spacing
    return np.flatnonzero(is_peak & (values >= field.radius) & is_measured)


def _slopes_percent(field: ClearanceField, nodes: Ints, x: int, y: int) -> Ints:
    """Return how fast the clearance falls within a radius, as the mean of both ways along x, y."""
    values = field.values
    step_length = fine_length(x, y)
    steps = field.radius // step_length
    offset = steps * (y * field.width + x)
    both_drops = (
        2 * values[nodes].astype(np.int64) - values[nodes + offset] - values[nodes - offset]
    )
    return np.asarray(100 * both_drops // (2 * steps * step_length))


def _one_spacing(field: ClearanceField, x: int, y: int) -> int:
    """Return the offset of the node that is at least one spacing away in the direction x, y."""
    length = fine_length(x, y)
    columns = _divide_away_from_zero(x * field.spacing * FINE, length)
    rows = _divide_away_from_zero(y * field.spacing * FINE, length)
    return rows * field.width + columns


def _divide_away_from_zero(dividend: int, divisor: int) -> int:
    """Divide by a positive number, and round the magnitude up."""
    magnitude = (abs(dividend) + divisor - 1) // divisor
    return magnitude if dividend >= 0 else -magnitude


class _Placer:
    """Accepts waypoints that keep the spacing from all earlier ones."""

    def __init__(self, field: ClearanceField) -> None:
        self.chosen: list[int] = []
        # The nodes where the robot fits, and that are a spacing away from all chosen ones.
        self.vacant = field.values >= field.radius
        self._disc = field.ring(0, field.spacing)
        self._ring = field.ring(field.spacing, field.spacing + _CHAIN_SLACK)

    def add(self, nodes: Ints, *, chain: bool = False) -> None:
        """Add nodes in order; with `chain`, follow their line from each one, for even gaps."""
        in_chain = np.zeros(len(self.vacant), bool)
        if chain:
            in_chain[nodes] = True
        for start in range(0, len(nodes), _BATCH_NODES):
            batch = nodes[start : start + _BATCH_NODES]
            for node in batch[self.vacant[batch]].tolist():
                self._add_chain(node, in_chain)

    def _add_chain(self, first: int, in_chain: Mask) -> None:
        """Add a node, and then depth first the nearest nodes of the chain that are vacant."""
        pending = [first]
        while pending:
            node = pending.pop()
            if not self.vacant[node]:
                continue
            self.chosen.append(node)
            self.vacant[node + self._disc] = False
            ring = node + self._ring
            nearest_first = ring[in_chain[ring] & self.vacant[ring]]
            pending += nearest_first[::-1].tolist()


def place_waypoints(field: ClearanceField, lines: CentreLines) -> Ints:
    """Return the nodes of the waypoints, in ascending order. Earlier rules take precedence."""
    placer = _Placer(field)
    values = field.values
    if field.spacing <= field.nodes_per_cell < 2 * field.spacing:
        # A cell holds one robot, so the centres of the cells are the middle of every passage.
        placer.add(_lattice(field, field.nodes_per_cell))

    narrow = lines.nodes[lines.single_lane]
    placer.add(narrow, chain=True)
    # Robots approach a door or an aisle head-on.
    is_used = np.isin(narrow, placer.chosen)
    ahead = lines.ahead[lines.single_lane][is_used]
    approaches = np.concatenate([narrow[is_used] + ahead, narrow[is_used] - ahead])
    placer.add(approaches[values[approaches] >= field.lane])

    placer.add(_corners(field))
    along_walls = placer.vacant & (values >= field.lane) & (values < field.lane + FINE)
    placer.add(np.flatnonzero(along_walls), chain=True)
    placer.add(_lattice(field, field.spacing))

    # Fill the remaining holes: first those with the full margin, then the others, widest first.
    placer.add(np.flatnonzero(placer.vacant & (values >= field.lane)))
    rest = np.flatnonzero(placer.vacant)
    placer.add(rest[np.argsort(-values[rest].astype(np.int64), kind='stable')])
    return np.array(sorted(placer.chosen), np.int64)


def _lattice(field: ClearanceField, pitch: int) -> Ints:
    """Return the nodes of a square lattice that have the clearance of a lane, to half a node."""
    first = field.border + pitch // 2
    rows = np.arange(first, field.height, pitch)
    columns = np.arange(first, field.width, pitch)
    nodes = (rows[:, None] * field.width + columns).ravel()
    return np.asarray(nodes[field.values[nodes] >= field.lane - FINE // 2], np.int64)


def _corners(field: ClearanceField) -> Ints:
    """Return the nodes where two lanes meet around a corner, which a straight edge would cut."""
    values = field.values
    lane_nodes = _divide_away_from_zero(field.lane, FINE)
    # Such a node is one lane away from the corner of the wall along both axes.
    candidates = np.flatnonzero(values == fine_length(lane_nodes, lane_nodes))
    found = []
    for along_row in (-lane_nodes, lane_nodes):
        for along_column in (-lane_nodes * field.width, lane_nodes * field.width):
            faces_wall = values[candidates + along_row + along_column] == 0
            sides = np.minimum(values[candidates + along_row], values[candidates + along_column])
            found.append(candidates[faces_wall & (sides >= field.lane - FINE)])
    return np.sort(np.concatenate(found))
