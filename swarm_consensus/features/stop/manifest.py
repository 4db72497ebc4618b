"""Manifest of the fleet stop."""

from swarm_consensus.core.manifest import Manifest

MANIFEST = Manifest(name='stop')
