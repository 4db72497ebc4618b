"""The parameters of station_node, and its specification."""

from __future__ import annotations

from dataclasses import replace
from typing import Annotated

from swarm_consensus.core.processes import middleware
from swarm_consensus.core.processes.domains import link_domain
from swarm_consensus.core.processes.node_spec import NodeSpec
from swarm_consensus.core.settings.compose import PACKAGE
from swarm_consensus.core.settings.network_parameters import NetworkSettings
from swarm_consensus.core.settings.parameter import Option, SettingsGroup
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.features.stations.manifest import STATION_NODE


class StationSettings(SettingsGroup):
    """The swarm to mirror, and the key to use."""

    autostart: bool = True
    """Configure and activate at start, without a lifecycle manager."""
    swarm_file: Annotated[str, Option(required=True)] = ''
    """Path of the swarm.yaml."""
    name: str = ''
    """Name of the station's key. Empty: the only key of a station in the key directory."""
    link_domain_id: Annotated[int, Option(-1, 232)] = -1
    """DDS domain of the link. -1: as swarm.yaml and ROS_DOMAIN_ID determine it."""
    listed_robots_max: Annotated[int, Option(0, 1000, 'robots')] = 8
    """How many robots offer all their services at all times. A service of another robot appears
    when a client for it does, which saves memory and discovery."""
    exclusive: bool = False
    """The domain is reserved for this station and one command; other commands do not use it."""


STATION_PARAMETERS = StationSettings.parameters()


def station_graph(network: NetworkSettings, domain_id: int) -> NetworkSettings:
    """Return the settings of a station's graph: loopback only, and no shared memory."""
    return replace(network, domain_id=domain_id, graph_interface='', transport='udp')


def compose_station(
    swarm: Swarm, domain_id: int, name: str = '', *, exclusive: bool = False
) -> NodeSpec:
    """
    Return the station of a swarm whose link is not shared.

    :param domain_id: domain of the station's graph.
    :param name: see `StationSettings`, as for `exclusive`.
    """
    network = station_graph(swarm.network, domain_id)
    return NodeSpec(
        robot='',
        package=PACKAGE,
        executable=STATION_NODE,
        name=STATION_NODE,
        namespace='/',
        parameters={
            'swarm_file': str(swarm.file),
            'name': name,
            'link_domain_id': link_domain(swarm.network),
            **({'exclusive': True, 'listed_robots_max': 0} if exclusive else {}),
        },
        environment=middleware.environment(network),
        files=middleware.files(network),
        essential=True,
    )
