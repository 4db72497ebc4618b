"""Includes a Nav2 launch file, and changes the command lines of its nodes. Requires `launch`."""

from __future__ import annotations

from collections.abc import Iterable
import os
import sys

from launch import LaunchContext
from launch.action import Action
from launch.actions import (
    ExecuteProcess,
    GroupAction,
    IncludeLaunchDescription,
    OpaqueFunction,
    SetEnvironmentVariable,
)
from launch.launch_description_sources import AnyLaunchDescriptionSource
from launch.logging import get_logger

from swarm_consensus.cli._support.launch import launch_directory, warn
from swarm_consensus.core.ros.patches.launch_commands import CommandInterceptor
from swarm_consensus.core.ros.processes import cyclone, middleware
from swarm_consensus.core.ros.processes.parameter_file import tool_environment
from swarm_consensus.core.settings.network_parameters import NetworkSettings
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.operations.nav2_launch.adaptation import (
    Nav2Adaptation,
    find_amcl,
    ignored_file_warnings,
)
from swarm_consensus.operations.nav2_launch.command import ROS_ARGS, LaunchedNode, NodeCommandLine
from swarm_consensus.operations.nav2_launch.parameter_files import read_sections
from swarm_consensus.operations.nav2_launch.topics import correct_inferred_topics

_FILES = (
    'bringup',
    'params_file',
    'localization_bringup',
    'localization_params_file',
    'fleet_params_file',
    'map',
)
_PATHS = (*_FILES, 'graph', 'keepout_mask', 'speed_mask')
# A wrapped file must use its own defaults for these, and must not add to a pushed namespace.
_NOT_INHERITED = (*_FILES, 'robot', 'initial_pose', 'ros_namespace')


def expand_home(context: LaunchContext) -> None:
    """Expand `~` in paths, which the shell does not do after `:=`."""
    given = context.launch_configurations
    given.update({name: os.path.expanduser(given[name]) for name in _PATHS if name in given})


def network_environment(context: LaunchContext) -> list[Action]:
    """
    Return the actions that give later nodes the network settings of the argument `swarm_file`.

    Without a file, they stay on this machine, unless the shell has a DDS configuration.
    """
    if file := context.launch_configurations['swarm_file']:
        network = load_swarm(file, robots=[]).network
    elif _shell_configures_dds():
        return []
    else:
        network = NetworkSettings()
        _report(['Nav2 stays on this machine; swarm_file:=FILE gives it the network of a swarm'])
    variables = tool_environment(network, launch_directory(context))
    return [SetEnvironmentVariable(*item) for item in variables.items()]


def _shell_configures_dds() -> bool:
    if middleware.in_use(NetworkSettings()) == cyclone.RMW:
        return bool(os.environ.get('CYCLONEDDS_URI'))
    return middleware.user_has_profile()


def _report(changes: Iterable[str]) -> None:
    """Log changes to Nav2."""
    for change in changes:
        get_logger('swarm_consensus').info(change)


class _HeldNodes:
    """The nodes of an include. They start only if `release` follows in the same step of launch."""

    def __init__(self) -> None:
        self.commands: list[NodeCommandLine] = []
        self._pending: list[list[str]] = []

    @property
    def nodes(self) -> list[LaunchedNode]:
        """The nodes of all commands."""
        return [node for command in self.commands for node in command.nodes]

    def hold(self, include: Action) -> Action:
        """Return the action to run in place of `include`."""
        return CommandInterceptor(include, self._take)

    def release(self, context: LaunchContext) -> None:
        """Give the processes their changed command lines, and log the changes."""
        directory = launch_directory(context)
        for index, (words, command) in enumerate(zip(self._pending, self.commands, strict=True)):
            words[:] = command.written(directory / f'{command.program}_{index}.yaml')
        _report(change for node in self.nodes for change in node.changes)

    def _take(self, words: list[str]) -> None:
        if ROS_ARGS in words:
            original = list(words)
            # launch starts the process even if a later action raises, and then without the gate.
            words[:] = ['true']
            self._pending.append(words)
            self.commands.append(NodeCommandLine(original))


def with_corrected_topics(nav2: Action) -> list[Action]:
    """Return the actions that start Nav2 with its topics corrected, and no other change."""
    held = _HeldNodes()
    return [
        held.hold(nav2),
        OpaqueFunction(function=lambda context: correct_inferred_topics(held.nodes)),
        OpaqueFunction(function=held.release),
    ]


