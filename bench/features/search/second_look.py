"""
Second looks and searches in the fast world (bench/results/perception.md, "Second look").

Three robots search four rooms with a detector of the calibration benchmark. Then they either take
second looks until every question has ended, or drive as far to random viewpoints; both pool their
scores. SEEDS sets the number of seeds.
"""

from __future__ import annotations

from collections import Counter
from itertools import count
import math
import os
from pathlib import Path
from random import Random
import sys
from tempfile import TemporaryDirectory
from typing import Any

import numpy as np
from swarm_testing.simulations.search import Pillar, Searchers, four_rooms, inside

from bench.features.objects import calibration_world as detectors
from bench.features.objects.calibration import SURE, Sample
from bench.rows import row
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.search.protocol.rows import QuestionPhase
from swarm_consensus.features.fleet.tasks.messages import TaskRequest, TaskResponse
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.protocol.itinerary import AddTaskWithPlaces, TaskPlace
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask

GOALS = {'poor': 55.0, 'fair': None, 'good': 95.0}
# `tracks_detected` for each detector: somewhat below its recall, since its misses repeat.
DETECTED = {'poor': 0.5, 'fair': 0.7, 'good': 0.9}
# Second looks in an hour; more than a trial needs.
BUDGET = 600
LARGE_M, PILLARS = 20.0, 10


class Trial:
    """One search of a room, and the scores of the map."""

    def __init__(
        self, folder: Path, quality: str, seed: int, second_look: bool, budget: int = BUDGET
    ) -> None:
        self.room = room = detectors.Room(np.random.default_rng(seed), quality)
        in_wall = inside(four_rooms(detectors.SIDE_M), room.places[:, :2], 0.2)
        room.places[in_wall], room.classes[in_wall] = 1e3, len(detectors.LABELS)
        more = f'tracks_detected: {DETECTED[quality]}, second_look: {second_look}'
        self.searchers = Searchers(
            folder, room.look, 3, f'{more}, second_look_budget: {budget}', seed
        )
        self.searchers.wait(self.searchers.start(), 3600.0)

    def score(self) -> tuple[list[tuple[float, bool]], int]:
        """Return the judged objects of a robot's map, and the number of real ones."""
        objects = self.searchers.scouts['robot_1'].sharing.map.objects()
        return self.room.judge(objects), int((self.room.classes < len(detectors.LABELS)).sum())

    def ends(self) -> Counter[str]:
        """Count how the questions ended, and the real objects that were called absent."""
        real, found = self.room.places[self.room.classes < len(detectors.LABELS)], Counter[str]()
        for each in self.searchers.table().questions.values():
            found[each.phase.name] += 1
            near = np.hypot(*(real[:, :2] - (each.about.x, each.about.y)).T) < detectors.FOUND_M
            found['wrong'] += bool(each.phase is QuestionPhase.NOT_THERE and near.any())
        return found

    def wander(self, total_m: float, random: Random) -> None:
        """Keep one task for each robot at a random viewpoint, until they have driven this far."""
        searchers, numbers = self.searchers, count()
        while searchers.driven_m < total_m:
            if len(searchers.state().tasks.live) < len(searchers.swarm.robots):
                x, y = random.choice(searchers.site.graph.points.tolist())
                place = TaskPlace(x, y, has_heading=True, heading=random.uniform(-math.pi, math.pi))
                add = AddTask(Task(f'random_{next(numbers)}', x, y, work=2.0), attempts_max=1)
                searchers.ask(
                    TaskRequest, TaskResponse, AddTaskWithPlaces(add, (place,)), '', 5 * SECOND
                )
            searchers.swarm.run(0.5)


def _sample(scores: list[tuple[list[tuple[float, bool]], int]]) -> Sample:
    probabilities, right = np.array([each for judged, _ in scores for each in judged]).T
    return Sample(probabilities, right, sum(real for _, real in scores))


def _sure(sample: Sample) -> float:
    return 100.0 * float(sample.right[sample.probabilities >= SURE].sum()) / sample.real


