"""The client rejects oversized input without sending it, and reports its size and the limit."""

from __future__ import annotations

from array import array
from collections.abc import Callable, Iterator

import numpy as np
import pytest
from rclpy.node import Node
from rclpy.task import Future

from swarm_consensus.client import Status, SwarmClient
from swarm_consensus.core.ros.context import make_context
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.features.event_log.node.convert import append_from_request
from swarm_consensus.srv import AppendRecords

MIB = 1 << 20


@pytest.fixture
def client(ros_environment: dict[str, str]) -> Iterator[SwarmClient]:
    """A client without a robot, so every answer comes from the client itself."""
    context = make_context()
    node = Node('asking', context=context, enable_rosout=False, start_parameter_services=False)
    client = SwarmClient(node, robot='robot_1')
    yield client
    client.close()
    destroy_last_node(node)
    context.try_shutdown()


# Each case has the term in the error message, the limit, and a call that takes ASCII text.
LIMITS: list[tuple[str, int, Callable[[SwarmClient, str], Future]]] = [
    ('the subject', 256, lambda c, x: c.propose(x, 'a')),
    ('the choice', 256, lambda c, x: c.propose('s', x)),
    ('the value', 500_000, lambda c, x: c.propose('s', 'a', x)),
    ('the request id', 256, lambda c, x: c.propose('s', 'a', request_id=x)),
    ('the key', 256, lambda c, x: c.put(x, 'v')),
    ('the value', 500_000, lambda c, x: c.put('k', x)),
    ('the request id', 256, lambda c, x: c.delete('k', request_id=x)),
    ('the change', 508_000, lambda c, x: c.delete('k', expected_value=x[1:])),
    ('the value', 500_000, lambda c, x: c.transaction({'k': x})),
    ('the change', 508_000, lambda c, x: c.transaction({'a': x[:9000], 'b': x[9002:]})),
    ('the key', 256, lambda c, x: c.shared.remove(x)),
    ('the value', 500_000, lambda c, x: c.shared.put('k', x)),
    ('the value', 500_000, lambda c, x: c.shared.assign('k', x)),
    ('the element', 1024, lambda c, x: c.shared.add('k', x)),
    ('the name of the mission', 256, lambda c, x: c.forget_mission(x)),
    ('the name of the code', 128, lambda c, x: c.begin_mission('m', x)),
    ('the input', 16_384, lambda c, x: c.begin_mission('m', 'code', x[2:])),
    ('the name of the signal', 128, lambda c, x: c.signal_mission('m', x)),
    ('the payload', 16_384, lambda c, x: c.signal_mission('m', 'go', x[2:])),
    ('the reason', 1000, lambda c, x: c.cancel_mission('m', x)),
    ('the name of the task', 128, lambda c, x: c.tasks.add(x, 1, 1)),
    ('the group', 128, lambda c, x: c.tasks.add('t', 1, 1, group=x)),
    ('a capability', 128, lambda c, x: c.tasks.add('t', 1, 1, capabilities=[x])),
    ('the data', 500_000, lambda c, x: c.tasks.add('t', 1, 1, data=x)),
    ('the id of the object', 1024, lambda c, x: c.tasks.add('t', at=x)),
    ('the name of the task', 128, lambda c, x: c.tasks.cancel(x)),
    ('the reason', 512, lambda c, x: c.tasks.cancel('t', x)),
    ('the text', 1000, lambda c, x: c.memory.remember(x)),
    ("'about'", 200, lambda c, x: c.memory.remember('a', about=x)),
    ('the target of a relation', 200, lambda c, x: c.memory.remember('a', relations=[('on', x)])),
    ('the image', 8000, lambda c, x: c.memory.remember('a', picture=x.encode())),
    ('the text', 1000, lambda c, x: c.memory.recall(x)),
    ('a kind', 200, lambda c, x: c.memory.recall('a', kinds=[x])),
    ('the name of the stream', 1024, lambda c, x: c.log.read(x)),
    ('the name of the producer', 100, lambda c, x: c.log.append('s', 'a', producer=x)),
    ('the key of a record', 500, lambda c, x: c.log.append('s', 'a', key=x)),
    ('a record', 16 * MIB, lambda c, x: c.log.append('s', ['a', x])),
    ('the append', 64 * MIB, lambda c, x: c.log.append('s', [x[each::8] for each in range(8)])),
    ('the name of a robot', 1024, lambda c, x: c.transfer_leadership(x)),
    ('the name of a robot', 1024, lambda c, x: c.change_membership([x])),
]


@pytest.mark.slow
@pytest.mark.parametrize(('what', 'limit', 'call'), LIMITS)
def test_input_is_rejected_only_above_its_size_limit(
    client: SwarmClient, what: str, limit: int, call: Callable[[SwarmClient, str], Future]
) -> None:
    refused = call(client, 'x' * (limit + 1))
    assert refused.done()
    answer = refused.result()
    assert answer.status is Status.REFUSED
    assert answer.reason.startswith(f'{what} has {limit + 1:,} ')
    assert f'{500_000 if what == "the change" else limit:,}' in answer.reason
    assert not call(client, 'x' * limit).done()


def test_character_limit_does_not_count_bytes(client: SwarmClient) -> None:
    assert not client.put('\u68da' * 256, 'v').done()
    assert not client.cancel_mission('m', '\u68da' * 1000).done()


@pytest.mark.slow
def test_a_contribution_larger_than_any_model_is_refused(client: SwarmClient) -> None:
    answer = client.contribute('m', {'weights': np.zeros(145 * MIB, np.uint8)}).result()
    assert not answer.accepted
    assert 'the limit is 150,994,944' in answer.reason


@pytest.mark.slow
def test_robot_limits_total_size_of_an_append() -> None:
    request = AppendRecords.Request(
        stream='s', data=array('B', bytes(64 * MIB)), sizes=[MIB] * 64, keys=['k'] * 64
    )
    with pytest.raises(ValueError, match='the append has 67,108,928 bytes .* limit is 67,108,864'):
        append_from_request(request)
