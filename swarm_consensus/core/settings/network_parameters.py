"""The sections `network`, `storage` and `keys` of swarm.yaml."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Annotated, Any, Literal

from swarm_consensus.core.base.parameter import Option, SettingsGroup, Value


class NetworkSettings(SettingsGroup):
    """How the robots find each other."""

    domain_id: Annotated[int, Option(-1, 232)] = -1
    """DDS domain of the robots' ROS graph (ROS_DOMAIN_ID). -1: taken from the environment."""
    discovery: Annotated[
        Literal['localhost', 'subnet', 'off', 'system_default'], Option(tier='main')
    ] = 'localhost'
    """Where robots look for each other: `localhost` (this machine), `subnet` (the local network),
    `off` (nowhere), or `system_default` (as ROS is configured)."""
    static_peers: tuple[str, ...] = ()
    """Addresses of other hosts to look for robots on, in addition to `discovery`."""
    interface: str = ''
    """Network interface between the robots, by name or IPv4 address. Empty: all."""
    middleware: Literal['default', 'rmw_fastrtps_cpp', 'rmw_cyclonedds_cpp', 'rmw_zenoh_cpp'] = (
        'default'
    )
    """The middleware (RMW_IMPLEMENTATION). `default`: the default of the ROS installation."""
    transport: Literal['default', 'udp', 'shared_memory'] = 'default'
    """For Fast DDS. `default`: nodes that receive images use shared memory, the others only UDP.
    `udp`: no node uses shared memory.
    `shared_memory`: all nodes use it, and a killed node can block the others."""
    link: Literal['shared', 'private', 'zenoh'] = 'shared'
    """How frames travel between robots. `shared`: in one ROS graph of all robots. `private`: on a
    DDS participant of their own, and each robot's graph stays on the robot. `zenoh`: likewise, but
    by Zenoh. A swarm on several hosts has `private` by default, unless it is `open`. Must be the
    same on all robots."""
    link_domain_id: Annotated[int, Option(-1, 232)] = -1
    """Domain of the link, unless it is `shared`. -1: the domain of the graph plus 50 if that is at
    most 50, else minus 50."""
    graph_interface: str = ''
    """For a robot with several computers, unless the link is `shared`: the internal network
    interface that its graph may use, by name or IPv4 address. Empty: only loopback."""
    routers: tuple[str, ...] = ()
    """For `link: zenoh`: routers through which all frames travel, each `host`, `host:port` or an
    endpoint of Zenoh. The first that answers is used. Empty: peer to peer."""
    certificates: str = ''
    """For `link: zenoh`: directory with `ca.pem`, `<name>.pem` and `<name>.key` for mutual TLS,
    relative to swarm.yaml. Empty: no TLS."""
    zenoh_config: str = ''
    """For `link: zenoh`: a Zenoh configuration file, relative to swarm.yaml, that replaces the
    other keys of the link except `certificates`."""
    dscp: bool = True
    """Mark the packets of urgent frames (DSCP), so that Wi-Fi sends them before video and
    downloads. Bulk data and other ROS topics stay unmarked."""
    zenoh_dscp: bool = False
    """For `link: zenoh`, whose QUIC connections cannot be marked: also connect peers by plain UDP,
    for the frames that `dscp` marks. Must be the same on all robots and stations."""
    open: Annotated[bool, Option(tier='main')] = False
    """Let every host that reaches a robot read and command the swarm. Without it, a swarm on
    several hosts needs keys, and any other swarm is bound to loopback."""


NETWORK_PARAMETERS = NetworkSettings.parameters()
_PREFIX = 'network.'
# This key only configures the graph, through the environment of each node.
_OF_GRAPH = ('transport',)
# The parameters from which a node opens its link.
LINK_PARAMETERS = tuple(
    replace(each, name=_PREFIX + each.name)
    for each in NETWORK_PARAMETERS
    if each.name not in _OF_GRAPH
)


def link_parameters(network: NetworkSettings) -> dict[str, Value]:
    """Return the values of `LINK_PARAMETERS` that the link needs, unless they are defaults."""
    if network.link == 'shared':
        # The environment of the node holds the other keys.
        network = NetworkSettings(open=network.open, dscp=network.dscp)
    found = {x.name: getattr(network, x.name.removeprefix(_PREFIX)) for x in LINK_PARAMETERS}
    values = {name: list(x) if isinstance(x, tuple) else x for name, x in found.items()}
    return {x.name: values[x.name] for x in LINK_PARAMETERS if values[x.name] != x.default}


def network_from(values: Mapping[str, Any]) -> NetworkSettings:
    """Return the settings that `link_parameters` has turned into parameters of a node."""
    return NetworkSettings.from_values(values, _PREFIX)


class StorageSettings(SettingsGroup):
    """Where the robots store their data."""

    folder: str = ''
    """Directory in which the robots store their logs, relative to swarm.yaml. Empty: the user's
    state directory."""
    on_damage: Literal['rejoin', 'refuse'] = 'rejoin'
    """Action if a robot's log is damaged: `rejoin` moves the damaged files aside and starts the
    robot without its log, as a non-voter; `refuse` does not start it."""


STORAGE_PARAMETERS = StorageSettings.parameters()


class KeysSettings(SettingsGroup):
    """The keys with which robots sign and encrypt their frames."""

    folder: Annotated[str, Option(tier='main')] = ''
    """Directory with the keys from `swarm keys`, relative to swarm.yaml: `public.yaml` and the
    robot's key file. Empty: `keys` for a swarm on several hosts, unless it is `open`; else
    no keys."""


KEYS_PARAMETERS = KeysSettings.parameters()
