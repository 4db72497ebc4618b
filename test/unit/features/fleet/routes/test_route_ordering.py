"""`ordering.py` against a plain, slow twin that follows the rules in its docstring."""

from fractions import Fraction
from graphlib import CycleError, TopologicalSorter
from itertools import pairwise, product
import random
from typing import NamedTuple

import numpy as np
import pytest

from swarm_consensus.features.fleet.routes.protocol import ordering
from swarm_consensus.features.fleet.routes.protocol.view import STRIDE, RobotRoute, RouteView


class Step(NamedTuple):
    slot: int
    number: int


class Pair(NamedTuple):
    mine: Step
    theirs: Step


class Wait(NamedTuple):
    waiting: Step
    awaited: Step


def is_near(point, line, clearance):
    """Return whether a point is within the clearance of a line, in exact arithmetic."""
    (x, y), ((ax, ay), (bx, by)) = point, line
    square = (bx - ax) ** 2 + (by - ay) ** 2
    along = Fraction((x - ax) * (bx - ax) + (y - ay) * (by - ay), square or 1)
    along = min(max(along, 0), 1)
    return (ax + along * (bx - ax) - x) ** 2 + (ay + along * (by - ay) - y) ** 2 < clearance**2


def separates(line, points):
    """Return whether two points are on opposite sides of a line."""
    (ax, ay), (bx, by) = line
    first, second = ((bx - ax) * (y - ay) - (by - ay) * (x - ax) for x, y in points)
    return first * second < 0


class Twin:
    """The rules of the order, pair by pair."""

    def __init__(self, route, others):
        self.routes = {each.slot: each for each in (route, *others)}
        self.lines = {}
        for each in self.routes.values():
            for number, line in enumerate(pairwise((*each.points, each.points[-1])), 1):
                if number > each.reached:
                    self.lines[Step(each.slot, number)] = line
        mine = [step for step in self.lines if step.slot == route.slot]
        theirs = [step for step in self.lines if step.slot != route.slot]
        self.pairs = {Pair(a, b) for a, b in product(mine, theirs) if self.exclude(a, b)}

    def in_the_way(self, point, step, other):
        clearance = max(self.routes[step.slot].clearance, self.routes[other.slot].clearance)
        return is_near(point, self.lines[other], clearance)

    def exclude(self, a, b):
        return (
            any(self.in_the_way(point, a, b) for point in self.lines[a])
            or any(self.in_the_way(point, b, a) for point in self.lines[b])
            or (separates(self.lines[a], self.lines[b]) and separates(self.lines[b], self.lines[a]))
        )

    def holds(self, step, other):
        route = self.routes[step.slot]
        stands_there = self.in_the_way(route.points[route.reached], step, other)
        return step.number <= route.held or (step.number == route.reached + 1 and stands_there)

    def is_stay(self, step):
        return step.number == len(self.routes[step.slot].points)

    def cannot_wait_between(self, step, following, other):
        start, _ = self.lines[following]
        return following == (step.slot, step.number + 1) and self.in_the_way(start, step, other)

    def encounters(self):
        groups = {pair: frozenset([pair]) for pair in self.pairs}
        for a, b in product(self.pairs, repeat=2):
            if (a.theirs == b.theirs and self.cannot_wait_between(a.mine, b.mine, a.theirs)) or (
                a.mine == b.mine and self.cannot_wait_between(a.theirs, b.theirs, a.mine)
            ):
                merged = groups[a] | groups[b]
                groups.update(dict.fromkeys(merged, merged))
        return set(groups.values())

    def is_circular(self, waits):
        before = {step: {Step(step.slot, step.number - 1)} for step in self.lines}
        for waiting, awaited in waits:
            before[waiting].add(awaited)
        try:
            TopologicalSorter(before).prepare()
        except CycleError:
            return True
        return False


def implies(a, b):
    """Return whether a robot that obeys the wait `a` also obeys `b`."""
    return (
        (a.waiting.slot, a.awaited.slot) == (b.waiting.slot, b.awaited.slot)
        and a.waiting.number <= b.waiting.number
        and a.awaited.number >= b.awaited.number
    )


def route_of(slot, points, **fields):
    defaults = {'times': tuple(range(len(points))), 'clearance': 800}
    return RobotRoute(
        robot=f'r{slot}',
        slot=slot,
        id=1000 + slot,
        tag=0,
        points=tuple(points),
        horizon=3000,
        graph='',
        reported_ms=0,
        **(defaults | fields),
    )


def random_route(rng, slot):
    """Return a walk on a coarse lattice, where distances often equal the clearance exactly."""
    points = [(500 * rng.randint(-3, 3), 500 * rng.randint(-3, 3))]
    for _ in range(rng.randint(0, 6)):
        x, y = points[-1]
        points.append((x + 500 * rng.randint(-3, 3), y + 500 * rng.randint(-3, 3)))
    reached = rng.randrange(len(points)) // 2
    return route_of(
        slot,
        points,
        times=tuple(sorted(rng.randrange(20_000) for _ in points)),
        clearance=rng.choice((300, 500, 1000)),
        reached=reached,
        held=rng.randrange(reached, len(points)),
        lost=rng.random() < 0.15,
        conflicts=('another',) if rng.random() < 0.15 else (),
    )


def steps_in(keys):
    return [Step(*divmod(key, STRIDE)) for key in keys.tolist()]


