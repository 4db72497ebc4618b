"""An order system with a generated client uses two http_nodes, while robots and servers die."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from itertools import cycle
import subprocess
import sys

import httpx
import pytest
from swarm_testing.http_api import POINT, Api, instant_workers, problem
from swarm_testing.monitoring import free_ports
from swarm_testing.polling import wait_until
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.smoke_swarms import run_command, wait_until_ready

SWARM = """
swarm: failover
consensus: {{election_ticks: 100, tasks_duty: 10 min, tasks_silence: 10 min}}
http: {{tokens: ["orders:orders.token"]}}
robots:
  - {{name: robot_1, http: {{port: {0}}}}}
  - {{name: robot_2, http: {{port: {1}}}}}
  - {{name: robot_3}}
"""
ORDERS = [f'order_{number:03}' for number in range(200)]


def generate_client(api, directory):
    """Generate the package `orders_client` with openapi-python-client."""
    (directory / 'openapi.json').write_bytes(api.get('openapi.json').content)
    (directory / 'config.yaml').write_text('post_hooks: []')
    command = [sys.executable, '-m', 'openapi_python_client', 'generate', '--fail-on-warning']
    command += ['--path=openapi.json', '--config=config.yaml', '--meta=none']
    subprocess.run([*command, '--output-path=orders_client'], cwd=directory, check=True)


def send(name, clients):
    """Repeat an order at each server in turn, until one has accepted it."""
    from orders_client.api.work import put_task
    from orders_client.models import Coordinates, NewTask

    def accepted():
        try:
            response = put_task.sync_detailed(
                name, client=next(clients), body=NewTask(at=Coordinates(**POINT), work=10)
            )
        except httpx.TransportError:
            return False
        assert response.status_code in (200, 201, 503, 504), response.content
        return response.status_code < 300

    wait_until(accepted)


def ends_seen(apis, last_id):
    """Follow the events, and change the server whenever one fails."""
    ends = []
    servers = cycle(apis)

    def follow():
        nonlocal last_id
        with suppress(httpx.HTTPError):
            for event in next(servers).events(last_id):
                assert event['event'] != 'gap'
                last_id = event.get('id', last_id)
                if event['data'].get('ended'):
                    ends.append((event['data']['name'], event['data']['status']))
                if len(ends) == len(ORDERS):
                    return True

    wait_until(follow)
    return ends, last_id


@pytest.mark.soak
def test_each_order_is_done_once_and_each_end_is_seen_once(processes, tmp_path, monkeypatch):
    port = free_ports(2)
    swarm = RobotProcesses.from_text(processes, tmp_path, SWARM.format(port, port + 1))
    swarm.start_all()
    wait_until_ready(swarm)
    for robot in ('robot_1', 'robot_2'):
        swarm[f'{robot}/http_node'].wait_for_output('serving http')
    token = (tmp_path / 'orders.token').read_text().strip()
    first, second = (Api(f'http://127.0.0.1:{each}', token) for each in (port, port + 1))
    generate_client(first, tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    from orders_client import AuthenticatedClient

    options = {'trust_env': False}
    clients = cycle(
        [AuthenticatedClient(x.url, token, httpx_args=options) for x in (first, second)]
    )
    # The server that survives loses its own robot.
    run_command('swarm transfer robot_2 --robot robot_2')
    first.wait_until_ready()
    with instant_workers(['robot_1', 'robot_3']) as done, ThreadPoolExecutor(5) as threads:
        following = threads.submit(
            ends_seen, (first, second), first.read('changes')['last_event_id']
        )
        send(ORDERS[0], clients)
        wait_until(lambda: done)
        sent = [threads.submit(send, name, clients) for name in ORDERS[1:]]
        sent[60].result()
        swarm.kill(['robot_2/consensus_node'])
        sent[130].result()
        swarm.kill(['robot_1/http_node'])
        for each in sent:
            each.result()
        ends, last_id = following.result()
    assert sorted(done) == ORDERS
    assert sorted(ends) == [(name, 'DONE') for name in ORDERS]
    assert {
        second.put(f'tasks/{name}', json={'at': POINT, 'work': 10}).status_code for name in ORDERS
    } == {200}
    assert 'orders at 127.0.0.1: PUT /v1/tasks/order_' in swarm['robot_2/http_node'].output
    assert problem(Api(second.url).get('tasks')) == '401 unauthorized'

    events = second.events(last_id)
    assert next(events)['event'] == 'current'
    swarm.kill(['robot_3'])
    assert problem(second.put('tasks/unsure', json={'at': POINT}))[:3] in ('503', '504')
    assert next(events)['event'] == 'stale'
    wait_until(lambda: problem(second.get('tasks')) == '503 no-quorum')
    assert problem(second.put('tasks/late', json={'at': POINT})) == '503 no-quorum'
    assert second.read('tasks/order_000', stale=True)['may_be_stale']
    swarm.start('robot_3')
    next(each for each in events if each['event'] == 'current')
    assert problem(second.get('tasks/late')) == '404 not-found'
    assert swarm['robot_2/http_node'].interrupt() == 0
