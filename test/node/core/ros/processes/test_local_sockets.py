"""A local swarm and the user's nodes beside it bind to loopback; `make test-jazzy` runs this."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path
import socket
import sys

import pytest
from swarm_testing.environment import UNWANTED
from swarm_testing.fleet import on_hosts
from swarm_testing.namespaces import Namespaces
from swarm_testing.onnx_models import mean_colour_model
from swarm_testing.readme import BIN

from swarm_consensus.cli.main import main

SWARM = """
swarm: local
robots: 1
network: {{domain_id: {domain_id}}}
inference: [{{subject: light, model: colour.onnx}}]
subjects: {{light: {{labels: [red, green, blue]}}}}
"""
PLAIN_NODE = """
import rclpy, signal
rclpy.init()
node = rclpy.create_node('driver')
print('created', flush=True)
signal.pause()
"""


@pytest.fixture(autouse=True)
def shell(processes, domain_id, tmp_path, monkeypatch):
    """A swarm.yaml, and a shell in which only ROS is sourced, on a host with a network."""
    monkeypatch.chdir(tmp_path)
    mean_colour_model(tmp_path / 'colour.onnx', [1, 3, 2, 2])
    Path('swarm.yaml').write_text(SWARM.format(domain_id=domain_id))
    with on_hosts(processes, Namespaces(1)) as hosts, hosts.entered(0):
        for name in (*UNWANTED, 'CYCLONEDDS_URI'):
            processes.environment.pop(name, None)
        processes.environment['ROS_AUTOMATIC_DISCOVERY_RANGE'] = 'SUBNET'
        yield


def descendants(pid: int) -> list[int]:
    children = []
    for process in Path('/proc').glob('[0-9]*'):
        # Another process may just have ended.
        with suppress(FileNotFoundError, ProcessLookupError):
            if f'\nPPid:\t{pid}\n'.encode() in (process / 'status').read_bytes():
                children.append(int(process.name))
    return [*children, *(each for child in children for each in descendants(child))]


def udp_addresses(pid: int) -> set[str]:
    """Return the local addresses of the UDP sockets of a process."""
    files = {str(each.resolve().name) for each in Path(f'/proc/{pid}/fd').glob('*')}
    addresses = set()
    for table, family in (('udp', socket.AF_INET), ('udp6', socket.AF_INET6)):
        for path in Path(f'/proc/{pid}/net').glob(table):
            for row in map(str.split, path.read_text().splitlines()[1:]):
                if f'socket:[{row[9]}]' in files:
                    packed = bytes.fromhex(row[1].partition(':')[0])
                    addresses.add(socket.inet_ntop(family, packed[::-1]))
    return addresses


def test_nodes_of_swarm_up_are_on_loopback(processes):
    swarm = processes.start([str(BIN / 'swarm'), 'up', 'swarm.yaml'], 'swarm up')
    swarm.wait_for_output('ready after')
    pids = [swarm.pid, *descendants(swarm.pid)]
    bound = [addresses for addresses in map(udp_addresses, pids) if addresses]
    assert len(bound) >= 2, 'consensus_node and inference_node have sockets'
    assert set().union(*bound) == {'127.0.0.1'}
    assert swarm.interrupt() == 0


@pytest.mark.parametrize('is_activated', [True, False])
def test_plain_node_is_on_loopback_after_env_sh(processes, is_activated):
    """The wheels do not set ROS_DISTRO, and their Python may run without being on the PATH."""
    assert main(['init', '--env']) == 0
    path = f'{BIN}:/usr/bin:/bin' if is_activated else '/usr/bin:/bin'
    script = f'PATH={path}; source env.sh && exec "$@"'
    node = processes.start(['bash', '-c', script, 'bash', sys.executable, '-c', PLAIN_NODE], 'node')
    node.wait_for_output('created')
    assert udp_addresses(node.pid) == {'127.0.0.1'}
    if is_activated:
        assert node.output == 'created', 'the middleware warns of the variables'
