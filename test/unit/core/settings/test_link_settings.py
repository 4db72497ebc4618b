"""What `network.link` does to the environment and parameters of the nodes, and its mistakes."""

from __future__ import annotations

import pytest

from swarm_consensus.core.ros.processes import middleware
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.ros.processes.domains import DOMAIN_IDS, link_domain
from swarm_consensus.core.settings.network_parameters import NetworkSettings, network_from
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.operations.file_findings import start_warnings

FILE = """\
swarm: team
robots: 2
subjects: {mode: {level: committed}}
velocity_gate: {enabled: true}
network: {%s}
"""
FAR = 'discovery: subnet, static_peers: [10.0.0.9], interface: wlan0, domain_id: 3'


def nodes(network: str):
    return compose(parse_swarm(FILE % network, 'swarm.yaml'), 'robot_1')


@pytest.mark.parametrize('link', ['private', 'zenoh'])
@pytest.mark.parametrize('used', ['default', 'rmw_fastrtps_cpp', 'rmw_cyclonedds_cpp'])
def test_discovery_settings_apply_to_link_and_nodes_stay_on_loopback(link, used, monkeypatch):
    monkeypatch.setenv('ROS_STATIC_PEERS', '10.0.0.8')
    monkeypatch.setenv(middleware.FASTDDS_PROFILES[0], 'of_the_user.xml')
    consensus, gate = nodes(f'link: {link}, middleware: {used}, {FAR}')

    assert network_from(consensus.parameters) == NetworkSettings(
        3, 'subnet', ('10.0.0.9',), 'wlan0', used, link=link
    )
    for node in (consensus, gate):
        settings = ' '.join([*node.environment.values(), *node.files.values()])
        assert not any(word in settings for word in ('wlan0', '10.0.0', 'SUBNET', 'ignore_local'))
        assert node.environment['ROS_STATIC_PEERS'] == ''
        assert node.environment['ROS_DOMAIN_ID'] == '3'
        if used != 'rmw_fastrtps_cpp':
            assert '<NetworkInterface address="127.0.0.1"/>' in settings
        if used != 'rmw_cyclonedds_cpp':
            assert '<interfaceWhiteList><address>127.0.0.1</address>' in settings


def test_the_shared_link_adds_no_parameter_of_discovery():
    parameters = nodes(f'open: true, {FAR}')[0].parameters
    assert [name for name in parameters if name.startswith('network.')] == ['network.open']


def test_default_link_domain_is_safe_and_differs_from_swarm_domain(monkeypatch):
    for domain in (0, *DOMAIN_IDS):
        found = link_domain(NetworkSettings(domain, link='private'))
        assert found in DOMAIN_IDS and found != domain
    monkeypatch.setenv('ROS_DOMAIN_ID', '7')
    assert link_domain(NetworkSettings(link='private')) == 57
    assert link_domain(NetworkSettings(link='private', link_domain_id=0)) == 0


@pytest.mark.parametrize(
    ('network', 'message'),
    [
        ('link_domain_id: 4', 'link_domain_id has no effect with `link: shared`'),
        ('open: true, graph_interface: eth0', 'graph_interface has no effect with `link: shared`'),
        ('link: private, domain_id: 4, link_domain_id: 4', 'link_domain_id is the domain of the'),
        (f'link: private, {FAR}, graph_interface: wlan0', 'graph_interface is the interface of'),
        ('link: private, discovery: system_default', 'discovery is "system_default", but'),
        ('link: privat, link_domain_id: 4', 'link is .* did you mean "private"'),
    ],
)
def test_invalid_link_setting_yields_one_error_message(network, message):
    with pytest.raises(SwarmFileError, match=f'^swarm.yaml:5: network.{message}') as caught:
        nodes(network)
    assert len(str(caught.value).splitlines()) == 1


@pytest.mark.parametrize(
    ('network', 'warning'),
    [
        ('', 'its router accepts every host'),
        ('link: private, discovery: subnet', 'its router accepts every host'),
        ('open: true, discovery: subnet', 'ignores `discovery`'),
    ],
)
def test_rmw_zenoh_is_accepted_with_a_warning(network, warning):
    swarm = parse_swarm(FILE % f'middleware: rmw_zenoh_cpp, {network}', 'swarm.yaml')
    for node in compose(swarm):
        assert node.environment['RMW_IMPLEMENTATION'] == 'rmw_zenoh_cpp'
        assert not node.files and 'CYCLONEDDS_URI' not in node.environment
    assert any(warning in each for each in start_warnings(swarm, 2))


@pytest.mark.parametrize('link', ['shared', 'private', 'zenoh'])
def test_dscp_setting_reaches_the_node_on_every_link(link):
    assert network_from(nodes(f'link: {link}')[0].parameters).dscp
    assert not network_from(nodes(f'link: {link}, dscp: false')[0].parameters).dscp


def test_zenoh_dscp_needs_the_zenoh_link():
    with pytest.raises(SwarmFileError, match='zenoh_dscp needs `link: zenoh`'):
        nodes('zenoh_dscp: true')
