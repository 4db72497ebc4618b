"""
Fifty questions asked after the four-room search (`swarm sim`), scored against ground truth.

The robots store memories from their detectors and maps, and answer over the simulated radio. A
single robot answers from its own memories, which still use the team's IDs and labels.
"""

from __future__ import annotations

from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from contextlib import closing
from dataclasses import replace
import math
from pathlib import Path
import statistics
import sys
import tempfile
from typing import Any

from bench.features.recall.recall import MODEL
from bench.features.recall.recall_questions import KINDS, Ask, TrueThing, questions
from bench.features.recall.recall_robots import RememberingRobots
from bench.rows import row
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.examples.demo.search.eyes import RANGE_M
from swarm_consensus.examples.demo.search.mission import STEP_S, Search, SearchOptions
from swarm_consensus.examples.demo.search.robot import LOOK_S
from swarm_consensus.features.mapping.objects.runtime.mapper import REMEMBER_S
from swarm_consensus.features.mapping.recall.store.database import MemoryStore
from swarm_consensus.features.mapping.recall.store.embedding import Embedder, model_folder
from swarm_consensus.features.mapping.recall.store.sightings import ObjectSightings
from swarm_consensus.simulation.embedded.physics import Physics

GOAL = 45
RUNS = {
    'the demonstration': SearchOptions(memory=True),
    'other rooms': SearchOptions(memory=True, seed=2),
}
# An object is clearly in view if it is this far inside the range and not cut off by the image
# border. It is possibly in view if any pixel shows it, up to this far beyond the range.
MARGIN_M = 0.5


class Witness:
    """Stores the robots' memories during a search and records what their cameras show."""

    def __init__(self, search: Search, robots: RememberingRobots) -> None:
        self._search = search
        self._robots = robots
        self._sightings = {name: ObjectSightings(name) for name in search.robots}
        self.things: list[TrueThing] = []

    def step(self, physics: Physics, now_s: float) -> None:
        """Process one step of the search."""
        if not self.things:
            self.things = [TrueThing(t.label, (t.x_m, t.y_m)) for t in physics.arena.things]
        step, now_ns = round(now_s / STEP_S), round(now_s * SECOND)
        for name, robot in self._search.robots.items():
            if step % round(LOOK_S / STEP_S) == 1:
                self._note_view(physics, name, now_s)
            if step % round(REMEMBER_S / STEP_S) == 0:
                seen = robot.sharing.sightings()
                self._robots.remember(name, self._sightings[name].take(seen, now_ns, now_ns))

    def _note_view(self, physics: Physics, robot: str, now_s: float) -> None:
        shown = physics.shown(robot)
        for number, thing in enumerate(self.things):
            away_m = math.dist(thing.place, physics.pose(robot)[:2])
            if away_m < RANGE_M + MARGIN_M and (pixels := shown == number).any():
                thing.possibly.setdefault(robot, []).append(now_s)
                if away_m < RANGE_M - MARGIN_M and pixels.sum() == pixels[1:-1, 1:-1].sum():
                    thing.clearly.setdefault(robot, []).append(now_s)


def rows() -> list[dict[str, Any]]:
    """Return the number of correct answers."""
    model_folder(MODEL)
    with ProcessPoolExecutor(len(RUNS)) as pool:
        return [figure for figures in pool.map(_run, RUNS) for figure in figures]


def _run(name: str) -> list[dict[str, Any]]:
    embedder = Embedder(model_folder(MODEL))
    with tempfile.TemporaryDirectory(prefix='swarm_bench_') as folder, Search(RUNS[name]) as search:
        stores = {
            robot: MemoryStore(
                *(Path(folder, robot), {}, embedder, MODEL, 100_000),
                tuple(each for each in search.robots if each != robot),
            )
            for robot in search.robots
        }
        with closing(RememberingRobots(search.swarm, stores)) as robots:
            witness = Witness(search, robots)
            search.run(witness.step)
            return _scored(name, robots, witness.things)


def _scored(name: str, robots: RememberingRobots, things: list[TrueThing]) -> list[dict[str, Any]]:
    silent: set[str] = set()

    def asking(robot: str, among: tuple[str, ...]) -> Ask:
        def ask(question: Any) -> Any:
            answer = robots.ask(robot, replace(question, robots=among))
            silent.update(() if among else answer.coverage.silent + answer.coverage.rejected)
            return answer.findings

        return ask

    asked = questions(things)
    right: Counter[str] = Counter()
    for kind, words, is_right in asked:
        if is_right(asking('robot_1', ())):
            right[kind] += 1
        else:
            print(f'  {name}, wrong: {words}', file=sys.stderr, flush=True)
    alone = [
        sum(is_right(asking(robot, (robot,))) for _, _, is_right in asked)
        for robot in robots.stores
    ]
    unit, counts = f'of {len(asked)}', Counter(kind for kind, _, _ in asked)
    return [
        row(f'{name}, right answers of the team', right.total(), unit, 'higher', GOAL),
        *(row(f'{name}, of these: {k}', right[k], f'of {counts[k]}', 'higher') for k in KINDS),
        row(f'{name}, of the best robot alone', max(alone), unit, 'higher'),
        row(f'{name}, of a robot alone, mean', statistics.mean(alone), unit, 'higher'),
        row(f'{name}, robots without an answer', len(silent), 'robots'),
    ]
