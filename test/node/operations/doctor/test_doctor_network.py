"""The doctor on a laptop, with two real robots on a network that is broken in one way."""

from __future__ import annotations

import json
import os
from pathlib import Path
import subprocess
import sys
import time

import pytest
from swarm_testing.doctor import doctor
from swarm_testing.environment import UNWANTED
from swarm_testing.fleet import on_hosts
from swarm_testing.namespaces import Namespaces, ip
from swarm_testing.packet_filter import lose
from swarm_testing.patience import WAIT_S

from swarm_consensus.core.processes.node_commands import node_commands
from swarm_consensus.core.settings.compose import compose
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.operations.doctor.network.ports import channel_of, ports_to_open

FIRST, SECOND, LAPTOP = range(3)
BOTH, ONLY_FIRST = ('robot_1', 'robot_2'), ('robot_1',)
PEERS = ['10.77.0.1', '10.77.0.2']
LINKS = ('shared', 'private', 'zenoh')
ROUTER = """
import signal, zenoh
config = "{mode: 'router', listen: {endpoints: ['tcp/0.0.0.0:7447']},"
config += " scouting: {multicast: {enabled: false}}}"
with zenoh.open(zenoh.Config.from_json5(config)):
    print('started', flush=True)
    signal.pause()
"""


class Field:
    """The hosts of two robots and a laptop."""

    def __init__(self, processes, hosts, folder):
        self.processes, self.hosts, self._folder = processes, hosts, folder
        # Only swarm.yaml configures DDS. `on_hosts` restores the environment.
        for name in (*UNWANTED, 'CYCLONEDDS_URI', 'ROS_AUTOMATIC_DISCOVERY_RANGE'):
            os.environ.pop(name, None)
        self.environment = dict(os.environ)
        self.network = {'discovery': 'subnet', 'domain_id': 42}
        self.named = dict(zip(BOTH, PEERS, strict=True))

    def file(self, host=LAPTOP, **network):
        """Write the swarm.yaml of a host, with other keys of `network` than the common ones."""
        content = {
            'swarm': 'field',
            'robots': [{'name': x, 'host': self.named[x]} if x in self.named else x for x in BOTH],
            'network': self.network | network,
            'consensus': {'memory': True},
            'subjects': {'mode': {'level': 'committed'}},
        }
        path = self._folder / f'host_{host}.yaml'
        path.write_text(json.dumps(content))
        return path

    def start(self, *hosts, until='', **network):
        """Start the robots of some hosts, and wait for a text in their logs, or their ports."""
        started = []
        for host in hosts:
            swarm = load_swarm(self.file(host, **network))
            (command,) = node_commands(compose(swarm, BOTH[host]), self._folder)
            variables = self.environment | command.environment
            with self.hosts.entered(host):
                started.append(self.processes.start(command.arguments, command.robot, variables))
        for robot in started:
            if until:
                robot.wait_for_output(until)
                continue
            ports, deadline = channel_of(swarm.network).probed_ports, time.monotonic() + WAIT_S
            bound = Path(f'/proc/{robot.pid}/net/udp')
            while not any(f':{port:04X} ' in bound.read_text() for port in ports):
                assert time.monotonic() < deadline, robot.output
                time.sleep(0.1)

    def filter(self, host, hook, *rules):
        """Add rules of nftables for the packets of a host's radio."""
        device = 'iifname' if hook == 'input' else 'oifname'
        script = f'add table ip f; add chain ip f {hook} {{ type filter hook {hook} priority 0; }};'
        script += ''.join(f'add rule ip f {hook} {device} radio {rule};' for rule in rules)
        subprocess.run(['ip', 'netns', 'exec', self.hosts.names[host], 'nft', script], check=True)

    def examine(self, heard, *, host=LAPTOP, words=None, **variables):
        """Run the doctor; on a loaded machine, again until it hears the robots that it can."""
        # Without any capability, as for a user other than root.
        prefix = ['ip', 'netns', 'exec', self.hosts.names[host], 'setpriv', '--bounding-set=-all']
        words = [self.file()] if words is None else words
        deadline = time.monotonic() + WAIT_S
        while True:
            result = doctor(*words, prefix=prefix, environment=self.environment | variables)
            print(result.heard, *result.findings, sep='\n')
            hurried = any('--timeout' in line for line in result.unexamined)
            if set(heard) <= set(result.heard) and not hurried:
                return result
            assert time.monotonic() < deadline, result

    def finding(self, code, heard=ONLY_FIRST, **options):
        """Return the only finding, which must have this code."""
        result = self.examine(heard, **options)
        assert result.codes == [code], result.findings
        return result.findings[0]


