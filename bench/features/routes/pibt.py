"""
The peer: a central PIBT (Okumura et al. 2019) with full knowledge and no latency.

The paper has edges of one length and robots without size. On such a graph this is the paper's
algorithm. It is extended for the graph of a site:

- A step lasts as long as a short edge takes. A robot that takes a longer edge owes the difference,
  and pauses for a step once it owes half of one. So its mean speed is exact.
- Robots keep the graph's spacing throughout a step, and one move may push several robots. As in the
  paper, a robot may follow another bumper to bumper, also around a right angle.
- An edge that is shorter than the spacing may be taken in one step with the adjacent edge.
- A robot that is pushed into a dead end gets the higher priority. Without this, PIBT deadlocks.
- Turning and braking cost time, which a robot owes like that of a long edge. Of the moves that
  lead nearer, it prefers the fastest with that cost.
"""

from __future__ import annotations

from functools import cache
import math
from random import Random

import numpy as np
from scipy.sparse.csgraph import dijkstra
from scipy.spatial import KDTree

from bench.features.routes.workload import SPEED_M_S, WORK_S, Workload, lost_s

# Without coordination, a blocked robot tries a random direction after this many steps.
PATIENCE = 3


class SteppedFleet:
    """
    Robots that move in common steps. A subclass decides the moves.

    :ivar at: the waypoint of each robot.
    :ivar to: its waypoint after this step, or -1 while that is undecided.
    :ivar done: its number of finished tasks.
    """

    def __init__(self, load: Workload) -> None:
        self.load, self.random = load, Random(load.seed)
        graph, robots = load.roadmap.graph, range(load.robots)
        self._spacing = graph.spacing - 1e-5
        self.step_s = max(graph.spacing, float(np.percentile(graph.lengths, 10))) / SPEED_M_S
        self._moves: list[dict[int, float]] = [{} for _ in load.points]
        for (a, b), length in zip(graph.edges.tolist(), graph.lengths.tolist(), strict=True):
            self._moves[a][b] = length
        self._moves = [self._with_short_edges(a) for a in range(len(load.points))]
        self._reach = graph.spacing + 2 * max(max(x.values(), default=0) for x in self._moves)
        self.collide = cache(self._collide)
        self.at, self.to = list(load.starts), list(load.starts)
        # The direction of the last move of each robot, and whether it has stood since.
        self._headings, self._has_stood = [0j] * load.robots, [True] * load.robots
        self.near: list[list[int]] = []
        self.done, self.last_done_s = [0] * load.robots, [0.0] * load.robots
        self.priority = [self.random.random() for _ in robots]
        self._goals = [load.goals(each) for each in robots]
        self.remaining = [self._towards(next(each)) for each in self._goals]

    def run(self) -> SteppedFleet:
        """Run the whole workload."""
        load, half_s = self.load, self.step_s / 2
        ready_s = [0.0] * load.robots
        stalls = [list(load.stalls(each)) for each in range(load.robots)]
        for now_s in np.arange(0.0, load.seconds, self.step_s).tolist():
            free = []
            for robot, at in enumerate(self.at):
                if self.remaining[robot][at] == 0.0:
                    ready_s[robot] += WORK_S
                    self._has_stood[robot] = True
                    if ready_s[robot] <= load.seconds:
                        self.done[robot] += 1
                        self.last_done_s[robot] = ready_s[robot]
                    self.remaining[robot] = self._towards(next(self._goals[robot]))
                    self.priority[robot] = self.random.random()
                elif ready_s[robot] < now_s + half_s:
                    if stalls[robot] and stalls[robot][0][0] <= now_s:
                        ready_s[robot] = max(ready_s[robot], stalls[robot].pop(0)[1])
                        self._has_stood[robot] = True
                    if ready_s[robot] < now_s + half_s:
                        free.append(robot)
            before = self.at
            self.step(free)
            for robot in free:
                drive_s = self._moves[before[robot]].get(self.at[robot], 0.0) / SPEED_M_S
                drive_s += self._lost_s(robot, before[robot], self.at[robot])
                direction = self._direction(before[robot], self.at[robot])
                self._headings[robot] = direction or self._headings[robot]
                self._has_stood[robot] = not direction
                ready_s[robot] = max(ready_s[robot] + drive_s, now_s + half_s)
            self.priority = [each + 1 for each in self.priority]
        return self

    def step(self, free: list[int]) -> None:
        """Move the robots that are free by one step; the others stand still."""
        self.near, self.to = [[] for _ in self.at], list(self.at)
        for a, b in sorted(KDTree([self.load.points[x] for x in self.at]).query_pairs(self._reach)):
            self.near[a].append(b)
            self.near[b].append(a)
        self.decide(sorted(free, key=self.priority.__getitem__, reverse=True))
        self.at = self.to

    def decide(self, free: list[int]) -> None:
        """Set `to` for the robots, which are sorted by falling priority."""
        raise NotImplementedError

    def choices(self, robot: int) -> list[int]:
        """Return the waypoints that lead nearer, then the robot's own, then the others."""
        here, remaining = self.at[robot], self.remaining[robot]
        taken = {self.at[each] for each in self.near[robot]}
        ranked = sorted(
            (
                remaining[to] >= remaining[here],
                round(length + remaining[to] + SPEED_M_S * self._lost_s(robot, here, to), 4),
                to in taken,
                self.random.random(),
                to,
            )
            for to, length in (*self._moves[here].items(), (here, 0.0))
        )
        return [each[-1] for each in ranked]

    def _direction(self, a: int, b: int) -> complex:
        return complex(*self.load.points[b]) - complex(*self.load.points[a])

    def _lost_s(self, robot: int, a: int, b: int) -> float:
        if a == b:
            return 0.0
        return lost_s(
            self._headings[robot], self._direction(a, b), has_stood=self._has_stood[robot]
        )

    def _collide(self, a: int, b: int, c: int, d: int) -> bool:
        """Return whether the simultaneous moves from a to b and from c to d are too close."""
        start, end, other, other_end = (complex(*self.load.points[x]) for x in (a, b, c, d))
        if abs(end - other_end) < self._spacing:
            return True
        if (b == c or a == d) and ((end - start) * (other_end - other).conjugate()).real > -1e-6:
            return False
        gap, change = other - start, other_end - end - other + start
        share = min(1.0, max(0.0, -(gap / change).real)) if change else 0.0
        return abs(gap + share * change) < self._spacing

    def _with_short_edges(self, a: int) -> dict[int, float]:
        moves = dict(self._moves[a])
        for b, first in self._moves[a].items():
            for c, second in self._moves[b].items():
                if min(first, second) < self._spacing and c != a:
                    moves[c] = min(moves.get(c, math.inf), first + second)
        return moves

    def _towards(self, goal: int) -> list[float]:
        return dijkstra(self.load.edges.T, indices=goal).tolist()  # type: ignore[no-any-return]


