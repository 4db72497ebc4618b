"""Runs the validation that each node of a swarm runs when it starts, without starting it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import partial
import os
import re
import sys

from swarm_consensus.core.base.graph.name import CONSENSUS_NODE
from swarm_consensus.core.base.graph.topic_names import resolve_topic
from swarm_consensus.core.base.node_spec import NodeSpec
from swarm_consensus.core.base.values import value
from swarm_consensus.core.manifest import executables
from swarm_consensus.core.ros.node.consensus_validation import enabled_parts, validate_consensus
from swarm_consensus.core.ros.processes.compose import PACKAGE
from swarm_consensus.core.settings.consensus_parameters import with_defaults
from swarm_consensus.core.settings.draft import Settings, SwarmDraft, text
from swarm_consensus.core.settings.exposure import missing_keys
from swarm_consensus.core.settings.problems import MachineError, Problem, SwarmFileError
from swarm_consensus.core.settings.schema import NamedSection, schemas, sections, sections_of
from swarm_consensus.core.settings.swarm import Swarm, Values

# How many nodes with the same problem are named.
_NAMED_MAX = 3
_WORD = re.compile(r'\w[\w./-]*\w')


@value
class NodeFindings:
    """
    The result of `validate_nodes`. Each problem names the nodes that have it.

    :param valid: the nodes without errors.
    :param warnings: what this machine lacks to run the nodes; the robots may have it.
    """

    valid: list[NodeSpec]
    errors: list[Problem]
    warnings: list[Problem]


def validate_nodes(swarm: Swarm, specs: Iterable[NodeSpec]) -> NodeFindings:
    """Validate the parameters of nodes of a swarm."""
    if problem := missing_keys(swarm):
        return NodeFindings([], [problem], [])
    valid = []
    labels: dict[tuple[bool, int, str], list[str]] = {}
    # Nodes run as modules, so they import user code from the working directory.
    sys.path.insert(0, os.getcwd())
    try:
        for spec in specs:
            problems = list(_problems(spec))
            if all(local for local, _ in problems):
                valid.append(spec)
            for local, message in problems:
                settings = _settings(swarm.source, spec)
                key = _named_key(message, settings)
                line = settings[key].line if key else 0
                labels.setdefault((local, line, message), []).append(spec.label)
    finally:
        sys.path.pop(0)
    found = NodeFindings(valid, [], [])
    for (local, line, message), nodes in labels.items():
        problem = Problem(line, f'{"warning: " if local else ""}{named_nodes(nodes)}: {message}')
        (found.warnings if local else found.errors).append(problem)
    return found


def require_valid(swarm: Swarm, specs: Iterable[NodeSpec]) -> None:
    """
    Validate nodes before they start. A node reports by itself what this machine lacks.

    :raises SwarmFileError: a node would refuse its parameters.
    """
    if errors := validate_nodes(swarm, specs).errors:
        raise SwarmFileError(swarm.source.file, errors)


def named_nodes(labels: Sequence[str]) -> str:
    """Name the first few nodes, and count the others."""
    more = len(labels) - _NAMED_MAX
    return ', '.join(labels[:_NAMED_MAX]) + (f' and {more} more' if more > 0 else '')


def _problems(spec: NodeSpec) -> Iterator[tuple[bool, str]]:
    """Yield (whether it depends on this machine, message) for each problem of a node."""
    if spec.package != PACKAGE:
        # Such as ros_gz_bridge, which has no manifest.
        return
    given = dict(spec.parameters)
    if spec.executable == CONSENSUS_NODE:
        values = with_defaults(given)
        yield from ((False, each) for schema in schemas() for each in schema.code_problems(values))
    unimportable: set[str] = set()
    while True:
        try:
            _validate(spec, given)
            break
        except ValueError as error:
            unusable = _unusable_here(error, given)
            if not unusable and unimportable & set(_WORD.findall(str(error))):
                # A parameter needs one that this loop has dropped, as `docking` needs `works`.
                break
            yield bool(unusable), str(error)
            if not unusable:
                return
            if not isinstance(error, MachineError):
                unimportable |= unusable
        # Validation stops at the first problem, so repeat it without these parameters.
        given = {name: each for name, each in given.items() if name not in unusable}
    if spec.executable == CONSENSUS_NODE:
        values = with_defaults(given)
        for manifest, part in enabled_parts(values):
            if part.machine_check and (problem := manifest.load(part.machine_check)(values)):
                yield True, problem


def _validate(spec: NodeSpec, given: Values) -> None:
    if spec.executable == CONSENSUS_NODE:
        validate_consensus(with_defaults(given), partial(resolve_topic, spec))
        return
    manifest, executable = executables()[spec.executable]
    if executable.validator:
        section = next(each for each in sections().values() if each.executable == spec.executable)
        defaults = {each.name: each.default for each in section.parameters}
        manifest.load(executable.validator)({**defaults, **given})


def _unusable_here(error: ValueError, given: Values) -> set[str]:
    """Return the parameters that caused an error only because this machine lacks something."""
    if isinstance(error, MachineError):
        return given.keys() & error.parameters
    cause = error.__context__
    while cause is not None and not isinstance(cause, ModuleNotFoundError):
        cause = cause.__context__
    return set() if cause is None else given.keys() & {_named_key(str(error), given)}


def _named_key(message: str, keys: Mapping[str, object]) -> str:
    """Return the first of `keys` that a message names, or ''."""
    for number, word in enumerate(_WORD.findall(message)):
        # After the first word, a key such as `model` may be ordinary English.
        if word in keys and not (number and word.isalpha()):
            return str(word)
    return ''


def _settings(draft: SwarmDraft, spec: NodeSpec) -> Settings:
    """Return the settings that the file has for a node, by parameter name."""
    key = next(each.key for each in sections().values() if each.executable == spec.executable)
    if key in draft.sections:
        return draft.sections[key]
    robot = next((each for each in draft.robots if text(each.name) == spec.robot), draft.common)
    if key in robot.nodes:
        return next((n.settings for n in robot.nodes[key] if text(n.name) == spec.name), {})
    found = dict(robot.sections[key])
    for section in sections_of(NamedSection) if spec.executable == CONSENSUS_NODE else ():
        for entry in draft.named[section.key]:
            for name, setting in entry.settings.items():
                found[section.parameter_name(text(entry.name), name)] = setting
    return found
