"""
Start Nav2's stock bringup (Jazzy, Kilted or Lyrical) with all its velocities going to the gate.

    ros2 launch swarm_consensus nav2_gated.launch.py namespace:=robot_1 map:=/path/to/map.yaml

Other arguments are passed on to Nav2. Start the gate with robot.launch.py; see docs/stop.md.
Topics that would leave Nav2 blind in a namespace are corrected; see docs/nav2.md.
"""

from __future__ import annotations

from launch import LaunchDescription
from launch.actions import (
    DeclareLaunchArgument,
    GroupAction,
    IncludeLaunchDescription,
    OpaqueFunction,
)
from launch.launch_description_sources import PythonLaunchDescriptionSource
from launch.substitutions import LaunchConfiguration, PathJoinSubstitution, PythonExpression
from launch_ros.actions import SetRemap
from launch_ros.substitutions import FindPackageShare

from swarm_consensus.cli._support.launch_nav2 import (
    expand_home,
    network_environment,
    with_corrected_topics,
)

# The nodes that publish to the base; following_server is new in Lyrical. Each rule names its node:
# a rule for all nodes would override Nav2's own `cmd_vel:=cmd_vel_nav`, and the controller would
# bypass the velocity smoother and the collision monitor.
BASE_PUBLISHERS = ('collision_monitor', 'docking_server', 'following_server')
FOOTPRINT = 'local_costmap/published_footprint'


def generate_launch_description() -> LaunchDescription:
    """Return the description that `ros2 launch` runs."""
    stock = PathJoinSubstitution([FindPackageShare('nav2_bringup'), 'launch', 'bringup_launch.py'])
    has_namespace = PythonExpression(["'", LaunchConfiguration('namespace'), "' != ''"])
    gate_input = LaunchConfiguration('cmd_vel_in')
    # The group keeps these defaults from later includes.
    group = GroupAction(
        [
            DeclareLaunchArgument(
                'namespace', default_value='', description='Namespace of the robot.'
            ),
            DeclareLaunchArgument(
                'cmd_vel_in', default_value='cmd_vel_in', description='Input topic of the gate.'
            ),
            DeclareLaunchArgument(
                'bringup', default_value=stock, description='Launch file that starts Nav2.'
            ),
            DeclareLaunchArgument(
                'swarm_file',
                default_value='',
                description='The swarm.yaml whose network Nav2 uses; empty: only this machine.',
            ),
            OpaqueFunction(function=expand_home),
            OpaqueFunction(function=network_environment),
            *(SetRemap(f'{node}:cmd_vel', gate_input) for node in BASE_PUBLISHERS),
            # The parameters of a component cannot be corrected, but a remapping reaches it.
            SetRemap(f'collision_monitor:/{FOOTPRINT}', FOOTPRINT),
            *with_corrected_topics(
                IncludeLaunchDescription(
                    PythonLaunchDescriptionSource(LaunchConfiguration('bringup')),
                    # Jazzy ignores the namespace without this argument.
                    launch_arguments={'use_namespace': has_namespace}.items(),
                )
            ),
        ]
    )
    return LaunchDescription([group])
