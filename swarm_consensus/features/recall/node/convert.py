"""Conversions between ROS messages and recall queries and results."""

from __future__ import annotations

from typing import Any

from builtin_interfaces.msg import Time

from swarm_consensus.core.ros.convert import stamp_to_ns
from swarm_consensus.core.ros.same_fields import to_message
from swarm_consensus.features.recall.messages import RecallResponse
from swarm_consensus.features.recall.protocol.effects import Recollection
from swarm_consensus.features.recall.protocol.messages import (
    COUNT_MAX,
    KINDS_MAX,
    NAME_MAX,
    PICTURE_BYTES_MAX,
    RELATIONS,
    RELATIONS_MAX,
    TEXT_MAX,
    TIME_NS_MAX,
    Memory,
    Query,
    Relation,
)
from swarm_consensus.features.recall.protocol.steps import Question, parse_steps, relation_name
from swarm_consensus.features.recall.store.sharing import stored_kind
from swarm_consensus.msg import Memory as MemoryMessage
from swarm_consensus.msg import MemoryRelation
from swarm_consensus.srv import Recall, Remember

COUNT_DEFAULT, WITHIN_DEFAULT_M = 10, 5.0
JPEG = b'\xff\xd8\xff'


def memory_from_request(request: Remember.Request, now_ns: int) -> Memory:
    """
    Convert a `Remember` request to a memory.

    :raises ValueError: a field is invalid.
    """
    if not request.text.strip():
        raise ValueError('text is empty; say what is to be remembered')
    _require_short(text=request.text)
    _require_short(NAME_MAX, kind=request.kind, about=request.about, event=request.event)
    return Memory(
        *(0, stored_kind(request.kind), request.text, _time('stamp', request.stamp) or now_ns),
        *(_place(request.place), request.about, request.event),
        confidence=_probability('confidence', request.confidence),
        relations=_relations(request),
        picture=_picture(bytes(request.picture)),
    )


def _relations(request: Remember.Request) -> tuple[Relation, ...]:
    found = tuple(Relation(relation_name(each.name), each.target) for each in request.relations)
    if found and not request.about:
        raise ValueError('a relation needs about: the name of the thing that it starts from')
    if len(found) > RELATIONS_MAX:
        raise ValueError(f'there are {len(found)} relations, give up to {RELATIONS_MAX}')
    for each in found:
        _require_short(NAME_MAX, relation=each.name, target=each.target)
        if each.name not in RELATIONS:
            raise ValueError(f"'{each.name}' is no relation; there are {', '.join(RELATIONS)}")
        if not each.target.strip():
            raise ValueError(f'the relation {each.name} has no target; name the other thing')
    return found


def _picture(data: bytes) -> bytes:
    if len(data) > PICTURE_BYTES_MAX:
        raise ValueError(f'picture has {len(data)} bytes, give up to {PICTURE_BYTES_MAX}')
    if data and not data.startswith(JPEG):
        raise ValueError('picture is no JPEG')
    return data


def question_from_request(request: Recall.Request) -> Question:
    """
    Convert a `Recall` request to a question.

    :raises ValueError: the request is invalid.
    """
    _require_short(text=request.text)
    _require_short(NAME_MAX, about=request.about, near=request.near, **_named(request.kinds))
    if len(request.kinds) > KINDS_MAX:
        raise ValueError(f'there are {len(request.kinds)} kinds, give up to {KINDS_MAX}')
    if not 0 <= request.count_max <= COUNT_MAX:
        raise ValueError(f'count_max is {request.count_max}, give up to {COUNT_MAX}')
    place = _place(request.place)
    if place and request.near:
        raise ValueError('give near or place, not both')
    if not 0.0 <= request.within < float('inf'):
        raise ValueError(f'within is {request.within} m, give 0 or more')
    if len(request.robots) > COUNT_MAX:
        raise ValueError(f'there are {len(request.robots)} robots, give up to {COUNT_MAX}')
    within_m = request.within or WITHIN_DEFAULT_M
    query = Query(
        text=request.text.strip(),
        kinds=tuple(request.kinds),
        about=(request.about,) if request.about else (),
        near=(*place, within_m) if place else (),
        from_ns=_time('since', request.since),
        to_ns=_time('until', request.until),
        count=request.count_max or COUNT_DEFAULT,
        confidence_min=_probability('confidence_min', request.confidence_min),
        latest=request.latest,
        pictures=request.pictures,
    )
    if 0 < query.to_ns < query.from_ns:
        raise ValueError('since is later than until')
    return Question(
        query, parse_steps(request.steps), request.near, within_m, tuple(request.robots)
    )


def _time(name: str, stamp: Any) -> int:
    time_ns = stamp_to_ns(stamp)
    if stamp.sec < 0 or time_ns > TIME_NS_MAX:
        raise ValueError(f'{name} is not between 1970 and 2038')
    return time_ns


def _probability(name: str, given: float) -> float:
    if not 0.0 <= given <= 1.0:
        raise ValueError(f'{name} is {given}, give 0 to 1')
    return given


def _named(kinds: Any) -> dict[str, str]:
    return {f'kinds[{place}]': kind for place, kind in enumerate(kinds)}


def _require_short(limit: int = TEXT_MAX, **texts: str) -> None:
    for name, text in texts.items():
        if len(text) > limit:
            raise ValueError(f'{name} has {len(text)} characters, give up to {limit}')


def _place(place: Any) -> tuple[float, ...]:
    found = tuple(map(float, place))
    if len(found) not in (0, 2) or not all(abs(each) < float('inf') for each in found):
        raise ValueError(f'place is {list(found)}, give x and y, or nothing')
    return found


def fill_recall_response(response: Recall.Response, answer: RecallResponse) -> None:
    """Write the recalled memories into the service response."""
    response.status, response.reason = int(answer.status), answer.reason
    findings, coverage = answer.findings, answer.coverage
    response.memories = [_to_message(each) for each in findings.memories]
    response.things, response.truncated = list(findings.things), findings.truncated
    response.answered = list(coverage.answered)
    response.skipped, response.sketch_age = list(coverage.skipped), answer.sketch_age_ns * 1e-9
    response.silent = list(coverage.silent)
    response.rejected = list(coverage.rejected)
    response.by_words = list(coverage.by_words)


def _to_message(found: Recollection) -> MemoryMessage:
    memory = found.memory
    seconds, rest_ns = divmod(memory.time_ns, 1_000_000_000)
    return to_message(
        MemoryMessage(),
        memory,
        stamp=Time(sec=seconds, nanosec=rest_ns),
        robot=found.robot,
        robots=found.robots,
        score=float(found.score),
        relations=[to_message(MemoryRelation(), each) for each in memory.relations],
    )
