"""
The doctor on a laptop, with two real robots on a network that is broken in one way.

test_doctor_views.py checks the same verdicts on recorded views, so most scenarios are `soak` tests.
"""

from __future__ import annotations

import json
import os
from pathlib import Path
import subprocess
import sys
import time

import pytest
from swarm_testing import doctor_network_verdicts as verdicts
from swarm_testing.doctor_network_verdicts import BOTH, PEERS
from swarm_testing.doctor_recorder import ViewRecorder
from swarm_testing.environment import UNWANTED
from swarm_testing.fleet import on_hosts
from swarm_testing.namespaces import Namespaces, ip
from swarm_testing.packet_filter import lose
from swarm_testing.patience import WAIT_S
from swarm_testing.robot_processes import IN_CONTACT, RobotProcesses

from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.operations.doctor.network.ports import channel_of, ports_to_open

FIRST, SECOND, LAPTOP = range(3)
ONLY_FIRST = ('robot_1',)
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
        self._recorder = ViewRecorder(folder)
        # Only swarm.yaml configures DDS. `on_hosts` restores the environment.
        for name in (*UNWANTED, 'CYCLONEDDS_URI', 'ROS_AUTOMATIC_DISCOVERY_RANGE'):
            os.environ.pop(name, None)
        processes.environment = dict(os.environ)
        self.network = {'discovery': 'subnet', 'domain_id': 42, 'open': True}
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
            file = self.file(host, **network)
            robots = RobotProcesses.from_file(self.processes, file)
            started.append(robots.start(BOTH[host], hosts=self.hosts))
        for robot in started:
            if until:
                robot.wait_for_output(until)
                continue
            ports = channel_of(load_swarm(file).network).probed_ports
            deadline = time.monotonic() + WAIT_S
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

    def expect(self, verdict, variant='', *, heard=ONLY_FIRST, host=LAPTOP, words=None, **shell):
        """Check the first run of the doctor that hears the robots that it can hear."""
        # Without any capability, as for a user other than root.
        prefix = ['ip', 'netns', 'exec', self.hosts.names[host], 'setpriv', '--bounding-set=-all']
        words = [self.file()] if words is None else words
        deadline = time.monotonic() + WAIT_S
        # On the other links, a station must start within the timeout.
        timeout_s = 11.0 if self.network.get('link', 'shared') == 'shared' else 22.0
        while True:
            result = self._recorder.run(
                *words,
                f'--timeout={timeout_s}',
                prefix=prefix,
                environment=self.processes.environment | shell,
            )
            print(result.heard, *result.findings, sep='\n')
            hurried = any('--timeout' in line for line in result.unexamined)
            if set(heard) <= set(result.heard) and not hurried:
                break
            assert time.monotonic() < deadline, result
            timeout_s = min(2 * timeout_s, WAIT_S / 4)
        self._recorder.check(result, verdict, variant)


@pytest.fixture
def field(processes, tmp_path):
    with on_hosts(processes, Namespaces(3)) as hosts:
        yield Field(processes, hosts, tmp_path)


@pytest.mark.parametrize(
    ('variant', 'network'),
    [
        ('shared', {'link': 'shared'}),
        pytest.param('private', {'link': 'private'}, marks=pytest.mark.soak),
        pytest.param('zenoh', {'link': 'zenoh'}, marks=pytest.mark.soak),
        pytest.param(
            'zenoh_peers',
            {'link': 'zenoh', 'discovery': 'localhost', 'static_peers': PEERS},
            marks=pytest.mark.soak,
        ),
    ],
    ids=[*LINKS, 'zenoh_peers'],
)
def test_doctor_reports_nothing_when_firewalls_open_the_documented_ports(field, variant, network):
    field.network |= network
    ports = ports_to_open(load_swarm(field.file()).network)
    allowed = [f'{x.protocol} dport {x.first}-{x.last} accept' for x in ports]
    for host in (FIRST, SECOND, LAPTOP):
        field.filter(host, 'input', 'ct state established,related accept', *allowed, 'drop')
    field.start(FIRST, SECOND, until=IN_CONTACT)
    field.expect(verdicts.sound_network, variant, heard=BOTH)


@pytest.mark.soak
@pytest.mark.parametrize('link', LINKS)
def test_doctor_reports_blocked_multicast(field, link):
    field.network['link'] = link
    for hook in ('input', 'output'):
        field.filter(SECOND, hook, 'ip daddr 224.0.0.0/4 drop')
    if link == 'zenoh':
        # Peers of Zenoh would introduce each other.
        field.filter(SECOND, 'input', f'ip saddr {PEERS[0]} drop')
    field.start(FIRST, SECOND)
    field.expect(verdicts.blocked_multicast, link)


@pytest.mark.soak
@pytest.mark.parametrize(
    ('link', 'rule', 'verdict'),
    [
        ('shared', 'udp dport 7400-32000 drop', verdicts.firewall_on_shared_link),
        ('private', 'reject with icmp type admin-prohibited', verdicts.firewall_on_private_link),
        ('zenoh', 'meta l4proto udp drop', verdicts.firewall_on_zenoh_link),
    ],
    ids=LINKS,
)
def test_doctor_reports_a_firewall_on_a_robot(field, link, rule, verdict):
    field.network['link'] = link
    field.filter(SECOND, 'input', rule)
    field.start(FIRST, SECOND)
    field.expect(verdict)


@pytest.mark.soak
@pytest.mark.parametrize('variant', ['closed', 'domain'])
def test_doctor_reports_a_firewall_on_the_laptop(field, variant):
    opened = ['udp dport 17900-18149 accept'] if variant == 'domain' else []
    field.filter(LAPTOP, 'input', 'ct state established,related accept', *opened, 'drop')
    field.start(FIRST, SECOND)
    verdict = verdicts.firewall_on_laptop if opened else verdicts.closed_firewall_on_laptop
    field.expect(verdict, heard=())


