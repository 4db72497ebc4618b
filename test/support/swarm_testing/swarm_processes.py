"""Runs the robots of a swarm.yaml as test processes."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

import pytest

from swarm_consensus.core.processes.domains import reserve_domain_id
from swarm_consensus.core.processes.node_commands import node_commands
from swarm_consensus.core.settings.compose import compose
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_testing.environment import UNWANTED, loopback_variables, process_environment
from swarm_testing.processes import Process, ProcessGroup

IN_CONTACT = 'in contact with a quorum'
# Process groups of the current module; a failing test prints their output (test/node/conftest.py).
SHARED: list[ProcessGroup] = []


class SwarmProcesses:
    """
    Starts and kills robots.

    :param processes: process group that provides the robots' environment and stops them after the
        test.
    :param folder: directory for swarm.yaml, parameter files and the robots' storage.
    :param content: text of swarm.yaml; `storage` is added. Network settings come from the
        environment.
    :param guests: robots that are not in the file and will be started later.
    """

    def __init__(
        self, processes: ProcessGroup, folder: Path, content: str, guests: Sequence[str] = ()
    ) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        text = f'{content.rstrip()}\nstorage: {{folder: {folder / "storage"}}}\n'
        file = folder / 'swarm.yaml'
        file.write_text(text)
        swarm = parse_swarm(text, file, guests=guests)
        self.robots = tuple(robot.name for robot in swarm.robots)
        self._commands = node_commands(compose(swarm), folder)
        self._processes = processes
        self.running: dict[str, Process] = {}

    def start(self, robots: Collection[str] | None = None) -> None:
        """Start the given robots (None for all in the file) without waiting for them."""
        for command in self._commands:
            if command.robot in (self.robots if robots is None else robots):
                environment = {**command.environment, **(self._processes.environment or {})}
                self.running[command.label] = self._processes.start(
                    command.arguments, command.label, environment
                )

    def consensus(self, robot: str) -> Process:
        """Return the process of a robot's consensus_node."""
        return self.running[f'{robot}/consensus_node']

    def wait_for_quorum(self, robots: Collection[str] | None = None) -> None:
        """Wait until the given robots (None for all running) are in contact with a quorum."""
        for robot in self.robots if robots is None else robots:
            if f'{robot}/consensus_node' in self.running:
                self.consensus(robot).wait_for_output(IN_CONTACT)

    def kill(self, robot: str) -> None:
        """Kill the processes of a robot with -9."""
        for label in [label for label in self.running if label.startswith(f'{robot}/')]:
            self.running.pop(label).kill()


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
def shared_swarm(folder: Path, content: str) -> Iterator[SwarmProcesses]:
    """
    Run a swarm for all tests of a module; see `shared_processes`.

    :param content: text of swarm.yaml.
    """
    with shared_processes(folder) as group:
        robots = SwarmProcesses(group, folder, content)
        robots.start()
        robots.wait_for_quorum()
        yield robots
