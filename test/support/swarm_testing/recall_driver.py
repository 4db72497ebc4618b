"""Robots on virtual time with real memory stores, served the same way as in the node."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.features.mapping.recall.messages import (
    RecallRequest,
    RecallResponse,
    SketchUpdate,
)
from swarm_consensus.features.mapping.recall.node.services import MemoryJob, carry_out
from swarm_consensus.features.mapping.recall.protocol.messages import Memory, Query, Relation
from swarm_consensus.features.mapping.recall.protocol.steps import Question, parse_steps
from swarm_consensus.features.mapping.recall.settings import KindRules
from swarm_consensus.features.mapping.recall.store.database import MemoryStore
from swarm_consensus.features.mapping.recall.store.sketcher import Sketcher
from swarm_consensus.features.mapping.recall.store.stems import word_stems
from swarm_consensus.simulation.network import Faults
from swarm_testing.virtual_swarm import VirtualSwarm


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


class RecallDriver:
    """
    The memory stores of r1, r2 and r3, whose frames are recorded uncompressed.

    :ivar faults: function that alters each lookup result, by robot.
    """

    def __init__(self, rules: Mapping[str, KindRules] | None = None, loss: float = 0.0) -> None:
        self.faults: dict[str, Callable[[Any], Any]] = {}
        self.swarm = VirtualSwarm(faults=Faults(loss=loss), memory=True, compress_min_bytes=1 << 20)
        self.swarm.record_frames()
        self._jobs = self.swarm.inbox(MemoryJob)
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

    def heard_by(self, robot: str) -> list[Any]:
        """Return all messages that were sent to a robot."""
        frames = [each.frame for each in self.swarm.frames if each.place != robot]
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
        key = self.swarm.request(robot, RecallRequest, question, int(timeout * SECOND))

        def is_answered() -> bool:
            self._carry_out_jobs()
            return self.swarm.response(key, RecallResponse) is not None

        self.swarm.run(0.02)
        self.swarm.run_until(is_answered, timeout + 0.08)
        return self.swarm.wait_for(key, RecallResponse, 0)

    def _carry_out_jobs(self) -> None:
        world = self.swarm.world
        for _, name, job in self._jobs.drain():
            result = carry_out(job, self.stores[name], world.now_ns)
            world.put(name, self.faults[name](result) if name in self.faults else result)

    def close(self) -> None:
        """Close the stores."""
        for store in self.stores.values():
            store.close()
