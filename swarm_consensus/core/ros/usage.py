"""The --help text of node programs: a description and the declared parameters."""

from __future__ import annotations

from collections.abc import Iterable
import textwrap

from swarm_consensus.core.base.parameter import Parameter
from swarm_consensus.core.ros.processes.parameter_file import yaml_value
from swarm_consensus.core.settings.value_check import describe_range

WIDTH = 100


def usage(program: str, about: str | None, parameters: Iterable[Parameter]) -> str:
    """
    Return the --help text.

    :param program: name of the executable.
    :param about: module docstring; its first paragraph is shown.
    :param parameters: parameters that the node declares.
    """
    lines = [
        f'usage: {program} [-h] [--ros-args -r __ns:=/robot_1 -p name:=value '
        '--params-file FILE ...]',
        '',
        (about or '').strip().partition('\n\n')[0],
        '',
        'parameters:',
    ]
    for parameter in parameters:
        default = 'required' if parameter.required else yaml_value(parameter.default)
        allowed = ', '.join(parameter.choices) or describe_range(parameter)
        facts = '; '.join(
            fact for fact in (default, allowed, 'live' if parameter.tunable else '') if fact
        )
        lines.append(f'  {parameter.name} ({facts})')
        lines += textwrap.wrap(
            parameter.description, WIDTH, initial_indent=' ' * 6, subsequent_indent=' ' * 6
        )
    return '\n'.join(lines)
