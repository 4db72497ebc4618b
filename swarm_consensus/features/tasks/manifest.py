"""Manifest of tasks."""

from swarm_consensus.core.manifest import Manifest

MANIFEST = Manifest(name='tasks')
