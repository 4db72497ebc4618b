"""
The calibrated settings as lines for swarm.yaml, and their insertion into that file.

The text is edited in place, so comments and layout stay. It replaces the file only if it then
describes the same swarm with exactly the new values; with YAML anchors, it may not.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
import json
import stat
from typing import Any, Protocol

import yaml

from swarm_consensus.core.base.typed_text import NotUtf8Error, decode_text
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.core.storage.files import atomic_write
from swarm_consensus.operations.calibration.examples import CalibrationError
from swarm_consensus.operations.calibration.study import Study
from swarm_consensus.operations.calibration.target import ClassifierEntry, KeyPath, KeyValues

Edits = Mapping[KeyPath, KeyValues]


class EditedSubject(Protocol):
    """A subject and the entries that get fitted keys, as in `CalibrationTarget`."""

    @property
    def policy(self) -> Policy:
        """The subject."""

    @property
    def robots(self) -> tuple[str, ...]:
        """The names of all robots."""

    @property
    def classifiers(self) -> tuple[ClassifierEntry, ...]:
        """The entries."""


def edits_of(study: Study, corrections: Sequence[KeyValues]) -> Edits:
    """
    Return the values to set.

    :param corrections: changes to the pre-processing of each classifier.
    """
    target = study.target
    classifiers = zip(target.classifiers, corrections, study.fits, strict=True)
    edits: dict[KeyPath, KeyValues] = {
        entry.path: {**changes, **fit} for entry, changes, fit in classifiers
    }
    policy = {'correlation': study.correlation, 'confidence': study.confidence}
    if fitted := {key: number for key, number in policy.items() if number is not None}:
        edits['subjects', target.policy.name] = fitted
    return edits


def yaml_lines(target: EditedSubject, edits: Edits) -> list[str]:
    """Return the lines that the user adds to swarm.yaml."""
    lines = []
    for entry in target.classifiers:
        owner = f' under {target.robots[entry.robots[0]]}' if entry.path[0] == 'robots' else ''
        lines.append(f'{entry.section}:  # add to the entry of {entry.name}{owner}')
        is_item = isinstance(entry.path[-1], int)
        for number, (key, value) in enumerate(edits[entry.path].items()):
            indent = '  - ' if is_item and not number else '    '
            lines.append(indent + _pair(key, value))
    if policy := edits.get(('subjects', target.policy.name)):
        lines += ['subjects:', f'  {target.policy.name}:']
        lines += [f'    {_pair(key, value)}' for key, value in policy.items()]
    return lines


def write_edits(swarm: Swarm, target: EditedSubject, edits: Edits) -> None:
    """
    Set the values in the swarm's file.

    :raises CalibrationError: that cannot be done safely; the file is unchanged.
    :raises OSError: the file cannot be written; it is unchanged.
    """
    refusal = CalibrationError(
        f'{swarm.file.name} was not changed: other entries share these settings, or it was '
        'edited meanwhile. Add the lines by hand'
    )
    try:
        # Opened for writing, so that a read-only file is refused.
        with swarm.file.open('r+b') as stream:
            data = stream.read()
        text = decode_text(data, swarm.file)
        byte_order_mark = data.removesuffix(text.encode())
        for path, values in edits.items():
            for key, value in values.items():
                text = _with_value(text, path, key, value)
        edited = parse_swarm(text, swarm.file, robots=())
    except (LookupError, NotUtf8Error, yaml.YAMLError, SwarmFileError) as error:
        raise refusal from error
    if edited != _expected(swarm, target, edits):
        raise refusal
    file = swarm.file.resolve()
    with atomic_write(file, mode=stat.S_IMODE(file.stat().st_mode), shared=True) as replacement:
        replacement.write(byte_order_mark + text.encode())


def _expected(swarm: Swarm, target: EditedSubject, edits: Edits) -> Swarm:
    robots = list(swarm.robots)
    for entry in target.classifiers:
        for index in entry.robots:
            nodes = tuple(
                replace(node, parameters={**node.parameters, **edits[entry.path]})
                if node.name == entry.node
                else node
                for node in robots[index].sections[entry.section]
            )
            robots[index] = robots[index].with_sections(**{entry.section: nodes})
    subjects = {
        name: {**values, **edits.get(('subjects', name), {})}
        for name, values in swarm.subjects.items()
    }
    return replace(swarm, robots=tuple(robots), subjects=subjects)


def _pair(key: str, value: Any) -> str:
    return f'{key}: {value if isinstance(value, str) else json.dumps(value)}'


def _child(node: Any, step: str | int) -> Any:
    if isinstance(node, yaml.SequenceNode) and isinstance(step, int):
        return node.value[step]
    if isinstance(node, yaml.MappingNode):
        return {key.value: child for key, child in node.value}[step]
    raise LookupError(step)


def _end(node: Any) -> int:
    """Return the index after a value. The mark of a block list lies after the next comments."""
    if isinstance(node, yaml.SequenceNode) and not node.flow_style:
        node = node.value[-1]
    return int(node.end_mark.index)


def _with_value(text: str, path: KeyPath, key: str, value: Any) -> str:
    """Return the text with a key of the mapping at `path` replaced or added."""
    mapping: Any = yaml.compose(text, yaml.SafeLoader)
    for step in path:
        mapping = _child(mapping, step)
    pair = _pair(key, value)
    if not isinstance(mapping, yaml.MappingNode) or not mapping.value:
        return f'{text[: mapping.start_mark.index].rstrip(" ")} {{{pair}}}{text[_end(mapping) :]}'
    for name, old in mapping.value:
        if name.value == key:
            return text[: name.start_mark.index] + pair + text[_end(old) :]
    newline = '\r\n' if '\r\n' in text else '\n'
    last_key, last_value = mapping.value[-1]
    separator = ', ' if mapping.flow_style else newline + ' ' * last_key.start_mark.column
    if last_value.end_mark.line != last_key.start_mark.line:
        # The end of an alias or of a value with several lines is unknown, so insert before it.
        at = last_key.start_mark.index
        return text[:at] + pair + separator + text[at:]
    at = _end(last_value)
    if not mapping.flow_style:
        at = (text + newline).index(newline, at)
    return text[:at] + separator + pair + text[at:]