def waits_in(order):
    return [Wait(*steps) for steps in zip(*map(steps_in, order), strict=True)]


def all_steps(routes):
    return np.concatenate([ordering.steps_of(route) for route in routes], axis=1)


def compare_with_twin(seed):
    """Compare pairs, encounters, waits and circles; return whether the order was circular."""
    rng = random.Random(seed)
    route, *others = (random_route(rng, slot) for slot in rng.sample((0, 1, 2, 77, 255), 4))
    # The table still has the robot's previous route, which must not count.
    table = rng.sample([random_route(rng, route.slot), *others], 4)
    twin = Twin(route, others)
    found = ordering.StepPairs(route, table, all_steps(table))

    pairs = list(map(Pair, steps_in(found.mine), steps_in(found.theirs)))
    assert sorted(pairs) == sorted(twin.pairs), 'pairs'
    for index, (mine, theirs) in enumerate(pairs):
        other = twin.routes[theirs.slot]
        may_never_leave = twin.is_stay(theirs) or other.lost or bool(other.conflicts)
        assert found.ids[index] == other.id, 'ids'
        assert found.i_hold[index] == twin.holds(mine, theirs), 'holding'
        assert found.they_hold[index] == twin.holds(theirs, mine), 'holding'
        assert found.i_stay[index] == twin.is_stay(mine), 'staying'
        assert found.they_stay[index] == may_never_leave, 'staying'

    groups = {}
    for pair, encounter in zip(pairs, found.encounters().tolist(), strict=True):
        groups.setdefault(encounter, set()).add(pair)
    assert set(map(frozenset, groups.values())) == twin.encounters(), 'encounters'

    behind = {pair for group in groups.values() if rng.random() < 0.5 for pair in group}
    waits = {Wait(*pair) if pair in behind else Wait(pair.theirs, pair.mine) for pair in pairs}
    needed = [b for b in waits if not any(implies(a, b) for a in waits - {b})]
    order = found.order(np.array([pair in behind for pair in pairs], bool))
    assert sorted(waits_in(order)) == sorted(needed), 'waits'

    is_circular = ordering.is_circular(all_steps([*others, route]), order)
    assert is_circular == twin.is_circular(waits), 'circles'
    return is_circular


@pytest.mark.parametrize('first_seed', range(0, 60, 10))
def test_ordering_agrees_with_its_twin_on_random_routes(first_seed):
    for seed in range(first_seed, first_seed + 10):
        print(f'seed {seed}')
        compare_with_twin(seed)


@pytest.mark.slow
def test_ordering_agrees_with_its_twin_on_many_routes_with_and_without_circles():
    assert {compare_with_twin(seed) for seed in range(60, 300)} == {False, True}


@pytest.mark.parametrize('seed', range(10))
def test_proposal_names_the_last_pair_of_each_encounter_in_which_it_is_later(seed):
    rng = random.Random(seed)
    old, *others = (random_route(rng, slot) for slot in range(4))
    route = route_of(old.slot, old.points, times=old.times, clearance=old.clearance)
    table = [old, *others]
    _, no_order = ordering.NO_ARRAYS
    view = RouteView(
        routes={each.robot: each for each in table}, arrays=(all_steps(table), no_order)
    )
    twin = Twin(route, others)

    def time_ms(step):
        times = twin.routes[step.slot].times
        return times[-1] if twin.is_stay(step) else times[step.number]

    expected = []
    for encounter in twin.encounters():
        if sum(time_ms(mine) - time_ms(theirs) for mine, theirs in encounter) > 0:
            mine, theirs = max(encounter)
            expected.append((mine.number, twin.routes[theirs.slot].id, theirs.number))
    proposal = ordering.propose_route(view, route.robot, route.points, route.times)
    assert sorted(proposal.after) == sorted(expected)


def test_the_drawn_encounter_has_four_pairs_and_one_wait():
    a = route_of(0, [(x, 0) for x in range(-2000, 2001, 1000)])
    b = route_of(1, [(0, y) for y in range(2000, -2001, -1000)])
    pairs = ordering.StepPairs(b, [a], ordering.steps_of(a))
    assert pairs.encounters().tolist() == [0, 0, 0, 0]
    order = pairs.order(behind=np.ones(4, bool))
    assert waits_in(order) == [Wait(waiting=Step(b.slot, 2), awaited=Step(a.slot, 3))]


def ignore_crossings(a, b, clearance, original=ordering.contacts):
    _, near_ends = original(a, b, clearance)
    return near_ends.any(axis=0), near_ends


def allow_waiting_anywhere(pairs):
    return np.arange(len(pairs.mine))


def keep_only_the_first_wait(step_numbers, groups):
    return np.diff(groups, prepend=-1) > 0


@pytest.mark.parametrize(
    ('owner', 'name', 'mistake', 'failure'),
    [
        (ordering, 'contacts', ignore_crossings, 'pairs'),
        (ordering.StepPairs, 'encounters', allow_waiting_anywhere, 'encounters'),
        (ordering, '_is_new_maximum', keep_only_the_first_wait, 'waits'),
        (ordering, 'is_circular', lambda steps, order: False, 'circles'),
    ],
)
def test_twin_finds_a_planted_mistake(monkeypatch, owner, name, mistake, failure):
    monkeypatch.setattr(owner, name, mistake)
    with pytest.raises(AssertionError, match=f'^{failure}'):
        for seed in range(60):
            compare_with_twin(seed)
