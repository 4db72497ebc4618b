"""Recall for an in-process swarm, served in the same way as by consensus_node."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.mapping.recall.messages import (
    RecallRequest,
    RecallResponse,
    SketchUpdate,
)
from swarm_consensus.features.mapping.recall.node.services import MemoryJob, carry_out
from swarm_consensus.features.mapping.recall.protocol.messages import Memory
from swarm_consensus.features.mapping.recall.protocol.steps import Question
from swarm_consensus.features.mapping.recall.store.database import MemoryStore
from swarm_consensus.features.mapping.recall.store.sketcher import Sketcher
from swarm_consensus.features.mapping.recall.store.stems import word_stems
from swarm_consensus.simulation.in_process import InProcessSwarm
from swarm_consensus.simulation.observer import Observer
from swarm_consensus.simulation.robot_settings import settings_of

STEP_S = 0.01


def remembering_swarm(robots: int, observer: Observer | None = None) -> InProcessSwarm:
    """Return a swarm whose robots have discovered each other, with compression off."""
    text = f'swarm: recall\nrobots: {robots}\nconsensus: {{memory: true, name_probe: 0.2}}\n'
    settings = [
        replace(each, config=replace(each.config, compress_min_bytes=1 << 20))
        for each in settings_of(parse_swarm(text, 'recall.yaml'))
    ]
    swarm = InProcessSwarm(settings, observer=observer)
    swarm.run_until_led()
    swarm.run(3.0)
    return swarm


class RememberingRobots:
    """A swarm with a memory store per robot; its clock starts in 1970."""

    def __init__(self, swarm: InProcessSwarm, stores: Mapping[str, MemoryStore]) -> None:
        self.swarm = swarm
        self.stores = stores
        self._sketchers = {robot: Sketcher(store) for robot, store in stores.items()}
        self._jobs: list[tuple[str, MemoryJob]] = []
        self._answers: list[RecallResponse] = []
        swarm.listen(self._hear)

    def _hear(self, _now_ns: int, robot: str, output: Output) -> None:
        if isinstance(output, MemoryJob):
            self._jobs.append((robot, output))
        elif isinstance(output, RecallResponse):
            self._answers.append(output)

    def remember(self, robot: str, memories: Sequence[Memory] = ()) -> None:
        """Add memories, and bring the sketches of the robot up to date."""
        self.stores[robot].add(memories)
        sketcher, is_behind = self._sketchers[robot], True
        while is_behind:
            for change in sketcher.changes(self.swarm.world.now_ns):
                self.swarm.put(robot, SketchUpdate(*change))
            is_behind = sketcher.is_behind

    def ask(self, robot: str, question: Question, timeout_s: float = 4.0) -> RecallResponse:
        """
        Ask the team a question and return the response.

        :raises TimeoutError: the robot did not respond within its own timeout.
        """
        question = replace(question, stems=word_stems(question.query.text))
        self.swarm.put(robot, RecallRequest(1, question, round(timeout_s * SECOND)))
        for _ in range(round((timeout_s + 1.0) / STEP_S)):
            self.swarm.run(STEP_S)
            jobs, self._jobs = self._jobs, []
            for name, job in jobs:
                self.swarm.put(name, carry_out(job, self.stores[name], self.swarm.world.now_ns))
            if self._answers:
                return self._answers.pop()
        raise TimeoutError(f'{robot} has not answered {question}')

    def close(self) -> None:
        """Close the stores."""
        for store in self.stores.values():
            store.close()
