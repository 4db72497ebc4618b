"""
Start a robot's own Nav2, adapted to the fleet, and the robot's nodes; see docs/nav2.md.

    ros2 launch swarm_consensus nav2_robot.launch.py swarm_file:=swarm.yaml robot:=robot_1

Other arguments are passed on to Nav2 and to robot.launch.py.
"""

from __future__ import annotations

from pathlib import Path

from launch import LaunchContext, LaunchDescription
from launch.action import Action
from launch.actions import DeclareLaunchArgument, IncludeLaunchDescription, OpaqueFunction
from launch.launch_description_sources import PythonLaunchDescriptionSource
from launch.substitutions import LaunchConfiguration, PathJoinSubstitution
from launch_ros.substitutions import FindPackageShare

from swarm_consensus.cli._support.launch import scoped
from swarm_consensus.cli._support.launch_nav2 import RobotNav2, expand_home

FLEET = Path(__file__).absolute().parent.parent / 'config' / 'nav2' / 'fleet.yaml'


def generate_launch_description() -> LaunchDescription:
    """Return the description that `ros2 launch` runs."""
    stock = PathJoinSubstitution([FindPackageShare('nav2_bringup'), 'launch', 'bringup_launch.py'])
    return scoped(
        [
            DeclareLaunchArgument('swarm_file', description='Path of the swarm.yaml.'),
            DeclareLaunchArgument('robot', description='Name of the robot in the swarm.yaml.'),
            DeclareLaunchArgument(
                'bringup', default_value=stock, description='Launch file that starts Nav2.'
            ),
            DeclareLaunchArgument(
                'params_file',
                default_value='',
                description='Parameters for bringup; empty: its own default.',
            ),
            DeclareLaunchArgument(
                'localization_bringup',
                default_value='',
                description='Launch file that starts the localization, if bringup does not.',
            ),
            DeclareLaunchArgument(
                'localization_params_file',
                default_value='',
                description='Parameters for localization_bringup; empty: its own default.',
            ),
            DeclareLaunchArgument(
                'initial_pose',
                default_value='',
                description='Where the robot stands now: a location, or x,y,yaw in m and rad.',
            ),
            DeclareLaunchArgument(
                'fleet_params_file',
                default_value=str(FLEET),
                description="The fleet's values, which are laid over Nav2's parameters.",
            ),
            OpaqueFunction(function=expand_home),
            OpaqueFunction(function=_steps),
        ]
    )


def _steps(context: LaunchContext) -> list[Action]:
    """Return the steps in an order in which an error in any of them starts no node."""
    nav2 = RobotNav2(context)
    return [
        OpaqueFunction(function=nav2.include),
        OpaqueFunction(function=nav2.adapt),
        IncludeLaunchDescription(
            PythonLaunchDescriptionSource(str(Path(__file__).with_name('robot.launch.py'))),
            launch_arguments={'robot': LaunchConfiguration('robot')}.items(),
        ),
        OpaqueFunction(function=nav2.release),
    ]
