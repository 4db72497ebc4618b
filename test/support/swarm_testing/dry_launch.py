"""
Runs launch files up to the command lines of their processes, and starts none.

Either the real `launch` or test/support/launch_stand_in must be on the path.
"""

from __future__ import annotations

from fnmatch import fnmatch
from itertools import pairwise
from pathlib import Path, PurePosixPath
from typing import Any

from launch import LaunchContext
from launch.actions import EmitEvent, ExecuteProcess, IncludeLaunchDescription
from launch.events import Shutdown
from launch.events.process import ProcessExited
from launch.launch_description_sources import PythonLaunchDescriptionSource
import pytest
import yaml


class LaunchedProcess:
    """A process that launch would start. The name of a node includes its namespace."""

    def __init__(self, action: ExecuteProcess, label: str | None, respawn: bool) -> None:
        self.action = action
        self.respawn = respawn
        self.command = list(action.cmd)
        self.environment = action.env
        is_node = '--ros-args' in self.command
        rules = self.values_of('-r') if is_node else []
        # The first rule for a name applies.
        self.remappings = dict(rule.split(':=') for rule in reversed(rules))
        namespace = self.remappings.pop('__ns', '/')
        node = self.remappings.pop('__node', Path(self.command[0]).name)
        self.name = str(PurePosixPath(namespace, node)) if is_node else label

    def values_of(self, option: str) -> list[str]:
        """Return the values of a command-line option."""
        return [value for word, value in pairwise(self.command) if word == option]

    @property
    def parameters(self) -> dict[str, Any]:
        """The values that the parameter files give to this node."""
        values = {}
        for file in self.values_of('--params-file'):
            # launch_ros writes lists as Python tuples, which safe_load rejects.
            for pattern, section in yaml.full_load(Path(file).read_text()).items():
                if fnmatch(self.name, pattern.replace('/**', '*')):
                    values |= section['ros__parameters']
        return values


class DryLaunch:
    """One launch, which may include several files of a directory."""

    def __init__(self, directory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        self.context = LaunchContext()
        self._directory = directory
        self._executed: list[tuple[ExecuteProcess, dict[str, Any]]] = []
        initialize = ExecuteProcess.__init__
        options_of = {}

        def record_options(action: ExecuteProcess, **options: Any) -> None:
            initialize(action, **options)
            options_of[action] = options

        def record_start(action: ExecuteProcess, context: LaunchContext) -> None:
            action.prepare(context)
            self._executed.append((action, options_of[action]))

        monkeypatch.setattr(ExecuteProcess, '__init__', record_options)
        monkeypatch.setattr(ExecuteProcess, 'execute', record_start)

    def arguments(self, file: str) -> list[Any]:
        """Return the declarations that `ros2 launch --show-args` lists."""
        return self._source(file).get_launch_description(self.context).get_launch_arguments()

    def include(self, file: str, **arguments: str) -> dict[str, LaunchedProcess]:
        """Run `<file>.launch.py` as `ros2 launch` does, and return its processes by name."""
        self._executed = []
        self._visit(
            IncludeLaunchDescription(self._source(file), launch_arguments=arguments.items())
        )
        started = {}
        for process in self.processes():
            assert process.name not in started, f'{process.name} starts twice'
            started[process.name] = process
        return started

    def processes(self) -> list[LaunchedProcess]:
        """Return the processes of the last include; launch starts them even if that has failed."""
        return [
            LaunchedProcess(action, options.get('name'), options.get('respawn', False))
            for action, options in self._executed
        ]

    def exit(self, process: LaunchedProcess, code: int) -> list[Any]:
        """Report the exit of a process, and return the events that the handlers emit."""
        event = ProcessExited(
            action=process.action,
            name=process.name,
            cmd=process.command,
            cwd=None,
            env=None,
            pid=0,
            returncode=code,
        )
        return [action.event for action in self._handle(event) if isinstance(action, EmitEvent)]

    def shut_down(self) -> None:
        """Run the handlers of the shutdown."""
        self._handle(Shutdown(reason='end of the test'))

    def _source(self, file: str) -> PythonLaunchDescriptionSource:
        return PythonLaunchDescriptionSource(str(self._directory / f'{file}.launch.py'))

    def _visit(self, entity: Any) -> None:
        for child in entity.visit(self.context) or ():
            self._visit(child)

    def _handle(self, event: object) -> list[Any]:
        actions = []
        for handler in list(self.context._event_handlers):
            if handler.matches(event):
                actions += handler.handle(event, self.context) or ()
        return actions
