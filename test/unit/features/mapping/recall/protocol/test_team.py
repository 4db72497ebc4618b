"""Tests that team recall returns the best matches and terminates despite message loss."""

from __future__ import annotations

from collections.abc import Mapping
from random import Random

import msgspec
import pytest

from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.features.mapping.recall.protocol.effects import (
    Fetch,
    LocalSearch,
    Recalled,
    RecallSend,
    VerifyScores,
)
from swarm_consensus.features.mapping.recall.protocol.messages import (
    Found,
    MemoriesWanted,
    Memory,
    MemoryNotification,
    Query,
    RecallQuestion,
    RecallReply,
)
from swarm_consensus.features.mapping.recall.protocol.responder import QUESTIONS_MAX
from swarm_consensus.features.mapping.recall.protocol.steps import Question
from swarm_consensus.features.mapping.recall.protocol.team import REQUESTS_MAX, TeamRecall

REPEAT = 5


class Team:
    """Robots with `(score, text, event)` memories on a lossy network."""

    def __init__(
        self, memories: Mapping[str, list[tuple[int, str, int]]], loss: float = 0.0, seed: int = 1
    ) -> None:
        self.memories = memories
        self.robots = {robot: TeamRecall(robot, 1, REPEAT) for robot in memories}
        self.loss, self.random = loss, Random(seed)
        self.down: set[str] = set()
        self.by_words: set[str] = set()
        self.answers: list[Recalled] = []
        self.sent: list[object] = []

    def ask(self, robot: str, count: int = 3, ticks: int = 100) -> Recalled:
        self.robots[robot].ask(7, Question(Query('box', count=count)), self.robots, (), ticks)
        for _ in range(ticks + 1):
            self._carry_out()
            if self.answers:
                return self.answers.pop()
            for each in self.robots.values():
                each.pass_time(1, 1)
        raise AssertionError('no answer')

    def _carry_out(self) -> None:
        busy = True
        while busy:
            busy = False
            for name, robot in self.robots.items():
                for effect in robot.take_effects():
                    busy = True
                    if isinstance(effect, Recalled):
                        self.answers.append(effect)
                    elif isinstance(effect, LocalSearch):
                        robot.searched(effect.asker, self._found(name, effect))
                    elif isinstance(effect, Fetch):
                        memories = {n: self._memory(name, n) for n in effect.numbers}
                        robot.fetched(effect.asker, effect.number, memories)
                    elif isinstance(effect, VerifyScores):
                        robot.checked(effect.number, ())
                    elif name not in self.down:
                        self._deliver(name, effect)

    def _deliver(self, sender: str, send: RecallSend) -> None:
        self.sent.append(send.message)
        for name in send.to:
            if name not in self.down and self.random.random() >= self.loss:
                self.robots[name].receive(sender, send.message)

    def _found(self, name: str, search: LocalSearch) -> RecallReply:
        found = [Found(n, score, event) for n, (score, _, event) in enumerate(self.memories[name])]
        found.sort(key=lambda each: -each.score)
        best = tuple(found[: search.query.count])
        return RecallReply(search.number, name in self.by_words, best)

    def _memory(self, name: str, number: int) -> Memory:
        return Memory(number, 'note', self.memories[name][number][1], 0)


def texts(answer: Recalled) -> list[str]:
    return [each.memory.text for each in answer.findings.memories]


MEMORIES = {
    'a': [(50, 'a50', 0), (10, 'a10', 0)],
    'b': [(90, 'b90', 0), (40, 'b40', 0), (60, 'b60', 0)],
    'c': [(70, 'c70', 0)],
}


@pytest.mark.parametrize('loss', [0.0, 0.3])
def test_team_recall_returns_best_matches_in_score_order(loss: float) -> None:
    for seed in range(20):
        answer = Team(MEMORIES, loss, seed).ask('a', ticks=400)
        assert texts(answer) == ['b90', 'c70', 'b60']
        assert (answer.key, answer.coverage.answered) == (7, ('a', 'b', 'c'))


def test_only_top_ranked_memories_are_transferred() -> None:
    team = Team(MEMORIES)
    team.ask('a')
    travelled = [each.memory for each in team.sent if isinstance(each, MemoryNotification)]
    assert sorted(each.text for each in travelled if each) == ['b60', 'b90', 'c70']


def test_offline_robot_is_reported_silent_and_others_answer() -> None:
    team = Team(MEMORIES)
    team.down.add('b')
    answer = team.ask('a')
    assert texts(answer) == ['c70', 'a50', 'a10']
    assert (answer.coverage.answered, answer.coverage.silent) == (('a', 'c'), ('b',))


