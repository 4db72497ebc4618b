"""
Size limits that the client checks before it sends a request.

The client refuses only what every robot would refuse. Where a limit is a setting, it checks the
largest value that the setting can have, and the robot checks the configured one.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Any

from swarm_consensus import srv
from swarm_consensus.core.base.bounds import COMMAND_OVERHEAD_BYTES, TEXT_CHARACTERS_MAX
from swarm_consensus.core.base.reasons import TOO_LARGE
from swarm_consensus.core.base.size_limits import APPEND, RECORD, VALUE, SizeLimit
from swarm_consensus.core.decisions.types import Level, Status
from swarm_consensus.features.event_log.node.convert import append_bytes
from swarm_consensus.features.event_log.protocol.records import (
    KEY_BYTES_MAX,
    PRODUCER_CHARACTERS_MAX,
)
from swarm_consensus.features.keyvalue.protocol.operations import KEY_CHARACTERS_MAX
from swarm_consensus.features.missions.protocol import bounds
from swarm_consensus.features.recall.protocol import messages as recall
from swarm_consensus.features.shared_state.protocol import kinds
from swarm_consensus.features.tasks.protocol.allocation.values import ID_CHARACTERS_MAX
from swarm_consensus.features.tasks.protocol.operations import REASON_CHARACTERS_MAX

# Longer than any name that a robot, stream or model can have.
NAME_CHARACTERS_MAX = 1024

_PAYLOAD = SizeLimit(
    bounds.PAYLOAD_BYTES_MAX, 'bytes as JSON', 'keep large data elsewhere, and pass its name'
)
_CHANGE = SizeLimit(
    VALUE.maximum + COMMAND_OVERHEAD_BYTES,
    'bytes of keys and values',
    described=f'about {COMMAND_OVERHEAD_BYTES:,} more than {VALUE.described}',
)
# The largest model as float64, with room for the headers of a .npz file.
_ARRAYS = SizeLimit(144 << 20)

# The user's term for a part of a request, its size, and its limit.
Measure = tuple[str, int, SizeLimit]


def refusal(kind: Any, request: Any) -> Any:
    """Return the response that refuses a request past a limit, or None if it can be sent."""
    measure = _MEASURES.get(kind)
    if measure is None:
        return None
    for what, size, limit in measure(request):
        if size > limit.maximum:
            return _refused(kind, request, limit.exceeded(what, size))
    return None


def with_size(request: Any, response: Any) -> Any:
    """Add the size and the limit if a robot reports only that a change of keys is too large."""
    if response.reason == TOO_LARGE:
        what, size, limit = _change(_operations(request))
        response.reason = limit.exceeded(what, size)
    return response


def _refused(kind: Any, request: Any, reason: str) -> Any:
    response = answer = kind.Response()
    if kind is srv.Propose:
        answer = response.decision
        answer.subject, answer.level = request.subject, int(Level.COMMITTED)
    if hasattr(answer, 'status'):
        answer.status = int(Status.REFUSED)
    answer.reason = reason
    return response


def _text(what: str, text: str, maximum: int) -> Measure:
    return what, len(text), SizeLimit(maximum, 'characters')


def _request_id(request: Any) -> Measure:
    return _text('the request id', request.request_id, TEXT_CHARACTERS_MAX)


def _proposal(request: srv.Propose.Request) -> Iterator[Measure]:
    yield _text('the subject', request.subject, TEXT_CHARACTERS_MAX)
    yield _text('the choice', request.choice, TEXT_CHARACTERS_MAX)
    yield 'the value', len(request.value), VALUE
    yield _request_id(request)


def _operations(request: Any) -> Sequence[Any]:
    """Return the operations of a transaction; a `KeyValue` request is a single one."""
    return getattr(request, 'operations', [request])


def _key_changes(request: Any) -> Iterator[Measure]:
    operations = _operations(request)
    for each in operations:
        yield _text('the key', each.key, KEY_CHARACTERS_MAX)
        yield 'the value', len(each.value), VALUE
    yield _change(operations)
    yield _request_id(request)


def _change(operations: Sequence[Any]) -> Measure:
    sizes = [len(x.key.encode()) + len(x.value) + len(x.expected_value) for x in operations]
    return 'the change', sum(sizes), _CHANGE


def _shared_change(request: srv.SharedChange.Request) -> Iterator[Measure]:
    if request.operation in (request.PUT, request.ASSIGN):
        yield 'the value', len(request.value), VALUE
    else:
        yield 'the element', len(request.value), SizeLimit(kinds.ITEM_BYTES_MAX)
    yield _text('the key', request.key, kinds.KEY_CHARACTERS_MAX)
    yield _request_id(request)


def _mission_change(request: srv.ChangeMission.Request) -> Iterator[Measure]:
    yield _text('the name of the mission', request.mission, bounds.ID_CHARACTERS_MAX)
    if request.operation == request.CANCEL:
        yield _text('the reason', request.payload, bounds.MESSAGE_CHARACTERS_MAX)
    else:
        begins = request.operation == request.BEGIN
        named, carried = ('code', 'input') if begins else ('signal', 'payload')
        yield _text(f'the name of the {named}', request.name, bounds.NAME_CHARACTERS_MAX)
        yield f'the {carried}', len(request.payload.encode()), _PAYLOAD
    yield _request_id(request)


def _new_task(request: Any) -> Iterator[Measure]:
    yield _text('the name of the task', request.task.task, ID_CHARACTERS_MAX)
    yield _text('the group', request.task.group, ID_CHARACTERS_MAX)
    for capability in request.task.capabilities:
        yield _text('a capability', capability, ID_CHARACTERS_MAX)
    yield _request_id(request)


def _new_task_with_data(request: srv.AddTaskWithData.Request) -> Iterator[Measure]:
    yield from _new_task(request)
    yield 'the data', len(request.data), VALUE
    yield _text('the id of the object', request.object, NAME_CHARACTERS_MAX)


def _cancelled_task(request: srv.CancelTask.Request) -> Iterator[Measure]:
    yield _text('the name of the task', request.task, ID_CHARACTERS_MAX)
    yield _text('the reason', request.why, REASON_CHARACTERS_MAX)
    yield _request_id(request)


def _memory(request: srv.Remember.Request) -> Iterator[Measure]:
    yield _text('the text', request.text, recall.TEXT_MAX)
    for name in ('kind', 'about', 'event'):
        yield _text(f"'{name}'", getattr(request, name), recall.NAME_MAX)
    for relation in request.relations:
        yield _text('the name of a relation', relation.name, recall.NAME_MAX)
        yield _text('the target of a relation', relation.target, recall.NAME_MAX)
    yield 'the image', len(request.picture), SizeLimit(recall.PICTURE_BYTES_MAX)


def _question(request: srv.Recall.Request) -> Iterator[Measure]:
    yield _text('the text', request.text, recall.TEXT_MAX)
    for name in ('about', 'near'):
        yield _text(f"'{name}'", getattr(request, name), recall.NAME_MAX)
    for kind in request.kinds:
        yield _text('a kind', kind, recall.NAME_MAX)
    for step in request.steps:
        yield _text('a step', step, recall.NAME_MAX)


def _stream(request: Any) -> Iterator[Measure]:
    yield _text('the name of the stream', request.stream, NAME_CHARACTERS_MAX)


def _append(request: srv.AppendRecords.Request) -> Iterator[Measure]:
    yield from _stream(request)
    yield _text('the name of the producer', request.producer, PRODUCER_CHARACTERS_MAX)
    yield 'a record', max(request.sizes, default=0), RECORD
    key_bytes = max([len(key.encode()) for key in request.keys], default=0)
    yield 'the key of a record', key_bytes, SizeLimit(KEY_BYTES_MAX)
    yield 'the append', append_bytes(request), APPEND


def _contribution(request: srv.ContributeModel.Request) -> Iterator[Measure]:
    yield _text('the name of the model', request.model, NAME_CHARACTERS_MAX)
    yield 'the contribution', len(request.arrays), _ARRAYS


def _robots(*names: str) -> Iterator[Measure]:
    for name in names:
        yield _text('the name of a robot', name, NAME_CHARACTERS_MAX)


_MEASURES: dict[Any, Callable[[Any], Iterator[Measure]]] = {
    srv.Propose: _proposal,
    srv.KeyValue: _key_changes,
    srv.Transaction: _key_changes,
    srv.SharedChange: _shared_change,
    srv.ChangeMission: _mission_change,
    srv.AddTask: _new_task,
    srv.AddTaskWithData: _new_task_with_data,
    srv.CancelTask: _cancelled_task,
    srv.Remember: _memory,
    srv.Recall: _question,
    srv.AppendRecords: _append,
    srv.ReadRecords: _stream,
    srv.ContributeModel: _contribution,
    srv.TransferLeadership: lambda request: _robots(request.target),
    srv.ChangeMembership: lambda request: _robots(*request.voters, *request.learners),
}
