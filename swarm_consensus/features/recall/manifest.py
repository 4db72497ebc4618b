"""Manifest of recall."""

from swarm_consensus.core.manifest import Manifest

MANIFEST = Manifest(name='recall')
