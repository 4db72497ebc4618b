"""Manifest of missions."""

from swarm_consensus.core.manifest import Manifest

MANIFEST = Manifest(name='missions')
