"""Runs the validation that each node of a swarm runs when it starts, without starting it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import partial
from importlib.util import find_spec
import os
import sys
from typing import Any

from swarm_consensus.core.graph.name import CONSENSUS_NODE
from swarm_consensus.core.graph.topic_names import resolve_topic
from swarm_consensus.core.node.consensus_validation import validate_consensus
from swarm_consensus.core.processes.node_spec import NodeSpec
from swarm_consensus.core.settings.consensus_parameters import with_defaults
from swarm_consensus.features.agents.judge.settings import JUDGE_PARAMETERS
from swarm_consensus.features.agents.judge.validation import validate_judge
from swarm_consensus.features.agents.manifest import AGENT_NODE
from swarm_consensus.features.missions.engine.registry import Registry, RegistryError, named_entry
from swarm_consensus.features.missions.node.action_types import action_of
from swarm_consensus.features.stop.manifest import VELOCITY_GATE
from swarm_consensus.features.stop.settings import VELOCITY_GATE_PARAMETERS, validate_gate
from swarm_consensus.features.tasks.manifest import NAV_WORKER
from swarm_consensus.features.tasks.worker.settings import NAV_WORKER_PARAMETERS
from swarm_consensus.features.tasks.worker.validation import validate_worker
from swarm_consensus.inference.manifest import INFERENCE_NODE
from swarm_consensus.inference.node.validation import validate_inference
from swarm_consensus.inference.settings import INFERENCE_PARAMETERS
from swarm_consensus.simulation.manifest import SIM_NODE
from swarm_consensus.simulation.node.parameters import SIMULATION_PARAMETERS
from swarm_consensus.simulation.node.settings import starts_from

_VALIDATORS = {
    INFERENCE_NODE: (INFERENCE_PARAMETERS, validate_inference),
    AGENT_NODE: (JUDGE_PARAMETERS, validate_judge),
    NAV_WORKER: (NAV_WORKER_PARAMETERS, validate_worker),
    VELOCITY_GATE: (VELOCITY_GATE_PARAMETERS, validate_gate),
    # Whether the poses are free depends on the world, which the file does not name.
    SIM_NODE: (SIMULATION_PARAMETERS, starts_from),
}
# How many nodes with the same problem are named.
_NAMED_MAX = 3


def validate_nodes(specs: Iterable[NodeSpec]) -> tuple[list[NodeSpec], list[str]]:
    """Return the valid nodes, and each problem of the others with the nodes that have it."""
    valid = []
    wrong: dict[str, list[str]] = {}
    # Nodes run as modules, so they import user code from the working directory.
    sys.path.insert(0, os.getcwd())
    try:
        for spec in specs:
            problems = list(_problems(spec))
            if not problems:
                valid.append(spec)
            for problem in problems:
                wrong.setdefault(problem, []).append(spec.label)
    finally:
        sys.path.pop(0)
    return valid, [f'{_shown(labels)}: {problem}' for problem, labels in wrong.items()]


def _problems(spec: NodeSpec) -> Iterator[str]:
    try:
        if spec.executable == CONSENSUS_NODE:
            values = with_defaults(spec.parameters)
            yield from _mission_problems(values)
            validate_consensus(values, partial(resolve_topic, spec))
        else:
            declared, validate = _VALIDATORS[spec.executable]
            validate({each.name: each.default for each in declared} | dict(spec.parameters))
    except ValueError as error:
        yield str(error)


def _mission_problems(values: Mapping[str, Any]) -> Iterator[str]:
    """Fill a registry as the node does, but without action clients."""
    registry = Registry()
    for entry in values['missions']:
        name, found = named_entry(entry)
        try:
            registry.add_mission(found, name)
        except RegistryError as error:
            yield f'missions: {error}'
    for entry in values['activities']:
        name, found = named_entry(entry)
        try:
            if not found.startswith('action:'):
                registry.add_activity(found, name)
                continue
            # Action types exist only where ROS is installed.
            if find_spec('rclpy') is not None:
                action_of(entry, name, found)
            registry.add_activity(lambda context, given: None, name)
        except RegistryError as error:
            yield f'activities: {error}'
    try:
        registry.check_harmless(values['harmless_activities'])
    except RegistryError as error:
        yield str(error)


def _shown(labels: Sequence[str]) -> str:
    more = len(labels) - _NAMED_MAX
    return ', '.join(labels[:_NAMED_MAX]) + (f' and {more} more' if more > 0 else '')
