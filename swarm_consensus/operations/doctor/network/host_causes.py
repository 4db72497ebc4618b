"""
Derives the finding of one host from its evidence, and claims no more than that shows.

The text of a finding lacks its subject: the caller puts "its host" or the name before it.
"""

from __future__ import annotations

from collections.abc import Iterable

from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.settings.network_parameters import NetworkSettings
from swarm_consensus.operations.doctor.network.evidence import HostEvidence
from swarm_consensus.operations.doctor.network.ports import (
    GRAPH_PORTS,
    LinkChannel,
    Router,
    channel_of,
    other_channels,
    ports_to_open,
    uses_multicast,
)
from swarm_consensus.operations.finding_kinds import (
    DISCOVERY_RANGE,
    FIREWALL,
    HOST_UNREACHABLE,
    MTU_MISMATCH,
    MULTICAST_BLOCKED,
    NOTHING_LISTENS,
    ONE_WAY,
    OTHER_DOMAIN,
    OTHER_LINK,
    PACKET_LOSS,
    PORTS_SILENT,
)

# The swarm works at such a loss, but slowly; a few percent are usual on Wi-Fi.
LOSS_MIN = 0.15
LOSS_FIX = 'check the signal, the cables and the load of the network (docs/traffic.md)'
SAME_FILE = 'start the robot with the same `network` in its swarm.yaml'
# Fewer trials do not tell loss from a wrong MTU.
_TRIALS_MIN = 10


def listed_channels(channels: Iterable[LinkChannel]) -> str:
    """Return channels for a message."""
    return ' and '.join(map(str, sorted(channels)))


def open_ports(network: NetworkSettings) -> str:
    """Return the fix for a firewall."""
    return f'open {", ".join(map(str, ports_to_open(network)))} on each robot and on this machine'


def quality_finding(host: HostEvidence) -> Finding | None:
    """Return the fault of the way to a host that answers."""
    (lost, sent), (lost_large, sent_large) = host.lost(large=False), host.lost(large=True)
    if sent >= _TRIALS_MIN and lost >= LOSS_MIN * sent:
        return PACKET_LOSS.finding(f'has left {lost} of {sent} probes unanswered', LOSS_FIX)
    if lost_large == sent_large >= _TRIALS_MIN:
        return MTU_MISMATCH.finding(
            f'answers small probes, but none of {host.large_bytes} bytes (two fragments)',
            'give all machines the smallest MTU of the network (`ip link set DEVICE mtu BYTES`), '
            'and let IP fragments pass',
        )
    return None


def absence_finding(host: HostEvidence, network: NetworkSettings) -> Finding | None:
    """Return why no robot on a host is heard; None if the network shows no fault."""
    if host.unresolved:
        return _unresolved(host)
    if host.problem:
        fix = 'join its network, or correct its address in swarm.yaml'
        return HOST_UNREACHABLE.finding(host.problem, fix)
    channel = channel_of(network)
    if host.answered & host.refused & set(channel.probed_ports):
        # A member came or went. A robot on another link does that to search for its peers.
        return _elsewhere(host, network)
    if host.answers_on(channel):
        return (
            quality_finding(host)
            or _discovery_finding(host, network)
            or _graph_blocked(host, network)
        )
    return _blocked(host, network) or _elsewhere(host, network) or _silent(host, network)


def _unresolved(host: HostEvidence) -> Finding:
    # Names from mDNS or DHCP disappear with their host.
    return HOST_UNREACHABLE.finding(
        f'is off or out of reach, or its name is wrong: {host.unresolved} does not resolve to an '
        'IPv4 address here',
        'check its power and its connection; if it is up, check the name in swarm.yaml',
    )


def _discovery_finding(host: HostEvidence, network: NetworkSettings) -> Finding | None:
    """Return why a host that answers unicast is not discovered."""
    channel = channel_of(network)
    if channel in host.announced or not uses_multicast(network):
        return None
    if channel.probed_ports[0] in host.refused - host.answered:
        return DISCOVERY_RANGE.finding(
            f'answers in {channel}, but does not listen for multicast, as with '
            '`discovery: localhost`',
            f'{SAME_FILE}, which has `discovery: {network.discovery}`',
        )
    if network.static_peers:
        return None
    group, port = channel.group
    return MULTICAST_BLOCKED.finding(
        f'answers in {channel}, but its multicast does not arrive',
        f'list the hosts in `network.static_peers`, or let multicast to {group}, UDP {port}, and '
        'IGMP pass the access point and the firewalls',
    )


def _graph_blocked(host: HostEvidence, network: NetworkSettings) -> Finding | None:
    """Return the evidence that a firewall opens only the ports of the domain."""
    needed = network.link == 'shared' and GRAPH_PORTS in ports_to_open(network)
    if not needed or host.reaches_graph is not False:
        return None
    text = f'answers, but cannot reach {GRAPH_PORTS} on this machine, which Fast DDS uses too'
    return FIREWALL.finding(text, open_ports(network))


