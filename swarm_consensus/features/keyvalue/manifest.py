"""Manifest of the key-value store."""

from swarm_consensus.core.manifest import Manifest

MANIFEST = Manifest(name='keyvalue')
