"""Manifest of recall."""

from swarm_consensus.core.manifest import ClientAttribute, Manifest, Verb

MANIFEST = Manifest(
    name='recall',
    verbs=(Verb('recall', 'cli.recall'), Verb('remember', 'cli.remember')),
    client=ClientAttribute('memory', 'client:Memories', 'client:AsyncioMemories'),
)
