"""
Start all robots of a swarm.yaml, or only the named ones.

    ros2 launch swarm_consensus swarm.launch.py swarm_file:=/path/to/swarm.yaml

`compose`, which is tested without ROS, decides what to start; this file only converts its list to
launch actions. The nodes configure and activate themselves (parameter `autostart`), so no lifecycle
events are needed.
"""

from __future__ import annotations

from launch import LaunchContext, LaunchDescription
from launch.action import Action
from launch.actions import DeclareLaunchArgument, OpaqueFunction
from launch.substitutions import PathJoinSubstitution
from launch_ros.substitutions import FindPackageShare

from swarm_consensus.cli._support.launch import actions_of, argument, flag, load, scoped, warn
from swarm_consensus.cli._support.launch_arguments import example_warnings
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.simulation.node.simulated import simulated

EXAMPLE = PathJoinSubstitution([FindPackageShare('swarm_consensus'), 'config', 'swarm.yaml'])


def generate_launch_description() -> LaunchDescription:
    """Return the description that `ros2 launch` runs."""
    return scoped(
        [
            DeclareLaunchArgument(
                'swarm_file',
                default_value=EXAMPLE,
                description='Path of the swarm.yaml, which lists the robots and their settings.',
            ),
            DeclareLaunchArgument(
                'robots',
                default_value='',
                description='Names of the robots to run here, joined by commas; empty: all.',
            ),
            DeclareLaunchArgument(
                'robot',
                default_value='',
                description='Name of one robot to run here, as robot.launch.py takes it.',
            ),
            DeclareLaunchArgument(
                'guests',
                default_value='',
                description='Comma-separated robots to run here that are not in the swarm.yaml. '
                'Needs `membership: open`. If `robots` is empty, only the guests run.',
            ),
            DeclareLaunchArgument(
                'use_sim_time', default_value='false', description='Take the time from /clock.'
            ),
            DeclareLaunchArgument(
                'simulation',
                default_value='false',
                description='Also start sim_node, and use its clock and simulated radio links.',
            ),
            DeclareLaunchArgument(
                'log_level',
                default_value='info',
                description='Log level of the nodes: debug, info, warn, error or fatal.',
            ),
            DeclareLaunchArgument(
                'respawn', default_value='true', description='Restart a node that died.'
            ),
            DeclareLaunchArgument(
                'view',
                default_value='false',
                description='Also run view_node, which draws the swarm for RViz and Foxglove.',
            ),
            OpaqueFunction(function=_nodes),
        ]
    )


def _nodes(context: LaunchContext) -> list[Action]:
    """Return the actions for the nodes of the swarm."""
    swarm = load(context, argument(context, 'swarm_file'))
    simulation = flag(context, 'simulation')
    if argument(context, 'swarm_file') == EXAMPLE.perform(context):
        warn(example_warnings(context.launch_configurations, swarm, simulated=simulation))
    use_sim_time = simulation or flag(context, 'use_sim_time')
    specs = simulated(swarm) if simulation else compose(swarm, use_sim_time=use_sim_time)
    return actions_of(context, swarm, specs, use_sim_time=use_sim_time)
