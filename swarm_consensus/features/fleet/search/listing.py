"""Searches and questions as clients see them."""

from __future__ import annotations

from swarm_consensus.core.base.quantities import floor_percent
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.search.protocol.rows import (
    QuestionPhase,
    SearchGrid,
    SearchPhase,
    SeenObject,
)


@value
class SearchGap:
    """Connected floor that no camera has seen: a point in it, and its area in square metres."""

    x: float
    y: float
    area: float


@value
class SearchState:
    """
    A search and its result so far.

    :param seconds: how long it has run.
    :param area: the floor to search, in square metres.
    :param share: the part of that floor that a camera has seen, from 0 to 1.
    :param found: likeliest first. A weak track that is not on the map has its question as its id.
    :param gaps: the largest parts that were not seen.
    :param notes: what else limits the result.
    :param robots: those that are on their way to a viewpoint, or look there.
    :param floor: a mask of `grid`, like `seen`.
    """

    name: str
    label: str
    phase: SearchPhase
    seconds: float
    area: float
    share: float
    found: tuple[SeenObject, ...]
    gaps: tuple[SearchGap, ...]
    notes: tuple[str, ...]
    robots: tuple[str, ...]
    grid: SearchGrid
    floor: bytes
    seen: bytes

    @property
    def percent(self) -> int:
        """The `share` in whole percent, rounded down: it is 100 only if all floor was seen."""
        return floor_percent(self.share)


@value
class QuestionState:
    """
    An uncertain object.

    :param about: the robots' estimate when they opened the question, or when they settled it.
    :param looks: the second looks that have ended, without one that the answer cut short.
    :param robots: those that have seen its place.
    :param answer: if ANSWERED, the label that `operator` gave; '' if nothing is there.
    :param pictured: the robots that have given an image; only while it is ASKING.
    """

    name: str
    phase: QuestionPhase
    about: SeenObject
    reason: str
    looks: int
    robots: tuple[str, ...]
    answer: str
    operator: str
    pictured: tuple[str, ...]
