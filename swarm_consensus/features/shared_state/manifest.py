"""Manifest of the shared state."""

from swarm_consensus.core.manifest import ClientAttribute, Manifest, Part, Verb

MANIFEST = Manifest(
    name='shared_state',
    verbs=(Verb('state', 'cli'),),
    client=ClientAttribute(
        'shared', 'client.methods:SharedState', 'client.methods:AsyncioSharedState'
    ),
    part=Part('node.services:SharedServices'),
)
