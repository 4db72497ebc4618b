"""
Start Nav2's stock bringup (Jazzy, Kilted or Lyrical) with all its velocities going to the gate.

    ros2 launch swarm_consensus nav2_gated.launch.py namespace:=robot_1 map:=/path/to/map.yaml

Other arguments are passed on to Nav2. Start the gate with robot.launch.py; see docs/stop.md.
"""

from __future__ import annotations

import os

from launch import LaunchContext, LaunchDescription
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

# The nodes that publish to the base; following_server is new in Lyrical. Each rule names its node:
# a rule for all nodes would override Nav2's own `cmd_vel:=cmd_vel_nav`, and the controller would
# bypass the velocity smoother and the collision monitor.
BASE_PUBLISHERS = ('collision_monitor', 'docking_server', 'following_server')
PATH_ARGUMENTS = ('bringup', 'map', 'params_file', 'graph', 'keepout_mask', 'speed_mask')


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
            OpaqueFunction(function=_expand_home),
            *(SetRemap(f'{node}:cmd_vel', gate_input) for node in BASE_PUBLISHERS),
            IncludeLaunchDescription(
                PythonLaunchDescriptionSource(LaunchConfiguration('bringup')),
                # Jazzy ignores the namespace without this argument.
                launch_arguments={'use_namespace': has_namespace}.items(),
            ),
        ]
    )
    return LaunchDescription([group])


def _expand_home(context: LaunchContext) -> None:
    """Expand `~` in paths, which the shell does not do after `:=`."""
    given = context.launch_configurations
    given.update(
        {name: os.path.expanduser(given[name]) for name in PATH_ARGUMENTS if name in given}
    )
