"""Manifest of the event log."""

from swarm_consensus.core.manifest import ClientAttribute, Manifest, Verb

MANIFEST = Manifest(
    name='event_log',
    verbs=(Verb('log', 'cli.log'),),
    client=ClientAttribute('log', 'client.methods:EventLog', 'client.methods:AsyncioEventLog'),
)
