"""
The order between one route and all others.

Two steps that exclude each other are a pair. A robot can wait only on a point, so pairs that are
joined by a point which is itself in the way must have the same order. They form an encounter.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from itertools import pairwise

import numpy as np
from scipy.sparse import csr_matrix
from scipy.sparse.csgraph import connected_components

from swarm_consensus.core.base.values import replace
from swarm_consensus.features.routes.protocol.geometry import Ints, Mask, box_pairs, contacts
from swarm_consensus.features.routes.protocol.operations import (
    POINTS_MAX,
    ROBOTS_MAX,
    ProposeRoute,
    Spot,
)
from swarm_consensus.features.routes.protocol.view import (
    CLEARANCE,
    KEY,
    SEGMENT,
    STRIDE,
    TIME,
    RobotRoute,
    RouteView,
)

NO_ARRAYS: tuple[Ints, Ints] = np.empty((7, 0), np.int64), np.empty((2, 0), np.int64)


def steps_of(route: RobotRoute) -> Ints:
    """Return the unfinished steps, one in each column."""
    points = np.array((*route.points[route.reached :], route.points[-1]), np.int64).T
    steps = np.empty((7, points.shape[1] - 1), np.int64)
    steps[KEY] = route.slot * STRIDE + np.arange(route.reached, len(route.points)) + 1
    steps[TIME] = (*route.times[route.reached + 1 :], route.times[-1])
    steps[CLEARANCE] = route.clearance
    steps[3:5], steps[5:] = points[:, :-1], points[:, 1:]
    return steps


class StepPairs:
    """
    The pairs between a route and the `steps` of other routes. Each array has one item per pair.

    :ivar mine: key of the route's step; `theirs` is that of the other step.
    :ivar i_hold: the route's robot is there or holds it; `they_hold` likewise.
    :ivar i_stay: the route's robot may never leave; `they_stay` likewise.
    """

    def __init__(self, route: RobotRoute, routes: Iterable[RobotRoute], steps: Ints) -> None:
        self.steps = own = steps_of(route)
        reach = int(steps[CLEARANCE].max(initial=route.clearance))
        i, k = box_pairs(own[SEGMENT].T, steps[SEGMENT].T, reach)
        a, b = own.take(i, 1), steps.take(k, 1)
        close, ends = contacts(a[SEGMENT], b[SEGMENT], np.maximum(a[CLEARANCE], b[CLEARANCE]))
        kept = np.flatnonzero(close & (b[KEY] // STRIDE != route.slot))
        self._ends, self._width = ends.take(kept, 1), steps.shape[1]
        self._cells = (i * self._width + k)[kept]
        self.mine, self.theirs = a[KEY][kept], b[KEY][kept]
        self.lateness = (a[TIME] - b[TIME])[kept]
        self.slots, step = np.divmod(self.theirs, STRIDE)
        facts = np.zeros((5, ROBOTS_MAX), np.int64)
        rows = [
            (r.slot, r.id, r.reached, r.held, len(r.points), r.lost or bool(r.conflicts))
            for r in routes
        ]
        columns = np.array(rows, np.int64).reshape(-1, 6).T
        facts[:, columns[0]] = columns[1:]
        self.ids, reached, held, count, stopped = (row[self.slots] for row in facts)
        self._their_last = step == count
        self.they_hold = (step <= held) | ((step == reached + 1) & self._ends[2])
        self.they_stay = self._their_last | (stopped > 0)
        step = self.mine % STRIDE
        self.i_hold = (step <= route.held) | ((step == route.reached + 1) & self._ends[0])
        self.i_stay = step == len(route.points)

    def encounters(self) -> Ints:
        """Return the number of each pair's encounter."""
        cells = self._cells
        own = np.arange(len(cells))
        links = np.empty((len(cells), 2), np.int32)
        links[:, 0] = own + (self._ends[3] & ~self._their_last)
        below = np.searchsorted(cells, cells + self._width)
        links[:, 1] = np.where(self._ends[1] & ~self.i_stay, below, own)
        starts = np.arange(0, links.size + 1, 2, dtype=np.int32)
        graph = csr_matrix((np.ones(links.size), links.ravel(), starts), (len(cells),) * 2)
        return np.asarray(connected_components(graph, connection='weak')[1], np.int64)

    def order(self, behind: Mask, among: Mask | slice = slice(None)) -> Ints:
        """Return the order in which the route is `behind` in some pairs, without implied items."""
        slot, step = np.divmod(np.where(behind, self.mine, self.theirs)[among], STRIDE)
        other, finished = np.divmod(np.where(behind, self.theirs, self.mine)[among], STRIDE)
        packed = np.sort(((slot * STRIDE + other) * STRIDE + step) * STRIDE + STRIDE - 1 - finished)
        robots, finished = packed // STRIDE**2, STRIDE - 1 - packed % STRIDE
        new = np.diff(np.maximum.accumulate(robots * STRIDE + finished), prepend=-1) > 0
        slot, other = np.divmod(robots[new], STRIDE)
        waiting = slot * STRIDE + packed[new] // STRIDE % STRIDE
        return np.array((waiting, other * STRIDE + finished[new]))


