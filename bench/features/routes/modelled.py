"""Runs a workload on the real agents, planner and route table, with a modelled log."""

from __future__ import annotations

import math
import time
from typing import Any

import numpy as np
from scipy.sparse import csr_matrix
from scipy.sparse.csgraph import connected_components
from swarm_testing.route_world import LogModel, RouteWorld

from bench.features.routes.workload import SPEED_M_S, WORK_S, Workload, lost_s
from swarm_consensus.core.base.geometry.segments import close_pairs
from swarm_consensus.features.fleet.routes.protocol.planner import RoutePlanner
from swarm_consensus.features.fleet.routes.protocol.table import RouteTable
from swarm_consensus.features.fleet.site.graph.parking import plan_parking

# Commits take 0.1 to 0.15 s, and one message in 200 is lost although the log retries.
LOG = LogModel(latency=0.1, jitter=0.05, loss=0.005)
# The leader fails at this interval, and the log is then down for FAILOVER_S.
FAILOVER_GAP_S, FAILOVER_S = 300.0, 2.0
# A robot is stuck if its last task takes this much longer than the run.
STUCK_S = 300.0


class ModelledFleet:
    """
    The fleet of a workload.

    :param faults: whether robots stall, messages are lost and leaders fail.
    :ivar plan_s: the CPU time of each search.
    :ivar apply_s: the CPU time of applying each entry.
    """

    def __init__(self, load: Workload, *, faults: bool = True) -> None:
        self.load = load
        self.plan_s: list[float] = []
        self.apply_s: list[float] = []
        self._goals = [load.goals(each) for each in range(load.robots)]
        self._reachable = {load.points[each] for each in load.region}
        self._cut_off: set[int] = set()
        planner = RoutePlanner(plan_parking(load.roadmap))
        planner.plan = _timed(planner.plan, self.plan_s)

        class TimedTable(RouteTable):
            execute = _timed(RouteTable.execute, self.apply_s)

        self.world = world = RouteWorld(
            load.roadmap,
            [load.points[each] for each in load.starts],
            seed=load.seed,
            speeds=SPEED_M_S,
            log=LOG if faults else LogModel(LOG.latency, LOG.jitter),
            next_task=self._next_task,
            lost_s=lost_s,
            planner=planner,
            table_class=TimedTable,
        )
        if faults:
            for robot in range(load.robots):
                for start_s, end_s in load.stalls(robot):
                    world.at(start_s, world.stall, robot, end_s - start_s)
            for at_s in np.arange(FAILOVER_GAP_S / 2, load.seconds, FAILOVER_GAP_S).tolist():
                world.at(at_s, world.failover, FAILOVER_S)

    def run(self, until_s: float | None = None) -> int:
        """Run until a time or to the end, and return the tasks done since the last call."""
        before = self.world.done
        return int(self.world.run(until_s or self.load.seconds).done - before)

    def kill(self, robots: range) -> None:
        """Switch robots off. Tasks that their floor makes impossible are skipped from then on."""
        for robot in robots:
            self.world.kill(robot)
        self._skip_unreachable()

    def stuck(self) -> int:
        """Let the robots finish their tasks after the run, and return how many cannot."""
        world = self.world.run(self.load.seconds + STUCK_S)
        return sum(each.alive and each.goal is not None for each in world.robots)

    def _next_task(self, robot: int, _: object) -> tuple[tuple[float, float], float] | None:
        if self.world.now >= self.load.seconds or robot in self._cut_off:
            return None
        points = (self.load.points[each] for each in self._goals[robot])
        return next(each for each in points if each in self._reachable), WORK_S

    def _skip_unreachable(self) -> None:
        """Find the largest region around the floor of the dead robots, without the planner."""
        world, points, edges = self.world, self.load.points, self.load.roadmap.graph.edges
        dead = [world.table.view.routes[each.name] for each in world.robots if not each.alive]
        if not all(each.lost for each in dead):
            world.at(world.now + 1, self._skip_unreachable)
            return
        held = [
            (*each.points[max(each.reached, step - 1)], *each.points[step])
            for each in dead
            for step in range(each.reached, each.held + 1)
        ]
        steps = np.rint(1000 * np.array(points)[edges]).astype(np.int64).reshape(-1, 4)
        edges = np.delete(edges, close_pairs(steps, np.array(held), world.clearance)[0], 0)
        graph = csr_matrix((np.ones(len(edges)), tuple(edges.T)), (len(points),) * 2)
        regions = connected_components(graph, connection='strong')[1]
        largest = np.flatnonzero(regions == np.bincount(regions).argmax())
        self._reachable = {points[each] for each in largest}
        for robot in world.robots:
            at = robot.position(world.now)
            if min(points, key=lambda each: math.dist(each, at)) not in self._reachable:
                self._cut_off.add(robot.index)
            if robot.alive and (robot.index in self._cut_off or robot.goal not in self._reachable):
                world.send(robot.index, None)


def _timed(function: Any, times_s: list[float]) -> Any:
    def call(*arguments: Any) -> Any:
        begun = time.thread_time()
        result = function(*arguments)
        times_s.append(time.thread_time() - begun)
        return result

    return call
