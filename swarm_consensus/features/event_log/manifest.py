"""Manifest of the event log."""

from swarm_consensus.core.manifest import Manifest

MANIFEST = Manifest(name='event_log')
