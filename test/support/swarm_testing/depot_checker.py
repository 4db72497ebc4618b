"""
Checks a depot by its true bodies and loads, without the product's graph.

1. No robot stands for over two minutes while a task that it could do is open.
2. No transport is DONE without its load, and no load is picked up twice.
3. No robots touch.
"""

from __future__ import annotations

from itertools import pairwise
import math

import numpy as np
from scipy import ndimage

from swarm_consensus.features.tasks.messages import TaskStepRenewal

STANDS_MAX_S = 120.0
# A robot stands while it stays within this distance.
STANDS_M = 0.5
CELL_M = 0.1
SIZE_M = (14.0, 8.0)
RADIUS_M = 0.2
CLEARANCE_M = 0.9
# Waypoints are not everywhere, so a path counts only with this much more room beside a blockage.
SLACK_M = 0.6
WAITING = 'at its pickup'
DELIVERED = 'delivered'
TOWED = 'towed away'


class DepotChecker:
    """
    Call `check` every second or so.

    :ivar loads: where each load is that has been touched: on a robot, or one of the three places.
    """

    def __init__(self, depot):
        self.loads = {}
        self._depot = depot
        self._cells = np.stack(np.mgrid[: SIZE_M[0] : CELL_M, : SIZE_M[1] : CELL_M], axis=-1)
        wall_m = np.apply_along_axis(lambda x: depot.fleet.floor.wall_m(tuple(x)), 2, self._cells)
        self._floor = wall_m > RADIUS_M
        # For each robot, where it stands, and for how much of that time it could have worked.
        self._stood = {}
        self._checked_s = depot.swarm.now_s
        self._regions_by_blockages = {}
        # The step of each order, by robot, task and award.
        self._steps = {}
        depot.swarm.listen(self._on_output)
        depot.on_report = self._on_report

    def _on_output(self, now_ns, robot, output):
        if isinstance(output, TaskStepRenewal):
            self._steps[robot, output.record.name, output.record.award] = output.itinerary.step

    def _on_report(self, robot, item):
        """Move a load when a worker reports a step as done."""
        if item.kind.name != 'DONE':
            return
        step = self._steps[robot, item.task, item.award]
        where = self.loads.get(item.task, WAITING)
        if step == 'pickup' and where != robot:
            assert where == WAITING, f'{robot} picks up {item.task}, which is {where}'
            assert robot not in self.loads.values(), f'{robot} picks up a second load'
            self.loads[item.task] = robot
        elif step == 'dropoff' and where == robot:
            self.loads[item.task] = DELIVERED

    def check(self):
        depot = self._depot
        assert depot.fleet.floor.robot_contacts == 0, 'robots have touched'
        for record in depot.state.tasks.newest_ended():
            if record.status.name == 'CANCELLED':
                continue
            where = self.loads.get(record.name, WAITING)
            assert record.status.name == 'DONE', f'{record.name} has failed: {record.reason}'
            assert where == DELIVERED, f'{record.name} is DONE, but its load is {where}'
        passed_s = depot.swarm.now_s - self._checked_s
        self._checked_s = depot.swarm.now_s
        for robot in depot.swarm.robots:
            here = depot.body(robot).at[:2]
            place, stood_s = self._stood.get(robot, (here, 0.0))
            if math.dist(here, place) >= STANDS_M:
                self._stood[robot] = here, 0.0
            elif task := self.task_for(robot):
                self._stood[robot] = place, stood_s + passed_s
                assert stood_s + passed_s <= STANDS_MAX_S, f'{robot} stands; {task} is open'

    def task_for(self, robot):
        """Return an open task that a robot could do, or ''."""
        depot = self._depot
        book = depot.state.tasks
        report = depot.swarm.status(robot)
        is_loaded = robot in self.loads.values() or robot in book.loads
        if report is None or not report.status.has_quorum or is_loaded:
            return ''
        if any(
            x.unconfirmed and x.robot not in depot.running for x in depot.routes.routes.values()
        ):
            # A robot that has been off since a restore may be anywhere, so no floor is safe.
            return ''
        regions, near_regions = self._regions()
        own = near_regions[_cell(depot.body(robot).at)]
        for name, record in book.live.items():
            places = [regions[_cell(each.position)] for each in book.itineraries[name].places]
            if own and set(places) == {own} and not (record.holders or book.carried(name)):
                return name
        return ''

    def _regions(self):
        """Return the connected floor that has room to spare, and the same grown by that room."""
        view = self._depot.routes
        boxes = [(each.a, each.b, CLEARANCE_M / 2) for each in view.closures.values()]
        for name, route in view.routes.items():
            if name not in self._depot.running:
                held = route.points[route.reached : route.held + 1]
                boxes += [(a, b, CLEARANCE_M) for a, b in pairwise((held[0], *held))]
        key = tuple(boxes)
        if key not in self._regions_by_blockages:
            self._regions_by_blockages[key] = self._label(boxes)
        return self._regions_by_blockages[key]

    def _label(self, boxes):
        room_m = np.full(self._floor.shape, math.inf)
        for a_mm, b_mm, keep_m in boxes:
            low, high = np.sort([a_mm, b_mm], axis=0) / 1000
            gap_m = np.maximum(low - self._cells, self._cells - high).max(axis=2)
            room_m = np.minimum(room_m, gap_m - keep_m)
        regions, _ = ndimage.label(self._floor & (room_m > SLACK_M))
        near = regions
        for _ in range(round(SLACK_M / CELL_M)):
            is_new = (near == 0) & self._floor & (room_m > 0.0)
            near = np.where(is_new, ndimage.maximum_filter(near, 3), near)
        return regions, near


def _cell(point):
    return round(point[0] / CELL_M), round(point[1] / CELL_M)
