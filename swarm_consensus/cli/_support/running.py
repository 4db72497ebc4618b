"""Finds the robots of a swarm that already run on this machine."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

from swarm_consensus.core.base.node_spec import NodeSpec
from swarm_consensus.core.graph.name import CONSENSUS_NODE
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.storage.errors import StorageError
from swarm_consensus.core.storage.folder import default_folder, holder_of, robot_folder


def already_running(swarm: Swarm, specs: Iterable[NodeSpec]) -> str:
    """Describe the robots that are already running and their processes; '' if there are none."""
    running = {}
    for spec in specs:
        if spec.executable == CONSENSUS_NODE:
            base = str(spec.parameters.get('storage_folder', ''))
            try:
                folder = (
                    robot_folder(Path(base).expanduser(), swarm.name, spec.robot)
                    if base
                    else default_folder(swarm.name, spec.robot)
                )
            except StorageError:
                # The node itself will report the error and the setting at fault.
                continue
            if process := holder_of(folder):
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
        status = Path(f'/proc/{process}/stat').read_text()
    except OSError:
        return 0
    # The preceding process name may contain spaces and parentheses.
    return int(status.rpartition(')')[2].split()[1])
