"""Imports the missions and activities of a swarm, as its robots will."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from importlib.util import find_spec
import os
import sys

from swarm_consensus.composition.node_names import CONSENSUS_NODE
from swarm_consensus.composition.node_spec import NodeSpec
from swarm_consensus.missions.registry import Registry, RegistryError, named_entry
from swarm_consensus.nodes.action_types import action_of

# Of robots with the same mistake, so many are named.
_NAMED_MAX = 3


def try_missions(specs: Iterable[NodeSpec]) -> list[str]:
    """Return what is wrong with the code of missions and activities, with the nodes it is about."""
    wrong: dict[str, list[str]] = {}
    tried: dict[tuple[str, ...], list[str]] = {}
    # Nodes are begun as modules: Python looks into the folder in which `swarm` was called.
    sys.path.insert(0, os.getcwd())
    try:
        for spec in specs:
            if spec.executable != CONSENSUS_NODE:
                continue
            missions = _texts(spec, 'missions')
            activities = _texts(spec, 'activities')
            harmless = _texts(spec, 'harmless_activities')
            key = (*missions, '', *activities, '', *harmless)
            if key not in tried:
                tried[key] = _problems(missions, activities, harmless)
            for problem in tried[key]:
                wrong.setdefault(problem, []).append(spec.label)
    finally:
        sys.path.pop(0)
    return [f'{_shown(labels)}: {problem}' for problem, labels in wrong.items()]


def _texts(spec: NodeSpec, name: str) -> tuple[str, ...]:
    given = spec.parameters.get(name, ())
    assert isinstance(given, Sequence)
    return tuple(map(str, given))


def _problems(
    missions: Iterable[str], activities: Iterable[str], harmless: Iterable[str]
) -> list[str]:
    registry = Registry()
    problems = []
    for entry in missions:
        name, found = named_entry(entry)
        try:
            registry.add_mission(found, name)
        except RegistryError as error:
            problems.append(f'missions: {error}')
    for entry in activities:
        name, found = named_entry(entry)
        try:
            if not found.startswith('action:'):
                registry.add_activity(found, name)
                continue
            if find_spec('rclpy') is not None:
                # Elsewhere there are no types of actions to look for.
                action_of(entry, name, found)
            registry.add_activity(lambda context, given: None, name)
        except RegistryError as error:
            problems.append(f'activities: {error}')
    try:
        registry.check_harmless(harmless)
    except RegistryError as error:
        problems.append(str(error))
    return problems


def _shown(labels: Sequence[str]) -> str:
    more = len(labels) - _NAMED_MAX
    return ', '.join(labels[:_NAMED_MAX]) + (f' and {more} more' if more > 0 else '')
