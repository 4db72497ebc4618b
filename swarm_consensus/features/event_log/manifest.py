"""Manifest of the event log."""

from swarm_consensus.core.manifest import ClientAttribute, Manifest, Part, Verb

MANIFEST = Manifest(
    name='event_log',
    verbs=(Verb('log', 'cli.log'),),
    client=ClientAttribute('log', 'client.methods:EventLog', 'client.methods:AsyncioEventLog'),
    part=Part('node.services:StreamServices', validator='node.validation:validate', taps=True),
)
