"""Manifest of the shared state."""

from swarm_consensus.core.manifest import ClientAttribute, Manifest, Verb

MANIFEST = Manifest(
    name='shared_state',
    verbs=(Verb('state', 'cli'),),
    client=ClientAttribute(
        'shared', 'client.methods:SharedState', 'client.methods:AsyncioSharedState'
    ),
)
