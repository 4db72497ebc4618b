"""Global ranking and validation of the robots' search results."""

from __future__ import annotations

from collections.abc import Mapping
import math

from swarm_consensus.core.base.values import value
from swarm_consensus.features.mapping.recall.protocol.messages import (
    SCORE,
    SCORE_TIE,
    Found,
    Memory,
    Query,
    RecallReply,
)

# Semantic similarity contributes up to 1, and keyword matching less than 1.
SCORE_MAX = 2 * SCORE


@value
class RankedMemory:
    """
    A memory selected by the global ranking.

    :param sources: robots that can provide the memory, each with its number for it.
    :param robots: all robots that remember the event or object.
    """

    score: int
    sources: tuple[tuple[str, int], ...]
    robots: tuple[str, ...]


def best(replies: Mapping[str, RecallReply], query: Query, first: str) -> list[RankedMemory]:
    """
    Return the best matches across all replies.

    :param first: robot to ask first for a memory that several robots have.
    """
    # Keyword scores and model scores are not comparable, so merge the two lists by rank.
    lists: dict[bool, list[tuple[str, Found]]] = {}
    for robot in sorted(replies, key=lambda robot: (robot != first, robot)):
        reply = replies[robot]
        found = lists.setdefault(reply.by_words and bool(query.text), [])
        found += [(robot, each) for each in reply.found]
    ranked: list[tuple[int, int, str, Found]] = []
    for found in lists.values():
        found.sort(key=lambda each: (-each[1].score, -each[1].time_ns))
        ranked += [(place, -each.score, robot, each) for place, (robot, each) in enumerate(found)]
    ranked.sort(key=lambda each: each[:3])
    groups: dict[object, list[tuple[str, Found]]] = {}
    for _, _, robot, each in ranked:
        groups.setdefault(each.event or (robot, each.number), []).append((robot, each))
    return [_joined(group, query, replies) for group in list(groups.values())[: query.count]]


def _joined(
    group: list[tuple[str, Found]], query: Query, replies: Mapping[str, RecallReply]
) -> RankedMemory:
    """Return the newest of the top-scoring memories of one event or object."""
    leader, top = group[0]
    good = [
        (robot, each)
        for robot, each in group
        if query.latest
        or each.score >= top.score - SCORE_TIE
        or replies[robot].by_words != replies[leader].by_words
    ]
    newest_ns = max(each.time_ns for _, each in good)
    newest = [(robot, each) for robot, each in good if each.time_ns == newest_ns]
    return RankedMemory(
        newest[0][1].score,
        tuple((robot, each.number) for robot, each in newest),
        tuple(sorted({robot for robot, _ in group})),
    )


def is_sound(reply: RecallReply, query: Query) -> bool:
    """Return whether a reply is well-formed for the query."""
    return len(reply.found) <= query.count and all(
        each.number == place and (not query.text or each.score <= SCORE_MAX)
        for place, each in enumerate(reply.found)
    )


def fits(memory: Memory, found: Found, query: Query) -> bool:
    """Return whether a memory matches its reply and query, ignoring the text score."""
    targets = memory.targets(query.relation)
    return (
        query.from_ns <= memory.time_ns <= (query.to_ns or memory.time_ns)
        and found.time_ns in (0, memory.time_ns)
        and (bool(query.text) or found.score == memory.time_ns // 1_000_000)
        and (not query.kinds or memory.kind in query.kinds)
        and (not query.about or memory.about in query.about)
        and memory.about not in query.without
        and memory.confidence >= query.confidence_min
        and not (query.latest and memory.gone)
        and (not query.relation or bool(targets))
        and (not query.targets or any(each in query.targets for each in targets))
        and all(any(_is_in(memory.place, circle) for circle in area) for area in query.areas)
    )


def _is_in(place: tuple[float, ...], circle: tuple[float, ...]) -> bool:
    # The other robot may round differently.
    return bool(place) and math.dist(place, circle[:2]) <= circle[2] * (1.0 + 1e-9)
