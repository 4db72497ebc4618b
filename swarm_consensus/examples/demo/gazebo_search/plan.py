"""Gazebo runs in which robots search for objects; shared by `swarm sim` and launch."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
import sys

from swarm_consensus.core.ros.processes.child_process import ProcessCommand
from swarm_consensus.core.ros.processes.compose import PACKAGE
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_paths import package_share
from swarm_consensus.simulation.gazebo.installation import Gazebo
from swarm_consensus.simulation.gazebo.plan import GazeboOptions, GazeboPlan, prepare
from swarm_consensus.simulation.node.simulated import with_tasks_at_objects

REFEREE = 'search'
LIMIT_S = 240.0
STORAGE = 'storage'
RESULT_FILE = 'result.json'


def search_file() -> Path:
    """Return the swarm.yaml of the search."""
    return package_share(PACKAGE) / 'config' / 'search.yaml'


def tour_command(swarm: Swarm) -> ProcessCommand:
    """Return the command that starts a search and adds the visits."""
    words = 'swarm_consensus.examples.demo.object_tour', *(each.name for each in swarm.robots)
    return ProcessCommand('tasks', '', (sys.executable, '-m', *words))


def prepare_tour(
    swarm: Swarm, gazebo: Gazebo, options: GazeboOptions, directory: Path
) -> GazeboPlan:
    """Like `prepare`, but add detectors, workers and tasks to the swarm."""
    plan = prepare(with_tasks_at_objects(swarm), gazebo, replace(options, search=True), directory)
    return replace(plan, programs=(*plan.programs, tour_command(swarm)))


def prepare_search(
    swarm: Swarm,
    gazebo: Gazebo,
    options: GazeboOptions,
    directory: Path,
    limit_s: float = LIMIT_S,
    animation: Path | None = None,
    compare: Path | None = None,
) -> GazeboPlan:
    """
    Like `prepare`, but with empty storage and a referee that ends the run.

    :param compare: the RESULT_FILE of an earlier run; this run gets the time that it took.
    """
    swarm = replace(swarm, storage_folder=str(directory / STORAGE))
    options = replace(options, overview=animation is not None, search=True)
    plan = prepare(swarm, gazebo, options, directory)
    words = [f'{__package__}.referee', swarm.name, str(directory), str(limit_s)]
    words += [str(animation)] if animation else []
    words += ['--compare', str(compare)] if compare else []
    referee = ProcessCommand(
        REFEREE, '', (sys.executable, '-m', *words), respawn=False, essential=True
    )
    return replace(plan, programs=(*plan.programs, referee))
