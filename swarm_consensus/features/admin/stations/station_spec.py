"""The specification of station_node, and the settings of its graph."""

from __future__ import annotations

from dataclasses import replace

from swarm_consensus.core.base.node_spec import NodeSpec
from swarm_consensus.core.ros.processes import middleware
from swarm_consensus.core.ros.processes.compose import PACKAGE
from swarm_consensus.core.ros.processes.domains import link_domain
from swarm_consensus.core.settings.network_parameters import NetworkSettings
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.features.admin.stations.manifest import STATION_NODE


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
