"""The sockets of a local swarm and of its clients are on loopback, whatever the shell says."""

from __future__ import annotations

import json
import os
from pathlib import Path
import subprocess
import sys

import pytest
from swarm_testing.environment import UNWANTED

from swarm_consensus.core.ros.processes import cyclone, middleware, standalone
from swarm_consensus.core.ros.processes.parameter_file import tool_environment
from swarm_consensus.core.settings.network_parameters import NetworkSettings
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.operations.file_findings import start_findings

RANGE = 'ROS_AUTOMATIC_DISCOVERY_RANGE'
PEERS = 'ROS_STATIC_PEERS'
SERVER = 'ROS_DISCOVERY_SERVER'
# No other test uses it; DDS would not accept it.
UNUSED_DOMAIN = 1000 + os.getpid()
USERS_PROFILE = """<profiles xmlns="http://www.eprosima.com/XMLSchemas/fastRTPS_Profiles">
<participant profile_name="mine" is_default_profile="true"><rtps/></participant></profiles>"""
# Prints the address and the device of each UDP socket.
PRINT_SOCKETS = """
import json, socket
from swarm_consensus.core.ros.sockets.udp_sockets import udp_sockets
found = set()
for descriptor, _ in udp_sockets():
    with socket.fromfd(descriptor, socket.AF_INET, socket.SOCK_DGRAM) as each:
        device = each.getsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, 16).rstrip(b'\\0')
        found.add(device.decode() or each.getsockname()[0])
print(json.dumps(sorted(found)), flush=True)
import os; os._exit(0)
"""
CLIENT = """
import rclpy
from swarm_consensus.core.ros.context import make_context
nodes = [rclpy.create_node(name, context=make_context()) for name in ('first', 'second')]
"""


@pytest.fixture(autouse=True)
def shell(monkeypatch: pytest.MonkeyPatch, tmp_path: Path):
    """An environment without settings of DDS, and a process in which it has not started."""
    before = dict(os.environ)
    for name in (*UNWANTED, RANGE, 'CYCLONEDDS_URI', 'RMW_IMPLEMENTATION'):
        os.environ.pop(name, None)
    monkeypatch.setattr(standalone, '_has_fastdds_started', lambda: False)
    monkeypatch.chdir(tmp_path)
    yield os.environ
    os.environ.clear()
    os.environ.update(before)


def sockets_of(program: str, variables: dict[str, str]) -> list[str]:
    command = [sys.executable, '-c', program + PRINT_SOCKETS]
    printed = subprocess.check_output(command, env=os.environ | variables, timeout=60)
    return json.loads(printed.splitlines()[-1])


def profile_in(environ) -> str | None:
    return environ.get(middleware.profile_variables()[0])


@pytest.mark.parametrize('discovery', ['localhost', 'off'])
def test_local_file_overrides_the_shell(shell, tmp_path, domain_id, discovery):
    for name in ('mine.xml', 'DEFAULT_FASTDDS_PROFILES.xml', 'DEFAULT_FASTRTPS_PROFILES.xml'):
        (tmp_path / name).write_text(USERS_PROFILE)
    shell.update(dict.fromkeys(middleware.FASTDDS_PROFILES, 'mine.xml'))
    shell.update({RANGE: 'SUBNET', PEERS: '127.0.0.2', 'ROS_LOCALHOST_ONLY': '1'})
    shell['FASTDDS_BUILTIN_TRANSPORTS'] = 'UDPv4'
    network = NetworkSettings(domain_id=domain_id, discovery=discovery, transport='udp')
    assert sockets_of(CLIENT, tool_environment(network, tmp_path)) == ['127.0.0.1']


def test_client_without_settings_is_on_loopback(domain_id):
    assert sockets_of(CLIENT, {'ROS_DOMAIN_ID': str(domain_id)}) == ['127.0.0.1']


def test_cyclone_receives_only_from_loopback(domain_id):
    pytest.importorskip('cyclonedds.domain')
    program = (
        'from cyclonedds.domain import DomainParticipant\n'
        'from swarm_consensus.core.ros.patches.loopback_sockets import bind_domain\n'
        f'participant = DomainParticipant({domain_id})\n'
        f'bind_domain({domain_id})\n'
    )
    # Some builds of Cyclone DDS have a separate socket for sending, bound to 127.0.0.1.
    sockets = sockets_of(program, {'CYCLONEDDS_URI': cyclone.loopback({})})
    assert sockets in (['127.0.0.1', 'lo'], ['lo'])


def test_sockets_are_bound_when_a_node_is_created(domain_id):
    """Fast DDS stands in for rmw_cyclonedds_cpp, which the wheels lack."""
    program = (
        'from swarm_consensus.core.ros.processes import cyclone\n'
        f'cyclone.is_on_loopback = lambda: True\n{CLIENT}'
    )
    assert sockets_of(program, {'ROS_DOMAIN_ID': str(domain_id)}) == ['127.0.0.1', 'lo']


