"""
Start Gazebo, ros_gz_bridge and the robots of a swarm.yaml.

    ros2 launch swarm_consensus gazebo.launch.py      # the search of `make demo-gazebo`
    ros2 launch swarm_consensus gazebo.launch.py swarm_file:=/path/to/swarm.yaml headless:=true

It needs ros_gz (Gazebo Harmonic or later). swarm_consensus.simulation.gazebo.plan decides what to
start.
"""

from __future__ import annotations

import atexit
from contextlib import ExitStack
from pathlib import Path

from launch import LaunchContext, LaunchDescription
from launch.action import Action
from launch.actions import DeclareLaunchArgument, LogInfo, OpaqueFunction
from launch.launch_description_sources import get_launch_description_from_python_launch_file

from swarm_consensus.cli._support.launch import actions_of, argument, flag, load, scoped, warn
from swarm_consensus.cli._support.launch_arguments import example_warnings
from swarm_consensus.core.ros.processes.run_directory import run_directory
from swarm_consensus.examples.demo.gazebo_search.plan import (
    prepare_search,
    prepare_tour,
    search_file,
)
from swarm_consensus.simulation.gazebo import installation
from swarm_consensus.simulation.gazebo.plan import GazeboOptions, prepare

INHERITED = ('robots', 'robot', 'guests', 'log_level', 'respawn', 'view')


def generate_launch_description() -> LaunchDescription:
    """Return the description that `ros2 launch` runs."""
    swarm = get_launch_description_from_python_launch_file(
        str(Path(__file__).with_name('swarm.launch.py'))
    )
    return scoped(
        [
            DeclareLaunchArgument(
                'swarm_file',
                default_value='',
                description='The swarm.yaml. Empty: the search of config/search.yaml, or '
                'config/swarm.yaml if world, model or bridge is given.',
            ),
            DeclareLaunchArgument(
                'world',
                default_value='',
                description='SDF file or Fuel URL of the world. Empty: generated from the section '
                '`simulation`.',
            ),
            DeclareLaunchArgument(
                'model',
                default_value='',
                description='SDF of a robot, with relative topics. Empty: the standard robot.',
            ),
            DeclareLaunchArgument(
                'bridge',
                default_value='',
                description='Configuration of ros_gz_bridge, with {namespace} for each robot. '
                'Empty: launch/gazebo_bridge.yaml.',
            ),
            DeclareLaunchArgument(
                'map_frame',
                default_value='',
                description='Frame of the world on /tf, e.g. map, for a localization without '
                'error. Empty: as the section `simulation` says.',
            ),
            DeclareLaunchArgument(
                'tasks',
                default_value='false',
                description='The robots find objects, share a map, and drive to each.',
            ),
            DeclareLaunchArgument(
                'headless', default_value='false', description='Only the server, without a window.'
            ),
            *(each for each in swarm.get_launch_arguments() if each.name in INHERITED),
            OpaqueFunction(function=_actions),
        ]
    )


def _actions(context: LaunchContext) -> list[Action]:
    file = argument(context, 'swarm_file')
    world, model, bridge = (argument(context, name) for name in ('world', 'model', 'bridge'))
    if file or world or model or bridge:
        swarm = load(context, file or search_file().with_name('swarm.yaml'))
        make_plan = prepare_tour if flag(context, 'tasks') else prepare
    else:
        swarm, make_plan = load(context, search_file()), prepare_search
    if not file:
        warn(example_warnings(context.launch_configurations, swarm, simulated=True))
    if frame := argument(context, 'map_frame'):
        swarm = swarm.with_sections(simulation={**swarm.simulation, 'map_frame': frame})
    gui, notes = not flag(context, 'headless'), []
    if gui and not installation.has_display():
        gui, notes = False, ['there is no display, so Gazebo runs without its window']
    # Clean up at exit, not at the shutdown event: the robots write here until they have exited.
    stack = ExitStack()
    atexit.register(stack.close)
    directory = stack.enter_context(run_directory())
    options = GazeboOptions(world=world, model=model, bridge=bridge, gui=gui, ros_gz=True)
    plan = make_plan(swarm, installation.find(bindings=False), options, directory)
    return [
        *(LogInfo(msg=note) for note in (*notes, *plan.notes)),
        *actions_of(context, swarm, plan.nodes, plan.programs, use_sim_time=True),
    ]
