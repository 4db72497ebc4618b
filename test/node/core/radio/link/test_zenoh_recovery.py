"""The Zenoh link comes back by itself after faults of the network; members only send frames."""

from __future__ import annotations

import json
import time

import pytest
from swarm_testing.fleet import on_hosts
from swarm_testing.namespaces import Namespaces
from swarm_testing.polling import wait_until
from swarm_testing.seeds import rest_in_soak
from swarm_testing.zenoh_network import COMMAND, make_certificates

NAMES = ('robot_1', 'robot_2', 'robot_3')
ROUTER = '10.77.0.4'
CUT_S = 12
NETWORKS = {
    'router': {'routers': [ROUTER], 'certificates': True},
    'multicast': {'discovery': 'subnet'},
    'interface': {'discovery': 'subnet', 'interface': 'radio', 'certificates': True},
    'static_peers': {'static_peers': ['10.77.0.1', '10.77.0.2', '10.77.0.3']},
    'quic_router': {'routers': [f'quic/{ROUTER}?mixed_rel=1'], 'certificates': True},
}


def hears(member, name):
    return member.output.count(f'hears {name}') > member.output.count(f'lost {name}')


def seconds_until(condition):
    began_s = time.monotonic()
    wait_until(condition)
    return time.monotonic() - began_s


@pytest.mark.parametrize('kind', rest_in_soak(NETWORKS))
def test_zenoh_link_reconnects_after_each_network_fault(kind, processes, tmp_path, figure):
    network = dict(NETWORKS[kind])
    if 'certificates' in network:
        network['certificates'] = str(make_certificates(tmp_path, ROUTER))
    with on_hosts(processes, Namespaces(4)) as hosts:

        def start(host):
            with hosts.entered(host):
                if host == len(NAMES):
                    process = processes.start([*COMMAND, 'router', str(tmp_path)], 'router')
                else:
                    arguments = ['member', NAMES[host], json.dumps(network)]
                    process = processes.start([*COMMAND, *arguments], NAMES[host])
            process.wait_for_output('started')
            return process

        def recover(fault):
            pairs = [(x, name) for x in members for name in NAMES if name != x.name]
            took = seconds_until(lambda: all(hears(*pair) for pair in pairs))
            figure(f'Zenoh, {kind}: all hear each other {took:.1f} s after {fault}')

        def wait_until_lost():
            seconds_until(lambda: not any(hears(each, NAMES[2]) for each in members))
            seconds_until(lambda: not any(hears(members[2], each) for each in NAMES))

        router = start(3) if 'routers' in network else None
        hosts.take_address(2)
        members = [start(host) for host in range(3)]
        seconds_until(lambda: hears(members[0], NAMES[1]))
        hosts.give_address(2, hosts.address(2))
        recover('a late network')

        hosts.cut_off([2])
        time.sleep(CUT_S)
        wait_until_lost()
        hosts.heal()
        recover(f'a cut of {CUT_S} s')

        members[2].kill()
        seconds_until(lambda: not any(hears(each, NAMES[2]) for each in members[:2]))
        members[2] = start(2)
        recover('a restart')

        hosts.take_address(2)
        wait_until_lost()
        hosts.give_address(2, '10.77.0.99')
        recover('a new address')

        if router is not None:
            router.kill()
            wait_until_lost()
            members[0].wait_for_output(f'{ROUTER}:7447')
            start(3)
            recover('a restart of the router')


@pytest.mark.soak
def test_zenoh_groups_reconnect_after_a_partition(processes, figure):
    """Each member still hears another, so none opens a new session."""
    with on_hosts(processes, Namespaces(4)) as hosts:
        members = []
        for host in range(hosts.count):
            with hosts.entered(host):
                arguments = ['member', f'robot_{host}', json.dumps(NETWORKS['multicast'])]
                members.append(processes.start([*COMMAND, *arguments], f'robot_{host}'))
        pairs = [(one, other.name) for one in members for other in members if one is not other]
        seconds_until(lambda: all(hears(*pair) for pair in pairs))
        hosts.cut_off([2, 3])
        time.sleep(CUT_S)
        seconds_until(lambda: not hears(members[0], members[2].name))
        hosts.heal()
        took = seconds_until(lambda: all(hears(*pair) for pair in pairs))
    figure(f'Zenoh, two groups: all hear each other {took:.1f} s after a cut of {CUT_S} s')
