"""
A host without a key gets nothing from any swarm.yaml that this package gives its users.

Many files configure the network alike, so robots run once for each entry of `PROTECTED`, and each
file must equal one of these. The open swarms show that the same probes find what is unprotected.
Only Fast DDS and the Zenoh link are installed here, so Cyclone DDS and rmw_zenoh are not covered.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import chdir, contextmanager
from http.client import HTTPConnection
from pathlib import Path
import re
from typing import Any

import pytest
from swarm_testing import commands
from swarm_testing.capture import captured
from swarm_testing.fleet import on_hosts
from swarm_testing.namespaces import Namespaces
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until
from swarm_testing.processes import Process, ProcessGroup
from swarm_testing.readme import readme_command
from swarm_testing.seeds import rest_in_soak
from swarm_testing.shipped_files import (
    documented_networks,
    network_setups,
    shipped_swarms,
    swarm_with,
)
from swarm_testing.visited_swarm import (
    CLI,
    DOMAIN,
    HOSTS,
    LAPTOP,
    STRANGER,
    VISITORS,
    VisitedSwarm,
    secrets_in,
    state_of,
    store_secrets,
    write_swarm,
)
from swarm_testing.visitors import CHANGES, READS, SECRETS, SUBJECT
import zstandard

from swarm_consensus.core.settings.exposure import Exposure
from swarm_consensus.core.settings.swarm_file import load_swarm

ADDRESSES = [Namespaces(HOSTS).address(host) for host in range(HOSTS)]
SUBNET = {'discovery': 'subnet'}
PEERS = SUBNET | {'static_peers': ADDRESSES[:2]}
ROUTED = {'link': 'zenoh', 'routers': [ADDRESSES[LAPTOP]]}
PROTECTED: dict[str, dict[str, Any]] = {
    'local': {},
    'closed': SUBNET,
    'static peers': PEERS,
    'one interface': PEERS | {'interface': Namespaces.INTERFACE},
    'second computer': SUBNET | {'graph_interface': 'wire'},
    'zenoh': SUBNET | {'link': 'zenoh'},
    'zenoh with marks': SUBNET | {'link': 'zenoh', 'zenoh_dscp': True},
    'zenoh router': ROUTED,
    'zenoh router with TLS': ROUTED | {'certificates': 'tls'},
}
# Only the soaks run this one, so no file may rely on it.
FURTHER: dict[str, dict[str, Any]] = {'local with shared memory': {'transport': 'shared_memory'}}
# The first is the control in CI, because it also shows the graph and has a dashboard.
OPEN = {link: SUBNET | {'link': link, 'open': True} for link in ('shared', 'private', 'zenoh')}
WITH_MODEL = ('local', 'closed')
# The server does not depend on the link.
WITH_DASHBOARD = ('closed', 'shared')
HTTP_REQUESTS = (
    ('GET', '/v1/tasks'),
    ('GET', f'/v1/decisions/{SUBJECT}'),
    ('GET', '/v1/events'),
    ('GET', '/v1/history'),
    ('PUT', '/v1/tasks/forged'),
    ('POST', '/v1/decisions/mode'),
    ('POST', '/v1/fleet/stop/release'),
)


def test_each_shipped_file_configures_its_nodes_like_a_swarm_that_is_tested(tmp_path: Path) -> None:
    tested = [
        network_setups(load_swarm(write_swarm(tmp_path, network, has_model=name in WITH_MODEL)))
        for name, network in PROTECTED.items()
    ]
    swarms = dict(shipped_swarms(tmp_path))
    for origin, network in documented_networks():
        if not network.get('open'):
            swarms[origin] = swarm_with(network, tmp_path)
    assert any(origin.startswith('docs/') for origin in swarms)
    untested = [
        origin
        for origin, swarm in swarms.items()
        if not any(network_setups(swarm) <= setups for setups in tested)
    ]
    assert not untested, f'add the networks of these to PROTECTED: {untested}'


def test_capture_is_searched_inside_compressed_batches() -> None:
    secret = SECRETS['task'].encode()
    batch = zstandard.compress(20 * (secret[:-1] + b'.') + secret)
    assert secret not in batch
    assert secrets_in([b'header' + batch + b'signature']) == {'task'}


@contextmanager
def visited(
    processes: ProcessGroup, folder: Path, name: str, network: dict[str, Any]
) -> Iterator[tuple[VisitedSwarm, list[bytes]]]:
    """Yield a swarm whose robots have a quorum, and the packets of all hosts."""
    file = write_swarm(folder / 'owner', network, has_model=name in WITH_MODEL)
    with on_hosts(processes, Namespaces(HOSTS)) as hosts, captured(hosts) as packets:
        swarm = VisitedSwarm(hosts, processes, file)
        if swarm.exposure is Exposure.CLOSED:
            with chdir(file.parent):
                code, _, errors = commands.swarm(*readme_command('swarm keys swarm.yaml')[1:])
            assert code == 0, errors
        robots = swarm.start_robots()
        robots.wait_for_quorum()
        if name in WITH_MODEL:
            robots['robot_1/inference_node'].wait_for_output('mean.onnx')
        yield swarm, packets


def start_client(swarm: VisitedSwarm) -> Process:
    """Look for the robots and the owner's station in their domain, by multicast and by address."""
    peers = ';'.join(ADDRESSES[:STRANGER])
    variables = {'ROS_AUTOMATIC_DISCOVERY_RANGE': 'SUBNET', 'ROS_STATIC_PEERS': peers}
    return swarm.start(STRANGER, 'client', VISITORS, 'stranger', **variables)


