"""
Start the robots of a swarm.yaml in the embedded world, with its clock and radio.

    ros2 launch swarm_consensus sim.launch.py swarm_file:=/path/to/swarm.yaml

This needs MuJoCo (the extra `sim`), but not Gazebo. The `simulation` section of the file
describes the world; swarm_consensus.simulation.node.simulated decides what to start.
"""

from __future__ import annotations

from pathlib import Path

from launch import LaunchDescription
from launch.actions import IncludeLaunchDescription
from launch.launch_description_sources import PythonLaunchDescriptionSource

from swarm_consensus.cli._support.launch import scoped


def generate_launch_description() -> LaunchDescription:
    """Return the description that `ros2 launch` runs."""
    return scoped(
        [
            IncludeLaunchDescription(
                PythonLaunchDescriptionSource(str(Path(__file__).with_name('swarm.launch.py'))),
                # launch forwards the other arguments (swarm_file, log_level, respawn) to
                # swarm.launch.py.
                launch_arguments={'simulation': 'true'}.items(),
            )
        ]
    )
