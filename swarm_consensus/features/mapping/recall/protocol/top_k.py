"""
A distributed top-k query over several robots' memories.

Each robot first reports only the scores of its best memories. The requester then fetches just the
global best, which gives the exact result for a fraction of the bytes (as in Cao and Wang,
"Efficient top-k query calculation in distributed networks", 2004). If a robot fails to deliver a
memory, the selection is repeated without it.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable
from dataclasses import replace

from swarm_consensus.features.mapping.recall.protocol.effects import (
    ClaimedScore,
    Effect,
    Fetch,
    LocalSearch,
    RecallSend,
    Recollection,
    VerifyScores,
)
from swarm_consensus.features.mapping.recall.protocol.messages import (
    MemoriesWanted,
    Memory,
    MemoryNotification,
    Query,
    RecallQuestion,
    RecallReply,
)
from swarm_consensus.features.mapping.recall.protocol.ranking import (
    RankedMemory,
    best,
    fits,
    is_sound,
)

# Keep the backoff short, because a user is waiting for the answer.
BACKOFF_MAX = 2
# Number of memories rescored per robot; each costs one language model run.
CLAIMS_MAX = 2

Source = tuple[str, int]


class TopK:
    """
    One query issued by this robot.

    :param asked: robots to query, which may include this robot.
    :param ticks: timeout after which the query finishes with the results so far.
    :param repeat_ticks: retry interval for robots that have not responded.
    :ivar replies: replies from the robots whose memories were searched.
    :ivar silent: robots that did not respond, or responded incompletely.
    :ivar rejected: robots whose response was invalid.
    """

    def __init__(
        self,
        robot: str,
        question: RecallQuestion,
        asked: Iterable[str],
        ticks: int,
        repeat_ticks: int,
        emit: Callable[[Effect], None],
    ) -> None:
        self._robot = robot
        self._number = question.number
        self._query: Query = question.query
        self._waiting = set(asked)
        self._ticks = ticks
        self._repeat_ticks = self._repeat_at = repeat_ticks
        self._emit = emit
        self._now = self._repeats = 0
        self._choices: list[RankedMemory] = []
        self._wanted: set[Source] = set()
        self._memories: dict[Source, Memory] = {}
        self._checked = {robot}
        self._checking = False
        self.replies: dict[str, RecallReply] = {}
        self.silent: set[str] = set()
        self.rejected: set[str] = set()
        self.done = not self._waiting
        if robot in self._waiting:
            emit(LocalSearch(robot, self._number, self._query))
        self._send_question()

    def result(self) -> list[Recollection]:
        """Return the best memories received so far."""
        return [
            Recollection(source[0], self._memories[source], choice.score, choice.robots)
            for choice in self._choices
            if (source := self._told(choice)) is not None
        ]

    def _told(self, choice: RankedMemory) -> Source | None:
        return next((each for each in choice.sources if each in self._memories), None)

    def _missing(self) -> list[RankedMemory]:
        return [choice for choice in self._choices if self._told(choice) is None]

    # -- incoming messages -------------------------------------------------------------------------

    def hear_reply(self, robot: str, reply: RecallReply) -> None:
        """Process a robot's search results."""
        if robot not in self._waiting:
            return
        self._waiting.remove(robot)
        if reply.failed:
            self.silent.add(robot)
        elif robot == self._robot or is_sound(reply, self._query):
            self.replies[robot] = reply
        else:
            self.rejected.add(robot)
        if not self._waiting:
            self._choose()

    def hear_memory(self, robot: str, told: MemoryNotification) -> None:
        """Process a requested memory."""
        source, reply = (robot, told.memory_number), self.replies.get(robot)
        if source not in self._wanted or reply is None:
            return
        self._wanted.remove(source)
        found = next(each for each in reply.found if each.number == told.memory_number)
        if told.memory is None:
            self._withdraw(robot, {found.number})
            self._choose()
        elif fits(told.memory, found, self._query):
            self._memories[source] = told.memory
            self._finish()
        else:
            self._reject((robot,))

    def checked(self, overstated: Iterable[str]) -> None:
        """Reject the robots that overstated their scores."""
        self._checking = False
        self._reject(overstated)

    def tick(self) -> None:
        """Advance time by one tick."""
        self._now += 1
        if self._now >= self._ticks:
            self.silent |= self._waiting | self._overdue()
            self.done = True
        elif self._waiting and self._now >= self._ticks // 2:
            # Reserve half of the timeout for fetching the memories.
            self.silent |= self._waiting
            self._waiting.clear()
            self._choose()
        elif self._now == self._ticks * 7 // 8:
            for robot in self._overdue() - {self._robot}:
                self.silent.add(robot)
                numbers = [each.number for each in self.replies[robot].found]
                self._withdraw(robot, {n for n in numbers if (robot, n) not in self._memories})
            self._choose()
        elif self._now >= self._repeat_at:
            self._repeat_at = self._now + BACKOFF_MAX * self._repeat_ticks
            self._repeats += not self._waiting
            self._send_question()
            self._fetch(self._missing())

    # -- selection and fetching --------------------------------------------------------------------

    def _overdue(self) -> set[str]:
        missing = [source for choice in self._missing() for source in choice.sources]
        return {robot for robot, _ in self._wanted.intersection(missing)}

    def _withdraw(self, robot: str, numbers: set[int]) -> None:
        """Remove memories from a reply."""
        reply = self.replies[robot]
        left = tuple(each for each in reply.found if each.number not in numbers)
        self.replies[robot] = replace(reply, found=left)
        self._wanted -= {(robot, number) for number in numbers}

    def _reject(self, robots: Iterable[str]) -> None:
        for robot in robots:
            self.rejected.add(robot)
            self.replies.pop(robot, None)
        self._choose()

    def _send_question(self) -> None:
        others = tuple(sorted(self._waiting - {self._robot}))
        if others:
            self._emit(RecallSend(others, RecallQuestion(self._number, self._query)))

    def _choose(self) -> None:
        """Select the best results and fetch those not yet requested."""
        self._choices = best(self.replies, self._query, self._robot)
        self._repeat_at = self._now + self._repeat_ticks
        self._fetch([each for each in self._missing() if self._wanted.isdisjoint(each.sources)])
        self._finish()

    def _fetch(self, choices: Iterable[RankedMemory]) -> None:
        wanted: dict[str, list[int]] = {}
        for choice in choices:
            # Rotate sources on retries: another robot with the memory may be easier to reach.
            robot, number = source = choice.sources[self._repeats % len(choice.sources)]
            if robot != self._robot or source not in self._wanted:
                wanted.setdefault(robot, []).append(number)
            self._wanted.add(source)
        for robot, numbers in wanted.items():
            if robot == self._robot:
                self._emit(Fetch(robot, self._number, tuple(numbers), self._query.pictures))
            else:
                self._emit(RecallSend((robot,), MemoriesWanted(self._number, tuple(numbers))))

    def _finish(self) -> None:
        """Once all memories have arrived, rescore a sample and then finish."""
        if self._checking or self._missing():
            return
        claims: list[ClaimedScore] = []
        taken: Counter[str] = Counter()
        for robot, number in filter(None, map(self._told, self._choices)):
            if self._query.text and robot not in self._checked and taken[robot] < CLAIMS_MAX:
                taken[robot] += 1
                reply, text = self.replies[robot], self._memories[robot, number].text
                score = next(each.score for each in reply.found if each.number == number)
                claims.append(ClaimedScore(robot, text, score, reply.by_words))
        self._checked.update(taken)
        self._checking, self.done = bool(claims), not claims
        if claims:
            self._emit(VerifyScores(self._number, self._query.text, tuple(claims)))
