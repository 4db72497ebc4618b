"""
Reads a swarm.yaml: text -> tree -> draft -> validation -> `Swarm`.

All problems in a file are reported together, in one `SwarmFileError`.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import cast

from swarm_consensus.core.graph.name_rules import NameKind, name_problem
from swarm_consensus.core.settings.draft import (
    InferenceDraft,
    RobotDraft,
    Settings,
    SwarmDraft,
    text,
)
from swarm_consensus.core.settings.label_files import LabelFiles
from swarm_consensus.core.settings.parameter import Value
from swarm_consensus.core.settings.problems import Problem, SwarmFileError, did_you_mean, listed
from swarm_consensus.core.settings.schema import INFERENCE, JUDGE, NETWORK, Section
from swarm_consensus.core.settings.swarm import Inference, NetworkSettings, Robot, Swarm
from swarm_consensus.core.settings.swarm_checks import check_draft, check_files
from swarm_consensus.core.settings.swarm_paths import resolve
from swarm_consensus.core.settings.swarm_reader import SwarmReader
from swarm_consensus.core.settings.yaml_tree import Fields, Text, parse, read_text


def load_swarm(
    path: str | Path, *, robots: Collection[str] | None = None, guests: Sequence[str] = ()
) -> Swarm:
    """
    Read and check a swarm.yaml.

    :param robots: robots that run on this machine; only their models must be present. None means
        all.
    :param guests: robots that run on this machine as guests of the swarm.
    :raises SwarmFileError: the file is invalid; lists all problems.
    """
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
    shown, file = str(path), Path(path).absolute()
    tree, problems = parse(content, shown)
    if tree is None or (isinstance(tree, Text) and tree.empty):
        message = 'is empty; it must say at least `swarm`, `robots` and `subjects`'
        raise SwarmFileError(shown, [Problem(0, message)])
    if not isinstance(tree, Fields):
        message = 'must be a mapping (`key: value`) that begins with `swarm: <name>`'
        raise SwarmFileError(shown, [Problem(tree.line, message)])
    reader, label_files = SwarmReader(), LabelFiles(file.parent)
    tree = label_files.filled_in(tree)
    reader.unread |= label_files.unread
    draft = label_files.with_model_labels(reader.draft(tree))
    problems += label_files.problems + reader.problems
    problems += check_draft(draft)
    problems += check_files(draft, file.parent, robots)
    problems += _strangers(draft, robots or ())
    problems += _guest_problems(draft, guests)
    coming = tuple(_guest(draft.common, name) for name in guests)
    problems += check_files(replace(draft, robots=coming), file.parent)
    if problems:
        raise SwarmFileError(shown, problems)
    return _finished(draft, file, coming)


def _strangers(draft: SwarmDraft, robots: Collection[str]) -> list[Problem]:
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
        message = 'consensus.membership must be "open" where guests are to join'
        found.append(Problem(line, message))
    for name in guests:
        problem = name_problem(NameKind.ROBOT, name, 'guest')
        if problem:
            found.append(Problem(0, problem))
        for robot in draft.robots:
            if text(robot.name) == name:
                message = f'"{name}" is a robot of the swarm, and no guest'
                found.append(Problem(robot.name.line, message))
    return found


def _guest(common: RobotDraft, name: str) -> RobotDraft:
    place = common.name
    return replace(
        common, name=replace(place, value=name), namespace=replace(place, value=f'/{name}')
    )


def _values(settings: Settings) -> dict[str, Value]:
    return {name: setting.value for name, setting in settings.items()}


def _robot(robot: RobotDraft, file: Path) -> Robot:
    return Robot(
        name=text(robot.name),
        namespace=text(robot.namespace),
        consensus=_values(robot.consensus),
        inference=_models(robot.inference, INFERENCE, file.parent),
        worker=_worker(robot.worker),
        gate=_gate(robot.gate),
        judges=_models(robot.judges, JUDGE, file.parent),
    )


def _models(
    nodes: Iterable[InferenceDraft], section: Section, folder: Path
) -> tuple[Inference, ...]:
    return tuple(
        Inference(text(node.name), _with_paths(_values(node.settings), section, folder))
        for node in nodes
    )


def _gate(settings: Settings) -> dict[str, Value] | None:
    values = _values(settings)
    return values if values.pop('enabled', False) else None


def _worker(settings: Settings) -> dict[str, Value] | None:
    values = _values(settings)
    return values if values.pop('type', 'none') == 'nav2' else None


def _finished(draft: SwarmDraft, file: Path, guests: tuple[RobotDraft, ...]) -> Swarm:
    """Build the swarm from a valid draft."""
    on_damage = draft.storage.get('on_damage')
    return Swarm(
        name=draft.name,
        file=file,
        robots=tuple(_robot(robot, file) for robot in draft.robots),
        network=_network(draft.network),
        storage_folder=_folder(draft.storage, file.parent),
        storage_on_damage='' if on_damage is None else text(on_damage),
        keys_folder=_folder(draft.keys, file.parent),
        topics={key: _values(settings) for key, settings in draft.topics.items()},
        subjects={text(subject.name): _values(subject.settings) for subject in draft.subjects},
        guests=tuple(_robot(robot, file) for robot in guests),
        simulation=_values(draft.simulation),
        streams={name: _values(settings) for name, settings in draft.streams.items()},
        memories={name: _values(settings) for name, settings in draft.memories.items()},
        agents=_values(draft.agents),
    )


def _folder(settings: Settings, base: Path) -> str:
    """Return the absolute path of a section's `folder`, or '' if it is not set."""
    folder = settings.get('folder')
    return '' if folder is None or not folder.value else str(resolve(text(folder), base))


def _with_paths(parameters: dict[str, Value], section: Section, folder: Path) -> dict[str, Value]:
    """Return the parameters with their file paths made absolute."""
    for parameter in section.parameters:
        name = parameters.get(parameter.name)
        if parameter.file and isinstance(name, str) and name:
            parameters[parameter.name] = str(resolve(name, folder))
    return parameters


def _network(settings: Settings) -> NetworkSettings:
    values = {parameter.name: parameter.default for parameter in NETWORK.parameters}
    values.update(_values(settings))
    return NetworkSettings(
        domain_id=cast(int, values['domain_id']),
        discovery=cast(str, values['discovery']),
        static_peers=tuple(cast('list[str]', values['static_peers'])),
        interface=cast(str, values['interface']),
        middleware=cast(str, values['middleware']),
        transport=cast(str, values['transport']),
    )
