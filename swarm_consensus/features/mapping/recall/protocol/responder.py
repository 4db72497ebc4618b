"""
Responder for other robots' questions, with a per-robot concurrency limit.

Memories are identified by their position in a reply, because their local numbers would reveal how
many private memories a robot has.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace

from swarm_consensus.features.mapping.recall.protocol.effects import (
    Effect,
    Fetch,
    LocalSearch,
    RecallSend,
)
from swarm_consensus.features.mapping.recall.protocol.messages import (
    MemoriesWanted,
    Memory,
    MemoryNotification,
    RecallQuestion,
    RecallReply,
)

# Maximum number of concurrent searches, and of concurrent fetches, per robot.
QUESTIONS_MAX = 8
# Maximum number of replies cached per robot, for later fetches and retries.
REPLIES_MAX = 256


@dataclass(slots=True)
class _Reply:
    """A sent reply and the local numbers of its memories."""

    message: RecallReply
    numbers: list[int]
    pictures: bool


@dataclass(slots=True)
class _Asker:
    """
    Request state for one robot, by question number.

    :ivar searching: pending searches, each with whether images were requested.
    """

    searching: dict[int, bool] = field(default_factory=dict)
    fetching: set[int] = field(default_factory=set)
    replies: dict[int, _Reply] = field(default_factory=dict)


class Responder:
    """
    Handler of other robots' recall requests.

    :param dropped: counter of dropped messages, by reason.
    """

    def __init__(self, emit: Callable[[Effect], None], dropped: Counter[str]) -> None:
        self._emit = emit
        self._dropped = dropped
        self._askers: defaultdict[str, _Asker] = defaultdict(_Asker)

    def hear_question(self, robot: str, question: RecallQuestion) -> None:
        """Start a search for a question, or resend its cached reply."""
        asker, number = self._askers[robot], question.number
        if number in asker.replies:
            self._emit(RecallSend((robot,), asker.replies[number].message))
        elif number not in asker.searching:
            if len(asker.searching) >= QUESTIONS_MAX:
                self._dropped['TOO_MANY_QUESTIONS'] += 1
                return
            asker.searching[number] = question.query.pictures
            self._emit(LocalSearch(robot, number, question.query))

    def searched(self, robot: str, reply: RecallReply) -> None:
        """Send the search results to a robot."""
        asker = self._askers[robot]
        found = [replace(each, number=place) for place, each in enumerate(reply.found)]
        message = replace(reply, found=tuple(found))
        pictures = asker.searching.pop(reply.number, False)
        numbers = [each.number for each in reply.found]
        asker.replies[reply.number] = _Reply(message, numbers, pictures)
        if len(asker.replies) > REPLIES_MAX:
            del asker.replies[next(iter(asker.replies))]
        self._emit(RecallSend((robot,), message))

    def hear_wanted(self, robot: str, wanted: MemoriesWanted) -> None:
        """Start reading the requested memories of a reply."""
        asker = self._askers[robot]
        reply = asker.replies.get(wanted.number)
        if reply is None or any(place >= len(reply.numbers) for place in wanted.numbers):
            self._dropped['NOT_OFFERED'] += 1
        elif wanted.number not in asker.fetching:
            if len(asker.fetching) >= QUESTIONS_MAX:
                self._dropped['TOO_MANY_QUESTIONS'] += 1
                return
            asker.fetching.add(wanted.number)
            numbers = tuple(reply.numbers[place] for place in wanted.numbers)
            self._emit(Fetch(robot, wanted.number, numbers, reply.pictures))

    def fetched(self, robot: str, number: int, memories: Mapping[int, Memory | None]) -> None:
        """Send memories that were read."""
        asker = self._askers[robot]
        asker.fetching.discard(number)
        reply = asker.replies.get(number)
        for place, which in enumerate(reply.numbers if reply else ()):
            if which in memories:
                memory = memories[which]
                told = None if memory is None else replace(memory, number=0)
                self._emit(RecallSend((robot,), MemoryNotification(number, place, told)))
