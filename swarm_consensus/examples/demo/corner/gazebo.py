"""The processes of one drive in Gazebo: the world, the robots' real nodes and the controller."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
import sys

import msgspec

from swarm_consensus.core.ros.processes.child_process import ProcessCommand
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.examples.demo.corner.scene import (
    CLOCK_HZ,
    CornerRun,
    CornerScene,
    arena_of,
    swarm_text,
)
from swarm_consensus.simulation.gazebo import arena_sdf, sdf
from swarm_consensus.simulation.gazebo.installation import Gazebo
from swarm_consensus.simulation.gazebo.plan import GazeboOptions, GazeboPlan, prepare

CONTROLLER = 'controller'
_RESULT_FILE = 'result.json'


def write_swarm(scene: CornerScene, seed: int, directory: Path) -> Path:
    """Write the swarm.yaml of a scene, and return its path."""
    file = directory / 'swarm.yaml'
    file.write_text(swarm_text(scene, arena_of(scene, seed)), encoding='utf-8')
    return file


def prepare_drive(
    swarm: Swarm, scene: CornerScene, seed: int, gazebo: Gazebo, *, gui: bool
) -> GazeboPlan:
    """Write the world beside the swarm's file, and return a plan that ends with the drive."""
    directory = swarm.file.parent
    world = directory / 'corner.sdf'
    sdf.write(arena_sdf.world(arena_of(scene, seed), CLOCK_HZ), world)
    plan = prepare(swarm, gazebo, GazeboOptions(world=str(world), gui=gui), directory)
    words = f'{__package__}.controller', scene.name, str(seed), str(directory / _RESULT_FILE)
    controller = ProcessCommand(
        CONTROLLER, '', (sys.executable, '-m', *words), respawn=False, essential=True
    )
    return replace(plan, programs=(*plan.programs, controller))


def read_drive(directory: Path) -> CornerRun | None:
    """Return the drive that the controller has recorded, or None if it was interrupted."""
    file = directory / _RESULT_FILE
    return msgspec.json.decode(file.read_bytes(), type=CornerRun) if file.exists() else None
