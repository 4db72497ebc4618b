"""Manifest of missions."""

from swarm_consensus.core.manifest import Manifest, Part, Verb

MANIFEST = Manifest(
    name='missions',
    verbs=(Verb('missions', 'cli.missions'),),
    part=Part('node.services:MissionServices', replay='node.recording:replay_arguments'),
)