class PibtFleet(SteppedFleet):
    """
    Priority inheritance with backtracking.

    :param aside: also push robots that stand beside the edge, not only those at its end.
    """

    # The robots of the current push: all of them, those that move, and those that cannot.
    _pushed: set[int]
    _moved: list[int]
    _failed: list[int]
    # Whether a robot outside of the current push was in its way.
    _crowded: bool

    def __init__(self, load: Workload, aside: bool = True) -> None:
        super().__init__(load)
        self._aside = aside

    def decide(self, free: list[int]) -> None:
        """Let each robot choose, and push undecided robots out of its way."""
        for robot in free:
            self.to[robot] = -1
        for robot in free:
            if self.to[robot] < 0:
                self._moved, self._pushed, self._failed, self._crowded = [], {robot}, [], False
                self._choose(robot)
                if self.to[robot] == self.at[robot] and not self._crowded:
                    # Only walls stopped the push. The innermost robot failed first.
                    for rank, each in enumerate(reversed(self._failed), 1):
                        self.priority[each] = self.priority[robot] + rank / 1000

    def _choose(self, robot: int) -> bool:
        at, to, here = self.at, self.to, self.at[robot]
        for target in self.choices(robot):
            in_way = [
                each
                for each in self.near[robot]
                if self.collide(here, target, at[each], at[each] if to[each] < 0 else to[each])
            ]
            if decided := [each for each in in_way if to[each] >= 0]:
                self._crowded |= self._pushed.isdisjoint(decided)
                continue
            if not (self._aside or all(self.collide(target, target, at[x], at[x]) for x in in_way)):
                continue
            to[robot], kept = target, len(self._moved)
            self._pushed.update(in_way)
            if all(self._choose(x) if to[x] < 0 else to[x] != at[x] for x in in_way):
                self._moved.append(robot)
                return True
            # The moves of robots that did make way may depend on the abandoned move.
            while len(self._moved) > kept:
                to[self._moved.pop()] = -1
        to[robot] = here
        self._failed.append(robot)
        return False


class UncoordinatedFleet(SteppedFleet):
    """Each robot takes the best free waypoint, and a random one when it has been blocked."""

    def __init__(self, load: Workload) -> None:
        super().__init__(load)
        self._blocked = [0] * load.robots

    def decide(self, free: list[int]) -> None:
        """Let the robots choose in a random order; a robot enters only empty floor."""
        at, to = self.at, self.to
        for robot in self.random.sample(free, len(free)):
            here, choices = at[robot], self.choices(robot)
            if self._blocked[robot] >= PATIENCE:
                self.random.shuffle(choices)
            for target in choices:
                if not any(
                    self.collide(here, target, at[each], end)
                    for each in self.near[robot]
                    for end in {at[each], to[each]}
                ):
                    to[robot] = target
                    break
            self._blocked[robot] = self._blocked[robot] + 1 if to[robot] == here else 0


class GhostFleet(SteppedFleet):
    """Robots that pass through each other: the limit of any coordination."""

    def decide(self, free: list[int]) -> None:
        """Let each robot take its shortest path."""
        for robot in free:
            self.to[robot] = self.choices(robot)[0]


def pibt_tasks(load: Workload) -> int:
    """Return the tasks done by the better variant of PIBT; which one that is depends on the map."""
    return max(sum(PibtFleet(load, aside).run().done) for aside in (True, False))
