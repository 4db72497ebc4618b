"""Derives tracking from `places` in the section `inference` of swarm.yaml."""

from __future__ import annotations

from swarm_consensus.core.settings.schema import YamlSchema
from swarm_consensus.core.settings.swarm import Robot, Swarm, Values
from swarm_consensus.inference.image_topics import camera_info_topic


def _tracks(swarm: Swarm, robot: Robot) -> Values:
    """Return the parameters that enable tracking if the robot's detectors provide positions."""
    placing = [
        inference.parameters
        for inference in robot.inference
        if inference.parameters.get('places', 'none') != 'none'
    ]
    if not placing:
        return {}
    topics = dict.fromkeys(camera_info_topic(parameters) for parameters in placing)
    return {'tracks': True, 'tracks_camera_info': list(topics)}


SCHEMA = YamlSchema(consensus=_tracks)
