"""Reads and checks the flags that several modes share."""

from __future__ import annotations

import argparse
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from swarm_consensus.core.settings.swarm import Swarm


def seed_of(arguments: argparse.Namespace) -> int:
    """Return `--seed`, or its default."""
    return 1 if arguments.seed is None else int(arguments.seed)


def refuse_flags(arguments: argparse.Namespace, names: str, reason: str) -> None:
    """Raise ValueError with the reason if one of the flags is set; spaces separate their names."""
    for name in names.split():
        if getattr(arguments, name):
            raise ValueError(f'--{name} {reason}')


def swarm_with_overrides(arguments: argparse.Namespace, file: str | Path) -> Swarm:
    """Load a swarm file and apply the command-line overrides."""
    from swarm_consensus.core.settings.swarm_file import load_swarm
    from swarm_consensus.core.settings.value_check import check_value
    from swarm_consensus.simulation.node.parameters import SIMULATION_PARAMETERS
    from swarm_consensus.simulation.robot_settings import resized

    swarm = load_swarm(file)
    if arguments.robots is not None:
        swarm = resized(swarm, arguments.robots)
    overrides = {
        'seed': arguments.seed,
        'objects': arguments.objects,
        'real_time_factor': arguments.factor,
    }
    changes = {
        parameter.name: check_value(parameter, overrides[parameter.name])
        for parameter in SIMULATION_PARAMETERS
        if overrides.get(parameter.name) is not None
    }
    return swarm.with_sections(simulation={**swarm.simulation, **changes})
