"""Manifest of the model exchange."""

from functools import partial

from swarm_consensus.core.manifest import Manifest, MessageKind, Part
from swarm_consensus.core.transport.frame import TrafficClass

_message = partial(MessageKind, traffic_class=TrafficClass.BULK, named_only=True, log_guests=True)

MANIFEST = Manifest(
    name='models',
    messages=(
        _message(104, 'protocol.messages:ChunksWanted'),
        _message(105, 'protocol.messages:Chunk'),
        _message(106, 'protocol.messages:ChunksNotHeld'),
        _message(107, 'protocol.wire:ContributionNotification'),
    ),
    part=Part(
        'node.services:model_services',
        enabled_by=('models', 'model_trials'),
        validator='node.validation:validate',
    ),
)
