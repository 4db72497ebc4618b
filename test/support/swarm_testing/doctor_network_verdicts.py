"""The verdicts for two robots and a laptop; test_doctor_network.py has their scenarios."""

from __future__ import annotations

from swarm_consensus.core.health.finding import Severity
from swarm_testing.doctor import DoctorOutput
from swarm_testing.doctor_verdict import only, verdict

BOTH = ('robot_1', 'robot_2')
PEERS = ['10.77.0.1', '10.77.0.2']


@verdict('shared', 'private', 'zenoh', 'zenoh_peers', 'zenoh_router')
def sound_network(output: DoctorOutput) -> None:
    assert output.heard == BOTH
    assert output.findings == ()


@verdict('shared', 'private', 'zenoh')
def blocked_multicast(output: DoctorOutput) -> None:
    found = only(output, 'multicast-blocked')
    assert found.robots == ('robot_2',)
    assert 'static_peers' in found.fix


def _firewall_on_robot(output: DoctorOutput, ports: str) -> None:
    found = only(output, 'firewall')
    assert found.robots == ('robot_2',)
    assert ports in found.fix


@verdict()
def firewall_on_shared_link(output: DoctorOutput) -> None:
    _firewall_on_robot(output, 'UDP 17900-18149')


@verdict()
def firewall_on_private_link(output: DoctorOutput) -> None:
    _firewall_on_robot(output, 'UDP 30400-30649')


@verdict()
def firewall_on_zenoh_link(output: DoctorOutput) -> None:
    _firewall_on_robot(output, 'UDP 6892, UDP 7192, UDP 32768-60999')


@verdict()
def closed_firewall_on_laptop(output: DoctorOutput) -> None:
    # No announcement arrives either, so the robots might be paused.
    found = only(output, 'ports-silent')
    assert (found.robots, found.severity) == (BOTH, Severity.ERROR)
    assert 'frozen' in found.fix and 'UDP 17900-18149' in found.fix


@verdict()
def firewall_on_laptop(output: DoctorOutput) -> None:
    found = only(output, 'firewall')
    assert found.robots == BOTH
    assert found.severity is Severity.ERROR


@verdict()
def other_dds_domain(output: DoctorOutput) -> None:
    assert 'DDS domain 43' in only(output, 'other-domain').text


@verdict()
def other_zenoh_domain(output: DoctorOutput) -> None:
    assert 'Zenoh domain 93' in only(output, 'other-domain').text


@verdict()
def robot_on_private_link(output: DoctorOutput) -> None:
    assert '`link: private`' in only(output, 'other-link').text


@verdict()
def robot_on_zenoh_link(output: DoctorOutput) -> None:
    assert '`link: zenoh`' in only(output, 'other-link').text


@verdict()
def robot_searches_localhost(output: DoctorOutput) -> None:
    # Its sockets are bound to loopback, so other hosts cannot tell it from a robot that is off.
    found = only(output, 'nothing-listens')
    assert found.robots == ('robot_2',) and '`discovery`' in found.fix


@verdict()
def shell_searches_localhost(output: DoctorOutput) -> None:
    found = only(output, 'discovery-range')
    assert PEERS[0] in found.text
    assert 'SUBNET' in found.fix


@verdict()
def shell_in_other_domain(output: DoctorOutput) -> None:
    assert f'{PEERS[0]} uses DDS domain 42' in only(output, 'robot-absent').text


@verdict()
def one_way_from_robot(output: DoctorOutput) -> None:
    assert only(output, 'one-way').robots == ('robot_2',)


@verdict()
def one_way_between_robots(output: DoctorOutput) -> None:
    assert 'robot_1 and robot_2' in only(output, 'one-way').text


@verdict()
def partition(output: DoctorOutput) -> None:
    assert 'robot_1 | robot_2' in only(output, 'partitioned').text


@verdict()
def mtu_mismatch(output: DoctorOutput) -> None:
    assert only(output, 'mtu-mismatch').robots == ('robot_2',)


@verdict('probed', 'measured_by_robots')
def packet_loss(output: DoctorOutput) -> None:
    assert 'robot_2' in only(output, 'packet-loss').robots


@verdict()
def unreachable_host(output: DoctorOutput) -> None:
    assert 'is off or not on this network' in only(output, 'host-unreachable').text


@verdict()
def static_peer_without_node(output: DoctorOutput) -> None:
    found = only(output, 'nothing-listens')
    assert found.robots == ('robot_2',)
    assert PEERS[1] in found.text


@verdict()
def firewall_on_unnamed_host(output: DoctorOutput) -> None:
    found = only(output, 'robot-absent')
    assert f'{PEERS[1]} announces itself in DDS domain 42 but does not answer' in found.text
    assert found.text.count('announces') == 1


@verdict()
def laptop_without_address(output: DoctorOutput) -> None:
    only(output, 'no-network')


@verdict()
def stopped_router(output: DoctorOutput) -> None:
    assert 'refuses TCP 7447' in only(output, 'nothing-listens').text


@verdict()
def firewall_on_router(output: DoctorOutput) -> None:
    assert 'TCP 7447' in only(output, 'firewall').fix
