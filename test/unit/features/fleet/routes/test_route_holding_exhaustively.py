"""
All interleavings of three robots on tiny graphs.

Each robot proposes its route at any moment, in any order relative to the others. Bodies run ahead
of the committed progress. One fault comes at any moment: a robot is lost and later returns or is
cleared, gives up its route, replaces it by one to any waypoint, or is carried to any waypoint.
The judge samples distances in floating point, and remembers what each robot was allowed to drive.
"""

from dataclasses import replace
from functools import cache
from itertools import combinations, pairwise, product
import math

import pytest
from swarm_testing.route_world import all_waits

from swarm_consensus.features.fleet.routes.protocol import holding
from swarm_consensus.features.fleet.routes.protocol import operations as ops
from swarm_consensus.features.fleet.routes.protocol.ordering import propose_route
from swarm_consensus.features.fleet.routes.protocol.rules import execute
from swarm_consensus.features.fleet.routes.protocol.view import RouteView

CLEARANCE = 800
# Waypoints in m (those of the bend in 0.45 m), chains of edges, and the three routes.
GRAPHS = {
    'tee': ('a00 b10 c20 d11 e30', 'abce bd', ('abd', 'cba', 'ec')),
    'bay': ('a00 b10 c20 d30 e11 f40', 'abcdf be', ('abe', 'dcba', 'fdc')),
    'cross': ('a00 b20 c02 d22 e40', 'adcbe', ('ad', 'bc', 'eb')),
    'loop': ('a02 b22 c42 d72 e92 f50 g54 h24', 'abcde fdgcf bh', ('abcde', 'fdgcf', 'h')),
    # A corner that is cut, with steps that are shorter than the clearance.
    'bend': ('a00 b10 c20 d31 e32 f33 g50 h05', 'abcdef cg fh', ('abcde', 'fh', 'gcb')),
    'ring': ('a00 b10 c20 d21 e22 f12 g02 h01', 'abcdefgha', ('abcd', 'cdef', 'gha')),
}


@cache
def touch(first, second):
    def samples(path):
        return [
            (a[0] + (b[0] - a[0]) * n / 10, a[1] + (b[1] - a[1]) * n / 10)
            for a, b in pairwise((*path, path[-1]))
            for n in range(10)
        ]

    return any(math.dist(a, b) < CLEARANCE for a, b in product(samples(first), samples(second)))


