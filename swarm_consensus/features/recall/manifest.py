"""Manifest of recall."""

from swarm_consensus.core.manifest import ClientAttribute, Manifest, Part, Verb

MANIFEST = Manifest(
    name='recall',
    verbs=(Verb('recall', 'cli.recall'), Verb('remember', 'cli.remember')),
    client=ClientAttribute('memory', 'client:Memories', 'client:AsyncioMemories'),
    part=Part(
        'node.services:MemoryServices',
        enabled_by=('memory',),
        validator='node.validation:validate',
        taps=True,
    ),
)
