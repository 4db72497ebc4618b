"""
One robot's side of queries over the memories of all robots.

A question is split into queries (plan.py). Each goes to the robots that may have matches
(sketch.py) and returns the best memories overall (top_k.py).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from swarm_consensus.features.mapping.recall.protocol.effects import (
    Coverage,
    Effect,
    Recalled,
    RecallFindings,
    Recollection,
)
from swarm_consensus.features.mapping.recall.protocol.messages import (
    MemoriesWanted,
    Memory,
    MemoryNotification,
    Message,
    Query,
    RecallQuestion,
    RecallReply,
)
from swarm_consensus.features.mapping.recall.protocol.plan import Queries, QueryPlan
from swarm_consensus.features.mapping.recall.protocol.responder import Responder
from swarm_consensus.features.mapping.recall.protocol.sketch import may_know
from swarm_consensus.features.mapping.recall.protocol.sketch_exchange import SketchExchange
from swarm_consensus.features.mapping.recall.protocol.steps import Question
from swarm_consensus.features.mapping.recall.protocol.top_k import TopK

# Maximum number of requests handled per robot within `repeat_ticks`.
REQUESTS_MAX = 100


@dataclass(slots=True)
class _Open:
    """
    A pending local question and each robot's participation so far.

    :ivar there: reachable robots.
    :ivar absent: unreachable robots.
    """

    key: int
    queries: Queries[RecallFindings]
    stems: Mapping[str, tuple[str, ...]]
    there: set[str]
    absent: set[str]
    ticks_left: int
    answered: set[str] = field(default_factory=set)
    skipped: set[str] = field(default_factory=set)
    silent: set[str] = field(default_factory=set)
    rejected: set[str] = field(default_factory=set)
    by_words: set[str] = field(default_factory=set)
    sketch_age_ticks: int = 0

    def coverage(self) -> Coverage:
        """Return the coverage of the answer."""
        failed = self.silent | self.rejected
        return Coverage(
            answered=tuple(sorted(self.answered - failed)),
            skipped=tuple(sorted(self.skipped - self.answered - failed)),
            silent=tuple(sorted(self.silent - self.rejected)),
            rejected=tuple(sorted(self.rejected)),
            by_words=tuple(sorted(self.by_words)),
            sketch_age_ticks=self.sketch_age_ticks,
        )


class TeamRecall:
    """
    State machine that asks and answers recall questions.

    :param first: number of the first query; must exceed all numbers used by earlier boots.
    :param repeat_ticks: retry interval for robots that have not responded.
    :ivar dropped: number of dropped messages, by reason.
    """

    def __init__(self, robot: str, first: int, repeat_ticks: int) -> None:
        self._robot = robot
        self._next = first
        self._repeat_ticks = repeat_ticks
        self._open: dict[int, tuple[_Open, TopK]] = {}
        self._effects: list[Effect] = []
        self._requests: Counter[str] = Counter()
        self._requests_ticks = 0
        self.dropped: Counter[str] = Counter()
        self._responder = Responder(self._effects.append, self.dropped)
        self.sketches = SketchExchange(repeat_ticks, self._effects.append)

    @property
    def idle(self) -> bool:
        """Return whether no question is open."""
        return not self._open

    def take_effects(self) -> list[Effect]:
        """Return and clear the pending effects."""
        effects = self._effects.copy()
        self._effects.clear()
        return effects

    # -- asking ------------------------------------------------------------------------------------

    def ask(
        self, key: int, question: Question, there: Iterable[str], absent: Iterable[str], ticks: int
    ) -> None:
        """
        Start a question to this robot and its peers.

        :param key: identifier returned with the answer.
        :param absent: robots known to be unreachable.
        :param ticks: timeout after which the results so far are returned.
        """
        queries, stems = QueryPlan(question).run(), dict(question.stems)
        asked = _Open(key, queries, stems, {self._robot, *there}, set(absent), ticks)
        self._go_on(asked, None)

    def _go_on(self, question: _Open, found: list[Recollection] | None) -> None:
        """Start a question's next query, or answer it; `found` is None for the first query."""
        try:
            queries = question.queries
            query, robots = next(queries) if found is None else queries.send(found)
        except StopIteration as end:
            self._effects.append(Recalled(question.key, end.value, question.coverage()))
            return
        number = self._next
        self._next += 1
        top = TopK(
            *(self._robot, RecallQuestion(number, query), self._choose(question, query, robots)),
            *(question.ticks_left, self._repeat_ticks, self._effects.append),
        )
        self._open[number] = question, top
        self._settle(number)

    def _choose(self, question: _Open, query: Query, robots: Iterable[str]) -> list[str]:
        """Return the robots to query, skipping those that have already failed."""
        meant = set(robots) or question.there | question.absent
        question.silent |= meant - question.there
        asked = []
        for robot in sorted(meant - question.silent - question.rejected):
            held = self.sketches.held(robot)
            if held is None or may_know(held[0], query, question.stems):
                asked.append(robot)
                continue
            sketch, age_ticks = held
            question.skipped.add(robot)
            question.sketch_age_ticks = max(question.sketch_age_ticks, age_ticks)
            if sketch.by_words:
                question.by_words.add(robot)
        return asked

    def _settle(self, number: int) -> None:
        question, top = self._open[number]
        if not top.done:
            return
        del self._open[number]
        question.answered.update(top.replies)
        question.by_words.update(robot for robot, reply in top.replies.items() if reply.by_words)
        question.silent |= top.silent
        question.rejected |= top.rejected
        if top.rejected:
            self.dropped['NONSENSE'] += len(top.rejected)
        self._go_on(question, top.result())

    # -- incoming messages -------------------------------------------------------------------------

    def receive(self, sender: str, message: Message, incarnation: int = 0) -> None:
        """Process a message from another robot."""
        if isinstance(message, RecallReply | MemoryNotification):
            self._hear(sender, message)
            return
        self._requests[sender] += 1
        if self._requests[sender] > REQUESTS_MAX:
            self.dropped['FLOOD'] += 1
        elif isinstance(message, RecallQuestion):
            self._responder.hear_question(sender, message)
        elif isinstance(message, MemoriesWanted):
            self._responder.hear_wanted(sender, message)
        else:
            self.sketches.receive(sender, incarnation, message)

    def _hear(self, robot: str, answer: RecallReply | MemoryNotification) -> None:
        if answer.number not in self._open:
            return
        _, top = self._open[answer.number]
        if isinstance(answer, RecallReply):
            top.hear_reply(robot, answer)
        else:
            top.hear_memory(robot, answer)
        self._settle(answer.number)

    def searched(self, asker: str, reply: RecallReply) -> None:
        """Process the result of a local search."""
        if asker == self._robot:
            self._hear(asker, reply)
        else:
            self._responder.searched(asker, reply)

    def fetched(self, asker: str, number: int, memories: Mapping[int, Memory | None]) -> None:
        """Process local memories that were read."""
        if asker != self._robot:
            self._responder.fetched(asker, number, memories)
            return
        for which, memory in memories.items():
            self._hear(asker, MemoryNotification(number, which, memory))

    def checked(self, number: int, overstated: Iterable[str]) -> None:
        """Process the list of robots that overstated their scores."""
        if number in self._open:
            self._open[number][1].checked(overstated)
            self._settle(number)

    def pass_time(self, ticks: int, ticks_max: int) -> None:
        """
        Advance time by `ticks`.

        :param ticks_max: maximum ticks charged to questions, since responses may still be queued
            after a pause.
        """
        self.sketches.pass_time(ticks)
        self._requests_ticks += ticks
        if self._requests_ticks >= self._repeat_ticks:
            self._requests_ticks = 0
            self._requests.clear()
        for _ in range(min(ticks, ticks_max) if self._open else 0):
            for number, (question, top) in tuple(self._open.items()):
                question.ticks_left -= 1
                top.tick()
                self._settle(number)
