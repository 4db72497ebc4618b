"""Manifest of tasks."""

from swarm_consensus.core.manifest import ClientAttribute, Diagnostic, Manifest, Part, Verb

MANIFEST = Manifest(
    name='tasks',
    verbs=(Verb('tasks', 'cli'),),
    client=ClientAttribute('tasks', 'client.methods:Tasks', 'client.methods:AsyncioTasks'),
    part=Part('node.services:TaskServices'),
    diagnostics=(
        Diagnostic('tasks', 'task_problems', separator='; ', warns=True),
        Diagnostic('bids bent back', 'bids_bent'),
    ),
)
