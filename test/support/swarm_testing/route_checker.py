"""
Checks the promise of right of way from outside.

It imports nothing of the protocol: it has its own geometry and its own wait graph.
"""

from __future__ import annotations

from functools import lru_cache
from itertools import combinations, pairwise, product
import math

# The table rounds its coordinates.
ROUNDING_M = 0.005
# Each of two bodies may be 0.05 m from its claim, and a robot may drive along another.
ESCAPE_SLACK_M = 0.135


def _segments(path):
    return list(pairwise(path)) or [(path[0], path[0])]


def _to_segment(point, a, b):
    p, a, b = complex(*point), complex(*a), complex(*b)
    share = 0.0 if a == b else min(1.0, max(0.0, ((p - a) / (b - a)).real))
    return abs(p - a - share * (b - a))


def _separates(a, b, c, d):
    sides = [(b[0] - a[0]) * (y - a[1]) - (b[1] - a[1]) * (x - a[0]) for x, y in (c, d)]
    return min(sides) < -1e-9 and max(sides) > 1e-9


@lru_cache(100_000)
def _between(a, b, c, d):
    if _separates(a, b, c, d) and _separates(c, d, a, b):
        return 0.0
    ends = (a, c, d), (b, c, d), (c, a, b), (d, a, b)
    return min(_to_segment(*each) for each in ends)


def _is_near(a, b, c, d, limit):
    reach = math.dist(a, b) + math.dist(c, d) + limit
    return math.dist(a, c) < reach and _between(a, b, c, d) < limit


@lru_cache(10_000)
def gap(first, second):
    """Return the distance between two polylines, which are tuples of points."""
    return min(_between(*a, *b) for a in _segments(first) for b in _segments(second))


def circle_in(waits):
    """Return a circle in a mapping of each node to those that it waits for, or None."""
    done = set()

    def visit(trail):
        for each in waits.get(trail[-1], ()):
            if each in trail:
                return trail[trail.index(each) :]
            if each not in done and (found := visit([*trail, each])):
                return found
        done.add(trail[-1])
        return None

    return next(filter(None, (visit([each]) for each in waits)), None)


def reachable(points, edges, obstacle, distance, start, goal):
    """Return whether a graph joins two points while it keeps a distance to a polyline."""
    free = [(a, b) for a, b in edges if gap((points[a], points[b]), obstacle) >= distance]
    first, last = (
        min(range(len(points)), key=lambda n: math.dist(points[n], at)) for at in (start, goal)
    )
    seen = front = {first} & {a for a, _ in free}
    while front := {b for a, b in free if a in front} - seen:
        seen = seen | front
    return last in seen


class RouteChecker:
    """
    Raises AssertionError when a promise is broken.

    :ivar carried: robots that have not claimed floor since they were put down or cleared. Others
        may hold the floor under them, so nothing is promised about their bodies.
    :ivar clearances: the clearance of each robot in the table, if it is not the spacing.
    """

    def __init__(self, radius, spacing):
        self.radius, self.spacing = radius, spacing
        self.carried = set()
        self.clearances = {}
        # For each robot on too narrow floor: the other bodies, and the least gap to each.
        self._escapes = {}

    def apart(self, a, b, clearances=None):
        """Return the distance that the floor of two robots must keep."""
        clearances = self.clearances if clearances is None else clearances
        return max(clearances.get(a, self.spacing), clearances.get(b, self.spacing)) - ROUNDING_M

    def check_narrow(self, bodies, narrow):
        """
        Check that a robot on too narrow floor only drives away from the robots that stand near it.

        :param narrow: for each robot that has such a path, the clearance that it needs, or None if
            that has changed since its claim; and whether its route has a goal.
        """
        self._escapes = {name: each for name, each in self._escapes.items() if name in narrow}
        for name, (needed, has_goal) in narrow.items():
            assert not has_goal, f'{name} drives to its goal on too narrow floor'
            if needed is None or name in self.carried:
                self._escapes.pop(name, None)
                continue
            here = bodies[name]
            first = {x: (at, min(needed, math.dist(at, here))) for x, at in bodies.items()}
            for other, (at, least) in self._escapes.setdefault(name, first).items():
                if other != name and other not in self.carried and bodies[other] == at:
                    assert math.dist(here, at) >= least - ESCAPE_SLACK_M, (
                        f'{name} approaches {other} on too narrow floor'
                    )

    def check_told(self, bodies, told, clearances):
        """Check the bodies against the path and clearance that each robot believes it holds."""
        for name, path in told.items():
            if path and name not in self.carried:
                off = gap((bodies[name],), path)
                assert off <= self.spacing / 2 - self.radius + ROUNDING_M, (
                    f'{name} at {bodies[name]} is outside what it holds: {path}'
                )
        paths = [(name, path) for name, path in told.items() if path]
        for (a, first), (b, second) in combinations(paths, 2):
            assert gap(first, second) >= self.apart(a, b, clearances), (
                f'{a} and {b} hold floor that overlaps: {first} and {second}'
            )
        for name, at in bodies.items():
            if name in self.carried:
                continue
            for other, path in paths:
                assert other == name or gap((at,), path) >= 2 * self.radius, (
                    f'{other} holds the floor under {name} at {at}: {path}'
                )
        for (a, first), (b, second) in combinations(bodies.items(), 2):
            assert math.dist(first, second) >= 2 * self.radius or {a, b} & self.carried, (
                f'{a} and {b} touch at {first}'
            )

    def check_table(self, bodies, held, conflicts):
        """Check the bodies against the newest table. Only a reported conflict may overlap."""
        for name in bodies.keys() - self.carried:
            assert name in held, f'{name} holds no floor'
            off = gap((bodies[name],), held[name])
            assert off <= self.spacing / 2 - self.radius + ROUNDING_M, (
                f'{name} at {bodies[name]} is outside what it holds in the table: {held[name]}'
            )
        for (a, first), (b, second) in combinations(held.items(), 2):
            assert b in conflicts[a] or gap(first, second) >= self.apart(a, b), (
                f'{a} and {b} hold floor that overlaps in the table: {first} and {second}'
            )

    def check_order(self, routes, waits):
        """
        Check that all steps which exclude each other have an order, and that it has no circle.

        :param routes: each robot's (points, index of the point that it has reached, robots with
            which it has a reported conflict). Step n leads to point n; one more is the last stay.
        :param waits: (robot, step, other robot, the step that it must finish first).
        """
        steps, graph = {}, {}
        for name, (points, reached, _) in routes.items():
            ends = pairwise((*points[reached:], points[-1]))
            steps[name] = list(enumerate(ends, reached + 1))
            graph.update({(name, n): [(name, n - 1)] for n, _ in steps[name]})
        for name, step, other, first in waits:
            assert first < len(routes[other][0]), f'{name} waits forever for {other} to leave'
            graph[name, step].append((other, first))
        circle = circle_in(graph)
        assert circle is None, f'robots wait in a circle: {circle}'

        def behind(a, n, b, m):
            return any(w[0] == a and w[2] == b and w[1] <= n and w[3] >= m for w in waits)

        for a, b in combinations(routes, 2):
            if b in routes[a][2]:
                continue
            for (n, first), (m, second) in product(steps[a], steps[b]):
                if _is_near(*first, *second, self.apart(a, b)):
                    assert behind(a, n, b, m) or behind(b, m, a, n), (
                        f'step {n} of {a} and step {m} of {b} overlap and have no order'
                    )
