"""Effects and results of `TeamRecall`."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.features.mapping.recall.protocol.messages import Memory, Message, Query


@value
class RecallSend:
    """A message and its recipients."""

    to: tuple[str, ...]
    message: Message


@value
class LocalSearch:
    """
    Request to search the local memories; pass the result to `searched`.

    :param asker: the requesting robot; memories that it may not see are omitted.
    """

    asker: str
    number: int
    query: Query


@value
class Fetch:
    """Request to read local memories; pass them to `fetched`."""

    asker: str
    number: int
    numbers: tuple[int, ...]
    pictures: bool


@value
class ClaimedScore:
    """The score that another robot has given a text."""

    robot: str
    text: str
    score: int
    by_words: bool


@value
class VerifyScores:
    """Request to rescore claims; pass the robots that overstated to `checked`."""

    number: int
    text: str
    claims: tuple[ClaimedScore, ...]


@value
class Recollection:
    """
    A memory and the robots that have it.

    :param robot: robot that sent the memory.
    :param robots: all robots that remember the event or object.
    """

    robot: str
    memory: Memory
    score: int
    robots: tuple[str, ...]


@value
class RecallFindings:
    """
    Results of a question.

    :param memories: matching memories, best first.
    :param things: names that the steps lead to or, without steps, the subjects of the memories.
    :param truncated: whether a step reached its result limit.
    :param refusal: reason why the question cannot be answered; '' if it can.
    """

    memories: tuple[Recollection, ...] = ()
    things: tuple[str, ...] = ()
    truncated: bool = False
    refusal: str = ''


@value
class Coverage:
    """
    The robots that an answer covers. The first four fields are disjoint.

    :param answered: robots whose memories were searched.
    :param skipped: robots whose sketches rule out a match.
    :param silent: robots that did not respond, or responded incompletely.
    :param rejected: robots whose response was invalid.
    :param by_words: robots that had no language model.
    :param sketch_age_ticks: time since the oldest sketch used was last confirmed.
    """

    answered: tuple[str, ...] = ()
    skipped: tuple[str, ...] = ()
    silent: tuple[str, ...] = ()
    rejected: tuple[str, ...] = ()
    by_words: tuple[str, ...] = ()
    sketch_age_ticks: int = 0


@value
class Recalled:
    """The answer to the question identified by `key`."""

    key: int
    findings: RecallFindings
    coverage: Coverage


Effect = RecallSend | LocalSearch | Fetch | VerifyScores | Recalled
