"""Safe-interval path planning (Phillips and Likhachev 2011), with a cost for turns."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Mapping, Sequence
import heapq
import math
from typing import NamedTuple

from swarm_consensus.features.routes.protocol.planner_graph import Link, Part
from swarm_consensus.features.routes.protocol.planner_times import (
    FOREVER,
    Interval,
    Timetable,
    duration,
)

# The cost in ms of a right angle, and the further cost of turning back.
_TURN, _REVERSAL = 500, 1500
# Driving costs more than waiting, since it takes floor from later routes.
_DRIVING = 0.1
# The search gets greedier after each round of states, and all searches of a plan share the limit.
_ROUND, _STATES_MAX = 120, 30_000


class Visit(NamedTuple):
    """An arrival at a node, in a safe interval that lasts `until`."""

    node: int
    time: int
    until: int
    cost: float = 0.0
    link: Link | None = None
    parent: Visit | None = None

    def trail(self) -> list[Visit]:
        """Return the visits of a search after its first, up to this one."""
        trail, visit = [], self
        while visit.parent:
            trail.append(visit)
            visit = visit.parent
        return trail[::-1]


class IntervalSearch:
    """The searches of one plan. `part` returns the floor of a node."""

    def __init__(
        self,
        timetable: Timetable,
        links: Sequence[Sequence[Link]],
        part: Callable[[int], Part],
        closed: Mapping[Part, bool],
        speed: int,
        pause: Callable[[], None],
    ) -> None:
        self._gaps, self._links, self._part = timetable.gaps, links, part
        self._closed, self._speed, self._pause = closed, speed, pause
        self.states_left = _STATES_MAX

    def reach(
        self,
        start: Visit,
        goal: int,
        remaining: Sequence[float],
        work: int,
        after: int,
        latest: int,
    ) -> Visit | None:
        """Return an arrival at the goal with time for the work, in a gap beyond `after`."""
        gaps = self._gaps(self._part(goal))
        windows = [(a, min(b - work, latest)) for a, b in gaps if b > after]
        windows = [(a, b) for a, b in windows if a <= b]
        return self._run(
            start,
            remaining,
            windows,
            lambda at: at.node == goal and at.until > after and at.time + work <= at.until,
        )

    def park(self, start: Visit, ends: Sequence[int], remaining: Sequence[float]) -> Visit | None:
        """Return an arrival at an end that no other route passes afterwards."""
        nodes = set(ends)
        return self._run(
            start, remaining, [(0, FOREVER)], lambda at: at.until == FOREVER and at.node in nodes
        )

    def _run(
        self,
        start: Visit,
        remaining: Sequence[float],
        windows: Sequence[Interval],
        done: Callable[[Visit], bool],
    ) -> Visit | None:
        """Return a visit that is `done` within a window; `remaining` is the distance to one."""
        pace, greed, count = 1000 / self._speed, 2 * _DRIVING, 0
        ends = [end for _, end in windows]
        queue: list[tuple[float, int, float, Visit]] = [(0.0, 0, 0.0, start)]
        postponed: list[Visit] = []
        expanded: dict[tuple[int, int], int] = {}
        exact, rounds, closed = False, self.states_left, self._closed

        def push(visit: Visit) -> None:
            nonlocal count
            rest = remaining[visit.node] * pace
            if (window := bisect_left(ends, visit.time + rest)) < len(ends):
                count -= 1
                arrival = max(visit.time + rest, windows[window][0])
                rank = visit.time if exact else arrival + visit.cost + greed * rest
                heapq.heappush(queue, (rank, count, rest, visit))

        while self.states_left > 0:
            if not queue:
                # An earlier but costlier arrival can be the only one that fits into a gap.
                exact = True
                while postponed:
                    push(postponed.pop())
                if not queue:
                    break
            visit = heapq.heappop(queue)[3]
            node, time, until, cost, last, _ = visit
            if (before := expanded.get((node, until))) is not None and not (
                exact and time < before
            ):
                if time < before:
                    postponed.append(visit)
                continue
            # Most edges are never used, so their gaps are only checked here.
            if visit is not start and (arrival := self._arrival(visit)) != time:
                if arrival is not None:
                    push(visit._replace(time=arrival))
                continue
            if done(visit):
                return visit
            expanded[node, until] = time
            self.states_left -= 1
            if self.states_left % 4 == 0:
                self._pause()
            if (rounds - self.states_left) % _ROUND == 0 and greed < 10 and not exact:
                queue = sorted((f + greed * rest, n, rest, each) for f, n, rest, each in queue)
                greed *= 2
            # A robot that is on closed floor may leave it.
            inside = closed and (last[1] if last else self._part(node)) in closed
            for link in self._links[node]:
                after, part, length, dx, dy = link
                if remaining[after] == math.inf or (
                    part in closed and not (inside and closed[part])
                ):
                    continue
                needs = duration(length, self._speed)
                cosine = dx * last[3] + dy * last[4] if last else 1.0
                total = cost + _DRIVING * needs + _TURN * (1 - cosine) + _REVERSAL * (cosine < -0.5)
                for opens, closes in self._gaps(self._part(after)):
                    arrival = max(time, opens) + needs
                    if arrival > until:
                        break
                    if arrival <= closes and arrival < expanded.get((after, closes), math.inf):
                        push(Visit(after, arrival, closes, total, link, visit))
        return None

    def _arrival(self, visit: Visit) -> int | None:
        """Return the first time from that of a visit at which its edge allows it."""
        assert visit.link and visit.parent
        needs = duration(visit.link[2], self._speed)
        for opens, closes in self._gaps(visit.link[1]):
            arrival = max(visit.time, opens + needs)
            if arrival <= closes:
                return arrival if arrival <= min(visit.until, visit.parent.until) else None
        return None
