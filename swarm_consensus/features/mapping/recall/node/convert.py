"""Conversions between ROS messages and recall queries and results."""

from __future__ import annotations

from builtin_interfaces.msg import Time

from swarm_consensus.core.ros.convert import stamp_from_ns, stamp_to_ns
from swarm_consensus.core.ros.same_fields import fields_of, to_message
from swarm_consensus.features.mapping.recall.messages import RecallResponse
from swarm_consensus.features.mapping.recall.protocol.effects import Recollection
from swarm_consensus.features.mapping.recall.protocol.messages import (
    NAME_MAX,
    PICTURE_BYTES_MAX,
    RELATIONS,
    RELATIONS_MAX,
    Memory,
    Relation,
)
from swarm_consensus.features.mapping.recall.protocol.questions import (
    new_question,
    require_short,
    valid_place,
    valid_probability,
    valid_time,
)
from swarm_consensus.features.mapping.recall.protocol.steps import Question, relation_name
from swarm_consensus.features.mapping.recall.store.sharing import stored_kind
from swarm_consensus.msg import Memory as MemoryMessage
from swarm_consensus.msg import MemoryRelation
from swarm_consensus.srv import Recall, Remember

JPEG = b'\xff\xd8\xff'


def memory_from_request(request: Remember.Request, now_ns: int) -> Memory:
    """
    Convert a `Remember` request to a memory.

    :raises ValueError: a field is invalid.
    """
    if not request.text.strip():
        raise ValueError('text is empty; say what is to be remembered')
    require_short(text=request.text)
    require_short(NAME_MAX, kind=request.kind, about=request.about, event=request.event)
    return Memory(
        *(0, stored_kind(request.kind), request.text, _time('stamp', request.stamp) or now_ns),
        *(valid_place(request.place), request.about, request.event),
        confidence=valid_probability('confidence', request.confidence),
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
        require_short(NAME_MAX, relation=each.name, target=each.target)
        if each.name not in RELATIONS:
            raise ValueError(f"'{each.name}' is not a relation; there are {', '.join(RELATIONS)}")
        if not each.target.strip():
            raise ValueError(f'the relation {each.name} has no target; name the other thing')
    return found


def _picture(data: bytes) -> bytes:
    if len(data) > PICTURE_BYTES_MAX:
        raise ValueError(f'picture has {len(data)} bytes, give up to {PICTURE_BYTES_MAX}')
    if data and not data.startswith(JPEG):
        raise ValueError('picture is not a JPEG image')
    return data


def question_from_request(request: Recall.Request) -> Question:
    """
    Convert a `Recall` request to a question.

    :raises ValueError: the request is invalid.
    """
    fields = fields_of(request)
    del fields['timeout']
    fields['since'], fields['until'] = _time('since', request.since), _time('until', request.until)
    return new_question(**fields)


def _time(name: str, stamp: Time) -> int:
    # Negative seconds are invalid even if a large `nanosec` makes the sum positive.
    return valid_time(name, -1 if stamp.sec < 0 else stamp_to_ns(stamp))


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
    return to_message(
        MemoryMessage(),
        memory,
        stamp=stamp_from_ns(memory.time_ns),
        robot=found.robot,
        robots=found.robots,
        score=float(found.score),
        relations=[to_message(MemoryRelation(), each) for each in memory.relations],
    )
