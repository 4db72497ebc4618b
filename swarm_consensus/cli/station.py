"""Offer the robots' topics and services on this host, if their link is not shared."""

from __future__ import annotations

import argparse
from dataclasses import replace
import sys

from swarm_consensus.cli.up import add_log_arguments, run_nodes
from swarm_consensus.core.client.cli.arguments import file_name
from swarm_consensus.core.ros.processes.domains import DOMAIN_ID_MAX, graph_domain, link_domain
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.admin.stations.identity import station_identity
from swarm_consensus.features.admin.stations.station_spec import compose_station, station_graph
from swarm_consensus.views.view_spec import compose_view

GROUP = 'set up'
MANUAL = 'stations.md'


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument('file', type=file_name, help='path of the swarm.yaml')
    parser.add_argument(
        '--name',
        '--as',
        default='',
        help="name of the station's key (default: the only key of a station on this machine)",
    )
    parser.add_argument(
        '--domain',
        type=int,
        help="ROS_DOMAIN_ID of the station's graph (default: that of the robots' graphs)",
    )
    parser.add_argument(
        '--view', action='store_true', help='also run view_node, for RViz and Foxglove'
    )
    add_log_arguments(parser)


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    try:
        swarm = load_swarm(arguments.file, robots=[])
        name, _ = station_identity(swarm, arguments.name)
    except (SwarmFileError, ValueError) as error:
        print(error, file=sys.stderr)
        return 2
    domain = graph_domain(swarm.network) if arguments.domain is None else arguments.domain
    if not 0 <= domain <= DOMAIN_ID_MAX or domain == link_domain(swarm.network):
        print(
            f'the domain is {domain}; give one from 0 to {DOMAIN_ID_MAX}, but not that of the '
            f'link ({link_domain(swarm.network)})',
            file=sys.stderr,
        )
        return 2
    specs = [compose_station(swarm, domain, name)]
    here = replace(swarm, network=station_graph(swarm.network, domain))
    if arguments.view:
        specs.append(compose_view(here))
    return run_nodes(
        here,
        specs,
        log_level=arguments.log_level,
        log_format=arguments.log_format,
        ready_timeout=0.0,
    )
