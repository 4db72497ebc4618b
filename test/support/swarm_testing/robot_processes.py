"""
The harness that starts, kills, restarts and waits for the robots of a test, as real processes.

A process has a label, such as `robot_1/inference_node`. Where a method takes a name, it accepts a
robot or a label. The process group stops whatever still runs when the test ends.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import nullcontext
import dataclasses
import json
import os
from pathlib import Path
import sys
from typing import Any, Self

from swarm_consensus.core.ros.processes.child_process import ProcessCommand
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.ros.processes.node_commands import node_commands
from swarm_consensus.core.settings.swarm_file import load_swarm, parse_swarm
from swarm_testing.namespaces import Hosts
from swarm_testing.processes import Process, ProcessGroup

SWARM = 'test_swarm'
LABELS = ('cat', 'dog', 'fox')
# Default subjects of the tests; other parameters may change or extend them.
SUBJECTS: Mapping[str, Any] = {
    'subjects': ['animal'],
    'subject.animal.labels': list(LABELS),
    # Tests publish one independent belief for each robot, and read the decision much later.
    'subject.animal.revise': 'never',
    'subject.animal.correlation': 0.0,
    'subject.animal.confidence': 0.8,
}
# Keeps the leader stable on busy cores, so that a test can rely on who the leader is.
STEADY: Mapping[str, Any] = {
    'election_ticks': 100,
    # A belief that is published once still counts if it is delivered late.
    'subject.animal.evidence_age_max': 3600.0,
    'subject.animal.deadline': 30.0,
}
# A robot keeps its tasks even if it or its worker stalls.
LONG_DUTY: Mapping[str, Any] = {'tasks_duty': 600.0, 'tasks_silence': 600.0}
# A consensus_node logs this once it can commit.
IN_CONTACT = 'in contact with a quorum'
CONSENSUS_MODULE = 'swarm_consensus.core.ros.node.consensus_node'
# With this directory in PYTHONPATH, a robot can import swarm_testing.
SUPPORT = Path(__file__).parents[1]

# Returns the commands of a robot, or the one with a label, given that robot's own parameters.
_Commands = Callable[[str, Mapping[str, Any]], Sequence[ProcessCommand]]


def names(count: int) -> list[str]:
    """Return the robot names robot_1, robot_2, ..."""
    return [f'robot_{n + 1}' for n in range(count)]


class RobotProcesses:
    """
    The processes of a swarm's robots. None runs until it is started.

    The constructor gives each robot one consensus_node with ROS parameters. The class methods take
    the nodes from a swarm.yaml instead.

    :param processes: process group that provides the environment, and stops the nodes.
    :param robots: number of robots, named robot_1, robot_2, ...
    :param parameters: additional parameters for every node.
    :param steady: use slow elections; False keeps the default timing, for tests of elections.
    :ivar names: the robots, without guests.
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
        self._commands: _Commands = self._consensus_node
        # The newest process of each label, by robot.
        self._started: dict[str, dict[str, Process]] = {}

    @classmethod
    def from_text(
        cls, processes: ProcessGroup, directory: Path, content: str, guests: Sequence[str] = ()
    ) -> Self:
        """
        Write a swarm.yaml, whose nodes run with the network settings of the process group.

        :param directory: for swarm.yaml, the parameter files and the robots' storage.
        :param content: text of swarm.yaml; `storage` is added.
        :param guests: robots that are not in the file and will be started later.
        """
        directory.mkdir(parents=True, exist_ok=True)
        text = f'{content.rstrip()}\nstorage: {{folder: {directory / "storage"}}}\n'
        file = directory / 'swarm.yaml'
        file.write_text(text)
        swarm = parse_swarm(text, file, guests=guests)
        network = processes.environment or {}
        commands = [
            dataclasses.replace(each, environment={**each.environment, **network})
            for each in node_commands(compose(swarm), directory)
        ]
        return cls.from_commands(processes, [robot.name for robot in swarm.robots], commands)

    @classmethod
    def from_file(cls, processes: ProcessGroup, file: Path) -> Self:
        """
        Run the nodes of an existing swarm.yaml, with the network settings of that file.

        Each start reads the file again and updates `names`, so a test may rewrite it in between.
        """

        def commands(robot: str, parameters: Mapping[str, Any]) -> list[ProcessCommand]:
            swarm = load_swarm(file)
            robots.names = [each.name for each in swarm.robots]
            return node_commands(compose(swarm, robot, **parameters), file.parent)

        robots = cls._with(processes, [each.name for each in load_swarm(file).robots], commands)
        return robots

    @classmethod
    def from_swarm_up(
        cls, processes: ProcessGroup, robots: Sequence[str], file: Path, *options: str
    ) -> Self:
        """Run each robot as one `swarm up FILE --robots ROBOT OPTIONS`, as on its own computer."""
        up = (sys.executable, '-m', 'swarm_consensus.cli.main', 'up', str(file))
        commands = [ProcessCommand(x, x, (*up, '--robots', x, *options)) for x in robots]
        return cls.from_commands(processes, robots, commands)

    @classmethod
    def from_commands(
        cls, processes: ProcessGroup, robots: Sequence[str], commands: Sequence[ProcessCommand]
    ) -> Self:
        """Run given commands. One that belongs to no robot is started by its label."""

        def select(name: str, parameters: Mapping[str, Any]) -> list[ProcessCommand]:
            assert not parameters, 'these commands already have their parameters'
            return [each for each in commands if name in (each.robot, each.label)]

        return cls._with(processes, robots, select)

    @classmethod
    def _with(cls, processes: ProcessGroup, robots: Sequence[str], commands: _Commands) -> Self:
        created = cls(processes, 0)
        created.names = list(robots)
        created._commands = commands
        return created

    def __getitem__(self, name: str) -> Process:
        """Return the newest process with a label, or the newest consensus_node of a robot."""
        nodes = self.nodes
        return nodes.get(f'{name}/consensus_node') or nodes[name]

    @property
    def nodes(self) -> dict[str, Process]:
        """The newest process of each label, whether it still runs or not."""
        return {label: x for nodes in self._started.values() for label, x in nodes.items()}

    @property
    def running(self) -> list[str]:
        """Names of the robots whose consensus_node is alive, including suspended ones."""
        return [robot for robot in self._started if robot and self[robot].alive]

    def start(
        self,
        robot: str,
        parameters: Mapping[str, Any] | None = None,
        environment: Mapping[str, str | None] | None = None,
        module: str = CONSENSUS_MODULE,
        *,
        hosts: Hosts | None = None,
        wrapper: Sequence[str] = (),
        patch: str = '',
    ) -> Process:
        """
        Start or restart the processes of a robot, and return `self[robot]` without waiting.

        :param parameters: parameters for this robot only. `from_file` accepts only `use_sim_time`,
            and the other class methods accept none.
        :param environment: changes to the environment; None removes a variable.
        :param module: the program that is run in place of consensus_node.
        :param hosts: run the n-th robot in the network namespace of the n-th host.
        :param wrapper: words before each command, such as `unshare --mount`.
        :param patch: Python code that each process runs first.
        """
        for command in self._commands(robot, parameters or {}):
            arguments = [*wrapper, *_python_arguments(command, module, patch)]
            variables = self._environment({**command.environment, **(environment or {})})
            with hosts.entered(self.names.index(command.robot)) if hosts else nullcontext():
                process = self._processes.start(arguments, command.label, variables)
            self._started.setdefault(command.robot, {})[command.label] = process
        return self[robot]

    def start_all(self, robots: Iterable[str] | None = None, *, hosts: Hosts | None = None) -> None:
        """Start the given robots, or else every robot that is not running, without waiting."""
        if robots is None:
            robots = [robot for robot in self.names if robot not in self.running]
        for robot in robots:
            self.start(robot, hosts=hosts)

    def wait_for_quorum(self, robots: Iterable[str] | None = None) -> None:
        """Wait until the given robots, or else all that run, have logged contact with a quorum."""
        for robot in self.running if robots is None else robots:
            self[robot].wait_for_output(IN_CONTACT)

    def kill(self, robots: Iterable[str]) -> None:
        """Kill all processes of robots simultaneously with -9, and wait until they have exited."""
        victims: list[Process] = []
        for name in robots:
            victims += self._started[name].values() if name in self._started else [self[name]]
        for process in victims:
            process.strike()
        for process in victims:
            process.wait()

    def _consensus_node(self, robot: str, parameters: Mapping[str, Any]) -> list[ProcessCommand]:
        identity = {'swarm': SWARM, 'robot': robot, 'robots': self.names}
        values = {**identity, **SUBJECTS, **self._parameters, **parameters}
        arguments = [sys.executable, '-m', CONSENSUS_MODULE, '--ros-args', '-r', f'__ns:=/{robot}']
        for name, value in values.items():
            arguments += ['-p', f'{name}:={json.dumps(value)}']
        # mission_code.py reads the variable to record which robot ran a step.
        return [ProcessCommand(robot, robot, tuple(arguments), {'ROBOT': robot})]

    def _environment(self, changes: Mapping[str, str | None]) -> dict[str, str]:
        inherited = self._processes.environment or os.environ
        variables = {'PYTHONPATH': str(SUPPORT), **inherited, **changes}
        return {name: value for name, value in variables.items() if value is not None}


def _python_arguments(command: ProcessCommand, module: str, patch: str) -> list[str]:
    """Return the arguments of a command, with another module for consensus_node and a patch."""
    if command.arguments[:2] != (sys.executable, '-m'):
        return list(command.arguments)
    program, *rest = command.arguments[2:]
    if program.endswith('.consensus_node'):
        program = module
    if not patch:
        return [sys.executable, '-m', program, *rest]
    run = f'import runpy; runpy.run_module({program!r}, run_name="__main__")'
    return [sys.executable, '-c', f'{patch}\n{run}', *rest]
