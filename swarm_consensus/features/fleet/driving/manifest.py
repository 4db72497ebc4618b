"""Manifest of driving."""

from swarm_consensus.core.manifest import Manifest

MANIFEST = Manifest(name='driving', findings='finding_kinds')
