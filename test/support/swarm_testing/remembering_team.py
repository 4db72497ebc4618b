"""Robots on virtual time with real memory stores, served the same way as in the node."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

from swarm_consensus.core.runtime.wire import MESSAGES
from swarm_consensus.core.runtime_types.config import SECOND
from swarm_consensus.core.transport.frame import Frame
from swarm_consensus.features.recall.messages import RecallRequest, RecallResponse, SketchUpdate
from swarm_consensus.features.recall.node.services import MemoryJob, carry_out
from swarm_consensus.features.recall.protocol.messages import Memory, Query, Relation
from swarm_consensus.features.recall.protocol.steps import Question, parse_steps
from swarm_consensus.features.recall.settings import KindRules
from swarm_consensus.features.recall.store.database import MemoryStore
from swarm_consensus.features.recall.store.sketcher import Sketcher
from swarm_consensus.features.recall.store.stems import word_stems
from swarm_consensus.simulation.network import Faults
from swarm_consensus.simulation.observer import Observer
from swarm_testing.virtual_swarm import Swarm


def memory(
    text: str,
    about: str = '',
    place: tuple[float, ...] = (),
    seconds: int = 1,
    kind: str = 'note',
    **relations: str,
) -> Memory:
    """Return a memory; `in_` is the relation `in`."""
    edges = tuple(Relation(name.rstrip('_'), target) for name, target in relations.items())
    return Memory(0, kind, text, seconds * SECOND, place, about, relations=edges)


def texts(answer: RecallResponse) -> list[str]:
    """Return the texts of an answer."""
    return [each.memory.text for each in answer.findings.memories]


class Team(Observer):
    """
    Robots r1, r2 and r3.

    :ivar frames: all sent frames, uncompressed.
    :ivar faults: function that alters each lookup result, by robot.
    """

    def __init__(self, rules: Mapping[str, KindRules] | None = None, loss: float = 0.0) -> None:
        self.frames: list[Frame] = []
        self.faults: dict[str, Callable[[Any], Any]] = {}
        self.swarm = Swarm(
            *(3, 1, Faults(loss=loss)), observer=self, memory=True, compress_min_bytes=1 << 20
        )
        self.stores = {
            robot: MemoryStore(
                *(Path(':memory:'), rules or {}, None, '', 1_000),
                tuple(each for each in self.swarm.robots if each != robot),
            )
            for robot in self.swarm.robots
        }
        self._sketchers = {robot: Sketcher(store) for robot, store in self.stores.items()}
        self.swarm.elect()
        self.swarm.run(3.0)

    def sent(self, now_ns: int, robot: str, frames: Sequence[Frame]) -> None:
        """Record the sent frames."""
        self.frames += frames

    def heard_by(self, robot: str) -> list[Any]:
        """Return all messages that were sent to a robot."""
        frames = [each for each in self.frames if each.header.sender != robot]
        return [
            message
            for each in frames
            if not any(name in each.header.to for name in self.stores if name != robot)
            for message in MESSAGES.decode_batch(each.batch, robot)
        ]

    def remember(self, robot: str, *memories: Memory, wait: float = 0.1) -> None:
        """Add memories and wait for the sketches to propagate."""
        self.stores[robot].add(memories)
        for change in self._sketchers[robot].changes(self.swarm.world.now_ns):
            self.swarm.world.put(robot, SketchUpdate(*change))
        self.swarm.run(wait)

    def recall(
        self, robot: str, query: Query, *steps: str, timeout: float = 2.0, **how: Any
    ) -> RecallResponse:
        """Return the answer to a question."""
        question = Question(query, parse_steps(steps), stems=word_stems(query.text), **how)
        world = self.swarm.world
        world.put(robot, RecallRequest(1, question, int(timeout * SECOND)))
        for _ in range(int(timeout / 0.02) + 5):
            self.swarm.run(0.02)
            while self.swarm.told:
                _, name, output = self.swarm.told.pop(0)
                if isinstance(output, RecallResponse):
                    return output
                if isinstance(output, MemoryJob):
                    result = carry_out(output, self.stores[name], world.now_ns)
                    world.put(name, self.faults[name](result) if name in self.faults else result)
        raise AssertionError('no answer')

    def close(self) -> None:
        """Close the stores."""
        for store in self.stores.values():
            store.close()
