"""Manifest of language model agents."""

from swarm_consensus.core.manifest import Manifest

MANIFEST = Manifest(name='agents')