def spread(encounters: Ints, values: Ints | Mask) -> Mask:
    """Return for each pair whether the values of its encounter have a positive sum."""
    sums = np.zeros(len(encounters), np.int64)
    np.add.at(sums, encounters, values.astype(np.int64))
    return sums[encounters] > 0


def is_circular(steps: Ints, order: Ints) -> bool:
    """Return whether some steps wait for each other in a circle."""
    keys, count = steps[KEY], steps.shape[1]
    offsets = np.zeros(ROBOTS_MAX, np.int64)
    offsets[keys // STRIDE] = np.arange(count) - keys
    chain = np.flatnonzero(np.diff(keys) == 1)
    edges = np.concatenate((order + offsets[order // STRIDE], (chain + 1, chain)), 1)
    graph = csr_matrix((np.ones(edges.shape[1]), tuple(edges.astype(np.int32))), (count, count))
    return bool(connected_components(graph, connection='strong')[0] < count)


def propose_route(
    view: RouteView,
    robot: str,
    points: Sequence[Spot],
    times: Sequence[int],
    estimates: Mapping[str, Sequence[int]] | None = None,
    *,
    start: int | None = None,
    keep: int = 0,
    tag: int = 0,
    goal: int = 0,
    work_ms: int = 0,
    speed: int = 0,
    pause: bool = False,
    last: bool = False,
) -> ProposeRoute:
    """
    Return the proposal of a route, with the order that follows from the estimated times.

    :param times: arrival at each point, in ms from now.
    :param estimates: the same for other robots' routes. The default is what they proposed.
    """
    old = view.routes[robot]
    steps = (view.arrays or NO_ARRAYS)[0].copy()
    steps[TIME] -= view.time_ms
    slots, numbers = np.divmod(steps[KEY], STRIDE)
    for name, arrivals in (estimates or {}).items():
        own = slots == view.routes[name].slot
        steps[TIME, own] = np.take(arrivals, numbers[own], mode='clip')
    route = replace(old, points=tuple(points), times=tuple(times), reached=0, held=keep)
    pairs = StepPairs(route, view.routes.values(), steps)
    encounters = pairs.encounters()
    # The last pair names an encounter, since it is the last to be finished.
    chosen = np.flatnonzero(spread(encounters, pairs.lateness))[::-1]
    chosen = chosen[np.unique(encounters[chosen], return_index=True)[1]][:POINTS_MAX]
    named = np.array((pairs.mine % STRIDE, pairs.ids, pairs.theirs % STRIDE))[:, chosen]
    after = tuple((step, other, its) for step, other, its in named.T.tolist())
    moves = tuple(
        (int(b[0] - a[0]), int(b[1] - a[1]), max(0, int(then - now)))
        for (a, now), (b, then) in pairwise(zip(points, times, strict=True))
    )
    start = old.reached if start is None else start
    return ProposeRoute(
        robot, view.version, tag, start, keep, moves, after, goal, work_ms, speed, pause, last
    )
