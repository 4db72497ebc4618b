"""Derives the names of a robot's models from the section `inference` of swarm.yaml."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator

from swarm_consensus.core.settings.schema import YamlSchema
from swarm_consensus.core.settings.swarm import Robot, Swarm, Values
from swarm_consensus.inference.pushed.offers import model_name


def _runners(swarm: Swarm, robot: Robot) -> Values:
    entries = [f'{node.name}/{model_name(node.parameters)}' for node in robot.inference]
    return {'model_runners': entries} if entries else {}


def _warnings(swarm: Swarm) -> Iterator[str]:
    files = defaultdict(set)
    for node in (node for robot in swarm.robots for node in robot.inference):
        if not node.parameters.get('model_name'):
            files[model_name(node.parameters)].add(str(node.parameters['model']))
    for name, paths in files.items():
        if len(paths) > 1:
            yield f'`swarm models push {name}` would replace {len(paths)} files; set `model_name`'


SCHEMA = YamlSchema(
    consensus=_runners, warnings=_warnings, owned={'model_runners': 'inference.model_name'}
)
