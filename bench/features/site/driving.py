"""How far a fleet drives with bids by path distance, against bids by straight line."""

from __future__ import annotations

from typing import Any

import numpy as np

from bench.features.site.maps import RADIUS_M
from bench.rows import row
from swarm_consensus.features.fleet.site.graph.cache import load_roadmap
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid
from swarm_consensus.features.fleet.site.graph.roadmap import Roadmap
from swarm_consensus.features.fleet.tasks.protocol.allocation.distances import (
    STRAIGHT,
    TaskDistances,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.field import OpenTasks
from swarm_consensus.features.fleet.tasks.protocol.allocation.greedy import sequential_greedy
from swarm_consensus.features.fleet.tasks.protocol.allocation.scoring import (
    RuleScoring,
    ScoringSetting,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker
from swarm_consensus.features.fleet.tasks.protocol.site_distances import SiteDistances

GOALS = {'office_walls': 8, 'maze-32-32-2': 25}
ROBOTS = 5
TASKS = 100
# This many tasks wait at a time, and a robot bids for up to BUNDLE of them.
OPEN = 15
BUNDLE = 5
SEEDS = 5


def driven_m(roadmap: Roadmap, points: list[list[float]], distances: TaskDistances) -> float:
    """Return the distance for all tasks, of which OPEN wait at a time; CBBA allocates the same."""
    robots = {f'r{n}': (0.0, (x, y)) for n, (x, y) in enumerate(points[:ROBOTS])}
    tasks = [Task(f't{n}', x, y) for n, (x, y) in enumerate(points[ROBOTS:])]
    scoring = RuleScoring(ScoringSetting())
    now_s = 0.0
    total_m = 0.0
    while tasks:
        workers = [
            Worker(name, *at, free_in_s=max(0.0, free_s - now_s))
            for name, (free_s, at) in robots.items()
        ]
        field = OpenTasks(tasks[:OPEN], distances)
        bundles = sequential_greedy(field, workers, scoring, BUNDLE, now_s).bundles
        name = min((each for each in robots if bundles[each]), key=lambda each: robots[each][0])
        task = field.tasks[field.places[bundles[name].path[0]]]
        tasks.remove(task)
        free_s, at = robots[name]
        way_m = roadmap.distance(at, (task.x_m, task.y_m))
        now_s = max(now_s, free_s)
        total_m += way_m
        robots[name] = now_s + way_m, (task.x_m, task.y_m)
    return total_m


def driving_rows(floors: dict[str, FloorGrid]) -> list[dict[str, Any]]:
    """Measure those of the floors that have a goal, with tasks at random waypoints."""
    rows = []
    for name in sorted(GOALS.keys() & floors.keys()):
        roadmap = load_roadmap(floors[name], RADIUS_M)
        by_path = SiteDistances(roadmap)
        points = roadmap.graph.points
        # The graph also covers closed rooms; take the largest region.
        ways = by_path.rows(np.pad(points, ((0, 0), (0, 1))), inbound=False)
        regions = [ways((x, y, 0.0)) < 1e9 for x, y in points[:: len(points) // 8].tolist()]
        points = points[max(regions, key=np.count_nonzero)]
        runs = [
            np.random.default_rng(seed).choice(points, ROBOTS + TASKS).tolist()
            for seed in range(SEEDS)
        ]
        path_m, straight_m = (
            sum(driven_m(roadmap, run, each) for run in runs) for each in (by_path, STRAIGHT)
        )
        saved = 100 * (1 - path_m / straight_m)
        title = f'{name}: less driving than with bids by straight line'
        rows.append(row(title, saved, '%', 'higher', GOALS[name]))
    return rows
