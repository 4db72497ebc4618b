"""Manifest of the model exchange."""

from swarm_consensus.core.manifest import Manifest

MANIFEST = Manifest(name='models')
