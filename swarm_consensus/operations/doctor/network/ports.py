"""The ports and multicast groups of a link."""

from __future__ import annotations

from dataclasses import replace
from typing import Literal, NamedTuple

from swarm_consensus.core.radio.link.zenoh import addresses as zenoh
from swarm_consensus.core.ros.processes import middleware
from swarm_consensus.core.ros.processes.domains import dds_ports, link_domain
from swarm_consensus.core.settings.network_parameters import NetworkSettings

# The multicast address of DDS discovery in all domains.
_DDS_GROUP = '239.255.0.1'
# Each process on a host has two ports of its domain. An answer of any process shows that the ports
# are open, so only the first few are probed.
_PROBED_OFFSETS = (10, 12, 14, 16)
# The default of net.ipv4.ip_local_port_range.
_EPHEMERAL = 32768, 60999


class PortRange(NamedTuple):
    """Ports on which a machine must accept packets from the other members."""

    protocol: Literal['udp', 'tcp']
    first: int
    last: int

    def __str__(self) -> str:
        last = '' if self.last == self.first else f'-{self.last}'
        return f'{self.protocol.upper()} {self.first}{last}'


# Fast DDS receives the names of ROS nodes here, in any domain: one port for each process.
GRAPH_PORTS = PortRange('udp', 7000, 7399)


class LinkChannel(NamedTuple):
    """A protocol and a domain. Members find each other only on the same channel."""

    protocol: Literal['DDS', 'Zenoh']
    domain: int

    def __str__(self) -> str:
        return f'{self.protocol} domain {self.domain}'

    @property
    def group(self) -> tuple[str, int]:
        """The multicast address and port of discovery."""
        if self.protocol == 'Zenoh':
            return zenoh.SUBNET_GROUP, zenoh.SCOUTING_PORT + self.domain
        return _DDS_GROUP, dds_ports(self.domain).start

    @property
    def probed_ports(self) -> tuple[int, ...]:
        """The UDP ports on which a member answers a unicast probe."""
        if self.protocol == 'Zenoh':
            return (zenoh.LISTENING_PORT + self.domain,)
        return tuple(self.group[1] + offset for offset in (0, *_PROBED_OFFSETS))

    @property
    def ports(self) -> PortRange:
        """The ports on which a member receives unicast."""
        ports = dds_ports(self.domain) if self.protocol == 'DDS' else self.probed_ports
        return PortRange('udp', ports[0], ports[-1])


class Router(NamedTuple):
    """A Zenoh router; `protocol` is that of its endpoint, such as `tls`."""

    protocol: str
    host: str
    port: int

    @property
    def ports(self) -> PortRange:
        """The port that the router's machine must open."""
        return PortRange('tcp' if self.protocol in ('tcp', 'tls') else 'udp', self.port, self.port)


def channel_of(network: NetworkSettings) -> LinkChannel:
    """Return the channel on which the frames travel."""
    return LinkChannel('Zenoh' if network.link == 'zenoh' else 'DDS', link_domain(network))


def other_channels(network: NetworkSettings) -> dict[LinkChannel, str]:
    """Return the channels of robots whose swarm.yaml has another `link`, each with that link."""
    if network.link == 'shared':
        network = replace(network, link_domain_id=-1)
    links: tuple[Literal['shared', 'private', 'zenoh'], ...] = 'shared', 'private', 'zenoh'
    found: dict[LinkChannel, str] = {channel_of(replace(network, link=x)): x for x in links}
    del found[channel_of(network)]
    return found


def routers(network: NetworkSettings) -> list[Router]:
    """Return the routers that swarm.yaml names."""
    found = []
    for endpoint in zenoh.router_endpoints(network):
        protocol, _, address = endpoint.partition('?')[0].partition('#')[0].partition('/')
        host, _, port = address.rpartition(':')
        found.append(Router(protocol, host, int(port)))
    return found


def configured_elsewhere(network: NetworkSettings) -> str:
    """Return the setting with which swarm.yaml does not determine the ports, or ''."""
    if network.zenoh_config:
        return '`zenoh_config`'
    on_zenoh = network.link == 'shared' and middleware.in_use(network) == 'rmw_zenoh_cpp'
    return 'rmw_zenoh_cpp' if on_zenoh else ''


def uses_multicast(network: NetworkSettings) -> bool:
    """Return whether members look for each other by multicast on the network."""
    return network.discovery in ('subnet', 'system_default') and not network.routers


def ports_to_open(network: NetworkSettings) -> tuple[PortRange, ...]:
    """
    Return what the firewall of each robot and laptop must let in, besides replies and IGMP.

    A router needs `Router.ports`.

    :raises ValueError: swarm.yaml does not determine the ports.
    """
    if setting := configured_elsewhere(network):
        raise ValueError(f'with {setting}, the configuration of Zenoh determines the ports')
    channel, multicast = channel_of(network), uses_multicast(network)
    if not multicast and not network.static_peers:
        return ()
    if channel.protocol == 'Zenoh' and multicast:
        # A peer answers a multicast search from another port, so it does not count as a reply.
        _, port = channel.group
        return PortRange('udp', port, port), channel.ports, PortRange('udp', *_EPHEMERAL)
    if channel.protocol == 'Zenoh':
        return (channel.ports,)
    if middleware.in_use(network) != 'rmw_cyclonedds_cpp':
        return GRAPH_PORTS, channel.ports
    if network.discovery == 'system_default':
        # ROS then sets no participant index, and Cyclone DDS takes any port.
        return channel.ports, PortRange('udp', *_EPHEMERAL)
    return (channel.ports,)
