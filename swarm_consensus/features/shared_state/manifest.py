"""Manifest of the shared state."""

from swarm_consensus.core.manifest import Manifest

MANIFEST = Manifest(name='shared_state')