def test_robot_lost_before_sending_memories_is_reported_silent() -> None:
    team = Team({'a': [(1, 'a1', 0)], 'b': [(2, 'b2', 0)]})
    team.robots['b'].fetched = lambda *_: None  # type: ignore[method-assign]
    answer = team.ask('a')
    assert texts(answer) == ['a1']
    assert answer.coverage.silent == ('b',)


def test_shared_memory_is_deduplicated_and_fetched_from_any_holder() -> None:
    team = Team(
        {'a': [(5, 'own', 0)], 'b': [(9, 'event', 77)], 'c': [(9, 'event', 77), (3, 'c3', 0)]}
    )
    answer = team.ask('a')
    assert texts(answer) == ['event', 'own', 'c3']
    assert answer.findings.memories[0].robots == ('b', 'c')
    team.robots['b'].fetched = lambda *_: None  # type: ignore[method-assign]
    answer = team.ask('a')
    assert (texts(answer)[0], answer.findings.memories[0].robot) == ('event', 'c')


def test_keyword_scores_do_not_displace_embedding_results() -> None:
    team = Team({'a': [(30, 'a', 0), (20, 'a2', 0)], 'b': [(9999, 'b', 0), (9998, 'b2', 0)]})
    team.by_words.add('b')
    answer = team.ask('a', count=2)
    assert sorted(texts(answer)) == ['a', 'b']
    assert answer.coverage.by_words == ('b',)


def test_query_flood_is_limited_and_counted() -> None:
    robot = TeamRecall('a', 1, REPEAT)
    for number in range(100):
        robot.receive('b', RecallQuestion(number, Query('x')))
    assert len(robot.take_effects()) == QUESTIONS_MAX
    assert robot.dropped['TOO_MANY_QUESTIONS'] == 100 - QUESTIONS_MAX
    robot.receive('c', RecallQuestion(1, Query('x')))
    assert len(robot.take_effects()) == 1


def test_duplicate_and_unoffered_fetch_requests_are_bounded() -> None:
    robot = TeamRecall('a', 1, REPEAT)
    robot.searched('b', RecallReply(1, False, (Found(77, 5),)))
    robot.take_effects()
    for number, place in ((1, 77), (2, 0), (1, 0), (1, 0)):
        robot.receive('b', MemoriesWanted(number, (place,)))
    assert robot.take_effects() == [Fetch('b', 1, (77,), False)]
    robot.pass_time(REPEAT, REPEAT)
    for _ in range(1_000):
        robot.receive('b', RecallQuestion(1, Query('x')))
    assert len(robot.take_effects()) == REQUESTS_MAX
    assert robot.dropped == {'NOT_OFFERED': 2, 'FLOOD': 1_000 - REQUESTS_MAX}


@pytest.mark.parametrize(
    ('message', 'field', 'bad'),
    [
        (RecallQuestion(1, Query()), 3, [1.0, 2.0]),
        (MemoryNotification(1, 0, Memory(0, 'note', 'x', 1)), 4, [1.0]),
        (MemoryNotification(1, 0, Memory(0, 'note', 'x', 1)), 3, 2**62),
    ],
)
def test_invalid_positions_and_times_are_malformed(
    message: object, field: int, bad: object
) -> None:
    plain = msgspec.msgpack.decode(MESSAGES.encode(message))
    assert MESSAGES.decode(msgspec.msgpack.encode(plain)) == message
    plain[1][-1][field] = bad
    with pytest.raises(MalformedError):
        MESSAGES.decode(msgspec.msgpack.encode(plain))


def test_unsolicited_responses_are_ignored() -> None:
    robot = TeamRecall('a', 1, REPEAT)
    robot.ask(1, Question(Query('x')), ['a', 'b'], (), 100)
    robot.take_effects()
    robot.receive('c', RecallReply(1, False, (Found(1, 10**9),)))
    robot.receive('b', RecallReply(5, False, (Found(1, 10**9),)))
    robot.receive('b', MemoryNotification(1, 1, Memory(1, 'note', 'lie', 0)))
    assert robot.take_effects() == []
    robot.searched('a', RecallReply(1, False, ()))
    robot.receive('b', RecallReply(1, False, (Found(0, 2),)))
    assert robot.take_effects() == [RecallSend(('b',), MemoriesWanted(1, (0,)))]
    robot.receive('b', MemoryNotification(1, 9, Memory(9, 'note', 'not wanted', 0)))
    assert robot.take_effects() == []
