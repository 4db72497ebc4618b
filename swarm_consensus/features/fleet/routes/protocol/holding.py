"""
The rules for holding floor, and the changes of the order that keep them.

Only its robot or `remove` takes a held step from a route. view.py explains steps and their keys,
and ordering.py explains pairs and encounters.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from itertools import pairwise
from math import isqrt

import numpy as np

from swarm_consensus.core.base.geometry.segments import Ints, Mask
from swarm_consensus.core.base.values import replace
from swarm_consensus.features.fleet.routes.protocol.closures import closed_by
from swarm_consensus.features.fleet.routes.protocol.operations import (
    ROBOTS_MAX,
    FloorClosure,
    ProposeRoute,
    RouteOutcome,
    RouteStatus,
)
from swarm_consensus.features.fleet.routes.protocol.ordering import (
    NO_ARRAYS,
    StepPairs,
    is_circular,
    spread,
)
from swarm_consensus.features.fleet.routes.protocol.view import KEY, STRIDE, RobotRoute, RouteView

# The most unfinished steps of all routes together. It bounds the time to apply an entry.
STEPS_MAX = 2**15
# The most items of the order, for the same reason.
ORDER_MAX = 2**18


def enters(route: RobotRoute, closures: Collection[FloorClosure]) -> bool:
    """Return whether a step that is not held is closed. A robot may drive out of an area."""
    if not closures or route.held == len(route.points) - 1:
        return False
    path = route.points[route.held :]
    # The first and the last of these have the length 0, and test the ends of the path.
    steps = list(pairwise((path[0], *path, path[-1])))
    segments = np.array(steps, np.int64).reshape(-1, 4)
    edges = set(steps)
    for closure in closures:
        if closure.area:
            inside = closed_by([closure], segments, route.clearance)
            ends_inside = inside[-1]
            goes_in = (inside[1:] & ~inside[:-1]).any()
            if ends_inside or goes_in:
                return True
        elif (closure.a, closure.b) in edges or (closure.b, closure.a) in edges:
            return True
    return False


class RouteDraft:
    """The next version of the table, while an operation is applied. RouteView has the fields."""

    def __init__(self, view: RouteView) -> None:
        self._view = view
        self.version = view.version + 1
        self.routes = dict(view.routes)
        self.closures = dict(view.closures)
        # The old view shares these arrays, so they are replaced and never changed in place.
        self.steps, self.order = view.arrays or NO_ARRAYS
        self.cleared = view.cleared
        self.turn = view.turn
        self.turn_left = view.turn_left
        self.manual = view.manual

    def finish(self, time_ms: int) -> RouteView:
        """Return the new version, or the old one if nothing has changed."""
        if self._is_unchanged():
            return self._view
        self._hold_ahead(time_ms)
        return RouteView(
            version=self.version,
            time_ms=time_ms,
            routes=self.routes,
            closures=self.closures,
            arrays=(self.steps, self.order),
            cleared=self.cleared,
            turn=self.turn,
            turn_left=self.turn_left,
            manual=self.manual,
        )

    def free_slot(self) -> int | None:
        """Return the lowest slot without a route, or None if the table is full."""
        used = {route.slot for route in self.routes.values()}
        return next((slot for slot in range(ROBOTS_MAX) if slot not in used), None)

    def end_turn(self) -> None:
        """Accept the proposals of all robots again."""
        self.turn = ''
        self.turn_left = 0

    def insert(self, route: RobotRoute, proposal: ProposeRoute) -> RouteOutcome:
        """Replace a robot's route, unless that is unsafe or circular."""
        if enters(route, self.closures.values()):
            return RouteOutcome(RouteStatus.CLOSED)
        pairs = StepPairs(route, self.routes.values(), self.steps)
        encounters = pairs.encounters()
        # A robot goes first on floor that it holds, and last on floor that it may never leave.
        must_lead = spread(encounters, pairs.i_hold | pairs.they_stay)
        must_follow = spread(encounters, pairs.they_hold | pairs.i_stay)
        impossible = must_lead & must_follow
        if impossible.any():
            return RouteOutcome(RouteStatus.BLOCKED, robots=self._names(pairs.slots[impossible]))

        other_steps, other_order = self._without(route.slot)
        steps = np.concatenate((other_steps, pairs.steps), axis=1)
        unknown = pairs.ids > proposal.base
        choices = [
            must_follow | (preferred & ~must_lead)
            for preferred in _preferences(proposal, pairs, encounters, unknown)
        ]
        distinct_choices = {choice.tobytes(): choice for choice in choices}.values()
        for follows in distinct_choices:
            order = np.concatenate((other_order, pairs.order(follows)), axis=1)
            if steps.shape[1] > STEPS_MAX or order.shape[1] > ORDER_MAX:
                return RouteOutcome(RouteStatus.FULL)
            if not is_circular(steps, order):
                self.routes[route.robot] = route
                self.steps = steps
                self.order = order
                return RouteOutcome(RouteStatus.DONE, route.id)
        return RouteOutcome(RouteStatus.CIRCULAR, robots=self._names(pairs.slots[unknown]))

    def cut_back(self, robots: Iterable[str]) -> None:
        """Cut routes back to what they hold, and then all routes that would wait for ever."""
        pending = set(robots)
        while pending:
            # All replicas must cut in the same order.
            name = min(pending)
            pending.remove(name)
            pending.update(self._cut_one(name))

    def remove(self, robot: str) -> None:
        """Free all floor of a robot."""
        self._set_conflicts(self.routes[robot], ())
        self.steps, self.order = self._without(self.routes.pop(robot).slot)

    def drop_finished(self) -> None:
        """Forget the steps that robots have finished, and the waits for those steps."""
        last_finished = np.zeros(ROBOTS_MAX, np.int64)
        for route in self.routes.values():
            last_finished[route.slot] = route.key_of(route.reached)
        keys = self.steps[KEY]
        _, awaited = self.order
        self.steps = self.steps.compress(keys > last_finished[keys // STRIDE], axis=1)
        self.order = self.order.compress(awaited > last_finished[awaited // STRIDE], axis=1)

    def _is_unchanged(self) -> bool:
        # The arrays and `cleared` change only together with a route.
        view = self._view
        return (
            self.manual == view.manual
            and self.turn == view.turn
            and self.turn_left == view.turn_left
            and self.closures == view.closures
            and self.routes == view.routes
        )

    def _cut_one(self, name: str) -> set[str]:
        """Cut one route back, and return the robots whose routes must be cut as a result."""
        route = _held_part(self.routes[name])
        pairs = StepPairs(route, self.routes.values(), self.steps)
        conflicts = self._names(pairs.slots[pairs.they_hold])
        new_conflicts = set(conflicts) - set(route.conflicts)
        self._set_conflicts(route, conflicts)

        # The robot never leaves its last point. If it is lost or in conflict, it leaves nothing.
        is_stopped = route.lost or bool(conflicts)
        never_left = pairs.i_stay | is_stopped
        # On the rest of the held floor, the other robots follow this one.
        follows_nowhere = np.zeros_like(never_left)
        other_steps, other_order = self._without(route.slot)
        self.steps = np.concatenate((other_steps, pairs.steps), axis=1)
        followers = pairs.order(follows_nowhere, ~never_left)
        self.order = np.concatenate((other_order, followers), axis=1)
        return new_conflicts | (self._waiting_for_ever(pairs, never_left) - set(conflicts))

    def _waiting_for_ever(self, pairs: StepPairs, never_left: Mask) -> set[str]:
        """Return the robots that plan to drive on floor which another one never leaves."""
        return set(self._names(pairs.slots[never_left & ~pairs.they_hold]))

    def _hold_ahead(self, time_ms: int) -> None:
        """Let each route hold further steps that wait for no other, up to its horizon."""
        old_routes = self._view.routes
        _, old_order = self._view.arrays or NO_ARRAYS
        first_waiting = _first_waiting_steps(self.order)
        waits_as_before = (first_waiting == _first_waiting_steps(old_order)).tolist()
        first_waiting_steps = first_waiting.tolist()
        for name, route in self.routes.items():
            if waits_as_before[route.slot] and route is old_routes.get(name):
                continue
            last_point = route.goal if route.paused else len(route.points) - 1
            limit = min(first_waiting_steps[route.slot] - 1, last_point)
            if route.held >= limit:
                continue
            held = _end_of_horizon(route, limit)
            if held > route.held:
                # The estimates count the next step of a robot that had to stand from now.
                was_standing = route.held == route.reached
                reported_ms = time_ms if was_standing else route.reported_ms
                self.routes[name] = replace(route, held=held, reported_ms=reported_ms)

    def _set_conflicts(self, route: RobotRoute, conflicts: tuple[str, ...]) -> None:
        """Store a route with its conflicts, and keep them mutual."""
        began_or_ended = set(conflicts) ^ set(route.conflicts)
        for name in began_or_ended:
            other = self.routes[name]
            toggled = set(other.conflicts) ^ {route.robot}
            self.routes[name] = replace(other, conflicts=tuple(sorted(toggled)))
        self.routes[route.robot] = replace(route, conflicts=conflicts)

    def _without(self, slot: int) -> tuple[Ints, Ints]:
        """Return the steps and the order without those of one route."""
        other_waits, other_is_awaited = self.order // STRIDE != slot
        steps = self.steps.compress(self.steps[KEY] // STRIDE != slot, axis=1)
        order = self.order.compress(other_waits & other_is_awaited, axis=1)
        return steps, order

    def _names(self, slots: Ints) -> tuple[str, ...]:
        chosen = set(slots.tolist())
        return tuple(sorted(name for name, route in self.routes.items() if route.slot in chosen))


def _first_waiting_steps(order: Ints) -> Ints:
    """Return the first step that waits, by slot. STRIDE is beyond all steps, and means none."""
    waiting, _ = order
    slots = waiting // STRIDE
    first = np.full(ROBOTS_MAX, STRIDE)
    np.minimum.at(first, slots, waiting - slots * STRIDE)
    return first


def _preferences(
    proposal: ProposeRoute, pairs: StepPairs, encounters: Ints, unknown: Mask
) -> list[Mask]:
    """
    Return the orders to try, best first. Each has the pairs in which the new route follows.

    :param unknown: the pairs with routes that were committed after the robot planned its own.
    """
    planned = spread(encounters, _named_pairs(proposal, pairs))
    comes_later = spread(encounters, pairs.lateness)
    preferences = [planned | (unknown & comes_later), planned | unknown]
    if proposal.last:
        preferences.append(np.ones_like(unknown))
    return preferences


def _named_pairs(proposal: ProposeRoute, pairs: StepPairs) -> Mask:
    """Return the pairs that `proposal.after` names."""
    # A route's id and two steps fit into one integer, which numpy can search for.
    named = [
        (other_id * STRIDE + theirs) * STRIDE + own for own, other_id, theirs in proposal.after
    ]
    present = (pairs.ids * STRIDE + pairs.theirs % STRIDE) * STRIDE + pairs.mine % STRIDE
    # The largest integer at the end keeps each result of the search within the array.
    ordered = np.sort(np.array((*named, 2**63 - 1), np.int64))
    found: Mask = ordered[np.searchsorted(ordered, present)] == present
    return found


def _held_part(route: RobotRoute) -> RobotRoute:
    """Return a route without the steps that it does not hold, and without a goal beyond them."""
    count = route.held + 1
    if count < len(route.points):
        route = replace(route, points=route.points[:count], times=route.times[:count], cut=True)
    if route.goal > route.held:
        route = replace(route, goal=0, work_ms=0, paused=False)
    return route


def _end_of_horizon(route: RobotRoute, limit: int) -> int:
    """Return the first point that is a horizon ahead of the robot, but none beyond `limit`."""
    index = route.reached
    length_mm = 0
    for (start_x, start_y), (end_x, end_y) in pairwise(route.points[index : limit + 1]):
        index += 1
        length_mm += isqrt((end_x - start_x) ** 2 + (end_y - start_y) ** 2)
        if length_mm >= route.horizon:
            break
    return index
