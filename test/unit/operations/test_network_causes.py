"""Which finding follows from which evidence, and the ports of each link."""

from __future__ import annotations

from dataclasses import replace
import socket
import sys

import pytest
from swarm_testing.fleet import on_hosts
from swarm_testing.namespaces import Namespaces
from swarm_testing.patience import WAIT_S

from swarm_consensus.core.ros.processes.domains import reserve_domain_id
from swarm_consensus.core.settings.network_parameters import NetworkSettings
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.operations.doctor.network.evidence import HostEvidence, Trial
from swarm_consensus.operations.doctor.network.examine import findings_of_hosts
from swarm_consensus.operations.doctor.network.host_causes import absence_finding
from swarm_consensus.operations.doctor.network.packets import dds_announcement
from swarm_consensus.operations.doctor.network.ports import LinkChannel, ports_to_open
from swarm_consensus.operations.doctor.network.probes import Prober
from swarm_consensus.operations.doctor.network.sockets import Sockets
from swarm_consensus.operations.doctor.network.survey import NetworkSurvey

NETWORK = NetworkSettings(domain_id=0, discovery='subnet', middleware='rmw_fastrtps_cpp')
OURS = LinkChannel('DDS', 0)
# The ports of the own link, then one of the private link.
PROBED = [*OURS.probed_ports, 19900]
CYCLONE = """
import os, signal
os.environ.pop('CYCLONEDDS_URI', None)
from cyclonedds.domain import DomainParticipant
participant = DomainParticipant(0)
print('started', flush=True)
signal.pause()
"""


def trials(small, large):
    """Return 30 small and 15 large trials, of which so many were answered."""
    return [Trial(False, 0, n < small) for n in range(30)] + [
        Trial(True, 0, n < large) for n in range(15)
    ]


@pytest.mark.parametrize(
    ('evidence', 'code'),
    [
        ({}, 'host-unreachable'),
        ({'problem': 'has no route'}, 'host-unreachable'),
        # A paused process is silent too, but it announces nothing.
        ({'tcp': False}, 'ports-silent'),
        # The rate limit of ICMP leaves later ports silent.
        ({'refused': {7400}}, 'nothing-listens'),
        ({'refused': {7410}}, 'ports-silent'),
        ({'refused': {19900}}, 'ports-silent'),
        ({'refused': {19900}, 'announced': {OURS}}, 'firewall'),
        ({'refused': set(PROBED), 'announced': {OURS}}, 'firewall'),
        ({'prohibited': {7400}}, 'firewall'),
        # A firewall that rejects only other ports is not the cause.
        ({'refused': {7400}, 'prohibited': {19900}}, 'nothing-listens'),
        ({'announced': {OURS}}, 'one-way'),
        ({'announced': {LinkChannel('DDS', 7)}}, 'other-domain'),
        ({'announced': {LinkChannel('Zenoh', 7)}}, 'other-link'),
        ({'refused': set(OURS.probed_ports), 'answered': {19900}}, 'other-link'),
        # A robot on another link has searched this one for a moment.
        ({'answered': {7410, 19900}, 'refused': {7410}, 'trials': trials(5, 2)}, 'other-link'),
        ({'answered': {7400, 7410}}, 'multicast-blocked'),
        ({'answered': {7410}, 'refused': {7400}}, 'discovery-range'),
        ({'answered': {7400}, 'announced': {OURS, LinkChannel('DDS', 7)}}, None),
        ({'answered': {7400}, 'announced': {OURS}, 'trials': trials(28, 1)}, None),
        ({'answered': {7400}, 'trials': trials(30, 0)}, 'mtu-mismatch'),
        # At a high loss, missing multicast and large probes show nothing more.
        ({'answered': {7400}, 'trials': trials(9, 0)}, 'packet-loss'),
    ],
)
def test_network_evidence_maps_to_the_expected_finding_code(evidence, code):
    finding = absence_finding(HostEvidence(probed=PROBED, **evidence), NETWORK)
    assert (finding and finding.code) == code


