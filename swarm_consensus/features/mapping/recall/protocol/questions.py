"""Builds and validates a user's question. The client and the service `recall` both use this."""

from __future__ import annotations

from collections.abc import Sequence
import math

from swarm_consensus.features.mapping.recall.protocol.messages import (
    COUNT_MAX,
    KINDS_MAX,
    NAME_MAX,
    TEXT_MAX,
    TIME_NS_MAX,
    Query,
)
from swarm_consensus.features.mapping.recall.protocol.steps import Question, parse_steps

COUNT_DEFAULT, WITHIN_DEFAULT_M = 10, 5.0


def new_question(
    *,
    text: str,
    kinds: Sequence[str],
    about: str,
    near: str,
    place: Sequence[float],
    within: float,
    since: int,
    until: int,
    robots: Sequence[str],
    steps: Sequence[str],
    latest: bool,
    confidence_min: float,
    pictures: bool,
    count_max: int,
) -> Question:
    """
    Return the question with the fields of srv/Recall.srv; `since` and `until` are in ns.

    :raises ValueError: a field is invalid.
    """
    require_short(text=text)
    named = {f'kinds[{index}]': kind for index, kind in enumerate(kinds)}
    require_short(NAME_MAX, about=about, near=near, **named)
    if len(kinds) > KINDS_MAX:
        raise ValueError(f'there are {len(kinds)} kinds, give up to {KINDS_MAX}')
    if not 0 <= count_max <= COUNT_MAX:
        raise ValueError(f'count_max is {count_max}, give up to {COUNT_MAX}')
    place = valid_place(place)
    if place and near:
        raise ValueError('give near or place, not both')
    if not 0.0 <= within < math.inf:
        raise ValueError(f'within is {within} m, give 0 or more')
    if len(robots) > COUNT_MAX:
        raise ValueError(f'there are {len(robots)} robots, give up to {COUNT_MAX}')
    within_m = within or WITHIN_DEFAULT_M
    query = Query(
        text=text.strip(),
        kinds=tuple(kinds),
        about=(about,) if about else (),
        near=(*place, within_m) if place else (),
        from_ns=valid_time('since', since),
        to_ns=valid_time('until', until),
        count=count_max or COUNT_DEFAULT,
        confidence_min=valid_probability('confidence_min', confidence_min),
        latest=latest,
        pictures=pictures,
    )
    if 0 < query.to_ns < query.from_ns:
        raise ValueError('since is later than until')
    return Question(query, parse_steps(steps), near, within_m, tuple(robots))


def check_question(question: Question) -> None:
    """Raise ValueError if a question is invalid, or sets fields that only a robot may set."""
    query = question.query
    rebuilt = new_question(
        text=query.text,
        kinds=query.kinds,
        about=query.about[0] if query.about else '',
        near=question.near,
        place=query.near[:2],
        within=question.within_m,
        since=query.from_ns,
        until=query.to_ns,
        robots=question.robots,
        steps=[f'{x.name}({x.start})' if x.start else x.name for x in question.steps],
        latest=query.latest,
        confidence_min=query.confidence_min,
        pictures=query.pictures,
        count_max=query.count,
    )
    if rebuilt != question:
        raise ValueError('the question has fields that only a robot may set')


def require_short(limit: int = TEXT_MAX, **texts: str) -> None:
    """Raise ValueError if a text has more than `limit` characters."""
    for name, text in texts.items():
        if len(text) > limit:
            raise ValueError(f'{name} has {len(text)} characters, give up to {limit}')


def valid_time(name: str, time_ns: int) -> int:
    """Return a time, or raise ValueError if a ROS message cannot hold it."""
    if not 0 <= time_ns <= TIME_NS_MAX:
        raise ValueError(f'{name} is not between 1970 and 2038')
    return time_ns


def valid_probability(name: str, given: float) -> float:
    """Return a probability, or raise ValueError."""
    if not 0.0 <= given <= 1.0:
        raise ValueError(f'{name} is {given}, give 0 to 1')
    return given


def valid_place(place: Sequence[float]) -> tuple[float, ...]:
    """Return x and y, or () for no place; raise ValueError for anything else."""
    found = tuple(map(float, place))
    if len(found) not in (0, 2) or not all(map(math.isfinite, found)):
        raise ValueError(f'place is {list(found)}, give x and y, or nothing')
    return found
