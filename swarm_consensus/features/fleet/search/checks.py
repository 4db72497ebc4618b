"""Derives the camera of second looks from the section `inference` of swarm.yaml."""

from __future__ import annotations

from swarm_consensus.core.settings.schema import YamlSchema
from swarm_consensus.core.settings.swarm import Robot, Swarm, Values
from swarm_consensus.inference.image_topics import image_topic


def _camera(swarm: Swarm, robot: Robot) -> Values:
    if not robot.consensus.get('second_look'):
        return {}
    for each in robot.inference:
        if each.parameters.get('places', 'none') != 'none':
            return {'second_look_camera': image_topic(each.parameters)}
    return {}


SCHEMA = YamlSchema(consensus=_camera)