class Search:
    """A state is a table, the floor that each body may drive on, and what has yet to happen."""

    def __init__(self, graph, faults, horizon):
        spots, chains, routes = GRAPHS[graph]
        unit = 450 if graph == 'bend' else 1000
        at = {s[0]: (unit * int(s[1]), unit * int(s[2])) for s in spots.split()}
        self.edges = {(at[a], at[b]) for c in chains.split() for a, b in pairwise(c + c[::-1])}
        self.routes = {n: tuple(at[s] for s in r) for n, r in zip('xyz', routes, strict=True)}
        self.faults, self.horizon, self.views, self.statuses = faults, horizon, {}, set()
        self.apply, self.proposals = cache(self.apply), cache(self.proposals)

    def apply(self, view, operation):
        view, outcome = execute(view, operation, 0)
        self.statuses.add(outcome.status)
        rows = [(r.points, r.reached, r.held, r.lost, r.conflicts) for r in view.routes.values()]
        key = *view.routes, *rows, frozenset(all_waits(view))
        return self.views.setdefault(key, view), outcome.status == ops.RouteStatus.DONE

    def proposals(self, view, name, path, start, keep):
        """Return a proposal for each choice of who goes first in each encounter."""
        late = range(10**6, 10**6 + len(path))
        last = propose_route(view, name, path, late, start=start, keep=keep)
        sizes = range(len(last.after) + 1)
        return [replace(last, after=each) for n in sizes for each in combinations(last.after, n)]

    def paths_from(self, start):
        paths = {start: (start,)}
        for _, (a, b) in product(range(8), sorted(self.edges)):
            if a in paths:
                paths.setdefault(b, (*paths[a], b))
        return paths

    def successors(self, view, floors, unsent, fault):
        """Yield (operation, robot, the floor that it keeps, routes not yet sent, fault left)."""
        for name, floor in floors.items():
            row = view.routes[name]
            at = row.held + 1 - len(floor)
            if len(floor) > 1 and not row.conflicts:
                yield None, name, floor[1:], unsent, fault
            for reached in range(row.reached + (not row.lost), at + 1):
                report = ops.ReportProgress((ops.RouteProgress(name, row.id, reached),))
                yield report, name, floor, unsent, fault
            if row.lost:
                yield ops.ClearRobot(name), name, None, unsent, fault
            elif row.conflicts:
                yield ops.LoseRobot(name), name, floor, unsent, fault
            if name in unsent and floor == self.routes[name][:1]:
                for each in self.proposals(view, name, self.routes[name], at, 0):
                    yield each, name, floor, unsent - {name}, fault
            if not fault:
                continue
            if 'lose' in self.faults:
                yield ops.LoseRobot(name), name, floor, unsent, False
            for spot in self.paths_from(floor[0]) if 'carry' in self.faults else ():
                claim = ops.ClaimFloor(name, view.version, 0, spot, CLEARANCE, self.horizon)
                yield claim, name, (spot,), unsent, False
            for keep in {0, len(floor) - 1}:
                kept = floor[: keep + 1]
                if 'yield' in self.faults:
                    yield ops.YieldFloor(name, view.version, 0, at, keep), name, kept, unsent, False
                for path in self.paths_from(kept[-1]).values() if 'replace' in self.faults else ():
                    for each in self.proposals(view, name, kept + path[1:], at, keep):
                        yield each, name, kept, unsent, False

    def judge(self, before, view, kept, claimed):
        """Return the floor that each body may drive on now."""
        floors = {}
        for name, (floor, at) in kept.items():
            row = view.routes[name]
            floors[name] = row.points[at : row.held + 1]
            assert row.reached <= at and floors[name][: len(floor)] == floor, 'floor was taken'
        held = {n: r.points[r.reached : r.held + 1] for n, r in view.routes.items()}
        for a, b in combinations(held, 2):
            marked = b in view.routes[a].conflicts, a in view.routes[b].conflicts
            assert marked == (touch(held[a], held[b]),) * 2, 'shared floor'
            assert not marked[0] or claimed in (a, b) or b in before.routes[a].conflicts
        working = [r for r in view.routes.values() if not (r.lost or r.conflicts)]
        if any(r.reached < len(r.points) - 1 for r in working):
            assert any(r.reached < r.held for r in working), 'deadlock'
        return floors

    def run(self):
        view = RouteView()
        for name, route in self.routes.items():
            view, _ = self.apply(
                view, ops.ClaimFloor(name, 0, 0, route[0], CLEARANCE, self.horizon)
            )
        first = view, tuple((n, r[:1]) for n, r in self.routes.items()), frozenset('xyz'), True
        seen, pending, self.completed = {first}, [first], False
        while pending:
            before, floors, unsent, fault = pending.pop()
            floors = dict(floors)
            self.completed |= floors == {n: r[-1:] for n, r in self.routes.items()}
            for operation, name, floor, *rest in self.successors(before, floors, unsent, fault):
                view, done = self.apply(before, operation) if operation else (before, True)
                if not done:
                    continue
                kept = {
                    n: (f, before.routes[n].held + 1 - len(f))
                    for n, f in {**floors, name: floor}.items()
                    if f
                }
                if isinstance(operation, ops.RobotOperation):
                    kept[name] = floor, 0
                claimed = name if isinstance(operation, ops.ClaimFloor) else None
                state = view, tuple(self.judge(before, view, kept, claimed).items()), *rest
                if state not in seen:
                    seen.add(state)
                    pending.append(state)
        print(f'{len(seen)} states, {len(self.views)} tables', *(s.name for s in self.statuses))
        return self


@pytest.mark.slow
def test_holding_is_safe_and_live_at_a_junction():
    assert Search('tee', ('lose', 'yield'), 2000).run().completed


@pytest.mark.parametrize(
    'graph',
    [pytest.param(x, marks=pytest.mark.slow if x == 'cross' else pytest.mark.soak) for x in GRAPHS],
)
def test_holding_is_safe_and_live_with_any_fault(graph):
    # These two have too many states for the faults that lead to any waypoint.
    faults = (
        ('lose', 'yield') if graph in ('loop', 'bend') else ('lose', 'yield', 'replace', 'carry')
    )
    search = Search(graph, faults, 2000).run()
    assert search.completed
    assert graph != 'loop' or ops.RouteStatus.CIRCULAR in search.statuses
    assert ops.RouteStatus.INVALID not in search.statuses


def test_the_search_finds_a_missing_cut_back(monkeypatch):
    monkeypatch.setattr(holding.RouteDraft, '_waiting_for_ever', lambda *_: set())
    with pytest.raises(AssertionError, match='shared floor'):
        Search('tee', ('lose',), 2000).run()


@pytest.mark.slow
def test_the_search_finds_a_missing_check_for_circles(monkeypatch):
    assert ops.RouteStatus.CIRCULAR in Search('loop', (), 2000).run().statuses
    monkeypatch.setattr(holding, 'is_circular', lambda *_: False)
    with pytest.raises(AssertionError, match='deadlock'):
        Search('loop', (), 2000).run()
