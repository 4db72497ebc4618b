"""
Centralized alternatives to CBBA, which need to know all robots.

`sequential_greedy` assigns one task at a time to the highest bidder (Choi, Brunet, How 2009,
algorithm 2); CBBA reaches the same result without a central view. `best_assignment` is optimal for
one task per robot.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

import numpy as np

from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.tasks.protocol.allocation.bundle import Bundle, NextTask
from swarm_consensus.features.fleet.tasks.protocol.allocation.errors import AllocationError
from swarm_consensus.features.fleet.tasks.protocol.allocation.field import Flags, Floats, OpenTasks
from swarm_consensus.features.fleet.tasks.protocol.allocation.scoring import PlannedRoute, Scoring
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Worker


@value
class Assignment:
    """
    An assignment of tasks to robots.

    :ivar bundles: bundle of each robot, by name.
    :ivar total: sum of the winning bids.
    """

    bundles: dict[str, Bundle]
    total: float

    def winners(self, task: str) -> tuple[str, ...]:
        """Return the robots assigned to a task, sorted by name."""
        return tuple([robot for robot, each in sorted(self.bundles.items()) if task in each])


def sequential_greedy(
    field: OpenTasks,
    workers: Sequence[Worker],
    scoring: Scoring,
    bundle_max: int,
    now_s: float = 0.0,
) -> Assignment:
    """
    Assign tasks by descending rank and bid until no task has a positive gain.

    Ties go to the robot with the smaller name, as in `Board`.

    :raises AllocationError: two robots have the same name.
    """
    robots = {worker.robot: worker for worker in sorted(workers, key=lambda each: each.robot)}
    bundles = {robot: Bundle() for robot in robots}
    _check_names(workers, robots)
    suited = {robot: field.suited(worker) for robot, worker in robots.items()}
    # The number of robots that each task still needs.
    vacancies = np.array([task.robots for task in field.tasks], int)
    total = 0.0
    offers: dict[str, NextTask] = {}

    def offer(robot: str) -> None:
        bundle = bundles[robot]
        offers.pop(robot, None)
        if len(bundle) < bundle_max:
            free: Flags = suited[robot] & (vacancies > 0)
            choice = bundle.choose(field, robots[robot], now_s, scoring, lambda bids: free)
            if choice is not None:
                offers[robot] = choice

    for robot in robots:
        offer(robot)
    while offers:
        winner = min(offers, key=lambda x: (-field.rank[offers[x].place], -offers[x].bid, x))
        choice = offers[winner]
        bundles[winner].take(field, choice)
        total += choice.bid
        vacancies[choice.place] -= 1
        for robot in robots:
            # Other robots choose again only if their chosen task is no longer available.
            same_task = robot in offers and offers[robot].place == choice.place
            if robot == winner or (same_task and not vacancies[choice.place]):
                offer(robot)
    return Assignment(bundles, total)


def best_assignment(
    field: OpenTasks, workers: Sequence[Worker], scoring: Scoring, now_s: float = 0.0
) -> Assignment:
    """
    Assign at most one task to each robot, maximizing the total gain of each rank in turn.

    A task that needs k robots counts k times and may get fewer robots.

    :raises AllocationError: two robots have the same name.
    """
    # Import lazily: SciPy is slow to load and only this method needs it.
    from scipy.optimize import linear_sum_assignment

    robots = {worker.robot: worker for worker in sorted(workers, key=lambda each: each.robot)}
    _check_names(workers, robots)
    bundles = {robot: Bundle() for robot in robots}
    columns = [place for place, task in enumerate(field.tasks) for _ in range(task.robots)]
    if not columns or not robots:
        return Assignment(bundles, 0.0)
    rows = []
    for worker in robots.values():
        gains: Floats = scoring.gains(PlannedRoute(field, worker, now_s, ()))[0]
        rows.append(np.where(field.suited(worker) & (gains > 0), gains, 0.0)[columns])
    matrix = np.array(rows)
    ranks = field.rank[columns]
    total = 0.0
    while matrix.any():
        # Assign the tasks of the highest rank for which a free robot has a gain.
        in_rank = ranks == ranks[matrix.any(axis=0)].max()
        matches = linear_sum_assignment(np.where(in_rank, matrix, 0.0), maximize=True)
        for row, column in zip(*matches, strict=True):
            gain = float(matrix[row, column])
            if in_rank[column] and gain > 0:
                robot = list(robots)[row]
                choice = NextTask(place=columns[column], position=0, bid=gain, gain=gain)
                bundles[robot].take(field, choice)
                total += gain
                matrix[row] = 0.0
        matrix[:, in_rank] = 0.0
    return Assignment(bundles, total)


def without_unfilled(field: OpenTasks, assign: Callable[[OpenTasks], Assignment]) -> Assignment:
    """
    Repeat the assignment without understaffed tasks, so that no robot waits for them.

    Tasks are dropped one at a time, starting with the one that lacks the most robots.
    """
    while True:
        assignment = assign(field)
        lacking = {
            task.task: task.robots - len(found)
            for task in field.tasks
            if task.robots > 1 and 0 < len(found := assignment.winners(task.task)) < task.robots
        }
        if not lacking:
            return assignment
        gone = max(lacking, key=lambda name: (lacking[name], name))
        field = OpenTasks([task for task in field.tasks if task.task != gone], field.distances)


def _check_names(workers: Sequence[Worker], robots: dict[str, Worker]) -> None:
    if len(robots) != len(workers):
        raise AllocationError('two robots have the same name')
