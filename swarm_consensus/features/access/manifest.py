"""Manifest of roles and key management."""

from swarm_consensus.core.manifest import Manifest

MANIFEST = Manifest(name='access', schema='checks:SCHEMA')
