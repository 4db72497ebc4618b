"""Manifest of the key-value store."""

from swarm_consensus.core.graph.name import OUT, service, topic
from swarm_consensus.core.manifest import Manifest, NodeSettings, Part, RuntimePart, Verb

MANIFEST = Manifest(
    name='keyvalue',
    consensus_settings=NodeSettings('settings:KeyValueSettings', rank=4, before='record'),
    runtime=(
        RuntimePart(
            'runtime:KeyValueRequests',
            order=30,
            requests=('messages:KeyValueInput',),
            # It commits the format, and buffers changes for watches that start in the past.
            needed=lambda core: True,
        ),
    ),
    verbs=(Verb('kv', 'cli'),),
    part=Part('node.services:KeyValueServices'),
    names=(
        topic(
            'key_events',
            'KeyEvent',
            'Changes of the key-value store, as this robot applies them.',
            OUT,
            rank=9,
        ),
        service('key_value', 'KeyValue', 'Change the key-value store.', rank=7),
        service(
            'transaction', 'Transaction', 'Change several keys at once, or none of them.', rank=8
        ),
        service('range', 'Range', 'Read the key-value store.', rank=9),
    ),
)
