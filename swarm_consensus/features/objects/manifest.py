"""Manifest of the object map."""

from swarm_consensus.core.manifest import ClientAttribute, Manifest, Part, Verb

MANIFEST = Manifest(
    name='objects',
    verbs=(Verb('objects', 'cli.objects'),),
    client=ClientAttribute('objects', 'client:Objects', 'client:AsyncioObjects'),
    part=Part(
        'node.parts:track_topics',
        enabled_by=('tracks', 'objects', 'map_from_objects'),
        validator='node.parts:validate',
    ),
)
