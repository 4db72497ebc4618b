"""Manifest of the level `agreed`."""

from swarm_consensus.core.manifest import Manifest

MANIFEST = Manifest(name='agreed')
