"""
Writes the documented default swarm.yaml from the declarations.

A `# text` line is an explanation; a `#key: value` line shows a default and can be uncommented to
change it.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
import re
import textwrap

from swarm_consensus.core.base.parameter import Parameter, Value
from swarm_consensus.core.ros.processes.parameter_file import yaml_value
from swarm_consensus.core.settings.names.topics import NAMES
from swarm_consensus.core.settings.schema import (
    ROBOTS,
    SUBJECT,
    SWARM,
    TOPIC,
    NamedSection,
    NodeList,
    Section,
    sections,
    sections_of,
)
from swarm_consensus.core.settings.value_check import describe_range

_WIDTH = 100

_HEAD = """\
# A swarm, with every possible key. A line `#key: value` shows a default: remove `#` to change it.
# Numbers may have a unit: `50 ms`, `64 KiB`. `swarm check <file>` names every mistake in a file.
# Written by `swarm params --write-yaml`.
"""

_ROBOTS = """\
# As names:
#   robots: [scout, carrier]
# or each with settings of its own, which replace those for all:
#   robots:
#     - name: scout
#       namespace: fleet/scout           # default: its name
#       host: scout.local                # or an IPv4 address; for the doctor and Prometheus
#       consensus: {weight: 0.5}
"""


def default_yaml() -> str:
    """Return the text of config/swarm.yaml."""
    return '\n'.join(_lines()) + '\n'


def _lines() -> Iterator[str]:
    yield from _HEAD.splitlines()
    yield ''
    yield from _comment_lines(SWARM.description, '')
    yield 'swarm: my_swarm'
    yield ''
    yield from _comment_lines(ROBOTS.description, '')
    yield from _ROBOTS.splitlines()
    for nodes in sections_of(NodeList):
        if nodes.override:
            example = f'{nodes.key}: {nodes.override}'
            yield f'#       {example:<32} # for all nodes below; a list replaces them'
    yield f'robots: {_format_value(ROBOTS.default)}'
    for section in sections().values():
        yield from _section_lines(section)


def _format_value(value: Value) -> str:
    """Format a value as it would be written by hand, with plain words unquoted."""
    if isinstance(value, list):
        return '[' + ', '.join(_format_value(item) for item in value) + ']'
    if isinstance(value, str) and re.fullmatch(r'/?[A-Za-z][\w/]*', value):
        return value
    return yaml_value(value)


def _section_lines(section: Section) -> Iterator[str]:
    yield ''
    each = ' For each:' if isinstance(section, NodeList) else ''
    yield from _comment_lines(section.description + each, '')
    yield f'{section.key}:'
    if section is TOPIC:
        for name in NAMES:
            yield from _comment_lines(f'{name.kind.value.capitalize()}. {name.description}', '  ')
            yield f'  #{name.key}: {_format_value(name.name.removeprefix("~/"))}'
    elif section is SUBJECT:
        yield f'  {SUBJECT.example}:'
        yield from _parameter_lines(section.writable(), '    ', {'labels': ['stop', 'yield', 'go']})
    elif isinstance(section, NamedSection):
        yield f'  #{section.example}:'
        yield from _parameter_lines(section.writable(), '    ')
    else:
        if isinstance(section, NodeList):
            yield f'#- name: {section.executable}'
        yield from _parameter_lines(section.writable(), '  ')


def _parameter_lines(
    parameters: Iterable[Parameter], indent: str, given: dict[str, Value] | None = None
) -> Iterator[str]:
    for parameter in parameters:
        limits = describe_range(parameter)
        if parameter.choices:
            limits = 'one of ' + ', '.join(parameter.choices)
        if parameter.unit and not limits:
            limits = f'in {parameter.unit}'
        notes = [limits[:1].upper() + limits[1:]] if limits else []
        notes += ['Required'] if parameter.required else []
        notes += ['Can be changed while the node runs'] if parameter.tunable else []
        yield from _comment_lines(
            ' '.join([parameter.description, *(f'{n}.' for n in notes)]), indent
        )
        value = (given or {}).get(parameter.name)
        if value is None:
            yield f'{indent}#{parameter.name}: {_format_value(parameter.default)}'
        else:
            yield f'{indent}{parameter.name}: {_format_value(value)}'


def _comment_lines(text: str, indent: str) -> list[str]:
    mark = f'{indent}# '
    return textwrap.wrap(
        text,
        _WIDTH,
        initial_indent=mark,
        subsequent_indent=mark,
        break_long_words=False,
        break_on_hyphens=False,
    )