@pytest.mark.parametrize(
    ('network', 'ports'),
    [
        ({'discovery': 'localhost'}, ''),
        ({'middleware': 'rmw_cyclonedds_cpp'}, 'UDP 17900-18149'),
        ({}, 'UDP 7000-7399, UDP 17900-18149'),
        ({'link': 'private'}, 'UDP 7000-7399, UDP 30400-30649'),
        ({'link': 'private', 'link_domain_id': 1}, 'UDP 7000-7399, UDP 7650-7899'),
        (
            {'middleware': 'rmw_cyclonedds_cpp', 'discovery': 'system_default'},
            'UDP 17900-18149, UDP 32768-60999',
        ),
        ({'link': 'zenoh'}, 'UDP 6892, UDP 7192, UDP 32768-60999'),
        ({'link': 'zenoh', 'discovery': 'localhost', 'static_peers': ('a',)}, 'UDP 7192'),
        ({'link': 'zenoh', 'routers': ('a',)}, ''),
    ],
)
def test_ports_to_open_are_derived_from_the_swarm_file(network, ports):
    settings = replace(NETWORK, domain_id=42, **network)
    assert ', '.join(map(str, ports_to_open(settings))) == ports


def test_ports_are_not_guessed_with_a_custom_zenoh_config():
    with pytest.raises(ValueError, match='zenoh_config'):
        ports_to_open(NetworkSettings(link='zenoh', zenoh_config='link.json5'))


def test_a_station_can_start_while_the_doctor_listens_on_all_domains(processes):
    with on_hosts(processes, Namespaces(2)) as hosts, hosts.entered(0), Sockets() as sockets:
        prober = Prober(sockets, [hosts.address(0)])
        prober.listen(LinkChannel('DDS', domain) for domain in range(102))
        assert not prober.unheard
        with reserve_domain_id():
            pass


def test_cyclone_dds_answers_a_large_probe(processes):
    pytest.importorskip('cyclonedds')
    with on_hosts(processes, Namespaces(2)) as hosts:
        with hosts.entered(1):
            processes.start([sys.executable, '-c', CYCLONE], 'dds').wait_for_output('started')
        with hosts.entered(0), socket.socket(type=socket.SOCK_DGRAM) as udp:
            udp.bind((hosts.address(0), 0))
            udp.settimeout(WAIT_S)
            udp.sendto(dds_announcement(0, udp.getsockname(), 1500), (hosts.address(1), 7400))
            assert udp.recv(4) == b'RTPS'


@pytest.mark.parametrize('link', ['private', 'zenoh'])
def test_drivers_in_the_graph_domain_are_not_reported_as_another_link(link):
    host = HostEvidence(announced={OURS}, answered={7410})
    finding = absence_finding(host, replace(NETWORK, link=link))
    assert finding.code == 'nothing-listens' and 'cannot tell drivers' in finding.text


def test_participant_in_another_domain_is_not_assumed_to_be_the_robot():
    finding = absence_finding(HostEvidence(announced={LinkChannel('DDS', 7)}), NETWORK)
    assert 'cannot tell' in finding.text and finding.fix.startswith('start the robot')


def test_unresolved_hostname_is_reported_as_an_unreachable_host():
    finding = absence_finding(HostEvidence(unresolved='scout.local'), NETWORK)
    assert finding.code == 'host-unreachable' and finding.fix.startswith('check its power')
    assert finding.text.startswith('is off') and 'scout.local does not resolve' in finding.text


def test_offline_peer_is_not_blamed_for_a_missing_local_robot(tmp_path):
    file = tmp_path / 'swarm.yaml'
    file.write_text(
        'swarm: s\nrobots: [{name: a, host: here}]\n'
        'network: {discovery: subnet, static_peers: [here, laptop]}\n'
    )
    survey = NetworkSurvey(frozenset({'192.0.2.1'}), {'laptop': HostEvidence(unresolved='laptop')})
    assert not [*findings_of_hosts(load_swarm(file), survey, ['a'])]
