"""Manifest of missions."""

from swarm_consensus.core.manifest import Manifest, Verb

MANIFEST = Manifest(name='missions', verbs=(Verb('missions', 'cli.missions'),))
