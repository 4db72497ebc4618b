"""A program on each robot of a world, which keeps its answers as the clients do."""

from __future__ import annotations

from functools import partial

from swarm_consensus.core.decide.answers.held_answers import HeldAnswers
from swarm_consensus.core.decide.answers.present_answers import (
    REPEAT_PERIOD_NS,
    AnswersRepeated,
    RepeatAnswers,
)
from swarm_consensus.core.decide.values.types import Decision
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.simulation.world import World


class Subscribers:
    """The programs of a world's robots. They run on if their robot hangs, dies or restarts."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._clients = {robot: HeldAnswers() for robot in world.robots}
        # By robot and subject, the last answer or expiry that the program was given.
        self._given: dict[tuple[str, str], Decision] = {}
        world.listen(self._hear)
        world.at(world.now_ns, self._request_repeats)

    def answer(self, robot: str, subject: str) -> Decision | None:
        """Return the answer on which a robot's program acts now; None if it has none."""
        self._give(robot, self._clients[robot].take_expired(self._world.now_ns))
        decision = self._given.get((robot, subject))
        return decision if decision is not None and decision.status.answered else None

    def _request_repeats(self) -> None:
        for robot in self._clients:
            self._world.put(robot, RepeatAnswers())
        self._world.at(self._world.now_ns + REPEAT_PERIOD_NS, self._request_repeats)

    def _hear(self, now_ns: int, robot: str, output: Output) -> None:
        if isinstance(output, AnswersRepeated):
            published_ns = max(now_ns, self._world.writes_until_ns(robot))
            self._world.at(published_ns, partial(self._receive, robot, output))

    def _receive(self, robot: str, repeat: AnswersRepeated) -> None:
        self._give(robot, self._clients[robot].on_repeat(repeat, self._world.now_ns))

    def _give(self, robot: str, decisions: list[Decision]) -> None:
        for decision in decisions:
            # A report such as NO_QUORUM replaces no answer.
            if decision.status.answered or decision.expired:
                self._given[robot, decision.subject] = decision
