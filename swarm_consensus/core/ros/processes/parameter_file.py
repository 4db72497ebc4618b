"""Writes a node's startup files and builds the command line that refers to them."""

from __future__ import annotations

from collections.abc import Mapping
import hashlib
import json
from pathlib import Path

from swarm_consensus.core.base.node_spec import NodeSpec
from swarm_consensus.core.base.parameter import Value
from swarm_consensus.core.base.values import value
from swarm_consensus.core.ros.processes import middleware
from swarm_consensus.core.ros.processes.domains import lock_folder
from swarm_consensus.core.ros.processes.shared_memory import UDP_VARIABLES
from swarm_consensus.core.settings.network_parameters import NetworkSettings
from swarm_consensus.core.storage.files import atomic_write


def parameter_yaml(full_name: str, parameters: Mapping[str, Value]) -> str:
    """
    Return a ROS 2 parameter file for one node.

    Empty lists are omitted: rcl cannot infer their type, and rclpy then fails to create the node.
    Every list that may be empty defaults to empty.

    :param full_name: name of the node with its namespace, such as '/robot_1/consensus_node'.
    """
    lines = [f'{full_name}:', '  ros__parameters:']
    given = {name: value for name, value in parameters.items() if value != []}
    lines += [f'    {_yaml_string(name)}: {yaml_value(value)}' for name, value in given.items()]
    if not given:
        lines[-1] += ' {}'
    return '\n'.join(lines) + '\n'


def yaml_value(value: Value) -> str:
    """Format a value as YAML that rcl parses with the same type."""
    if isinstance(value, list):
        return '[' + ', '.join(yaml_value(item) for item in value) + ']'
    if isinstance(value, bool):
        return 'true' if value else 'false'
    if isinstance(value, float):
        # rcl parses a number without a decimal point as an integer, even 1e-05.
        digits = repr(value)
        mantissa, mark, exponent = digits.partition('e')
        return digits if '.' in mantissa else f'{mantissa}.0{mark}{exponent}'
    return str(value) if isinstance(value, int) else _yaml_string(value)


def _yaml_string(text: str) -> str:
    # A JSON string is a valid double-quoted YAML string. Avoid ASCII escaping, since libyaml does
    # not join surrogate pairs. YAML requires escapes for characters such as 0x7f.
    quoted = json.dumps(text, ensure_ascii=False)
    return ''.join(c if c.isprintable() else f'\\U{ord(c):08x}' for c in quoted)


@value
class Prepared:
    """
    A node whose startup files have been written.

    :param parameter_file: path for `--params-file`.
    :param environment: all variables, including those that point to files.
    """

    spec: NodeSpec
    parameter_file: Path
    environment: Mapping[str, str]

    def ros_arguments(self, log_level: str = '') -> list[str]:
        """
        Return the node's ROS command-line arguments.

        :param log_level: debug, info, warn, error or fatal for the node's loggers; empty uses the
            ROS default.
        """
        spec = self.spec
        arguments = ['--ros-args', '-r', f'__node:={spec.name}', '-r', f'__ns:={spec.namespace}']
        for old, new in spec.remappings:
            arguments += ['-r', f'{old}:={new}']
        arguments += ['--params-file', str(self.parameter_file)]
        if log_level:
            arguments += ['--log-level', f'{logger_name(spec)}:={log_level}']
        return arguments


def logger_name(spec: NodeSpec) -> str:
    """Return the name of the logger of a node, such as 'robot_1.consensus_node'."""
    return spec.full_name.strip('/').replace('/', '.')


def prepare(spec: NodeSpec, folder: Path) -> Prepared:
    """
    Write the files of a node.

    :param folder: existing directory for the files; it must remain until the node exits.
    :raises OSError: the files cannot be written.
    """
    stem = logger_name(spec)
    parameter_file = folder / f'{stem}.yaml'
    parameter_file.write_text(parameter_yaml(spec.full_name, spec.parameters), encoding='utf-8')
    environment = {**spec.environment, **_write_files(spec.files, folder, stem)}
    if spec.udp_files:
        udp = {**spec.udp_environment, **_write_files(spec.udp_files, folder, f'{stem}.udp')}
        udp_file = folder / f'{stem}.udp.json'
        udp_file.write_text(json.dumps(udp), encoding='utf-8')
        environment[UDP_VARIABLES] = str(udp_file)
    return Prepared(spec, parameter_file, environment)


def tool_environment(
    network: NetworkSettings, folder: Path, *, hears_itself: bool = True, robots: int = 0
) -> dict[str, str]:
    """
    Return the environment that lets a program other than a node reach the robots.

    :param folder: as for `prepare`.
    :param hears_itself: see `middleware.files`, as for `robots`.
    :raises OSError: files cannot be written there.
    """
    files = middleware.files(network, hears_itself, robots)
    return middleware.environment(network, robots) | _write_files(files, folder, 'tools')


def lasting_tool_environment(network: NetworkSettings) -> dict[str, str]:
    """
    Like `tool_environment`, for a process that may be killed and cannot remove its files.

    The files are named after their content, so that all such processes share a few.
    """
    variables = middleware.environment(network)
    for variable, content in middleware.files(network).items():
        path = lock_folder() / f'profile_{hashlib.sha256(content.encode()).hexdigest()[:16]}.xml'
        # Another process may be reading the file.
        with atomic_write(path, durable=False, shared=True) as file:
            file.write(content.encode())
        variables[variable] = str(path)
    return variables


def _write_files(files: Mapping[str, str], folder: Path, stem: str) -> dict[str, str]:
    """Write the files and return the variables that point to them."""
    named = {}
    for variable, content in files.items():
        path = folder / f'{stem}.{variable.lower()}.xml'
        path.write_text(content, encoding='utf-8')
        named[variable] = str(path)
    return named
