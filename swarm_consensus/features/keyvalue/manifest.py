"""Manifest of the key-value store."""

from swarm_consensus.core.manifest import Manifest, Verb

MANIFEST = Manifest(name='keyvalue', verbs=(Verb('kv', 'cli'),))
