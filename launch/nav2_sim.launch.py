"""
Start Nav2 (Kilted) for one robot of the simulation; see docs/simulation.md.

    ros2 launch swarm_consensus nav2_sim.launch.py robot:=robot_1

Nav2's stock bringup cannot be used: it remaps `/tf` into the namespace.
"""

from __future__ import annotations

from pathlib import Path

from launch import LaunchDescription
from launch.actions import DeclareLaunchArgument, GroupAction, OpaqueFunction
from launch.substitutions import LaunchConfiguration
from launch_ros.actions import Node
from launch_ros.parameter_descriptions import ParameterFile

from swarm_consensus.cli._support.launch_nav2 import network_environment, with_corrected_topics

PARAMETERS = Path(__file__).parent.parent / 'config' / 'nav2' / 'simulation.yaml'
# The package, executable and velocity output of each server, in the order of activation.
SERVERS = (
    ('nav2_controller', 'controller_server', 'cmd_vel_nav'),
    ('nav2_planner', 'planner_server', None),
    ('nav2_behaviors', 'behavior_server', 'cmd_vel_nav'),
    # Here `cmd_vel` is the input; the output is `cmd_vel_smoothed`.
    ('nav2_velocity_smoother', 'velocity_smoother', 'cmd_vel_nav'),
    ('nav2_collision_monitor', 'collision_monitor', LaunchConfiguration('cmd_vel_in')),
    ('nav2_bt_navigator', 'bt_navigator', None),
)


def generate_launch_description() -> LaunchDescription:
    """Return the description that `ros2 launch` runs."""
    namespace = LaunchConfiguration('namespace')
    # The servers get no name: that would also rename their costmaps.
    servers = [
        Node(
            package=package,
            executable=executable,
            namespace=namespace,
            parameters=[ParameterFile(LaunchConfiguration('params_file'), allow_substs=True)],
            remappings=[('cmd_vel', topic)] if topic else [],
            output='screen',
        )
        for package, executable, topic in SERVERS
    ]
    manager = Node(
        package='nav2_lifecycle_manager',
        executable='lifecycle_manager',
        name='lifecycle_manager_navigation',
        namespace=namespace,
        parameters=[
            {'use_sim_time': True, 'autostart': True, 'node_names': [each[1] for each in SERVERS]}
        ],
        output='screen',
    )
    arguments = [
        DeclareLaunchArgument('robot', description='Name of the robot, which prefixes its frames.'),
        DeclareLaunchArgument(
            'namespace', default_value=LaunchConfiguration('robot'), description='Its namespace.'
        ),
        DeclareLaunchArgument(
            'cmd_vel_in', default_value='cmd_vel_in', description='Use cmd_vel without a gate.'
        ),
        DeclareLaunchArgument(
            'params_file', default_value=str(PARAMETERS), description="Nav2's parameters."
        ),
        DeclareLaunchArgument(
            'swarm_file',
            default_value='',
            description='The swarm.yaml whose network Nav2 uses; empty: only this machine.',
        ),
    ]
    nav2 = with_corrected_topics(GroupAction([*servers, manager]))
    return LaunchDescription(
        [GroupAction([*arguments, OpaqueFunction(function=network_environment), *nav2])]
    )
