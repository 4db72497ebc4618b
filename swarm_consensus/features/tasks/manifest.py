"""Manifest of tasks."""

from functools import partial

from swarm_consensus.core.manifest import (
    ClientAttribute,
    Diagnostic,
    Manifest,
    MessageKind,
    Part,
    Verb,
)
from swarm_consensus.core.transport.frame import TrafficClass

_message = partial(MessageKind, traffic_class=TrafficClass.BELIEF, named_only=True, log_guests=True)

MANIFEST = Manifest(
    name='tasks',
    messages=(
        _message(112, 'protocol.allocation.messages:Bids'),
        _message(113, 'protocol.allocation.messages:BidsHash'),
        _message(114, 'protocol.allocation.messages:BidsKnown'),
        _message(115, 'protocol.allocation.messages:BidTerms'),
    ),
    verbs=(Verb('tasks', 'cli'),),
    client=ClientAttribute('tasks', 'client.methods:Tasks', 'client.methods:AsyncioTasks'),
    part=Part('node.services:TaskServices'),
    diagnostics=(
        Diagnostic('tasks', 'task_problems', separator='; ', warns=True),
        Diagnostic('bids bent back', 'bids_bent'),
    ),
)
