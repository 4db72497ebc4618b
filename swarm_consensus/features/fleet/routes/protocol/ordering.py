"""
The order in which robots use the floor that their routes share.

Step i of a route leads from point i - 1 to point i. After the last point comes the *stay*, a step
of length 0 that is never finished. Two steps of different robots are a *pair* if they come nearer
to each other than the larger clearance of the two. In each pair one robot goes first, and the
step of the other has a *wait* for it. The *order* is the list of all waits.

When a robot may drive:

- It drives only on steps that it *holds*, from its point `reached` to `held`, and not at all while
  its claim overlaps another (`conflicts`).
- The table lets it hold its steps one after the other, up to its horizon. It stops before the
  first step that has a wait, and at the goal while the route is paused for the work there.
- A wait ends when the log has committed that the other robot has reached the end of its step,
  or when that robot gives up the step. Time alone never ends a wait: estimated times only choose
  who goes first.
- A lost robot keeps the steps that it holds until it returns or a person clears it. Routes that
  would have to wait for it are cut back, and planned again.

A robot can wait only on a point. If that point is itself too near to the other's step, the two
cannot change their order there. Pairs that are joined by such points form an *encounter*, and one
robot goes first in all pairs of it. Here the points are 1 m apart, and the clearance is 0.8 m:

                    b0
                    |                            steps of b
                    b1                           1  2  3  4
                    |                         1  .  .  .  .
    a0 --- a1 --- a2,b2 --- a3 --- a4   steps 2  .  X  X  .      X: a pair
                    |                   of a  3  .  X  X  .
                    b3                        4  .  .  .  .
                    |
                    b4

Neither robot can wait in the middle, so the four pairs are one encounter. If a goes first, steps
2 and 3 of b wait for steps 2 and 3 of a. One wait implies the other three, and only it is stored:
step 2 of b waits for step 3 of a. So b may drive to b1 at once, and further when a has reached a3.

Who goes first in an encounter of a new route (`holding.py` applies these rules):

1. A robot that holds one of the steps, or stands in the way, goes first.
2. A robot that may never leave goes last: its route ends there, or it is lost or in conflict.
3. If these two rules contradict each other, as for a lost robot that holds a step, the route is
   refused.
4. Otherwise the estimated times decide (`propose_route`). If robots would then wait for each other
   in a circle (`is_circular`), the route goes behind in more encounters, or is refused.

Steps and waits are numpy arrays with one item in each column, because every replica computes them
for every proposal. A step is named by its *key*, which combines the robot's slot and the step's
number. `test_route_ordering.py` states the same rules in plain Python.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from itertools import pairwise

import numpy as np
from scipy.sparse import csr_matrix
from scipy.sparse.csgraph import connected_components

from swarm_consensus.core.base.geometry.segments import Ints, Mask, box_pairs, contacts
from swarm_consensus.core.base.geometry.types import PointMm
from swarm_consensus.core.base.values import replace
from swarm_consensus.features.fleet.routes.protocol.operations import (
    POINTS_MAX,
    ROBOTS_MAX,
    ProposeRoute,
)
from swarm_consensus.features.fleet.routes.protocol.view import (
    CLEARANCE,
    KEY,
    SEGMENT,
    STRIDE,
    TIME,
    RobotRoute,
    RouteView,
)

# An array of steps has the rows KEY, TIME (of the arrival, in ms), CLEARANCE (in mm), and the four
# rows of SEGMENT: x and y of the start, and x and y of the end, in mm.
_STEP_ROWS = SEGMENT.stop
# An order has two rows: the key of the step that waits, and the key of the step that it waits for.
_ORDER_ROWS = 2

_NO_STEPS = np.empty((_STEP_ROWS, 0), np.int64)
_NO_ORDER = np.empty((_ORDER_ROWS, 0), np.int64)
NO_ARRAYS: tuple[Ints, Ints] = _NO_STEPS, _NO_ORDER


def _slots_of(keys: Ints) -> Ints:
    """Return the slot of the robot that each step belongs to."""
    return keys // STRIDE


def _numbers_of(keys: Ints) -> Ints:
    """Return the number of each step within its route."""
    return keys % STRIDE


def steps_of(route: RobotRoute) -> Ints:
    """Return the unfinished steps of a route, including its stay."""
    # Repeating the last point makes the stay.
    points = np.array((*route.points[route.reached :], route.points[-1]), np.int64).T
    numbers = np.arange(route.reached + 1, len(route.points) + 1)
    steps = np.empty((_STEP_ROWS, len(numbers)), np.int64)
    steps[KEY] = route.key_of(0) + numbers
    steps[TIME] = (*route.times[route.reached + 1 :], route.times[-1])
    steps[CLEARANCE] = route.clearance
    steps[SEGMENT] = np.concatenate((points[:, :-1], points[:, 1:]))
    return steps


class _RoutesBySlot:
    """Fields of all routes as arrays, which an array of slots can index."""

    def __init__(self, routes: Iterable[RobotRoute]) -> None:
        self.id = np.zeros(ROBOTS_MAX, np.int64)
        self.reached = np.zeros(ROBOTS_MAX, np.int64)
        self.held = np.zeros(ROBOTS_MAX, np.int64)
        self.stay_number = np.zeros(ROBOTS_MAX, np.int64)
        self.is_stopped = np.zeros(ROBOTS_MAX, bool)
        for route in routes:
            slot = route.slot
            self.id[slot] = route.id
            self.reached[slot] = route.reached
            self.held[slot] = route.held
            self.stay_number[slot] = len(route.points)
            if route.lost or route.conflicts:
                self.is_stopped[slot] = True


class StepPairs:
    """
    The pairs between one route ("my" steps) and all other routes ("their" steps).

    Each array but `steps` has one item for each pair. The pairs are sorted by my step, and then by
    the column of their step.

    :param steps: the steps of `routes`, route by route. Those in the route's own slot are ignored.
    :ivar steps: the steps of the route itself.
    :ivar mine: the key of my step.
    :ivar theirs: the key of their step.
    :ivar slots: the slot of their route.
    :ivar ids: the id of their route.
    :ivar lateness: the ms by which my step is estimated to end later than theirs.
    :ivar i_hold: my robot holds its step, or stands in the way of theirs. `they_hold` likewise.
    :ivar i_stay: my step is the stay.
    :ivar they_stay: their step is the stay, or their robot is lost or in conflict.
    """

    def __init__(self, route: RobotRoute, routes: Iterable[RobotRoute], steps: Ints) -> None:
        self.steps = steps_of(route)

        # Bounding boxes give the candidates cheaply; exact distances then select the pairs.
        widest_mm = int(steps[CLEARANCE].max(initial=route.clearance))
        my_columns, their_columns = box_pairs(self.steps[SEGMENT].T, steps[SEGMENT].T, widest_mm)
        my_steps = self.steps.take(my_columns, axis=1)
        their_steps = steps.take(their_columns, axis=1)
        clearances_mm = np.maximum(my_steps[CLEARANCE], their_steps[CLEARANCE])
        is_near, near_ends = contacts(my_steps[SEGMENT], their_steps[SEGMENT], clearances_mm)
        pairs = np.flatnonzero(is_near & (_slots_of(their_steps[KEY]) != route.slot))
        # Whether each end of a step is itself too near to the other step of the pair.
        my_start_near, my_end_near, their_start_near, their_end_near = near_ends.take(pairs, axis=1)

        self.mine = my_steps[KEY][pairs]
        self.theirs = their_steps[KEY][pairs]
        self.slots = _slots_of(self.theirs)
        self.lateness = (my_steps[TIME] - their_steps[TIME])[pairs]

        my_number = _numbers_of(self.mine)
        i_stand_in_the_way = (my_number == route.reached + 1) & my_start_near
        self.i_hold = (my_number <= route.held) | i_stand_in_the_way
        self.i_stay = my_number == len(route.points)

        others = _RoutesBySlot(routes)
        their_number = _numbers_of(self.theirs)
        they_stand_in_the_way = (their_number == others.reached[self.slots] + 1) & their_start_near
        is_their_stay = their_number == others.stay_number[self.slots]
        self.ids = others.id[self.slots]
        self.they_hold = (their_number <= others.held[self.slots]) | they_stand_in_the_way
        self.they_stay = is_their_stay | others.is_stopped[self.slots]

        # The cell of each pair in a matrix like the one drawn above, counted row by row.
        self._row_length = steps.shape[1]
        self._cells = (my_columns * self._row_length + their_columns)[pairs]
        # A robot cannot wait at the end of its step, so its next step belongs to the encounter.
        self._joins_my_next = my_end_near & ~self.i_stay
        self._joins_their_next = their_end_near & ~is_their_stay

    def encounters(self) -> Ints:
        """Return the number of each pair's encounter."""
        count = len(self._cells)
        itself = np.arange(count)
        # A joined cell is always a pair too, because its step begins on the point that is near.
        right = itself + 1
        below = np.searchsorted(self._cells, self._cells + self._row_length)
        # Each pair has exactly two edges, which makes the sparse matrix cheap to build.
        neighbours = np.empty((count, 2), np.int32)
        neighbours[:, 0] = np.where(self._joins_their_next, right, itself)
        neighbours[:, 1] = np.where(self._joins_my_next, below, itself)
        row_starts = np.arange(0, neighbours.size + 1, 2, dtype=np.int32)
        edges = np.ones(neighbours.size)
        graph = csr_matrix((edges, neighbours.ravel(), row_starts), shape=(count, count))
        _, labels = connected_components(graph, connection='weak')
        return np.asarray(labels, np.int64)

    def order(self, behind: Mask, among: Mask | slice = slice(None)) -> Ints:
        """
        Return the waits of the pairs, without those that other waits imply.

        :param behind: for each pair, whether my step waits. Otherwise their step waits.
        :param among: the pairs that get a wait.
        """
        waiting = np.where(behind, self.mine, self.theirs)[among]
        awaited = np.where(behind, self.theirs, self.mine)[among]
        return _without_implied_waits(waiting, awaited)