def _blocked(host: HostEvidence, network: NetworkSettings) -> Finding | None:
    """Return the evidence that something stops the packets of the link."""
    channel = channel_of(network)
    announces = channel in host.announced
    # A station of Zenoh announces itself too, but does not listen on the port of a robot.
    listens = announces and (channel.protocol == 'DDS' or not host.refused)
    if not host.prohibited.isdisjoint(channel.probed_ports):
        text = f'cannot be reached on {channel.ports}: a firewall rejects the probes'
    elif host.swallows(channel) and not announces:
        return _ports_silent(network)
    elif host.swallows(channel) or (listens and host.reacts):
        text = f'is up, but a firewall there, here or in between blocks {channel.ports}'
    elif listens:
        return ONE_WAY.finding(
            f'announces itself in {channel}, but answers nothing that this machine sends',
            f'check its route and netmask; if it has a firewall, {open_ports(network)}',
        )
    else:
        return None
    return FIREWALL.finding(text, open_ports(network))


def _elsewhere(host: HostEvidence, network: NetworkSettings) -> Finding | None:
    """Return the evidence that a host uses another link or domain."""
    channel, links = channel_of(network), other_channels(network)
    used = {*host.announced, *filter(host.answers_on, links)} - {channel}
    # Drivers use the domain of the graph, which is also the channel of `link: shared`.
    graph = {each for each in used if links.get(each) == 'shared'}
    if not (used := used - graph):
        return _only_graph(graph, channel) if graph else None
    text = f'uses {listed_channels(used)}, and not {channel}'
    if same := sorted(f'`link: {links[each]}`' for each in used if each in links):
        text += f', as with {" or ".join(same)}'
        return OTHER_LINK.finding(text, f'{SAME_FILE}, which has `link: {network.link}`')
    text += '; the probes cannot tell whether that is the robot or another program'
    if any(each.protocol == channel.protocol for each in used):
        fix = f'{SAME_FILE}; without `domain_id` there, ROS_DOMAIN_ID decides'
        return OTHER_DOMAIN.finding(text, fix)
    return OTHER_LINK.finding(text, f'{SAME_FILE}, which has `link: {network.link}`')


def _only_graph(graph: Iterable[LinkChannel], channel: LinkChannel) -> Finding:
    return NOTHING_LISTENS.finding(
        f'is up and runs ROS programs in {listed_channels(graph)}, but nothing answers in '
        f'{channel}; the probes cannot tell drivers from a robot with `link: shared`',
        'start the robot; if it runs, compare `link` in its swarm.yaml',
    )


def _silent(host: HostEvidence, network: NetworkSettings) -> Finding:
    channel = channel_of(network)
    if not host.refused.isdisjoint(channel.probed_ports):
        return NOTHING_LISTENS.finding(
            f'is up, but reports that nothing listens in {channel}',
            'start the robot; if it runs, compare `discovery`, `interface` and the domain in its '
            f'swarm.yaml, and look for a firewall that rejects {channel.ports}',
        )
    if host.reacts:
        return _ports_silent(network)
    return _unreachable(host, open_ports(network))


def _ports_silent(network: NetworkSettings) -> Finding:
    # The sockets of a paused process take the probes, and it announces nothing.
    return PORTS_SILENT.finding(
        f'is up, but neither answers nor refuses probes to {channel_of(network).ports}; the probes '
        'cannot tell a paused process from a firewall',
        f'check that the robot is not stopped or frozen there; if it runs, {open_ports(network)}',
    )


def _unreachable(host: HostEvidence, firewall_fix: str) -> Finding:
    text, fix = 'is off or not on this network', 'check its power, its connection and its address'
    if not host.unreachable:
        text = 'does not answer: it is off, frozen or out of reach, or a firewall drops everything'
        fix += f'; if it is up, {firewall_fix}'
    return HOST_UNREACHABLE.finding(text, fix)


def router_finding(host: HostEvidence, router: Router) -> Finding | None:
    """Return why a router cannot be reached; None if it answers."""
    by_tcp, fix = router.ports.protocol == 'tcp', f'open {router.ports} on it'
    if host.unresolved:
        return _unresolved(host)
    if host.problem:
        return HOST_UNREACHABLE.finding(host.problem, 'correct `network.routers`')
    if host.tcp if by_tcp else host.answered:
        return None
    if host.tcp is False if by_tcp else host.refused:
        return NOTHING_LISTENS.finding(f'is up, but refuses {router.ports}', 'start `zenohd`')
    if router.protocol == 'udp' and host.reacts:
        # Without QUIC, a router does not answer the probe.
        return None
    if host.reacts or host.prohibited:
        return FIREWALL.finding(f'is behind a firewall that blocks {router.ports}', fix)
    return _unreachable(host, fix)
