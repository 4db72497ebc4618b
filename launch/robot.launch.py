"""
Start one robot of a swarm.yaml, as on a real robot's computer.

    ros2 launch swarm_consensus robot.launch.py swarm_file:=/path/to/swarm.yaml robot:=scout

All robots use the same file; only this robot's model files must be on this machine.
"""

from __future__ import annotations

from pathlib import Path

from launch import LaunchDescription
from launch.actions import DeclareLaunchArgument, IncludeLaunchDescription
from launch.launch_description_sources import PythonLaunchDescriptionSource
from launch.substitutions import LaunchConfiguration

from swarm_consensus.cli._support.launch import scoped


def generate_launch_description() -> LaunchDescription:
    """Return the description that `ros2 launch` runs."""
    return scoped(
        [
            DeclareLaunchArgument('robot', description='Name of the robot in the swarm.yaml.'),
            IncludeLaunchDescription(
                PythonLaunchDescriptionSource(str(Path(__file__).with_name('swarm.launch.py'))),
                # launch forwards the other arguments (swarm_file, use_sim_time, log_level, respawn)
                # to swarm.launch.py.
                launch_arguments={'robots': LaunchConfiguration('robot')}.items(),
            ),
        ]
    )