def _without_implied_waits(waiting: Ints, awaited: Ints) -> Ints:
    """
    Return the order of these waits, of which each is a key in `waiting` and a key in `awaited`.

    Robots take their steps in sequence. So a wait is implied if the same or an earlier step already
    waits for the same or a later step of the same robot.
    """
    # `lexsort` sorts by its last row first: by the two robots, then with the earliest waiting step
    # first, then with the latest awaited step first. It is much faster on 16-bit numbers.
    criteria = -_numbers_of(awaited), _numbers_of(waiting), _slots_of(awaited), _slots_of(waiting)
    ranking = np.lexsort(np.array(criteria, np.int16))
    waiting = waiting[ranking]
    awaited = awaited[ranking]
    two_robots = _slots_of(waiting) * ROBOTS_MAX + _slots_of(awaited)
    is_needed = _is_new_maximum(_numbers_of(awaited), groups=two_robots)
    return np.array((waiting[is_needed], awaited[is_needed]))


def _is_new_maximum(step_numbers: Ints, groups: Ints) -> Mask:
    """Return which numbers exceed all earlier ones of their group. The groups must be sorted."""
    # The offset lifts each group above the one before, so one running maximum serves all groups.
    running_maximum = np.maximum.accumulate(groups * STRIDE + step_numbers)
    return np.diff(running_maximum, prepend=-1) > 0


