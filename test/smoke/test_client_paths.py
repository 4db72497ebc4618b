"""
The contract of the client's two paths: the local channel and the ROS services give equal results.

The same calls go to two new robots, one on each path. Every other test can therefore use the
default path. A method of the channel that has no call here is called with example arguments.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from operator import attrgetter
from pathlib import Path
from random import Random
import re
import reprlib
from typing import Any

from swarm_testing.client_methods import ALL_METHODS, example_arguments, recorded_requests
from swarm_testing.client_paths import CHANNEL, PATHS, SERVICES, only_path, start_channel_robot
from swarm_testing.patience import WAIT_S
from swarm_testing.unicode_texts import texts

from swarm_consensus.client import LoadResolution, NoAnswerError, Status, SwarmClient
from swarm_consensus.core.client import calls as client_calls
from swarm_consensus.core.client.channel.endpoint import channel_endpoints
from swarm_consensus.features.admin.access.history.messages import KeyringChange

# These depend on the time, or on the entries that a robot writes by itself.
VARYING = {
    *('index', 'applied_index', 'applied_digest', 'modified_index', 'created_index', 'term'),
    *('stamp_ns', 'time_ns', 'published_ns', 'latency_s', 'size', 'format'),
}
# The client sends the name of a requester beside a change, and awaits no response.
AWAITED = set(channel_endpoints()) - {'name_requester'}
# The numbers of boots, of leases, and of the clients that own stops.
LONG_NUMBER = re.compile(r'(?<=/client-)[0-9a-f]+|\d{10,}')


@dataclass(frozen=True)
class Call:
    """A call of a client method, whose name is a path such as `tasks.add`."""

    method: str
    arguments: Sequence[Any]
    options: Mapping[str, Any]

    def __str__(self) -> str:
        return f'{self.method} {reprlib.repr(self.arguments)} {reprlib.repr(self.options)}'


def call(method: str, /, *arguments: Any, **options: Any) -> Call:
    return Call(method, arguments, options)


def request_calls(directory: Path) -> list[Call]:
    """Return calls that succeed, are repeated, are refused, are paginated, or raise an error."""
    unsigned = KeyringChange(1, b'', 'robot_2', bytes(32), 'robot', b'', 'robot_1')
    return [
        call('propose', 'door', 'open', b'\0\xff', request_id='a'),
        call('propose', 'door', 'open', b'\0\xff', request_id='a'),
        call('propose', 'door', 'shut', expected_revision=7),
        call('propose', 'door', 'shut', expected_revision=-2),
        call('propose', 'door', 'x' * 300),
        call('propose', 'a\0', 'open'),
        call('read', 'door'),
        call('read', 'door', linearizable=False),
        call('read', 'never'),
        call('propose', 'animal', 'not a label'),
        call('propose', 'door', 'shut', expected_revision=1),
        call('read_log', count_max=1),
        call('read_log', count_max=2**32),
        call('put', 'key', 'value'),
        call('transaction', put={'other': 'value'}, expected_versions={'key': 1}),
        call('get', 'other'),
        call('get', 'missing'),
        call('put', 'key', b'\0\xff', expected_version=1, expected_value=b'value', request_id='e'),
        call('put', 'key', b'\0\xff', expected_version=1, expected_value=b'value', request_id='e'),
        call('put', 'key', 'late', expected_version=1),
        call('put', 'key', 'late', expected_index=1),
        call('put', 'key', bytes(40_000)),
        call('put', 'key', bytes(600_000)),
        call('put', '', 'value'),
        call('transaction', delete=['other'], expected_versions={'key': 1}),
        call('transaction', {'a': bytes(30_000), 'b': bytes(30_000)}),
        call('grant', 600.0, lease=7),
        call('grant', -1.0),
        call('put', 'leased', '', lease=7),
        call('keep_alive', 7),
        call('range', count_max=2),
        call('range', after='leased'),
        call('range', first='l', last='o', linearizable=False),
        call('range', 'k' * 257),
        call('revoke', 7),
        call('keep_alive', 7),
        call('delete', 'other', expected_version=1),
        call('delete', 'other'),
        call('shared.increment', 'count', -3, request_id='b'),
        call('shared.increment', 'count', -3, request_id='b'),
        call('shared.add', 'set', 'element'),
        call('shared.add', 'set', 'x' * 2000),
        call('shared.remove', 'missing'),
        call('shared.put', 'register', b'\0\xff'),
        call('shared.put', 'register', bytes(40_000)),
        call('shared.assign', 'register', 'value'),
        call('shared.grow', 'set', b'\0\xff'),
        call('shared.discard', 'set', 'element'),
        call('shared.discard', 'set', 'element'),
        call('shared.list', after='count'),
        call('shared.remove', 'register'),
        call('shared.list', count_max=1),
        call('shared.get', 'set'),
        call('tasks.add', 'plain', 1.0, 2.0, request_id='c'),
        call('tasks.add', 'plain', 1.0, 2.0, request_id='c'),
        call('tasks.add', 'plain', 1.0, 2.0),
        call('tasks.add', 'worthless', 1.0, 2.0, worth=0.0),
        call('tasks.add', 'order', 1.0, 2.0, data='17'),
        call('tasks.add', 'visit', at='object_1'),
        call('tasks.data', 'order'),
        call('tasks.cancel', 'order', 'late'),
        call('tasks.cancel', 'missing'),
        call('tasks.add', 'team', 1.0, 2.0, robots=-1),
        call('tasks.add', 'large', 1.0, 2.0, data=bytes(600_000)),
        call('tasks.list', ended=True),
        call('tasks.list', count_max=1),
        call('tasks.list', prefix='o', after='a', ended=True),
        call('tasks.list', 'order'),
        call('tasks.list', count_max=2**32),
        call('tasks.add', 'carry', 1.0, 2.0, to=(3.0, 4.0), data='17'),
        call('tasks.add', 'carry', 1.0, 2.0, to=(3.0, 4.0)),
        call('tasks.resolve', 'carry', LoadResolution.DELIVERED, why='by hand'),
        call('tasks.resolve', 'missing', LoadResolution.AT_PLACE, (5.0, 6.0)),
        call('tasks.explain', 'carry'),
        call('tasks.add', 'urgent', 1.0, 2.0, priority=3, capabilities=['arm'], payload=2.5),
        call('tasks.explain', after='plain'),
        call('tasks.explain', count_max=0),
        call('begin_mission', 'tour', 'code', {'rooms': 3}, request_id='d'),
        call('begin_mission', 'tour', 'code'),
        call('signal_mission', 'tour', 'go', [1]),
        call('cancel_mission', 'tour', 'x' * 10_000),
        call('forget_mission', 'missing'),
        call('begin_mission', 'walk', 'ten_steps', {'folder': str(directory), 'takes': 0.0}),
        call('wait_mission', 'walk'),
        call('mission', 'walk', history_from=3, count_max=2),
        call('mission', 'missing'),
        call('missions', first=2),
        call('missions', 'a\0'),
        call('query_mission', 'walk', 'done'),
        call('query_mission', 'walk', 'missing', {'a': 1}),
        call('forget_mission', 'walk'),
        call('dispatch.add', 'named', {'at': {'x': 1, 'y': 2}, 'data': 'x' * 1000}),
        call('dispatch.add', 'named', {'at': {'x': 1, 'y': 3}}),
        call('dispatch.add', 'invalid', {'x' * 1000: 1}),
        call('dispatch.add', 'invalid', {'\0': 1}),
        call('transfer_leadership', 'robot_1'),
        call('transfer_leadership', 'missing'),
        call('change_membership', ['robot_1']),
        call('change_membership', []),
        call('fleet.stop', timeout=0.3),
        call('fleet.motion', timeout=0.3),
        call('fleet.release', ['invalid']),
        # A release avoids the channel while the name for the previous call is unanswered there.
        # The robot answers in order, so this read ends that.
        call('get', 'missing'),
        call('fleet.release'),
        call('keys.read'),
        call('keys.read', 10**9),
        call('keys.commit', unsigned),
        call(
            'memory.remember',
            'red box',
            time=1.7e9 + 0.123,
            place=(1, 2),
            about='box',
            relations=[('on', 'shelf')],
        ),
        call('memory.recall', 'boxes', kinds='note', near=(1.0, 2.0), since=1.5),
        call('memory.recall', steps=['under(box)']),
        call('memory.recall', steps=['on']),
        call('memory.recall', robots=['missing']),
        call('log.append', 'notes', [{'a': 1}, {'b': 2}], key=['a', 'b'], producer='p', number=1),
        call('log.append', 'notes', [b'', b'\0'], producer='p', number=2),
        call('log.append', 'notes', b'', key='ä' * 251),
        call('log.append', 'notes', b'', producer='p', number=-1),
        call('log.append', 'missing', b''),
        call('log.read', 'notes'),
        call('log.read', 'notes', offset=1, count_max=1),
        call('log.read', 'notes', offset=9),
        call('log.read', 'notes', since=1.5),
        call('log.read', 'notes', since=2.0**31),
        call('log.read', 'notes', new=True, wait=0.01),
        call('log.list'),
    ]


def text_calls(text: str) -> list[Call]:
    """Return calls that store an awkward text in each feature, and read it back."""
    return [
        call('propose', text, text, text),
        call('read', text),
        call('put', text, text),
        call('get', text),
        call('shared.add', text, text),
        call('shared.get', text),
        call('tasks.add', text, 1.0, 2.0, data=text),
        call('tasks.data', text),
        call('tasks.cancel', text, text),
        call('tasks.list', text),
        call('begin_mission', text, text, text),
        call('signal_mission', text, text, text),
        call('mission', text),
        call('log.append', 'notes', text, key=text),
        call('memory.remember', text, about=text, time=1.7e9),
        call('memory.recall', kinds='note', about=text, count=1),
    ]


def example_calls(written: Sequence[Call]) -> list[Call]:
    """Return a call of each method that can use the channel, and is not among the written calls."""
    covered = {f'swarm.{written_call.method}' for written_call in written}
    return [
        call(name.removeprefix('swarm.'), **example_arguments(method))
        for name, (_, method) in ALL_METHODS.items()
        if name not in covered
        if any(request.can_use_channel for request in recorded_requests(name))
    ]


def all_calls(directory: Path) -> list[Call]:
    with_texts = [each for text in texts(Random(0)) for each in text_calls(text)]
    written = [*request_calls(directory), *with_texts, call('log.read', 'notes')]
    return written + example_calls(written)


def comparable(result: Any) -> Any:
    """Reduce the fields that vary to whether they are set."""
    if isinstance(result, dict):
        # The committed time of a mission's event may still be 0.
        if 'number' in result:
            result.pop('time', None)
        # Committed time, which may be 0, or a log index.
        if 'since' in result:
            result['since'] = type(result['since'])
        return {k: bool(v) if k in VARYING else comparable(v) for k, v in result.items()}
    if isinstance(result, tuple):
        return tuple(map(comparable, result))
    return type(result), LONG_NUMBER.sub('', result) if isinstance(result, str) else result


async def results(calls: Sequence[Call]) -> list[Any]:
    """Return the result of each call, or the message of its error."""
    found = []
    async with SwarmClient.connect('robot_1') as swarm:
        for each in calls:
            try:
                answer = await attrgetter(each.method)(swarm)(*each.arguments, **each.options)
                found.append(comparable(asdict(answer)))
            except (ValueError, NoAnswerError) as error:
                found.append(LONG_NUMBER.sub('', str(error)))
    return found


async def test_local_channel_and_ros_services_give_identical_results(
    processes, tmp_path, monkeypatch
) -> None:
    # The robot answers a stop only at its timeout, so the client must allow for busy cores.
    monkeypatch.setattr(client_calls, 'GRACE_S', WAIT_S)
    calls = all_calls(tmp_path)
    found = {}
    for path in PATHS:
        robot = start_channel_robot(processes, tmp_path / path)
        with only_path(path) as answered:
            found[path] = await results(calls)
        assert answered == AWAITED, f'some services had no call on the {path}'
        assert found[path][0]['status'] == (Status, Status.DECIDED)
        robot.end()
    for each, on_channel, on_services in zip(calls, found[CHANNEL], found[SERVICES], strict=True):
        assert on_channel == on_services, str(each)


def test_a_method_of_the_channel_without_a_written_call_gets_an_example(tmp_path) -> None:
    others = [written for written in all_calls(tmp_path) if written.method != 'shared.put']
    assert example_calls(others) == [call('shared.put', key='example', value='example')]
