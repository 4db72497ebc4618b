"""Derives the parameters that tell a running robot more about its swarm.yaml."""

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


def _written_expiries(swarm: Swarm) -> Values:
    names = [name for name, keys in swarm.subjects.items() if 'expires_after' in keys]
    return {'written_expiries': names} if names else {}


SCHEMA = YamlSchema(
    consensus=lambda swarm, robot: {**_temperatures(swarm, robot), **_written_expiries(swarm)},
    owned={
        'model_temperatures': 'inference.temperature',
        'written_expiries': 'subjects.<name>.expires_after',
    },
)
