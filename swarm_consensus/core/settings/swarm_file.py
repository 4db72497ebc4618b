"""
Reads a swarm.yaml: text -> tree -> draft -> validation -> `Swarm`.

All problems in a file are reported together, in one `SwarmFileError`.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace
import os
from pathlib import Path
from typing import Any

from swarm_consensus.core.base.graph.name_rules import NameKind, name_problem
from swarm_consensus.core.base.parameter import Value
from swarm_consensus.core.settings.draft import RobotDraft, SwarmDraft, plain_values, text
from swarm_consensus.core.settings.exposure import with_closed_defaults
from swarm_consensus.core.settings.network_parameters import NetworkSettings
from swarm_consensus.core.settings.problems import Problem, SwarmFileError, did_you_mean, listed
from swarm_consensus.core.settings.schema import (
    NodeList,
    RobotSection,
    Section,
    schemas,
    sections_of,
)
from swarm_consensus.core.settings.subject_defaults import with_subject_defaults
from swarm_consensus.core.settings.swarm import ListedNode, Robot, Swarm
from swarm_consensus.core.settings.swarm_checks import check_draft, check_files
from swarm_consensus.core.settings.swarm_paths import resolve
from swarm_consensus.core.settings.swarm_reader import SwarmReader
from swarm_consensus.core.settings.yaml_tree import Fields, Text, parse, read_text


def load_swarm(
    path: str | Path, *, robots: Collection[str] | None = None, guests: Sequence[str] = ()
) -> Swarm:
    """
    Read and check a swarm.yaml.

    :param path: may begin with `~`, which the shell does not expand in `swarm_file:=~/swarm.yaml`.
    :param robots: robots that run on this machine; only their models must be present. None means
        all.
    :param guests: robots that run on this machine as guests of the swarm.
    :raises SwarmFileError: the file is invalid; lists all problems.
    """
    path = os.path.expanduser(path)
    return parse_swarm(read_text(Path(path), str(path)), path, robots=robots, guests=guests)


def parse_swarm(
    content: str,
    path: str | Path,
    *,
    robots: Collection[str] | None = None,
    guests: Sequence[str] = (),
) -> Swarm:
    """
    Check the content of a swarm.yaml.

    :param path: path of the file as shown in errors; relative paths are resolved from its
        directory.
    :param robots: as in `load_swarm`.
    :param guests: as in `load_swarm`.
    :raises SwarmFileError: the file is invalid; lists all problems.
    """
    shown = str(path)
    file = Path(path).absolute()
    tree, problems = parse(content, shown)
    if tree is None or (isinstance(tree, Text) and tree.empty):
        message = 'is empty; it must say at least `swarm`, `robots` and `subjects`'
        raise SwarmFileError(shown, [Problem(0, message)])
    if not isinstance(tree, Fields):
        message = 'must be a mapping (`key: value`) that begins with `swarm: <name>`'
        raise SwarmFileError(shown, [Problem(tree.line, message)])
    reader = SwarmReader(file.parent)
    for schema in schemas():
        tree = schema.prepare(tree, reader)
    draft = with_closed_defaults(reader.draft(tree, shown))
    for schema in schemas():
        draft = schema.complete(draft, reader)
    draft = with_subject_defaults(draft)
    problems += reader.problems
    problems += check_draft(draft)
    problems += check_files(draft, file.parent, robots)
    problems += _unknown_robot_problems(draft, robots or ())
    problems += _guest_problems(draft, guests)
    coming = tuple(draft.common.named(replace(draft.common.name, value=name)) for name in guests)
    problems += check_files(replace(draft, robots=coming), file.parent)
    if problems:
        raise SwarmFileError(shown, problems)
    return _build_swarm(draft, file, coming)


def guest_of(swarm: Swarm, name: str) -> Robot:
    """Return the settings of a guest that runs on another machine."""
    common = swarm.source.common
    return _build_robot(common.named(replace(common.name, value=name)), swarm.file.parent)


def _unknown_robot_problems(draft: SwarmDraft, robots: Collection[str]) -> list[Problem]:
    known = [text(robot.name) for robot in draft.robots]
    strangers = [name for name in robots if name not in known]
    hints = [did_you_mean(name, known) or f'; it has {listed(known)}' for name in strangers]
    return [
        Problem(0, f'has no robot "{name}"{hint}')
        for name, hint in zip(strangers, hints, strict=True)
    ]


def _guest_problems(draft: SwarmDraft, guests: Sequence[str]) -> list[Problem]:
    """Return the problems that prevent robots from joining as guests."""
    found = []
    membership = draft.common.consensus.get('membership')
    if guests and (membership is None or text(membership) != 'open'):
        line = 0 if membership is None else membership.line
        message = 'consensus.membership must be "open" for guests to join'
        found.append(Problem(line, message))
    for name in guests:
        problem = name_problem(NameKind.ROBOT, name, 'guest')
        if problem:
            found.append(Problem(0, problem))
        for robot in draft.robots:
            if text(robot.name) == name:
                message = f'"{name}" is a robot of the swarm, not a guest'
                found.append(Problem(robot.name.line, message))
    return found


def _build_robot(robot: RobotDraft, folder: Path) -> Robot:
    found: dict[str, Any] = {}
    for section in sections_of(RobotSection):
        values = plain_values(robot.sections[section.key])
        key, on = section.switch or ('', None)
        default = next((each.default for each in section.parameters if each.name == key), None)
        runs = values.pop(key, default) == on
        found[section.attribute or section.key] = values if runs else None
    for nodes in sections_of(NodeList):
        found[nodes.key] = tuple(
            ListedNode(
                text(node.name), _with_absolute_paths(plain_values(node.settings), nodes, folder)
            )
            for node in robot.nodes[nodes.key]
        )
    consensus = found.pop('consensus')
    return Robot(text(robot.name), text(robot.namespace), consensus, robot.host, sections=found)


def _build_swarm(draft: SwarmDraft, file: Path, guests: tuple[RobotDraft, ...]) -> Swarm:
    """Build the swarm from a valid draft."""
    found: dict[str, Any] = {
        key: plain_values(settings) for key, settings in draft.sections.items()
    }
    for key, entries in draft.named.items():
        found[key] = {text(entry.name): plain_values(entry.settings) for entry in entries}
    given = found.pop('network')
    paths = {key: _folder(given.get(key), file.parent) for key in ('certificates', 'zenoh_config')}
    network = NetworkSettings.from_values(given | paths)
    storage = found.pop('storage')
    return Swarm(
        name=draft.name,
        file=file,
        robots=tuple(_build_robot(robot, file.parent) for robot in draft.robots),
        network=network,
        storage_folder=_folder(storage.get('folder'), file.parent),
        storage_on_damage=storage.get('on_damage', ''),
        keys_folder=_folder(found.pop('keys').get('folder'), file.parent),
        topics=found.pop('topics'),
        subjects=found.pop('subjects'),
        guests=tuple(_build_robot(robot, file.parent) for robot in guests),
        source=draft,
        sections=found,
    )


def _folder(name: str | None, base: Path) -> str:
    return str(resolve(name, base)) if name else ''


def _with_absolute_paths(
    parameters: dict[str, Value], section: Section, folder: Path
) -> dict[str, Value]:
    """Return the parameters with their file paths made absolute."""
    for parameter in section.parameters:
        name = parameters.get(parameter.name)
        if parameter.file and isinstance(name, str) and name:
            parameters[parameter.name] = str(resolve(name, folder))
    return parameters
