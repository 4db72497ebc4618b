"""Manifest of the fleet stop."""

from swarm_consensus.core.manifest import ClientAttribute, Manifest, Part, Verb

MANIFEST = Manifest(
    name='stop',
    verbs=(Verb('stop', 'cli'),),
    client=ClientAttribute('fleet', 'client:Fleet', 'client:AsyncioFleet'),
    part=Part('node.services:StopServices'),
)