class RobotNav2:
    """
    The steps of nav2_robot.launch.py: `include`, `adapt` and `release`.

    :raises ValueError: an argument is invalid.
    """

    def __init__(self, context: LaunchContext) -> None:
        given = context.launch_configurations
        self._files = {name: os.path.abspath(given[name]) for name in _FILES if given.get(name)}
        for name, file in self._files.items():
            if not os.path.isfile(file):
                raise ValueError(f'{name}:={given[name]} is not a file')
        if given['localization_params_file'] and not given['localization_bringup']:
            raise ValueError('localization_params_file needs localization_bringup')
        swarm = load_swarm(given['swarm_file'], robots=(given['robot'],))
        self._adaptation = Nav2Adaptation(
            swarm,
            given['robot'],
            map_file=self._files.get('map', ''),
            initial_pose=given['initial_pose'],
        )
        self._environment = tool_environment(swarm.network, launch_directory(context))
        # The keys are the prefixes of each file's arguments.
        prefixes = ('localization_', '') if given['localization_bringup'] else ('',)
        self._held = {prefix: _HeldNodes() for prefix in prefixes}

    def include(self, context: LaunchContext) -> list[Action]:
        """Return the user's launch files, each in a scope of its own."""
        # An include must name the required arguments of its file, even if they are set.
        inherited = {
            name: text
            for name, text in context.launch_configurations.items()
            if isinstance(text, str) and name not in _NOT_INHERITED
        }
        groups: list[Action] = []
        for prefix, held in self._held.items():
            file = self._files[f'{prefix}bringup']
            arguments = self._arguments(prefix)
            listed = ' '.join(f'{name}:={text}' for name, text in arguments.items())
            _report([f'including {file} with {listed}'])
            include = IncludeLaunchDescription(
                AnyLaunchDescriptionSource(file), launch_arguments=(inherited | arguments).items()
            )
            variables = [SetEnvironmentVariable(*item) for item in self._environment.items()]
            isolate = OpaqueFunction(function=_isolate)
            groups.append(GroupAction([isolate, *variables, held.hold(include)]))
        return groups

    def adapt(self, context: LaunchContext) -> None:
        """Change the nodes; raise ValueError if they cannot work for this robot."""
        for prefix, held in self._held.items():
            held.commands = self._adaptation.in_namespace(held.commands)
            if file := self._files.get(f'{prefix}params_file'):
                warn(ignored_file_warnings(file, held.nodes, self._adaptation.namespace))
        fleet_file = self._files.get('fleet_params_file')
        warn(self._adaptation.apply(self._nodes(), read_sections(fleet_file) if fleet_file else {}))

    def release(self, context: LaunchContext) -> list[Action]:
        """Let the nodes start, and return the process that sends the initial pose."""
        shell_domain = os.environ.get('ROS_DOMAIN_ID') or '0'
        domain = self._environment.get('ROS_DOMAIN_ID', shell_domain)
        _report([f'domain {domain}; set from swarm.yaml: {", ".join(self._environment)}'])
        if domain != shell_domain:
            text = (
                f'Nav2 runs in domain {domain} of swarm.yaml, but this shell has domain '
                f"{shell_domain}. The robot's drivers need ROS_DOMAIN_ID={domain}."
            )
            warn([text])
        for held in self._held.values():
            held.release(context)
        amcl = find_amcl(self._nodes())
        if amcl is None or self._adaptation.pose is None:
            return []
        command = [
            *(sys.executable, '-m', 'swarm_consensus.cli._support.launch_pose'),
            *(amcl.resolve('initialpose'), amcl.resolve('amcl_pose')),
            amcl.parameters.get('global_frame_id', 'map'),
            *map(str, self._adaptation.pose),
        ]
        sender = ExecuteProcess(
            cmd=command, name='initial_pose', additional_env=self._environment, output='screen'
        )
        return [sender]

    def _nodes(self) -> list[LaunchedNode]:
        return [node for held in self._held.values() for node in held.nodes]

    def _arguments(self, prefix: str) -> dict[str, str]:
        namespace = self._adaptation.namespace.lstrip('/')
        arguments = {
            'namespace': namespace,
            # Jazzy ignores the namespace without this argument.
            'use_namespace': 'true' if namespace else 'false',
            # A component has no command line to change. Nav2 evaluates this value as Python.
            'use_composition': 'False',
        }
        if self._adaptation.map_file:
            arguments['map'] = self._adaptation.map_file
        if file := self._files.get(f'{prefix}params_file'):
            arguments['params_file'] = file
            if prefix:
                # The TurtleBot 4's localization uses this name.
                arguments['params'] = file
        if not prefix and 'localization_bringup' in self._files:
            arguments['use_localization'] = 'False'
        return arguments


def _isolate(context: LaunchContext) -> None:
    given = context.launch_configurations
    for name in _NOT_INHERITED:
        given.pop(name, None)
    # SetRemap and SetParameter append to lists that a group shares with its parent.
    given.update({name: list(items) for name, items in given.items() if isinstance(items, list)})
