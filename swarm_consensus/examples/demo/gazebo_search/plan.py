"""Gazebo runs in which robots search for objects; shared by `swarm sim` and launch."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
import sys

from swarm_consensus.core.processes.child_process import ProcessCommand
from swarm_consensus.core.settings.compose import PACKAGE
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_paths import package_share
from swarm_consensus.simulation.gazebo.installation import Gazebo
from swarm_consensus.simulation.gazebo.plan import GazeboOptions, GazeboPlan, prepare
from swarm_consensus.simulation.node.settings import ARENA_FILE
from swarm_consensus.simulation.node.simulated import with_tasks_at_objects

REFEREE = 'search'
LIMIT_S = 240.0
STORAGE = 'storage'


def search_file() -> Path:
    """Return the swarm.yaml of the search."""
    return package_share(PACKAGE) / 'config' / 'search.yaml'


def tour_command(swarm: Swarm, *arguments: str) -> ProcessCommand:
    """Return the command that adds the search tasks to a swarm."""
    words = (
        'swarm_consensus.examples.demo.object_tour',
        *arguments,
        *(each.name for each in swarm.robots),
    )
    return ProcessCommand('tasks', '', (sys.executable, '-m', *words))


def prepare_tour(
    swarm: Swarm, gazebo: Gazebo, options: GazeboOptions, directory: Path
) -> GazeboPlan:
    """Like `prepare`, but add detectors, workers and tasks to the swarm."""
    plan = prepare(with_tasks_at_objects(swarm), gazebo, options, directory)
    tour = tour_command(swarm, '--arena', str(directory / ARENA_FILE))
    return replace(plan, programs=(*plan.programs, tour))


def prepare_search(
    swarm: Swarm,
    gazebo: Gazebo,
    options: GazeboOptions,
    directory: Path,
    limit_s: float = LIMIT_S,
    animation: Path | None = None,
) -> GazeboPlan:
    """Like `prepare`, but with empty storage and a referee that ends the run."""
    swarm = replace(swarm, storage_folder=str(directory / STORAGE))
    plan = prepare(swarm, gazebo, replace(options, overview=animation is not None), directory)
    words = [f'{__package__}.referee', str(swarm.file), str(directory), str(limit_s)]
    words += [str(animation)] if animation else []
    referee = ProcessCommand(
        REFEREE, '', (sys.executable, '-m', *words), respawn=False, essential=True
    )
    return replace(plan, programs=(*plan.programs, referee))
