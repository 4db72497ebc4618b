"""The actions that build the command lines of nodes."""

from collections.abc import Iterable, Mapping
from typing import Literal

from launch import LaunchContext
from launch._text import Text, expand
from launch.action import Action
from launch.actions import ExecuteProcess
from rclpy.validate_namespace import validate_namespace
from rclpy.validate_node_name import validate_node_name
import yaml

from launch_ros._files import temporary_file
from launch_ros.parameter_descriptions import ParameterFile
from launch_ros.substitutions import ExecutableInPackage

_Parameters = str | ParameterFile | dict[str, bool | float | str | list[str]]


class SetRemap(Action):
    def __init__(self, src: Text, dst: Text) -> None:
        self._rule = (src, dst)

    def execute(self, context: LaunchContext) -> None:
        rule = tuple(expand(context, name) for name in self._rule)
        context.launch_configurations.setdefault('ros_remaps', []).append(rule)


class Node(ExecuteProcess):
    def __init__(
        self,
        *,
        executable: str,
        package: str | None = None,
        name: str | None = None,
        namespace: Text | None = None,
        exec_name: Text | None = None,
        parameters: list[_Parameters] | None = None,
        remappings: Iterable[tuple[Text, Text]] = (),
        ros_arguments: list[Text] | None = None,
        arguments: Iterable[Text] | None = None,
        additional_env: Mapping[str, Text] | None = None,
        output: Literal['log', 'screen'] = 'log',
        emulate_tty: bool = False,
        respawn: bool = False,
        respawn_delay: float | None = None,
    ) -> None:
        program = executable if package is None else ExecutableInPackage(executable, package)
        command: list[Text] = [program, *(arguments or ())]
        if ros_arguments is not None:
            command += ['--ros-args', *ros_arguments]
        command.append('--ros-args')
        if name is not None:
            validate_node_name(name)
            command += ['-r', f'__node:={name}']
        super().__init__(cmd=command, additional_env=additional_env, respawn=respawn)
        self._namespace = namespace
        self._parameters = parameters or []
        self._remappings = list(remappings)

    def execute(self, context: LaunchContext) -> None:
        if self._namespace is not None:
            namespace = '/' + expand(context, self._namespace).removeprefix('/')
            validate_namespace(namespace)
            self.cmd += ['-r', f'__ns:={namespace}']
        for parameters in self._parameters:
            self.cmd += ['--params-file', _file_of(context, parameters)]
        for old, new in (*context.launch_configurations.get('ros_remaps', ()), *self._remappings):
            self.cmd += ['-r', f'{expand(context, old)}:={expand(context, new)}']
        super().execute(context)


def _file_of(context: LaunchContext, parameters: _Parameters) -> str:
    if isinstance(parameters, ParameterFile):
        return str(parameters.evaluate(context))
    if isinstance(parameters, dict):
        return temporary_file(yaml.safe_dump({'/**': {'ros__parameters': parameters}}))
    return parameters