def spread(encounters: Ints, values: Ints | Mask) -> Mask:
    """
    Return for each pair whether the values of its encounter have a positive sum.

    For a mask, that is whether it is true for any pair of the encounter.
    """
    sums = np.zeros(len(encounters), np.int64)
    np.add.at(sums, encounters, values.astype(np.int64))
    return sums[encounters] > 0


def is_circular(steps: Ints, order: Ints) -> bool:
    """Return whether some steps wait for each other in a circle, which would be a deadlock."""
    keys = steps[KEY]
    count = len(keys)
    # The steps of a route are in adjacent columns, so one offset turns its keys into columns.
    offset_by_slot = np.zeros(ROBOTS_MAX, np.int64)
    offset_by_slot[_slots_of(keys)] = np.arange(count) - keys
    waits = order + offset_by_slot[_slots_of(order)]
    # Each step also waits for the step before it in its own route.
    has_next = np.flatnonzero(np.diff(keys) == 1)
    sequence = np.array((has_next + 1, has_next))
    waiting, awaited = np.concatenate((waits, sequence), axis=1).astype(np.int32)
    graph = csr_matrix((np.ones(len(waiting)), (waiting, awaited)), shape=(count, count))
    # Without a circle, each step is a strongly connected component of its own.
    component_count, _ = connected_components(graph, connection='strong')
    return bool(component_count < count)


