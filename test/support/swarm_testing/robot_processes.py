"""Test robots that each run consensus_node as a real process, started and killed on demand."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
import json
import os
import sys
from typing import Any

from swarm_testing.processes import Process, ProcessGroup

SWARM = 'test_swarm'
LABELS = ('cat', 'dog', 'fox')
# Default subjects of the tests; other parameters may change or extend them.
SUBJECTS: Mapping[str, Any] = {'subjects': ['animal'], 'subject.animal.labels': list(LABELS)}
# Keeps the leader stable on busy cores, so that a test can rely on who the leader is.
STEADY: Mapping[str, Any] = {
    'election_ticks': 100,
    # A belief that is published once still counts if it is delivered late.
    'subject.animal.evidence_age_max': 3600.0,
    'subject.animal.deadline': 30.0,
}
# A robot keeps its tasks even if it or its worker stalls.
LONG_DUTY: Mapping[str, Any] = {'tasks_duty': 600.0, 'tasks_silence': 600.0}


def names(count: int) -> list[str]:
    """Return the robot names robot_1, robot_2, ..."""
    return [f'robot_{n + 1}' for n in range(count)]


class RobotProcesses:
    """
    The consensus_nodes of a swarm, each in the namespace of its robot.

    :param processes: process group that starts and stops the nodes.
    :param robots: number of robots, named robot_1, robot_2, ...
    :param parameters: additional parameters for every node.
    :param steady: use slow elections; False keeps the default timing, for tests of elections.
    """

    def __init__(
        self,
        processes: ProcessGroup,
        robots: int,
        parameters: Mapping[str, Any] | None = None,
        *,
        steady: bool = True,
    ) -> None:
        self.names = names(robots)
        self._processes = processes
        self._parameters = {**(STEADY if steady else {}), **(parameters or {})}
        self._running: dict[str, Process] = {}

    def __getitem__(self, robot: str) -> Process:
        """Return the newest process of a robot."""
        return self._running[robot]

    @property
    def running(self) -> list[str]:
        """Names of the robots whose process is alive, including suspended ones."""
        return [name for name, process in self._running.items() if process.alive]

    def start(
        self,
        robot: str,
        parameters: Mapping[str, Any] | None = None,
        environment: Mapping[str, str] | None = None,
        # The released path, which also exists where a test runs an older release.
        module: str = 'swarm_consensus.nodes.consensus_node',
    ) -> Process:
        """
        Start a robot's node without waiting for it.

        :param parameters: parameters for this robot only.
        :param environment: changes to the environment of the group.
        :param module: the program that is run as this robot.
        """
        values: dict[str, Any] = {
            'swarm': SWARM,
            'robot': robot,
            'robots': self.names,
            **SUBJECTS,
            **self._parameters,
            **(parameters or {}),
        }
        command = [sys.executable, '-m', module, '--ros-args']
        command += ['-r', f'__ns:=/{robot}']
        for name, value in values.items():
            command += ['-p', f'{name}:={json.dumps(value)}']
        whole = None
        if environment is not None:
            whole = {**(self._processes.environment or os.environ), **environment}
        process = self._processes.start(command, robot, whole)
        self._running[robot] = process
        return process

    def start_all(self) -> None:
        """Start every robot that is not running."""
        for robot in self.names:
            if robot not in self.running:
                self.start(robot)

    def kill(self, robots: Iterable[str]) -> None:
        """Kill robots simultaneously with -9, and wait until they have exited."""
        victims = [self._running[robot] for robot in robots]
        for process in victims:
            process.strike()
        for process in victims:
            process.wait()
