"""Chooses waypoints: centre lines first, then lanes along the walls, then a lattice."""

from __future__ import annotations

import math

import numpy as np

from swarm_consensus.features.site.graph.clearance import FINE, ClearanceField, Ints
from swarm_consensus.features.site.graph.grid import Mask

_DIRECTIONS = ((1, 0), (0, 1), (1, 1), (-1, 1), (2, 1), (1, 2), (-1, 2), (-2, 1))


class CentreLines:
    """The nodes midway between two opposite walls, narrowest first."""

    def __init__(self, field: ClearanceField) -> None:
        values, width = field.values, field.width
        peaks = np.zeros(len(values), bool)
        for step in (1, width):
            before, here, after = values[: -2 * step], values[step:-step], values[2 * step :]
            peaks[step:-step] |= (here >= np.maximum(before, after)) & (
                here > np.minimum(before, after)
            )
        nodes = np.flatnonzero(
            peaks & (values >= field.radius) & (values < 2 * FINE * field.spacing)
        )
        room = values[nodes].astype(np.int64)
        slopes, ahead = [], []
        for x, y in _DIRECTIONS:
            unit = math.isqrt((x * x + y * y) * FINE * FINE)
            count = field.radius // unit
            step = count * (y * width + x)
            drop = 2 * room - values[nodes + step] - values[nodes - step]
            slopes.append(50 * drop // (count * unit))
            dx, dy = (int(np.sign(n)) * -(-abs(n) * field.spacing * FINE // unit) for n in (-y, x))
            ahead.append(dy * width + dx)
        # The clearance falls by 100 % between parallel walls, and by 71 % in a square corner.
        order = np.argsort(room, kind='stable')
        order = order[np.max(slopes, axis=0)[order] >= 80]
        self.nodes: Ints = nodes[order]
        # The offset of one spacing along the line.
        self.ahead: Ints = np.array(ahead, np.int64)[np.argmax(slopes, axis=0)[order]]
        self.single_lane: Mask = room[order] < field.lane + FINE * field.spacing // 2


class _Placer:
    """Accepts waypoints that keep the spacing from all earlier ones."""

    def __init__(self, field: ClearanceField) -> None:
        self.chosen: list[int] = []
        self.vacant = field.values >= field.radius
        self._disc = field.ring(0, field.spacing)
        self._ring = field.ring(field.spacing, field.spacing + 3)

    def add(self, nodes: Ints, *, chain: bool = False) -> None:
        """Add nodes in order; with `chain`, follow their line from each one, for even gaps."""
        wanted = np.zeros(len(self.vacant), bool)
        wanted[nodes] = chain
        for start in range(0, len(nodes), 1024):
            batch = nodes[start : start + 1024]
            for first in batch[self.vacant[batch]].tolist():
                pending = [first]
                while pending:
                    if self.vacant[node := pending.pop()]:
                        self.chosen.append(node)
                        self.vacant[node + self._disc] = False
                        ring = node + self._ring
                        pending += ring[wanted[ring] & self.vacant[ring]][::-1].tolist()


def place_waypoints(field: ClearanceField, lines: CentreLines) -> Ints:
    """Return the nodes of the waypoints, in ascending order."""
    placer, values = _Placer(field), field.values
    if field.spacing <= field.split < 2 * field.spacing:
        # A cell holds one robot, so the centres of the cells are the middle of every passage.
        placer.add(_lattice(field, field.split))
    narrow, ahead = lines.nodes[lines.single_lane], lines.ahead[lines.single_lane]
    placer.add(narrow, chain=True)
    # Robots approach a door or an aisle head-on.
    used = np.isin(narrow, placer.chosen)
    approaches = np.concatenate([narrow[used] + ahead[used], narrow[used] - ahead[used]])
    placer.add(approaches[values[approaches] >= field.lane])
    placer.add(_corners(field))
    along_walls = placer.vacant & (values >= field.lane) & (values < field.lane + FINE)
    placer.add(np.flatnonzero(along_walls), chain=True)
    placer.add(_lattice(field, field.spacing))
    placer.add(np.flatnonzero(placer.vacant & (values >= field.lane)))
    rest = np.flatnonzero(placer.vacant)
    placer.add(rest[np.argsort(-values[rest].astype(np.int64), kind='stable')])
    return np.array(sorted(placer.chosen), np.int64)


def _lattice(field: ClearanceField, pitch: int) -> Ints:
    first, height = field.border + pitch // 2, len(field.values) // field.width
    rows, columns = np.arange(first, height, pitch), np.arange(first, field.width, pitch)
    nodes = (rows[:, None] * field.width + columns).ravel()
    return np.asarray(nodes[field.values[nodes] >= field.lane - FINE // 2], np.int64)


def _corners(field: ClearanceField) -> Ints:
    """Return the nodes where two lanes meet around a corner, which a straight edge would cut."""
    values, lane, found = field.values, -(-field.lane // FINE), []
    diagonal = np.flatnonzero(values == math.isqrt(2 * (lane * FINE) ** 2))
    for x in (-lane, lane):
        for y in (-lane * field.width, lane * field.width):
            sides = np.minimum(values[diagonal + x], values[diagonal + y])
            found.append(diagonal[(values[diagonal + x + y] == 0) & (sides >= field.lane - FINE)])
    return np.sort(np.concatenate(found))
