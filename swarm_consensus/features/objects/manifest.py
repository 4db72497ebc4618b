"""Manifest of the object map."""

from swarm_consensus.core.manifest import Manifest

MANIFEST = Manifest(name='objects')
