"""
Start a station, which offers the robots' topics and services on this host (docs/stations.md).

    ros2 launch swarm_consensus station.launch.py swarm_file:=/path/to/swarm.yaml
"""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from launch import LaunchContext, LaunchDescription
from launch.action import Action
from launch.actions import DeclareLaunchArgument, OpaqueFunction
from launch.launch_description_sources import get_launch_description_from_python_launch_file

from swarm_consensus.cli._support.launch import actions_of, argument, scoped
from swarm_consensus.core.ros.processes.domains import graph_domain
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.admin.stations.identity import station_identity
from swarm_consensus.features.admin.stations.station_spec import compose_station, station_graph

INHERITED = ('log_level', 'respawn', 'view')


def generate_launch_description() -> LaunchDescription:
    """Return the description that `ros2 launch` runs."""
    swarm = get_launch_description_from_python_launch_file(
        str(Path(__file__).with_name('swarm.launch.py'))
    )
    return scoped(
        [
            DeclareLaunchArgument('swarm_file', description='The swarm.yaml of the robots.'),
            DeclareLaunchArgument(
                'name',
                default_value='',
                description="Name of the station's key; empty: the only one on this machine.",
            ),
            *(each for each in swarm.get_launch_arguments() if each.name in INHERITED),
            OpaqueFunction(function=_nodes),
        ],
        selects_robots=False,
    )


def _nodes(context: LaunchContext) -> list[Action]:
    """Return the actions for the station."""
    swarm = load_swarm(argument(context, 'swarm_file'), robots=[])
    name, _ = station_identity(swarm, argument(context, 'name'))
    domain = graph_domain(swarm.network)
    here = replace(swarm, network=station_graph(swarm.network, domain))
    return actions_of(context, here, [compose_station(swarm, domain, name)], use_sim_time=False)