def start_station(swarm: VisitedSwarm, file: Path, domain: int) -> tuple[Process, Process]:
    """Return a station of the stranger, and its client."""
    station = swarm.start_station(STRANGER, file, domain)
    variables = {'ROS_DOMAIN_ID': str(domain)}
    return station, swarm.start(STRANGER, 'its client', VISITORS, 'stranger', **variables)


def start_dashboard(swarm: VisitedSwarm, *options: str) -> Process:
    words = ('dashboard', str(swarm.file), '--host', ADDRESSES[LAPTOP], *options)
    return swarm.start(LAPTOP, 'dashboard', CLI, *words)


def fetch(swarm: VisitedSwarm, method: str, path: str) -> tuple[int, str]:
    """Send a request without a token from the stranger's host; return the status and the body."""
    connection = HTTPConnection(ADDRESSES[LAPTOP], 8420, timeout=WAIT_S)
    try:
        with swarm.hosts.entered(STRANGER):
            body = None if method == 'GET' else '{}'
            connection.request(method, path, body, {'Content-Type': 'application/json'})
        response = connection.getresponse()
        return response.status, response.read1().decode()
    finally:
        connection.close()


def wait_until_both_are_heard(echo: Process) -> None:
    echo.wait_for_output('robot_1 -> robot_2')
    echo.wait_for_output('robot_2 -> robot_1')


def shows_the_graph(packets: list[bytes]) -> bool:
    return any(b'consensus_node' in packet for packet in packets)


def wait_for_a_whole_round(clients: list[Process]) -> None:
    ended = [len(re.findall(r'^round \d+', each.output, re.MULTILINE)) for each in clients]
    for client, rounds in zip(clients, ended, strict=True):
        client.wait_for_output(f'round {rounds + 2}.')


@pytest.mark.parametrize('name', rest_in_soak(PROTECTED | FURTHER, len(PROTECTED)))
def test_stranger_reads_and_changes_nothing(
    processes: ProcessGroup, tmp_path: Path, name: str
) -> None:
    with visited(processes, tmp_path, name, (PROTECTED | FURTHER)[name]) as (swarm, packets):
        if swarm.exposure is Exposure.LOCAL:
            assert swarm.listening_addresses() == {'127.0.0.1'}
        owner = swarm.start_owner()
        swarm.start(0, 'witness', VISITORS, 'witness')
        keyless = swarm.file_without_keys()
        echo = swarm.start(STRANGER, 'echo', CLI, 'echo', str(keyless))
        clients, stations = [start_client(swarm)], []
        if swarm.exposure is Exposure.CLOSED:
            for domain, file in enumerate((keyless, swarm.file_with_own_key()), DOMAIN + 1):
                station, client = start_station(swarm, file, domain)
                stations.append(station)
                clients.append(client)

        # Each probe must have reached the swarm's hosts before its silence counts.
        clients[0].wait_for_output('found witness')
        if swarm.network.certificates:
            for program in (echo, *stations):
                program.wait_for_output('certificate')
        elif stations:
            wait_until_both_are_heard(echo)
            for station in stations:
                station.wait_for_output('not admitted')
        else:
            echo.wait_for_output('listening')
        store_secrets(owner)
        if name in WITH_DASHBOARD:
            start_dashboard(swarm).wait_for_output('http://')
            assert {fetch(swarm, *request)[0] for request in HTTP_REQUESTS} == {401}
        wait_for_a_whole_round(clients)

        for client in clients:
            assert 'served' not in client.output
        assert not re.search('found (consensus|inference|station)', clients[0].output)
        assert secrets_in([echo.output.encode()]) == set()
        state, stops = state_of(owner)
        assert all(secret in state for kind, secret in SECRETS.items() if kind != 'label')
        assert 'forged' not in state
        assert stops
    assert secrets_in(packets) == set()
    assert not shows_the_graph(packets)


@pytest.mark.parametrize('link', rest_in_soak(OPEN))
def test_same_probes_read_and_change_an_open_swarm(
    processes: ProcessGroup, tmp_path: Path, link: str
) -> None:
    with visited(processes, tmp_path, link, OPEN[link]) as (swarm, packets):
        owner = swarm.start_owner()
        keyless = swarm.file_without_keys()
        echo = swarm.start(STRANGER, 'echo', CLI, 'echo', str(keyless))
        wait_until_both_are_heard(echo)
        store_secrets(owner)
        # No stranger has asked yet, so these come from the swarm's own traffic.
        wait_until(lambda: secrets_in(packets), lambda kinds: kinds == SECRETS.keys())
        wait_until(lambda: secrets_in([echo.output.encode()]))

        if link == 'shared':
            client = start_client(swarm)
            client.wait_for_output('found consensus_node')
            assert shows_the_graph(packets)
        else:
            _, client = start_station(swarm, keyless, DOMAIN + 1)
        for kind in READS | CHANGES:
            client.wait_for_output(f'served {kind}:')
        for secret in SECRETS.values():
            client.wait_for_output(secret)
        if link in WITH_DASHBOARD:
            start_dashboard(swarm, '--public').wait_for_output('http://')
            wait_until(lambda: SECRETS['task'] in fetch(swarm, *HTTP_REQUESTS[0])[1])
        state, stops = state_of(owner)
        assert 'forged' in state
        assert not stops
