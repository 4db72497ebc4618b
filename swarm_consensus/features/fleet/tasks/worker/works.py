"""
Parser for the `works` parameter of nav_worker, which maps capabilities to ROS calls.

    pick=action:pick:my_interfaces/action/Pick {object: $task, place: {x: $x, y: $y}}
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from enum import Enum
import re
from typing import Any

import yaml

from swarm_consensus.core.base.values import value
from swarm_consensus.core.settings.problems import did_you_mean

# Task fields that a call can reference, such as `$x`.
ARGUMENTS = (
    'task',
    'x',
    'y',
    'z',
    'work',
    'worth',
    'payload',
    'group',
    'order',
    'data',
    'step',
    'location',
    'heading',
)
FORM = '<capability>=action:<name>:<package>/action/<Type> {<field>: <value>}'
_ENTRY = re.compile(
    r'([^=\s]+)=(action|service|topic):([^:\s]+):(\w+)/(action|srv|msg)/(\w+)(?:\s+(\{.*\}))?\s*',
    re.DOTALL,
)
_ARGUMENT = re.compile(r'\$(\w+)')


class CallKind(Enum):
    """Kind of ROS call; the value is the directory of its interface types."""

    ACTION = 'action'
    SERVICE = 'srv'
    TOPIC = 'msg'


@value
class Work:
    """
    The ROS call to make for tasks that need a capability.

    :param name: name of the action, service or topic.
    :param fields: fields of the goal, request or message; strings may contain arguments.
    """

    capability: str
    way: CallKind
    name: str
    package: str
    type: str
    fields: Mapping[str, Any]

    @property
    def title(self) -> str:
        """Return a human-readable name."""
        return f"the {self.way.name.lower()} '{self.name}'"


def works_from(entries: Iterable[str]) -> tuple[Work, ...]:
    """
    Parse the entries of the `works` parameter.

    :raises ValueError: an entry is invalid; the message suggests a fix.
    """
    found: dict[str, Work] = {}
    for entry in entries:
        work = _work(entry)
        if work.capability in found:
            raise ValueError(f"'{entry}': duplicate entry for '{work.capability}'")
        found[work.capability] = work
    return tuple(found.values())


def _work(entry: str) -> Work:
    match = _ENTRY.fullmatch(entry)
    if match is None:
        raise ValueError(f"'{entry}': write {FORM}; `service` and `topic` have the same form")
    capability, way, name, package, directory, kind, text = match.groups()
    if CallKind[way.upper()].value != directory:
        right = f'{package}/{CallKind[way.upper()].value}/{kind}'
        raise ValueError(f"'{entry}': the type of {way} '{name}' must be written {right}")
    try:
        fields = yaml.safe_load(text or '{}')
    except yaml.YAMLError as error:
        raise ValueError(f"'{entry}': the fields cannot be read: {error}") from None
    for argument in _ARGUMENT.findall(text or ''):
        if argument not in ARGUMENTS:
            hint = did_you_mean(argument, ARGUMENTS) or f'; there are: {", ".join(ARGUMENTS)}'
            raise ValueError(f"'{entry}': a task has no '${argument}'{hint}")
    return Work(
        capability=capability,
        way=CallKind(directory),
        name=name,
        package=package,
        type=kind,
        fields=fields,
    )


def filled(fields: Any, arguments: Mapping[str, Any]) -> Any:
    """Substitute task arguments into fields; a standalone argument keeps its type."""
    if isinstance(fields, Mapping):
        return {name: filled(each, arguments) for name, each in fields.items()}
    if isinstance(fields, list):
        return [filled(each, arguments) for each in fields]
    if not isinstance(fields, str):
        return fields
    if alone := _ARGUMENT.fullmatch(fields):
        return arguments[alone[1]]
    return _ARGUMENT.sub(lambda found: str(arguments[found[1]]), fields)
