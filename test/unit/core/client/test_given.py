"""Every client method accepts integers for seconds and text for values."""

from __future__ import annotations

from collections.abc import Callable, Iterator

import pytest
from rclpy.node import Node
from rclpy.task import Future

from swarm_consensus.client import AssignedTask, SwarmClient
from swarm_consensus.core.client.given import octets
from swarm_consensus.core.ros.context import make_context
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.msg import WorkerState


@pytest.fixture
def client(ros_environment: dict[str, str]) -> Iterator[SwarmClient]:
    """A client without a robot; invalid requests fail before discovery times out."""
    context = make_context()
    node = Node('asking', context=context, enable_rosout=False, start_parameter_services=False)
    client = SwarmClient(node, robot='robot_1', discovery_timeout=5)
    yield client
    client.close()
    destroy_last_node(node)
    context.try_shutdown()


async def work(_task: AssignedTask) -> None:
    """Handle a task by doing nothing."""


ASK: dict[str, Callable[[SwarmClient], Future]] = {
    'propose': lambda client: client.propose('map', 'cellar', 'text', timeout=3),
    'measure': lambda client: client.measure('level', {'height': 1}, 2, age=3),
    'decide': lambda client: client.decide('map', timeout=3),
    'read': lambda client: client.read('map', timeout=3),
    'read_log': lambda client: client.read_log(timeout=3),
    'status': lambda client: client.status(timeout=3),
    'transfer_leadership': lambda client: client.transfer_leadership(timeout=3),
    'change_membership': lambda client: client.change_membership(['robot_1'], timeout=3),
    'wait_until_found': lambda client: client.wait_until_found(3),
    'put': lambda client: client.put('k', 'text', expected_value='old', timeout=3),
    'delete': lambda client: client.delete('k', expected_value='old', timeout=3),
    'grant': lambda client: client.grant(5, timeout=3),
    'keep_alive': lambda client: client.keep_alive(7, timeout=3),
    'revoke': lambda client: client.revoke(7, timeout=3),
    'transaction': lambda client: client.transaction(
        {'k': 'text'}, delete=['l'], expected_versions={'m': 0}, timeout=3
    ),
    'get': lambda client: client.get('k', timeout=3),
    'range': lambda client: client.range(timeout=3),
    'begin_mission': lambda client: client.begin_mission('m', 'code', timeout=3),
    'run_mission': lambda client: client.run_mission('m', 'code', timeout=9, begin_timeout=3),
    'wait_mission': lambda client: client.wait_mission('m', timeout=3),
    'signal_mission': lambda client: client.signal_mission('m', 'go', timeout=3),
    'cancel_mission': lambda client: client.cancel_mission('m', timeout=3),
    'forget_mission': lambda client: client.forget_mission('m', timeout=3),
    'acknowledge': lambda client: client.acknowledge('tasks-failed', timeout=3),
    'query_mission': lambda client: client.query_mission('m', 'where', timeout=3),
    'missions': lambda client: client.missions(timeout=3),
    'mission': lambda client: client.mission('m', timeout=3),
    'read_model': lambda client: client.read_model('eyes', timeout=3),
    'contribute': lambda client: client.contribute('eyes', {'w': [1.0]}, 2, timeout=3),
    'merge': lambda client: client.merge('eyes', timeout=3),
    'shared.put': lambda client: client.shared.put('k', 'text', timeout=3),
    'shared.assign': lambda client: client.shared.assign('k', 'text', timeout=3),
    'shared.add': lambda client: client.shared.add('k', 'text', timeout=3),
    'shared.discard': lambda client: client.shared.discard('k', 'text', timeout=3),
    'shared.grow': lambda client: client.shared.grow('k', 'text', timeout=3),
    'shared.increment': lambda client: client.shared.increment('k', timeout=3),
    'shared.remove': lambda client: client.shared.remove('k', timeout=3),
    'shared.get': lambda client: client.shared.get('k', timeout=3),
    'shared.list': lambda client: client.shared.list(timeout=3),
    'tasks.add': lambda client: client.tasks.add('t', 1, 2, work=3, timeout=3),
    'tasks.add with data': lambda client: client.tasks.add('t', 1, 2, data='text', timeout=3),
    'tasks.data': lambda client: client.tasks.data('t', timeout=3),
    'tasks.cancel': lambda client: client.tasks.cancel('t', timeout=3),
    'tasks.list': lambda client: client.tasks.list(timeout=3),
    'tasks.wait': lambda client: client.tasks.wait('t', timeout=3),
    'tasks.serve': lambda client: client.tasks.serve(work, position=(1, 2), speed=2),
}


def test_client_methods_accept_int_seconds_and_str_values(client: SwarmClient) -> None:
    for name, ask in ASK.items():
        asked = ask(client)
        assert not asked.done(), name
        asked.cancel()


def test_argument_tests_cover_every_request_method() -> None:
    """Every request method is listed in ASK, so new methods are tested too."""
    of_all = {
        name
        for name in dir(SwarmClient)
        if not name.startswith(('_', 'on_'))
        and callable(getattr(SwarmClient, name))
        and name not in ('close', 'connect', 'decisions', 'statuses', 'key_events')
        and name not in ('member_changes', 'mission_changes', 'lock', 'election')
    }
    assert of_all == {name for name in ASK if '.' not in name}


def test_multi_robot_client_rejects_worker_updates_and_empty_names(client: SwarmClient) -> None:
    several = SwarmClient(client.node, robot=['robot_1', 'robot_2'])
    with pytest.raises(ValueError, match='the client is connected to /robot_1, /robot_2'):
        several.tasks._tell(WorkerState(on_duty=False))
    several.close()
    with pytest.raises(ValueError, match='is empty'):
        SwarmClient(client.node, robot=['robot_1', ''])


def test_str_value_is_encoded_as_utf8() -> None:
    assert octets('é').tobytes() == octets('é'.encode()).tobytes() == b'\xc3\xa9'
    assert octets(b'\0\xff').tobytes() == b'\0\xff'
    with pytest.raises(TypeError):
        octets(5)  # type: ignore[arg-type]