@pytest.mark.soak
@pytest.mark.parametrize('link', ['shared', 'zenoh'])
def test_doctor_reports_a_robot_in_another_dds_domain(field, link):
    field.network['link'] = link
    field.start(FIRST)
    field.start(SECOND, domain_id=43)
    field.expect(verdicts.other_dds_domain if link == 'shared' else verdicts.other_zenoh_domain)


@pytest.mark.soak
@pytest.mark.parametrize(('ours', 'theirs'), [('shared', 'private'), ('private', 'zenoh')])
def test_doctor_reports_a_robot_with_another_link_type(field, ours, theirs):
    field.network['link'] = ours
    field.start(FIRST)
    on_zenoh = theirs == 'zenoh'
    # A robot on the private link shows itself on the shared one only once it misses its peers.
    field.start(SECOND, link=theirs, until='' if on_zenoh else 'was heard on `link: shared`')
    field.expect(verdicts.robot_on_zenoh_link if on_zenoh else verdicts.robot_on_private_link)


@pytest.mark.soak
def test_doctor_reports_a_robot_with_another_discovery_range(field):
    field.start(FIRST)
    field.start(SECOND, discovery='localhost')
    field.expect(verdicts.robot_searches_localhost)


@pytest.mark.soak
def test_doctor_without_a_swarm_file_passively_detects_range_or_domain_mismatch(field):
    field.start(FIRST)
    field.filter(LAPTOP, 'output', 'meta l4proto { udp, tcp } counter')
    field.expect(verdicts.shell_searches_localhost, heard=(), words=[], ROS_DOMAIN_ID='42')
    field.expect(verdicts.shell_in_other_domain, heard=(), words=[], ROS_DOMAIN_ID='7')
    listing = ['ip', 'netns', 'exec', field.hosts.names[LAPTOP], 'nft', 'list', 'ruleset']
    assert 'packets 0 ' in subprocess.check_output(listing, text=True)


@pytest.mark.soak
def test_doctor_reports_one_way_traffic_from_a_robot(field):
    lose(field.hosts, SECOND, 100)
    field.start(FIRST, SECOND)
    field.expect(verdicts.one_way_from_robot)


@pytest.mark.soak
def test_doctor_reports_one_way_traffic_between_two_robots(field):
    field.start(FIRST, SECOND, until=IN_CONTACT)
    # The odd ports carry the data of DDS. Discovery goes on, so the first robot stays matched.
    field.filter(SECOND, 'input', f'ip saddr {PEERS[0]} udp dport & 1 == 1 drop')
    field.expect(verdicts.one_way_between_robots, heard=BOTH)


@pytest.mark.soak
def test_doctor_reports_a_partition_between_two_reachable_robots(field):
    for host, other in ((FIRST, SECOND), (SECOND, FIRST)):
        field.filter(host, 'input', f'ip saddr {PEERS[other]} drop')
    field.start(FIRST, SECOND)
    field.expect(verdicts.partition, heard=BOTH)


@pytest.mark.soak
def test_doctor_reports_an_mtu_mismatch(field):
    ip('-n', field.hosts.names[SECOND], 'link', 'set', 'radio', 'mtu', '1280')
    field.start(FIRST, SECOND)
    field.expect(verdicts.mtu_mismatch)


@pytest.mark.soak
@pytest.mark.parametrize('variant', ['probed', 'measured_by_robots'])
def test_doctor_reports_packet_loss(field, variant):
    named = variant == 'probed'
    field.start(FIRST, SECOND, until=IN_CONTACT)
    if named:
        lose(field.hosts, SECOND, 45)
    else:
        field.named = {}
        field.filter(SECOND, 'input', f'ip saddr {PEERS[0]} numgen inc mod 3 == 0 drop')
    field.expect(verdicts.packet_loss, variant, heard=ONLY_FIRST if named else BOTH)


@pytest.mark.soak
def test_doctor_reports_an_unreachable_host(field):
    field.hosts.cut_off([SECOND])
    field.start(FIRST)
    field.expect(verdicts.unreachable_host)


@pytest.mark.soak
def test_doctor_reports_a_static_peer_with_no_running_node(field):
    """The announcements of DDS to the closed ports use up most ICMP errors of that host."""
    field.network['static_peers'], field.named = PEERS, {}
    field.start(FIRST)
    field.expect(verdicts.static_peer_without_node)


@pytest.mark.soak
def test_doctor_gives_only_a_hint_for_a_host_missing_from_the_swarm_file(field):
    field.named = {}
    field.filter(SECOND, 'input', 'drop')
    field.start(FIRST, SECOND)
    field.expect(verdicts.firewall_on_unnamed_host, host=FIRST)


@pytest.mark.soak
def test_doctor_reports_that_the_laptop_has_no_ip_address(field):
    field.hosts.take_address(LAPTOP)
    field.expect(verdicts.laptop_without_address, heard=())


@pytest.mark.soak
def test_doctor_reports_a_stopped_or_firewalled_zenoh_router(field):
    field.network |= {'link': 'zenoh', 'routers': [PEERS[0]]}
    field.expect(verdicts.stopped_router, heard=())
    with field.hosts.entered(FIRST):
        field.processes.start([sys.executable, '-c', ROUTER], 'router').wait_for_output('started')
    field.start(FIRST, SECOND, until=IN_CONTACT)
    field.expect(verdicts.sound_network, 'zenoh_router', heard=BOTH)
    field.filter(FIRST, 'input', 'tcp dport 7447 drop')
    field.expect(verdicts.firewall_on_router, heard=())
