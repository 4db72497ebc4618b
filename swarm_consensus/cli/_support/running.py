"""Finds the robots of a swarm that already run on this machine."""

from __future__ import annotations

from collections.abc import Iterable

import psutil

from swarm_consensus.core.base.graph.name import CONSENSUS_NODE
from swarm_consensus.core.base.node_spec import NodeSpec
from swarm_consensus.core.ros.node.consensus_settings import folder_from
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.storage.errors import StorageError
from swarm_consensus.core.storage.folder import holder_of, simulation_folder


def process_of(swarm: str, robot: str, storage_folder: str) -> int:
    """Return the pid of a robot's consensus_node on this machine, real or simulated; 0 if none."""
    try:
        folder = folder_from({'swarm': swarm, 'robot': robot, 'storage_folder': storage_folder})
    except StorageError:
        # A user without a home directory runs no robot there; a node reports that itself.
        return 0
    return holder_of(folder) or holder_of(simulation_folder(folder))


def already_running(swarm: Swarm, specs: Iterable[NodeSpec]) -> str:
    """Describe the robots that are already running and their processes; '' if there are none."""
    running = {}
    for spec in specs:
        if spec.executable == CONSENSUS_NODE:
            base = str(spec.parameters.get('storage_folder', ''))
            if process := process_of(swarm.name, spec.robot, base):
                running[spec.robot] = process
    if not running:
        return ''
    robots = ', '.join(running)
    starters = sorted({_parent(process) for process in running.values()} - {0, 1})
    verb = 'runs' if len(running) == 1 else 'run'
    by = f', started by process {", ".join(map(str, starters))}' if starters else ''
    nodes = ', '.join(map(str, running.values()))
    return (
        f'{robots} of swarm {swarm.name} {verb} here already{by} (consensus_node: {nodes}); stop '
        'that first, or start others with --robots'
    )


def _parent(process: int) -> int:
    """Return the ID of the parent process, or 0 if it is unavailable."""
    try:
        return psutil.Process(process).ppid()
    except psutil.Error:
        return 0
