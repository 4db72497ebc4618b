"""`swarm sim FILE --ros`: runs the nodes of a swarm in the embedded world."""

from __future__ import annotations

import argparse

from swarm_consensus.cli._sim.dashboard import dashboard_programs
from swarm_consensus.cli._sim.options import refuse_flags, swarm_with_overrides
from swarm_consensus.cli.up import run_nodes
from swarm_consensus.core.ros.processes.run_directory import run_directory
from swarm_consensus.examples.demo.gazebo_search.plan import tour_command
from swarm_consensus.simulation.embedded.physics import missing
from swarm_consensus.simulation.node.parameters import SimulationSettings
from swarm_consensus.simulation.node.search_site import with_search
from swarm_consensus.simulation.node.settings import arena_from
from swarm_consensus.simulation.node.simulated import simulated, with_tasks_at_objects


def run(arguments: argparse.Namespace) -> int:
    """Run the nodes until they are interrupted; return the exit code."""
    if arguments.file is None:
        raise ValueError('--ros starts the robots of a swarm.yaml: name it')
    reason = 'cannot be combined with --ros, where walls and distance determine connectivity'
    refuse_flags(arguments, 'loss seconds split', reason)
    swarm = swarm_with_overrides(arguments, arguments.file)
    specs = simulated(with_tasks_at_objects(swarm) if arguments.tasks else swarm)
    values = specs[0].parameters
    # Validate now: the node would report errors only after the robots have started.
    arena = arena_from(values)
    problem = missing(render=SimulationSettings.from_values(values).camera_rate != 0.0)
    if problem:
        raise ValueError(problem)
    with run_directory() as directory:
        if arguments.tasks:
            specs[1:] = simulated(with_search(with_tasks_at_objects(swarm), arena, directory))[1:]
        tour = [tour_command(swarm)] if arguments.tasks else []
        return run_nodes(swarm, specs, programs=[*tour, *dashboard_programs(arguments, swarm)])
