"""Processes and swarms that all tests of a module share."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from swarm_consensus.core.ros.processes.domains import reserve_domain_id
from swarm_testing.environment import UNWANTED, loopback_variables, process_environment
from swarm_testing.processes import ProcessGroup
from swarm_testing.robot_processes import RobotProcesses

# Process groups of the current module; a failing test prints their output (test/node/conftest.py).
SHARED: list[ProcessGroup] = []


@contextmanager
def shared_processes(folder: Path) -> Iterator[ProcessGroup]:
    """
    Yield a process group for a whole test module, and join its ROS domain meanwhile.

    :param folder: directory for all written files.
    """
    with reserve_domain_id() as domain_id, pytest.MonkeyPatch.context() as patch:
        for name in UNWANTED:
            patch.delenv(name, raising=False)
        for name, value in loopback_variables(domain_id, folder).items():
            patch.setenv(name, value)
        with ProcessGroup(process_environment(domain_id, folder)) as group:
            SHARED.append(group)
            try:
                yield group
            finally:
                SHARED.remove(group)


@contextmanager
def shared_swarm(folder: Path, content: str) -> Iterator[RobotProcesses]:
    """
    Run a swarm for all tests of a module; see `shared_processes`.

    :param content: text of swarm.yaml.
    """
    with shared_processes(folder) as group:
        robots = RobotProcesses.from_text(group, folder, content)
        robots.start_all()
        robots.wait_for_quorum()
        yield robots
