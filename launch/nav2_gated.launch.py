"""
Start Nav2's stock bringup (Jazzy, Kilted or Lyrical) with all its velocities going to the gate.

    ros2 launch swarm_consensus nav2_gated.launch.py namespace:=robot_1 map:=/path/to/map.yaml

Other arguments are passed on to Nav2. Start the gate with robot.launch.py; see docs/stop.md.
"""

from __future__ import annotations

from launch import LaunchDescription
from launch.actions import DeclareLaunchArgument, GroupAction, IncludeLaunchDescription
from launch.launch_description_sources import PythonLaunchDescriptionSource
from launch.substitutions import LaunchConfiguration, PathJoinSubstitution, PythonExpression
from launch_ros.actions import SetRemap
from launch_ros.substitutions import FindPackageShare

# The nodes that publish to the base; following_server is new in Lyrical. Each rule names its node:
# a rule for all nodes would override Nav2's own `cmd_vel:=cmd_vel_nav`, and the controller would
# bypass the velocity smoother and the collision monitor.
BASE_PUBLISHERS = ('collision_monitor', 'docking_server', 'following_server')


def generate_launch_description() -> LaunchDescription:
    """Return the description that `ros2 launch` runs."""
    stock = PathJoinSubstitution([FindPackageShare('nav2_bringup'), 'launch', 'bringup_launch.py'])
    has_namespace = PythonExpression(["'", LaunchConfiguration('namespace'), "' != ''"])
    gate_input = LaunchConfiguration('cmd_vel_in')
    return LaunchDescription(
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
            GroupAction(
                [
                    *(SetRemap(f'{node}:cmd_vel', gate_input) for node in BASE_PUBLISHERS),
                    IncludeLaunchDescription(
                        PythonLaunchDescriptionSource(LaunchConfiguration('bringup')),
                        # Jazzy ignores the namespace without this argument.
                        launch_arguments={'use_namespace': has_namespace}.items(),
                    ),
                ]
            ),
        ]
    )
