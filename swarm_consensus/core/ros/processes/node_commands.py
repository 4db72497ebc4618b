"""Converts node specifications to commands, one for each process."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
import sys

import msgspec

from swarm_consensus.core.base.graph.name import CONSENSUS_NODE
from swarm_consensus.core.base.node_spec import NodeSpec
from swarm_consensus.core.manifest import executables
from swarm_consensus.core.ros.processes.child_process import ProcessCommand
from swarm_consensus.core.ros.processes.hosted import GROUP_HOST, HOST_MODULE, HostedNode
from swarm_consensus.core.ros.processes.parameter_file import logger_name, prepare


def node_commands(
    specs: Iterable[NodeSpec],
    folder: Path,
    *,
    log_level: str = '',
    environment: Mapping[str, str] | None = None,
    respawn: bool = True,
) -> list[ProcessCommand]:
    """
    Write the parameter files of nodes and return the commands that run them.

    The commands use this Python interpreter, which must have rclpy and this package.

    :param folder: existing directory for the files; it must remain while the nodes run.
    :param log_level: debug, info, warn, error or fatal; empty uses the ROS default.
    :param environment: variables for all nodes; a specification's own variables take precedence.
    :param respawn: whether a process restarts the nodes that it hosts.
    :raises OSError: a file cannot be written.
    """
    commands = []
    for spec, others in by_process(specs):
        prepared = prepare(spec, folder)
        hosted = hosted_nodes(others, folder)
        if hosted:
            program = host_arguments(spec, hosted, folder, log_level, respawn)
        else:
            program = ['-m', _module(spec.executable)]
        commands.append(
            ProcessCommand(
                label=spec.label,
                robot=spec.robot,
                arguments=(sys.executable, *program, *prepared.ros_arguments(log_level)),
                environment={**(environment or {}), **prepared.environment},
                signals_wait=True,
                essential=spec.essential,
                hosted=hosted,
                hang_timeout_s=spec.hang_timeout_s,
            )
        )
    return commands


def by_process(specs: Iterable[NodeSpec]) -> list[tuple[NodeSpec, list[NodeSpec]]]:
    """Return each node that has a process, with the nodes that it hosts, which follow it."""
    found: dict[str, tuple[NodeSpec, list[NodeSpec]]] = {}
    for spec in specs:
        if spec.host.endswith(f'/{GROUP_HOST}') and spec.host not in found:
            found[spec.host] = replace(spec, name=GROUP_HOST, parameters={}, host=''), []
        if spec.host in found:
            found[spec.host][1].append(spec)
        else:
            found[spec.label] = spec, []
    return list(found.values())


def hosted_nodes(specs: Iterable[NodeSpec], folder: Path) -> tuple[HostedNode, ...]:
    """Write the parameter files of nodes that run in the process of another node."""
    return tuple(
        HostedNode(x.label, x.executable, logger_name(x), tuple(prepare(x, folder).ros_arguments()))
        for x in specs
    )


def host_arguments(
    host: NodeSpec, hosted: Sequence[HostedNode], folder: Path, log_level: str, respawn: bool
) -> list[str]:
    """Return the arguments of Python that run several nodes; the host's ROS arguments follow."""
    file = folder / f'{logger_name(host)}.hosted.json'
    file.write_bytes(msgspec.json.encode(hosted))
    arguments = [
        '-m',
        _host_module(host.executable),
        str(file),
        *([] if respawn else ['--no-respawn']),
    ]
    if log_level:
        # ROS reads log levels only from the arguments of the process.
        for node in hosted:
            arguments += ['--ros-args', '--log-level', f'{node.logger}:={log_level}', '--']
    return arguments


def _host_module(executable: str) -> str:
    if executable == CONSENSUS_NODE:
        return HOST_MODULE
    manifest, declared = executables()[executable]
    return manifest.module_name(declared.group_module)


def _module(executable: str) -> str:
    if executable == CONSENSUS_NODE:
        return 'swarm_consensus.core.ros.node.consensus_node'
    manifest, declared = executables()[executable]
    return manifest.module_name(declared.module)
