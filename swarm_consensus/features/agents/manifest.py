"""Manifest of language model agents."""

from swarm_consensus.core.manifest import Manifest, Verb

MANIFEST = Manifest(name='agents', verbs=(Verb('approve', 'cli.approve'), Verb('mcp', 'cli.mcp')))
