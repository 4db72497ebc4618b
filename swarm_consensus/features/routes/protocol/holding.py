"""The rules for holding floor. Only its robot or `remove` takes a held step from a route."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from itertools import pairwise
from math import isqrt

import numpy as np

from swarm_consensus.core.base.values import replace
from swarm_consensus.features.routes.protocol.geometry import Ints, closed_by
from swarm_consensus.features.routes.protocol.operations import (
    ROBOTS_MAX,
    FloorClosure,
    ProposeRoute,
    RouteOutcome,
    RouteStatus,
)
from swarm_consensus.features.routes.protocol.ordering import (
    NO_ARRAYS,
    StepPairs,
    is_circular,
    spread,
)
from swarm_consensus.features.routes.protocol.view import KEY, STRIDE, RobotRoute, RouteView

STEPS_MAX = 2**15
ORDER_MAX = 2**18


def enters(route: RobotRoute, closures: Collection[FloorClosure]) -> bool:
    """Return whether a step that is not held is closed. A robot may drive out of an area."""
    if not closures or route.held == len(route.points) - 1:
        return False
    path = route.points[route.held :]
    steps = list(pairwise((path[0], *path, path[-1])))
    segments, edges = np.array(steps, np.int64).reshape(-1, 4), set(steps)
    for closure in closures:
        if closure.area:
            closed = closed_by([closure], segments, route.clearance)
            if closed[-1] or (closed[1:] & ~closed[:-1]).any():
                return True
        elif (closure.a, closure.b) in edges or (closure.b, closure.a) in edges:
            return True
    return False


class RouteDraft:
    """The next version of the table, while an operation is applied. Arrays are only replaced."""

    def __init__(self, view: RouteView) -> None:
        self._view, self.version = view, view.version + 1
        self.routes, self.closures = dict(view.routes), dict(view.closures)
        self.steps, self.order = view.arrays or NO_ARRAYS
        self.cleared, self.turn, self.turn_left = view.cleared, view.turn, view.turn_left
        self.manual = view.manual

    def finish(self, time_ms: int) -> RouteView:
        """Return the new version, or the old one if nothing has changed."""
        names = 'manual', 'turn', 'turn_left', 'closures', 'routes'
        if all(getattr(self, name) == getattr(self._view, name) for name in names):
            return self._view
        self._hold_ahead(time_ms)
        rest = (self.steps, self.order), self.cleared, self.turn, self.turn_left, self.manual
        return RouteView(self.version, time_ms, self.routes, self.closures, *rest)

    def insert(self, route: RobotRoute, proposal: ProposeRoute) -> RouteOutcome:
        """Replace a robot's route, unless that is unsafe or circular."""
        if enters(route, self.closures.values()):
            return RouteOutcome(RouteStatus.CLOSED)
        pairs = StepPairs(route, self.routes.values(), self.steps)
        encounters = pairs.encounters()
        ahead = spread(encounters, pairs.i_hold | pairs.they_stay)
        behind = spread(encounters, pairs.they_hold | pairs.i_stay)
        if (ahead & behind).any():
            return RouteOutcome(RouteStatus.BLOCKED, 0, self._names(pairs.slots[ahead & behind]))
        named = [(other * STRIDE + its) * STRIDE + step for step, other, its in proposal.after]
        cells = (pairs.ids * STRIDE + pairs.theirs % STRIDE) * STRIDE + pairs.mine % STRIDE
        known = np.sort(np.array((*named, 2**63 - 1), np.int64))
        planned = spread(encounters, known[np.searchsorted(known, cells)] == cells)
        newer = pairs.ids > proposal.base
        choices = [planned | (newer & spread(encounters, pairs.lateness)), planned | newer]
        if proposal.last:
            choices.append(np.ones_like(newer))
        steps, order = self._without(route.slot)
        steps = np.concatenate((steps, pairs.steps), 1)
        choices = [behind | (choice & ~ahead) for choice in choices]
        for choice in {choice.tobytes(): choice for choice in choices}.values():
            merged = np.concatenate((order, pairs.order(choice)), 1)
            if steps.shape[1] > STEPS_MAX or merged.shape[1] > ORDER_MAX:
                return RouteOutcome(RouteStatus.FULL)
            if not is_circular(steps, merged):
                self.routes[route.robot], self.steps, self.order = route, steps, merged
                return RouteOutcome(RouteStatus.DONE, route.id)
        return RouteOutcome(RouteStatus.CIRCULAR, 0, self._names(pairs.slots[newer]))

    def cut_back(self, robots: Iterable[str]) -> None:
        """Cut routes back to what they hold, and then all routes that would wait for ever."""
        pending = set(robots)
        while pending:
            name = min(pending)
            pending.remove(name)
            route = self.routes[name]
            end = route.held + 1
            if end < len(route.points):
                route = replace(route, points=route.points[:end], times=route.times[:end], cut=True)
            if end <= route.goal:
                route = replace(route, goal=0, work_ms=0, paused=False)
            pairs = StepPairs(route, self.routes.values(), self.steps)
            conflicts = self._names(pairs.slots[pairs.they_hold])
            pending.update(set(conflicts) - set(route.conflicts))
            self._set_conflicts(route, conflicts)
            endless = pairs.i_stay | route.lost | bool(conflicts)
            pending.update(self._names(pairs.slots[endless & ~pairs.they_hold], conflicts))
            steps, order = self._without(route.slot)
            self.steps = np.concatenate((steps, pairs.steps), 1)
            followers = pairs.order(np.zeros_like(endless), ~endless)
            self.order = np.concatenate((order, followers), 1)

    def remove(self, robot: str) -> None:
        """Free all floor of a robot."""
        self._set_conflicts(self.routes[robot], ())
        self.steps, self.order = self._without(self.routes.pop(robot).slot)

    def drop_finished(self) -> None:
        """Forget the steps that robots have finished."""
        done = np.zeros(ROBOTS_MAX, np.int64)
        for route in self.routes.values():
            done[route.slot] = route.slot * STRIDE + route.reached
        self.steps = self.steps.compress(self.steps[KEY] > done[self.steps[KEY] // STRIDE], 1)
        self.order = self.order.compress(self.order[1] > done[self.order[1] // STRIDE], 1)

    def _hold_ahead(self, time_ms: int) -> None:
        """Let each route hold further steps that wait for no other, up to its horizon."""
        first = np.full(ROBOTS_MAX, STRIDE)
        np.minimum.at(first, self.order[0] // STRIDE, self.order[0] % STRIDE)
        waiting = first.tolist()
        for name, route in self.routes.items():
            end = min(waiting[route.slot], route.goal + 1 if route.paused else len(route.points))
            if route.held + 1 >= end:
                continue
            held, length = route.reached, 0
            for (ax, ay), (bx, by) in pairwise(route.points[held:end]):
                held += 1
                length += isqrt((bx - ax) ** 2 + (by - ay) ** 2)
                if length >= route.horizon:
                    break
            if held > route.held:
                since = time_ms if route.held == route.reached else route.reported_ms
                self.routes[name] = replace(route, held=held, reported_ms=since)

    def _set_conflicts(self, route: RobotRoute, conflicts: tuple[str, ...]) -> None:
        for name in set(conflicts) ^ set(route.conflicts):
            others = sorted(set(self.routes[name].conflicts) ^ {route.robot})
            self.routes[name] = replace(self.routes[name], conflicts=tuple(others))
        self.routes[route.robot] = replace(route, conflicts=conflicts)

    def _without(self, slot: int) -> tuple[Ints, Ints]:
        others = self.order // STRIDE != slot
        return (
            self.steps.compress(self.steps[KEY] // STRIDE != slot, 1),
            self.order.compress(others[0] & others[1], 1),
        )

    def _names(self, slots: Ints, without: tuple[str, ...] = ()) -> tuple[str, ...]:
        chosen = set(slots.tolist())
        return tuple(sorted({n for n, r in self.routes.items() if r.slot in chosen} - {*without}))