def propose_route(
    view: RouteView,
    robot: str,
    points: Sequence[PointMm],
    times_ms: Sequence[int],
    estimates_ms: Mapping[str, Sequence[int]] | None = None,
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
    Return the proposal of a route. It goes behind in each encounter where it is later on average.

    The keyword arguments are fields of `ProposeRoute`. `start` defaults to the point reached.

    :param times_ms: the arrival at each point, from now.
    :param estimates_ms: the same for the routes of other robots. The default is what they proposed.
    """
    old = view.routes[robot]
    route = replace(old, points=tuple(points), times=tuple(times_ms), reached=0, held=keep)
    pairs = StepPairs(route, view.routes.values(), _steps_from_now(view, estimates_ms or {}))
    return ProposeRoute(
        robot=robot,
        base=view.version,
        tag=tag,
        start=old.reached if start is None else start,
        keep=keep,
        moves=_moves(points, times_ms),
        after=_encounters_behind(pairs),
        goal=goal,
        work_ms=work_ms,
        speed=speed,
        pause=pause,
        last=last,
    )


def _steps_from_now(view: RouteView, estimates_ms: Mapping[str, Sequence[int]]) -> Ints:
    """Return a copy of the table's steps, with times that count from now."""
    table_steps, _ = view.arrays or NO_ARRAYS
    steps = table_steps.copy()
    steps[TIME] -= view.time_ms
    slots = _slots_of(steps[KEY])
    numbers = _numbers_of(steps[KEY])
    for robot, arrivals_ms in estimates_ms.items():
        is_own = slots == view.routes[robot].slot
        # Clipping gives the stay the time of the last point.
        steps[TIME, is_own] = np.take(arrivals_ms, numbers[is_own], mode='clip')
    return steps


def _encounters_behind(pairs: StepPairs) -> tuple[tuple[int, int, int], ...]:
    """Return `ProposeRoute.after`: one pair of each encounter in which the route is the later."""
    encounters = pairs.encounters()
    is_behind = spread(encounters, pairs.lateness)
    # The last pair names an encounter, because the other robot may finish the earlier ones before
    # the proposal is committed.
    last_first = np.flatnonzero(is_behind)[::-1]
    _, first_of_each = np.unique(encounters[last_first], return_index=True)
    # A command lists at most POINTS_MAX encounters. In any others, the route asks to go first.
    chosen = last_first[first_of_each][:POINTS_MAX]
    my_numbers = _numbers_of(pairs.mine[chosen]).tolist()
    their_ids = pairs.ids[chosen].tolist()
    their_numbers = _numbers_of(pairs.theirs[chosen]).tolist()
    return tuple(zip(my_numbers, their_ids, their_numbers, strict=True))


def _moves(points: Sequence[PointMm], times_ms: Sequence[int]) -> tuple[tuple[int, int, int], ...]:
    """Return `ProposeRoute.moves`: the differences in x, y and time from each point to the next."""
    moves = []
    for (start, end), (start_ms, end_ms) in zip(pairwise(points), pairwise(times_ms), strict=True):
        start_x, start_y = start
        end_x, end_y = end
        moves.append((int(end_x - start_x), int(end_y - start_y), max(0, int(end_ms - start_ms))))
    return tuple(moves)
