"""Manifest of the key-value store."""

from swarm_consensus.core.manifest import Manifest, Part, Verb

MANIFEST = Manifest(
    name='keyvalue', verbs=(Verb('kv', 'cli'),), part=Part('node.services:KeyValueServices')
)