@pytest.mark.parametrize(
    ('variables', 'client', 'node'),
    [
        ({}, middleware.LOOPBACK_PROFILE, middleware.PROFILE),
        ({RANGE: 'LOCALHOST'}, middleware.LOOPBACK_PROFILE, middleware.LOOPBACK_PROFILE),
        ({'ROS_LOCALHOST_ONLY': '1'}, middleware.LOOPBACK_PROFILE, middleware.LOOPBACK_PROFILE),
        ({RANGE: 'SUBNET'}, middleware.PROFILE, middleware.PROFILE),
        ({SERVER: '10.0.0.2', RANGE: 'LOCALHOST'}, middleware.PROFILE, middleware.PROFILE),
        ({PEERS: '10.0.0.2'}, middleware.PEERS_PROFILE, middleware.PEERS_PROFILE),
        # rmw_fastrtps then chooses the transports.
        ({PEERS: '10.0.0.2', RANGE: 'LOCALHOST'}, middleware.PROFILE, middleware.PROFILE),
        (
            {PEERS: '10.0.0.2', 'FASTDDS_BUILTIN_TRANSPORTS': 'UDPv4'},
            middleware.PROFILE,
            middleware.PROFILE,
        ),
    ],
)
@pytest.mark.parametrize('is_node', [False, True])
def test_shell_chooses_the_profile(shell, variables, client, node, is_node, request):
    request.addfinalizer(standalone._mark_domain.cache_clear)
    shell.update(variables)
    expected = node if is_node else client
    is_local = expected == middleware.LOOPBACK_PROFILE
    for _ in range(2):
        with standalone.configured(UNUSED_DOMAIN, is_node=is_node):
            assert shell.get(RANGE) == ('SYSTEM_DEFAULT' if is_local else variables.get(RANGE))
        assert profile_in(shell) == str(expected)
        assert shell.get('CYCLONEDDS_URI') == (cyclone.loopback() if is_local else None)
        assert shell.get(RANGE) == variables.get(RANGE)


def test_client_beside_a_node_on_loopback_ignores_the_network_of_the_shell(shell, request):
    request.addfinalizer(standalone._mark_domain.cache_clear)
    shell[RANGE] = 'LOCALHOST'
    with standalone.configured(UNUSED_DOMAIN, is_node=True):
        pass
    shell.update({RANGE: 'SUBNET', PEERS: '10.0.0.2'})
    with standalone.configured(UNUSED_DOMAIN + 1):
        assert profile_in(shell) == str(middleware.PEERS_PROFILE)
    with standalone.configured(UNUSED_DOMAIN):
        assert profile_in(shell) == str(middleware.LOOPBACK_PROFILE)
        assert (shell[RANGE], shell[PEERS]) == ('SYSTEM_DEFAULT', '')


def test_range_is_not_widened_when_fast_dds_has_read_another_profile(shell, monkeypatch):
    monkeypatch.setattr(standalone, '_has_fastdds_started', lambda: True)
    with standalone.configured(UNUSED_DOMAIN):
        assert (shell[RANGE], profile_in(shell)) == ('LOCALHOST', None)


@pytest.mark.parametrize('name', ['mine.xml', 'DEFAULT_FASTDDS_PROFILES.xml'])
def test_clients_keep_a_users_profile_and_robots_say_that_they_do_not(shell, name):
    swarm = parse_swarm('swarm: s\nrobots: 1\n', Path('swarm.yaml'))
    assert start_findings(swarm, 1, 1, None) == []
    Path(name).write_text(USERS_PROFILE)
    shell['CYCLONEDDS_URI'] = '<CycloneDDS/>'
    if name == 'mine.xml':
        shell['FASTRTPS_DEFAULT_PROFILES_FILE'] = name
    before = dict(shell)
    with standalone.configured(UNUSED_DOMAIN):
        assert dict(shell) == before
    (finding,) = start_findings(swarm, 1, 1, None)
    assert 'do not use your Fast DDS profile' in finding.text


@pytest.mark.parametrize(
    ('servers', 'is_kept'),
    [
        ('127.0.0.1:11811', True),
        (';;UDPv4:[127.0.0.1]:11811', True),
        ('203.0.113.7:11811;localhost', True),
        ('203.0.113.7:11811', False),
    ],
)
def test_nodes_on_loopback_use_only_a_discovery_server_of_this_host(shell, servers, is_kept):
    shell.update({SERVER: servers, 'ROS2_EASY_MODE': '127.0.0.1'})
    variables = middleware.environment(NetworkSettings())
    assert variables.get(SERVER) == (None if is_kept else '')
    assert variables['ROS2_EASY_MODE'] == ''


def test_rmw_zenoh_listens_on_loopback_after_the_users_overrides(shell):
    shell['ZENOH_CONFIG_OVERRIDE'] = 'listen/endpoints=["tcp/0.0.0.0:0"]'
    network = NetworkSettings(middleware='rmw_zenoh_cpp')
    variables = middleware.environment(network)
    overrides = dict(each.split('=') for each in variables['ZENOH_CONFIG_OVERRIDE'].split(';'))
    assert overrides['listen/endpoints'] == '["tcp/localhost:0"]'
    shell.update(variables)
    assert middleware.environment(network) == variables


def test_installed_profiles_equal_the_generated_ones(shell):
    # The profile of the last domain suits all others.
    for path, network in (
        (middleware.LOOPBACK_PROFILE, NetworkSettings(domain_id=232)),
        (middleware.PROFILE, NetworkSettings(static_peers=('10.0.0.2',))),
    ):
        # `swarm up` has such a profile itself, but its nodes still get their own.
        shell[middleware.profile_variables()[0]] = str(path)
        assert list(middleware.files(network).values()) == [path.read_text()]