@pytest.fixture
def field(processes, tmp_path):
    with on_hosts(processes, Namespaces(3)) as hosts:
        yield Field(processes, hosts, tmp_path)


@pytest.mark.parametrize(
    'network',
    [
        *({'link': link} for link in LINKS),
        {'link': 'zenoh', 'discovery': 'localhost', 'static_peers': PEERS},
    ],
    ids=[*LINKS, 'zenoh_peers'],
)
def test_doctor_reports_nothing_when_firewalls_open_the_documented_ports(field, network):
    field.network |= network
    ports = ports_to_open(load_swarm(field.file()).network)
    allowed = [f'{x.protocol} dport {x.first}-{x.last} accept' for x in ports]
    for host in (FIRST, SECOND, LAPTOP):
        field.filter(host, 'input', 'ct state established,related accept', *allowed, 'drop')
    field.start(FIRST, SECOND, until='in contact with a quorum')
    assert field.examine(BOTH).findings == ()


@pytest.mark.parametrize('link', LINKS)
def test_doctor_reports_blocked_multicast(field, link):
    field.network['link'] = link
    for hook in ('input', 'output'):
        field.filter(SECOND, hook, 'ip daddr 224.0.0.0/4 drop')
    if link == 'zenoh':
        # Peers of Zenoh would introduce each other.
        field.filter(SECOND, 'input', f'ip saddr {PEERS[0]} drop')
    field.start(FIRST, SECOND)
    found = field.finding('multicast-blocked')
    assert found.robots == ('robot_2',) and 'static_peers' in found.fix


@pytest.mark.parametrize(
    ('link', 'rule', 'ports'),
    [
        ('shared', 'udp dport 7400-32000 drop', 'UDP 17900-18149'),
        ('private', 'reject with icmp type admin-prohibited', 'UDP 30400-30649'),
        ('zenoh', 'meta l4proto udp drop', 'UDP 6892, UDP 7192, UDP 32768-60999'),
    ],
    ids=LINKS,
)
def test_doctor_reports_a_firewall_on_a_robot(field, link, rule, ports):
    field.network['link'] = link
    field.filter(SECOND, 'input', rule)
    field.start(FIRST, SECOND)
    found = field.finding('firewall')
    assert found.robots == ('robot_2',) and ports in found.fix


@pytest.mark.parametrize('opened', [[], ['udp dport 17900-18149 accept']], ids=['closed', 'domain'])
def test_doctor_reports_a_firewall_on_the_laptop(field, opened):
    field.filter(LAPTOP, 'input', 'ct state established,related accept', *opened, 'drop')
    field.start(FIRST, SECOND)
    found = field.finding('firewall', heard=())
    assert (found.robots, found.severity) == (BOTH, 'error')


@pytest.mark.parametrize('link', ['shared', 'zenoh'])
def test_doctor_reports_a_robot_in_another_dds_domain(field, link):
    field.network['link'] = link
    field.start(FIRST)
    field.start(SECOND, domain_id=43)
    expected = 'DDS domain 43' if link == 'shared' else 'Zenoh domain 93'
    assert expected in field.finding('other-domain').text


@pytest.mark.parametrize(('ours', 'theirs'), [('shared', 'private'), ('private', 'zenoh')])
def test_doctor_reports_a_robot_with_another_link_type(field, ours, theirs):
    field.network['link'] = ours
    field.start(FIRST)
    field.start(SECOND, link=theirs)
    assert f'`link: {theirs}`' in field.finding('other-link').text


def test_doctor_reports_a_robot_with_another_discovery_range(field):
    field.start(FIRST)
    field.start(SECOND, discovery='localhost')
    assert field.finding('discovery-range').robots == ('robot_2',)


