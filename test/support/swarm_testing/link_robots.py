"""Robots on separate hosts with the settings of a swarm.yaml."""

from __future__ import annotations

from collections.abc import Sequence
import json
from pathlib import Path
from typing import Any

from swarm_testing.namespaces import Hosts
from swarm_testing.processes import Process, ProcessGroup
from swarm_testing.robot_processes import RobotProcesses


def start_robot(
    processes: ProcessGroup,
    hosts: Hosts,
    host: int,
    folder: Path,
    robots: int,
    prefix: Sequence[str] = (),
    **network: Any,
) -> Process:
    """
    Start the consensus_node of robot_<host + 1> on a host.

    :param folder: directory for the files of all robots.
    :param prefix: words before the command.
    :param network: keys of the section `network`, besides `discovery: subnet` and `open`.
    """
    content = {
        'swarm': 'field',
        'robots': robots,
        'storage': {'folder': 'state'},
        'network': {'discovery': 'subnet', 'open': True, **network},
        'subjects': {'mode': {'level': 'committed'}},
    }
    robot = f'robot_{host + 1}'
    file = folder / f'{robot}.yaml'
    file.write_text(json.dumps(content))
    return RobotProcesses.from_file(processes, file).start(robot, hosts=hosts, wrapper=prefix)
