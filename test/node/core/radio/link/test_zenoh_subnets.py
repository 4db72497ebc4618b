"""What the Zenoh link puts on the network: packet captures in network namespaces."""

from __future__ import annotations

from contextlib import ExitStack
import json
import shutil
import sys

import pytest
from swarm_testing.fleet import on_hosts
from swarm_testing.namespaces import Namespaces, bring_up, ip
from swarm_testing.seeds import rest_in_soak
from swarm_testing.zenoh_network import COMMAND, make_certificates

SWARM = (sys.executable, '-m', 'swarm_consensus.cli.main')
ROUTER = '10.77.0.1'
VALUE = 'a_secret_goal'

pytestmark = pytest.mark.skipif(not shutil.which('tcpdump'), reason='tcpdump is not installed')


class TwoSubnets(Namespaces):
    """Host 0 is in both subnets and forwards nothing; hosts 3 and 4 are in the second."""

    def __init__(self) -> None:
        super().__init__(5)
        self.reach = 1

    def address(self, host: int) -> str:
        return f'10.{77 if host < 3 else 78}.0.{host + 1}'

    def join(self, undo: ExitStack) -> None:
        self.cut_off([3, 4])
        router, link = self.names[0], f'{self.tag}w'
        ip('link', 'add', link, 'type', 'veth', 'peer', 'name', 'second', 'netns', router)
        undo.callback(ip, 'link', 'del', link)
        ip('link', 'set', link, 'master', self._bridges[1])
        bring_up(link)
        ip('-n', router, 'address', 'add', '10.78.0.1/24', 'dev', 'second')
        ip('-n', router, 'link', 'set', 'second', 'up')
        for host, name in enumerate(self.names):
            ip('-n', name, 'route', 'del', '224.0.0.0/4')
            if host >= 3:
                ip('-n', name, 'route', 'add', ROUTER, 'via', '10.78.0.1')


def test_zenoh_traffic_crosses_a_router_encrypted_and_rejects_unknown_peers(processes, tmp_path):
    make_certificates(tmp_path, ROUTER)
    file = tmp_path / 'swarm.yaml'
    network = {'link': 'zenoh', 'routers': [ROUTER], 'certificates': 'tls', 'open': True}
    file.write_text(json.dumps({'swarm': 'test', 'robots': 3, 'network': network}))
    with on_hosts(processes, TwoSubnets()) as hosts:
        # The commands must find the graph of their host, as in a terminal on a robot.
        processes.environment['ROS_AUTOMATIC_DISCOVERY_RANGE'] = 'LOCALHOST'

        def start(host, *command):
            with hosts.entered(host):
                return processes.start(command)

        capture = start(0, 'tcpdump', '-i', 'any', '-lnA')
        capture.wait_for_output('listening on')
        robots = [start(n, *SWARM, 'up', str(file), '--robots', f'robot_{n}') for n in (1, 2, 3)]
        robots[2].wait_for_output(f'router tls/{ROUTER}:7447 cannot be reached')
        start(0, *COMMAND, 'router', str(tmp_path))
        stranger = start(4, *COMMAND, 'member', 'stranger', json.dumps({'routers': [ROUTER]}))
        for robot in robots:
            robot.wait_for_output('leads in term')

        patient = ('--timeout', '120')
        assert (
            start(1, *SWARM, 'kv', 'put', 'goal', VALUE, '--robot', 'robot_1', *patient).wait() == 0
        )
        start(3, *SWARM, 'kv', 'get', 'goal', '--robot', 'robot_3', *patient).wait_for_output(VALUE)

        stranger.wait_for_output('if it requires TLS, set network.certificates')
        assert 'hears' not in stranger.output
        capture.interrupt()
    assert capture.output.count('10.78.0.4.') > 20
    # The header of each frame names its sender, and each DDS packet begins with RTPS.
    for plain in (VALUE, 'robot_', 'swarm/test', 'RTPS'):
        assert plain not in capture.output


@pytest.mark.parametrize(
    'network', rest_in_soak([{}, {'discovery': 'subnet', 'interface': 'wire'}])
)
def test_zenoh_link_bound_to_another_interface_sends_nothing_on_the_radio(network, processes):
    with on_hosts(processes, Namespaces(2)) as hosts:
        hosts.wire(0, '10.79.0.1')

        def start(host, name, network):
            with hosts.entered(host):
                return processes.start([*COMMAND, 'member', name, json.dumps(network)], name)

        with hosts.entered(1):
            capture = processes.start(['tcpdump', '-i', 'radio', '-ln', 'udp or tcp'])
        capture.wait_for_output('listening on')
        outside = start(1, 'outside', {'discovery': 'subnet', 'static_peers': [hosts.address(0)]})
        one, _ = (start(0, name, network) for name in ('one', 'two'))
        one.wait_for_output('hears two')
        outside.wait_for_output('does not answer')
        capture.interrupt()
    assert 'hears' not in outside.output
    assert f'IP {hosts.address(1)}.' in capture.output
    assert f'IP {hosts.address(0)}.' not in capture.output and 'IP 10.79.' not in capture.output
