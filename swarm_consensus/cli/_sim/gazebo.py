"""`swarm sim --gazebo`: runs the nodes of a swarm in Gazebo; without a file, they search."""

from __future__ import annotations

import argparse
import os

from swarm_consensus.cli._sim.dashboard import dashboard_programs
from swarm_consensus.cli._sim.options import refuse_flags, swarm_with_overrides
from swarm_consensus.cli.up import run_nodes
from swarm_consensus.core.ros.processes.run_directory import run_directory
from swarm_consensus.examples.demo.gazebo_search import plan as search
from swarm_consensus.simulation.gazebo import installation
from swarm_consensus.simulation.gazebo.plan import GazeboOptions, prepare
from swarm_consensus.simulation.robot_settings import resized


def run(arguments: argparse.Namespace) -> int:
    """Run the nodes, and after a search one robot alone to compare; return the exit code."""
    refuse_flags(arguments, 'ros loss split moving', 'cannot be combined with --gazebo')
    if arguments.file is None:
        refuse_flags(
            arguments, 'world model bridge', 'needs a swarm.yaml, such as config/search.yaml'
        )
    else:
        refuse_flags(arguments, 'seconds animation', 'is for the search: --gazebo without a file')
    swarm = swarm_with_overrides(arguments, arguments.file or search.search_file())
    options = GazeboOptions(arguments.world, arguments.model, arguments.bridge, arguments.gui)
    with run_directory() as directory:
        gazebo = installation.find()
        if arguments.file is None:
            limit_s = arguments.seconds or search.LIMIT_S
            plan = search.prepare_search(
                swarm, gazebo, options, directory, limit_s, arguments.animation
            )
        elif arguments.tasks:
            plan = search.prepare_tour(swarm, gazebo, options, directory)
        else:
            plan = prepare(swarm, gazebo, options, directory)
        print('\n'.join(plan.notes), flush=True)
        programs = [*plan.programs, *dashboard_programs(arguments, swarm)]
        demo = '' if arguments.file or arguments.logs else search.REFEREE
        environment = dict(os.environ)
        code = run_nodes(swarm, plan.nodes, programs=programs, demo=demo)
        # Only a search that was not interrupted has a result.
        result = directory / search.RESULT_FILE
        if code or len(swarm.robots) == 1 or not result.exists():
            return code
        # The first run has exported the paths of DDS profiles that no longer exist.
        os.environ.clear()
        os.environ.update(environment)
        with run_directory() as second:
            swarm = resized(swarm, 1)
            plan = search.prepare_search(swarm, gazebo, options, second, compare=result)
            return run_nodes(swarm, plan.nodes, programs=plan.programs, demo=demo)
