"""Manifest of tasks."""

from swarm_consensus.core.manifest import ClientAttribute, Manifest, Verb

MANIFEST = Manifest(
    name='tasks',
    verbs=(Verb('tasks', 'cli'),),
    client=ClientAttribute('tasks', 'client.methods:Tasks', 'client.methods:AsyncioTasks'),
)