def test_doctor_without_a_swarm_file_passively_detects_range_or_domain_mismatch(field):
    field.start(FIRST)
    field.filter(LAPTOP, 'output', 'meta l4proto { udp, tcp } counter')
    found = field.finding('discovery-range', heard=(), words=[], ROS_DOMAIN_ID='42')
    assert PEERS[0] in found.text and 'SUBNET' in found.fix
    found = field.finding('robot-absent', heard=(), words=[], ROS_DOMAIN_ID='7')
    assert f'{PEERS[0]} uses DDS domain 42' in found.text
    listing = ['ip', 'netns', 'exec', field.hosts.names[LAPTOP], 'nft', 'list', 'ruleset']
    assert 'packets 0 ' in subprocess.check_output(listing, text=True)


def test_doctor_reports_one_way_traffic_from_a_robot(field):
    lose(field.hosts, SECOND, 100)
    field.start(FIRST, SECOND)
    assert field.finding('one-way').robots == ('robot_2',)


def test_doctor_reports_one_way_traffic_between_two_robots(field):
    field.start(FIRST, SECOND, until='in contact with a quorum')
    # The odd ports carry the data of DDS. Discovery goes on, so the first robot stays matched.
    field.filter(SECOND, 'input', f'ip saddr {PEERS[0]} udp dport & 1 == 1 drop')
    assert 'robot_1 and robot_2' in field.finding('one-way', BOTH).text


def test_doctor_reports_a_partition_between_two_reachable_robots(field):
    for host, other in ((FIRST, SECOND), (SECOND, FIRST)):
        field.filter(host, 'input', f'ip saddr {PEERS[other]} drop')
    field.start(FIRST, SECOND)
    assert 'robot_1 | robot_2' in field.finding('partitioned', BOTH).text


def test_doctor_reports_an_mtu_mismatch(field):
    ip('-n', field.hosts.names[SECOND], 'link', 'set', 'radio', 'mtu', '1280')
    field.start(FIRST, SECOND)
    assert field.finding('mtu-mismatch').robots == ('robot_2',)


@pytest.mark.parametrize('named', [True, False], ids=['probed', 'measured_by_robots'])
def test_doctor_reports_packet_loss(field, named):
    field.start(FIRST, SECOND, until='in contact with a quorum')
    if named:
        lose(field.hosts, SECOND, 45)
    else:
        field.named = {}
        field.filter(SECOND, 'input', f'ip saddr {PEERS[0]} numgen inc mod 3 == 0 drop')
    assert 'robot_2' in field.finding('packet-loss', ONLY_FIRST if named else BOTH).robots


def test_doctor_reports_an_unreachable_host(field):
    field.hosts.cut_off([SECOND])
    field.start(FIRST)
    assert 'is off or not on this network' in field.finding('host-unreachable').text


def test_doctor_reports_a_static_peer_with_no_running_node(field):
    """The announcements of DDS to the closed ports use up most ICMP errors of that host."""
    field.network['static_peers'], field.named = PEERS, {}
    field.start(FIRST)
    found = field.finding('nothing-listens')
    assert found.robots == ('robot_2',) and PEERS[1] in found.text


def test_doctor_gives_only_a_hint_for_a_host_missing_from_the_swarm_file(field):
    field.named = {}
    field.filter(SECOND, 'input', 'drop')
    field.start(FIRST, SECOND)
    found = field.finding('robot-absent', host=FIRST)
    assert f'{PEERS[1]} announces itself in DDS domain 42 but does not answer' in found.text
    assert found.text.count('announces') == 1


def test_doctor_reports_that_the_laptop_has_no_ip_address(field):
    field.hosts.take_address(LAPTOP)
    field.finding('no-network', heard=())


def test_doctor_reports_a_stopped_or_firewalled_zenoh_router(field):
    field.network |= {'link': 'zenoh', 'routers': [PEERS[0]]}
    assert 'refuses TCP 7447' in field.finding('nothing-listens', heard=()).text
    with field.hosts.entered(FIRST):
        field.processes.start([sys.executable, '-c', ROUTER], 'router').wait_for_output('started')
    field.start(FIRST, SECOND, until='in contact with a quorum')
    assert field.examine(BOTH).findings == ()
    field.filter(FIRST, 'input', 'tcp dport 7447 drop')
    assert 'TCP 7447' in field.finding('firewall', heard=()).fix
