"""Tests of marginal gains against a straightforward score of the whole path."""

from __future__ import annotations

import math
from random import Random

from allocation_net import random_tasks, random_workers
import pytest

from swarm_consensus.features.fleet.tasks.protocol.allocation.bidder import Bidder
from swarm_consensus.features.fleet.tasks.protocol.allocation.config import BidderConfig, Method
from swarm_consensus.features.fleet.tasks.protocol.allocation.errors import ScoringError
from swarm_consensus.features.fleet.tasks.protocol.allocation.field import OpenTasks
from swarm_consensus.features.fleet.tasks.protocol.allocation.scoring import (
    PlannedRoute,
    RuleScoring,
    ScoringSetting,
    UserPathScoring,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker

DISCOUNT, COST = 0.995, 0.001


def plain_score(rule: str, tasks, worker: Worker, now_s: float) -> float:
    """Return the score of a path, summed task by task, or -inf if it is infeasible."""
    x, y, z = worker.x_m, worker.y_m, worker.z_m
    time_s, way_m, score = now_s + worker.free_in_s, 0.0, 0.0
    for task in tasks:
        leg = math.dist((x, y, z), (task.x_m, task.y_m, task.z_m))
        way_m += leg
        time_s = max(time_s + leg / worker.speed_mps, task.opens_ms / 1000)
        if task.closes_ms and time_s > task.closes_ms / 1000:
            return -math.inf
        score += task.worth * DISCOUNT**time_s if rule == 'time_discounted' else task.worth
        time_s += task.work / worker.rate
        if task.deadline_ms and time_s > task.deadline_ms / 1000:
            return -math.inf
        x, y, z = task.x_m, task.y_m, task.z_m
    if way_m > worker.range_m:
        return -math.inf
    return score if rule == 'time_discounted' else score - COST * way_m


def with_windows(random: Random, task: Task) -> Task:
    opens_ms = random.choice([0, random.randint(1, 300_000)])
    return Task(
        task.task,
        task.x_m,
        task.y_m,
        random.uniform(0, 100),
        task.work,
        task.worth,
        opens_ms=opens_ms,
        closes_ms=random.choice([0, opens_ms + random.randint(1, 400_000)]),
        deadline_ms=random.choice([0, opens_ms + random.randint(1, 900_000)]),
    )


@pytest.mark.parametrize('rule', ['time_discounted', 'path_length'])
def test_marginal_gains_equal_path_score_differences(rule: str) -> None:
    scoring = RuleScoring(ScoringSetting(rule, DISCOUNT, COST))
    possible = impossible = 0
    for seed in range(60):
        random = Random(seed)
        tasks = [with_windows(random, task) for task in random_tasks(random, 9)]
        field = OpenTasks(tasks)
        settings = {'range_m': random.choice([1e9, 3000.0]), 'free_in_s': random.uniform(0, 20)}
        (worker,) = random_workers(random, 1, **settings)
        now_s = random.uniform(0, 100)
        path = random.sample(range(9), random.randint(0, 4))
        base = plain_score(rule, [field.tasks[n] for n in path], worker, now_s)
        if base == -math.inf:
            continue
        gains = scoring.gains(PlannedRoute(field, worker, now_s, tuple(path)))
        assert gains.shape == (len(path) + 1, 9)
        for place in set(range(9)) - set(path):
            for position in range(len(path) + 1):
                longer = [*path[:position], place, *path[position:]]
                whole = plain_score(rule, [field.tasks[n] for n in longer], worker, now_s)
                assert gains[position, place] == pytest.approx(whole - base, abs=1e-9), seed
                possible += whole > -math.inf
                impossible += whole == -math.inf
    assert possible > 100 and impossible > 100


def test_bids_stay_positive_after_days_of_uptime() -> None:
    """Bids stay positive after days; discounting from the start of the clock would give 0."""
    scoring = RuleScoring(ScoringSetting(discount=0.9))
    way = PlannedRoute(OpenTasks([Task('t', 3, 4)]), Worker('r', 0, 0), 1e7, ())
    assert scoring.gains(way)[0, 0] > 0


def test_custom_scoring_determines_gains() -> None:
    def score(robot, path):
        assert robot['robot'] == 'r' and robot['now_s'] == 10.0
        assert all(each['end_s'] == each['begin_s'] + each['work'] for each in path)
        return sum(each['worth'] for each in path) - path[-1]['gone_m'] / 100

    field = OpenTasks([Task('a', 10, 0, worth=1), Task('b', 20, 0, worth=5, closes_ms=25_000)])
    scoring = UserPathScoring('mine:score', score)
    worker = Worker('r', 0, 0)
    gains = scoring.gains(PlannedRoute(field, worker, 10.0, ()))
    assert gains[0].tolist() == pytest.approx([0.9, -math.inf])
    field = OpenTasks([Task('a', 10, 0, worth=1), Task('b', 20, 0, worth=5, closes_ms=35_000)])
    gains = scoring.gains(PlannedRoute(field, worker, 10.0, (0,)))
    assert gains[:, 1].tolist() == pytest.approx([4.8, 4.9])


@pytest.mark.parametrize(
    ('result', 'text'),
    [('much', 'returned a str'), (True, 'returned a bool'), (math.nan, 'returned nan')],
)
def test_non_numeric_custom_score_raises_scoring_error(result, text: str) -> None:
    scoring = UserPathScoring('mine:score', lambda robot, path: result)
    with pytest.raises(ScoringError, match=f"the scoring 'mine:score' {text}"):
        scoring.gains(PlannedRoute(OpenTasks([Task('a', 1, 0)]), Worker('r', 0, 0), 0.0, ()))


def test_custom_scoring_exception_raises_scoring_error() -> None:
    scoring = UserPathScoring('mine:score', lambda robot, path: 1 / 0)
    with pytest.raises(ScoringError, match="the scoring 'mine:score' raised ZeroDivisionError"):
        scoring.gains(PlannedRoute(OpenTasks([Task('a', 1, 0)]), Worker('r', 0, 0), 0.0, ()))


def test_increasing_gains_are_capped_and_counted() -> None:
    """If each task makes the next one worth more, bids are capped so that they never rise."""
    scoring = UserPathScoring('mine:score', lambda robot, path: float(len(path) ** 2))
    field = [Task(name, number, 0) for number, name in enumerate('abcd')]
    bidder = Bidder(BidderConfig('r', 1, bundle_max=4), scoring, Random(1), Worker('r', 0, 0))
    bidder.add_tasks(field)
    bidder.step(0.0)
    assert bidder.bundle.bids == [1.0, 1.0, 1.0, 1.0]
    assert bidder.bent == 3
    ((kind, bend),) = bidder.bends.items()
    assert kind == () and (bend.gain, bend.bid) == (3.0, 1.0)
    bidder.step(1.0)
    assert bidder.bent == 3


@pytest.mark.parametrize('method', [Method.GREEDY, Method.OPTIMAL])
def test_one_capped_bid_example_is_kept_per_task_kind(method: Method) -> None:
    scoring = UserPathScoring('mine:score', lambda robot, path: float(len(path) ** 2))
    skilled = Worker('r', 0, 0, capabilities=('lift',))
    bidder = Bidder(BidderConfig('r', 1, method=method), scoring, Random(1), skilled)
    bidder.add_tasks([Task(n, 0, 0, capabilities=('lift',) * (n > 'c')) for n in 'abcdef'])
    bidder.step(0.0)
    # With only one task per robot, no earlier task can raise a gain.
    kinds = [] if method is Method.OPTIMAL else [(), ('lift',)]
    assert sorted(bidder.bends) == kinds and bidder.bent == 2 * len(kinds)


def test_diminishing_gains_are_not_counted_as_capped() -> None:
    scoring = UserPathScoring('mine:score', lambda robot, path: math.sqrt(len(path)))
    bidder = Bidder(BidderConfig('r', 1, bundle_max=4), scoring, Random(1), Worker('r', 0, 0))
    bidder.add_tasks([Task(name, number, 0) for number, name in enumerate('abcd')])
    bidder.step(0.0)
    assert len(bidder.bundle) == 4 and bidder.bent == 0