def ceiling(quality: str) -> float:
    """Return the percentage that exact inference from all directions and all scores makes sure."""
    separation, prior = detectors.QUALITIES[quality][0], detectors.PRIOR
    features = np.random.default_rng(0).normal(0.0, math.sqrt(detectors.FIXED), (99_999, 5))
    features[:, 0] += separation
    weights = prior * np.exp(separation * features / detectors.FIXED)
    return 100.0 * float((weights[:, 0] / weights.sum(axis=1) >= SURE).mean())


def look_rows(folder: Path, quality: str, seeds: range) -> list[dict[str, Any]]:
    """Return the figures of second looks with one detector."""
    looked, searched, wandered, ends, metres = [], [], [], Counter[str](), np.zeros(2)
    for seed in seeds:
        print(f'second_look: {quality} detector, seed {seed} ...', file=sys.stderr)
        ours, plain = (Trial(folder, quality, seed, each) for each in (True, False))
        looked.append(ours.score())
        searched.append(plain.score())
        ends += ours.ends()
        metres += ours.searchers.driven_m, plain.searchers.driven_m
        if quality == 'poor':
            # With the smallest budget, robots pool their scores but choose only one viewpoint.
            aimless = Trial(folder, quality, seed, second_look=True, budget=1)
            aimless.wander(ours.searchers.driven_m, Random(seed))
            wandered.append(aimless.score())
    sample, before = _sample(looked), _sample(searched)
    (right, error, mapped), sure = sample.figures(), _sure(sample)
    alone = 'the search alone'
    found = [
        row('real objects at 0.9', sure, '%', 'higher', GOALS[quality], None, alone, _sure(before)),
        row('the same by exact inference from all sides', ceiling(quality), '%', 'higher'),
        row(
            'real objects on the map', mapped, '%', 'higher', None, None, alone, before.figures()[2]
        ),
        row('objects at 0.9 that are right', right, '%', 'higher', 95.0),
        row('calibration error', error, '', 'lower', 0.1),
        row('driving', float(metres[0]), 'm', peer=alone, peer_value=float(metres[1])),
        row('questions decided', ends['DECIDED'], '', 'higher'),
        row('questions for a person', ends['ASKING'], ''),
        row('questions ended as not there', ends['NOT_THERE'], '', 'higher'),
        row('of those, real objects', ends['wrong'], ''),
    ]
    if wandered:
        chance = _sample(wandered)
        found += [
            row('gain over random viewpoints', sure - _sure(chance), 'points', 'higher', 5.0),
            row('random viewpoints: objects at 0.9 that are right', chance.figures()[0], '%'),
            row('random viewpoints: calibration error', chance.figures()[1], ''),
        ]
    return [each | {'name': f'{quality} detector, {each["name"]}'} for each in found]


def search_rows(folder: Path, seeds: range) -> list[dict[str, Any]]:
    """Return the figures of searches on a larger site, with obstacles that are not on its map."""
    seconds, shares, excess = Counter[int](), [], -100.0
    for seed in seeds:
        for robots in (1, 5):
            print(f'second_look: search of {robots}, seed {seed} ...', file=sys.stderr)
            searchers = Searchers(folder, None, robots, seed=seed, side=LARGE_M)
            places = np.random.default_rng(seed).uniform(1.5, LARGE_M - 1.5, (99, 2))
            places = places[~inside(searchers.walls, places, 1.5)][:PILLARS]
            searchers.fleet.floor.bodies += [Pillar(*each) for each in places.tolist()]
            name = searchers.start()
            while True:
                (found,) = searchers.listing(name).searches
                excess = max(excess, 100.0 * (found.share - searchers.true_share))
                if found.phase:
                    break
                searchers.swarm.run(5.0)
            seconds[robots] += found.seconds
            shares.append(100.0 * found.share)
    return [
        row('time of a search, five robots against one', seconds[5] / seconds[1], '', goal=1 / 3),
        row('time of a search by five robots', seconds[5] / len(seeds), 's'),
        row('share seen at the end, lowest', min(shares), '%', 'higher'),
        row('share seen above the truth, at any time', excess, 'points', goal=2.0),
    ]


def rows() -> list[dict[str, Any]]:
    """Return the figures."""
    seeds = range(1, 1 + int(os.environ.get('SEEDS', '5')))
    with TemporaryDirectory() as folder:
        found = [each for quality in GOALS for each in look_rows(Path(folder), quality, seeds)]
        return found + search_rows(Path(folder), seeds)
