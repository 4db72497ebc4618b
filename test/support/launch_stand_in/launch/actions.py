"""The actions that do not depend on ROS."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
import os
from typing import TYPE_CHECKING, Any, Literal

from launch._text import Text, expand
from launch.action import Action
import launch.events
from launch.launch_context import LaunchContext
from launch.launch_description_entity import LaunchDescriptionEntity
from launch.logging import get_logger
from launch.substitutions import SubstitutionFailure

if TYPE_CHECKING:
    from launch.event_handlers import OnProcessExit, OnShutdown
    from launch.events.process import ShutdownProcess
    from launch.launch_description_sources import PythonLaunchDescriptionSource


class DeclareLaunchArgument(Action):
    def __init__(self, name: str, *, default_value: Text | None = None, description: str) -> None:
        self.name = name
        self.default_value = default_value
        self.description = description

    def execute(self, context: LaunchContext) -> None:
        if self.name in context.launch_configurations:
            return
        if self.default_value is None:
            raise RuntimeError(f'Required launch argument "{self.name}" was not provided.')
        context.launch_configurations[self.name] = expand(context, self.default_value)


class GroupAction(Action):
    def __init__(self, actions: Iterable[Action]) -> None:
        self._actions = list(actions)

    def describe_sub_entities(self) -> list[Action]:
        return self._actions

    def execute(self, context: LaunchContext) -> list[Action]:
        configurations = context.launch_configurations.copy()
        environment = os.environ.copy()

        def restore(context: LaunchContext) -> None:
            context.launch_configurations = configurations
            os.environ.clear()
            os.environ.update(environment)

        return [*self._actions, OpaqueFunction(function=restore)]


class SetEnvironmentVariable(Action):
    def __init__(self, name: Text, value: Text) -> None:
        self._name = name
        self._value = value

    def execute(self, context: LaunchContext) -> None:
        os.environ[expand(context, self._name)] = expand(context, self._value)


class IncludeLaunchDescription(Action):
    def __init__(
        self,
        launch_description_source: PythonLaunchDescriptionSource,
        *,
        launch_arguments: Iterable[tuple[str, Text]] = (),
    ) -> None:
        self._source = launch_description_source
        # A dict is not accepted in place of its items.
        self._arguments = dict(tuple(launch_arguments))

    def describe_sub_entities(self) -> list[LaunchDescriptionEntity]:
        try:
            return [self._source.get_launch_description(LaunchContext())]
        except SubstitutionFailure:
            # The path depends on an argument.
            return []

    def execute(self, context: LaunchContext) -> list[LaunchDescriptionEntity]:
        description = self._source.get_launch_description(context)
        for argument in description.get_launch_arguments():
            if argument.default_value is None and argument.name not in self._arguments:
                raise RuntimeError(f"missing required argument '{argument.name}'")
        for name, text in self._arguments.items():
            context.launch_configurations[name] = expand(context, text)
        return [description]


class OpaqueFunction(Action):
    def __init__(self, *, function: Callable[[LaunchContext], list[Action] | None]) -> None:
        self._function = function

    def execute(self, context: LaunchContext) -> list[Action] | None:
        return self._function(context)


class LogInfo(Action):
    def __init__(self, *, msg: Text) -> None:
        self._message = msg

    def execute(self, context: LaunchContext) -> None:
        get_logger('launch.user').info(expand(context, self._message))


class RegisterEventHandler(Action):
    def __init__(self, event_handler: OnProcessExit | OnShutdown) -> None:
        self._handler = event_handler

    def execute(self, context: LaunchContext) -> None:
        context.register_event_handler(self._handler)


class EmitEvent(Action):
    def __init__(self, *, event: launch.events.Shutdown | ShutdownProcess) -> None:
        self.event = event


class Shutdown(EmitEvent):
    def __init__(self, *, reason: str) -> None:
        super().__init__(event=launch.events.Shutdown(reason=reason))


class ExecuteProcess(Action):
    def __init__(
        self,
        *,
        cmd: Iterable[Text],
        name: Text | None = None,
        additional_env: Mapping[str, Text] | None = None,
        output: Literal['log', 'screen'] = 'log',
        emulate_tty: bool = False,
        respawn: bool = False,
        respawn_delay: float | None = None,
    ) -> None:
        self.cmd = list(cmd)
        self._additional_env = additional_env or {}
        self.process_details: dict[str, Any] | None = None

    def prepare(self, context: LaunchContext) -> None:
        self.cmd = [expand(context, word) for word in self.cmd]
        added = {name: expand(context, text) for name, text in self._additional_env.items()}
        self.env = os.environ | added
        self.process_details = {'cmd': self.cmd}
