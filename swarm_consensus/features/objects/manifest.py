"""Manifest of the object map."""

from swarm_consensus.core.manifest import ClientAttribute, Manifest, Verb

MANIFEST = Manifest(
    name='objects',
    verbs=(Verb('objects', 'cli.objects'),),
    client=ClientAttribute('objects', 'client:Objects', 'client:AsyncioObjects'),
)
