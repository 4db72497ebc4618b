"""Derives the temperatures of a robot's models from the section `inference` of swarm.yaml."""

from __future__ import annotations

from swarm_consensus.core.settings.schema import YamlSchema
from swarm_consensus.core.settings.swarm import Robot, Swarm, Values
from swarm_consensus.features.tuning.settings import NO_TEMPERATURE


def _temperatures(swarm: Swarm, robot: Robot) -> Values:
    entries = [
        f'{node.name}/{node.parameters["temperature"]}'
        for node in robot.inference
        if node.parameters.get('temperature', NO_TEMPERATURE) != NO_TEMPERATURE
    ]
    return {'model_temperatures': entries} if entries else {}


SCHEMA = YamlSchema(consensus=_temperatures, owned={'model_temperatures': 'inference.temperature'})
