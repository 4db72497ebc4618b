"""Converts node specifications to commands, for running them without ROS launch."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from pathlib import Path
import sys

from swarm_consensus.core.graph.name import CONSENSUS_NODE
from swarm_consensus.core.manifest import executables
from swarm_consensus.core.processes.child_process import ProcessCommand
from swarm_consensus.core.processes.node_spec import NodeSpec
from swarm_consensus.core.processes.parameter_file import prepare


def node_commands(
    specs: Iterable[NodeSpec],
    folder: Path,
    *,
    log_level: str = '',
    environment: Mapping[str, str] | None = None,
) -> list[ProcessCommand]:
    """
    Write the parameter files of nodes and return the commands that run them.

    The commands use this Python interpreter, which must have rclpy and this package.

    :param folder: existing directory for the files; it must remain while the nodes run.
    :param log_level: debug, info, warn, error or fatal; empty uses the ROS default.
    :param environment: variables for all nodes; a specification's own variables take precedence.
    :raises OSError: a file cannot be written.
    """
    commands = []
    for spec in specs:
        prepared = prepare(spec, folder)
        module = _module(spec.executable)
        commands.append(
            ProcessCommand(
                label=spec.label,
                robot=spec.robot,
                arguments=(sys.executable, '-m', module, *prepared.ros_arguments(log_level)),
                environment={**(environment or {}), **prepared.environment},
                signals_wait=True,
                essential=spec.essential,
            )
        )
    return commands


def _module(executable: str) -> str:
    if executable == CONSENSUS_NODE:
        return 'swarm_consensus.core.node.consensus_node'
    manifest, declared = executables()[executable]
    return manifest.module_name(declared.module)
