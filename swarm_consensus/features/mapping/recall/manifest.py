"""Manifest of recall."""

from functools import partial
import re

from swarm_consensus.core.base.graph.access import WRITE_HISTORY, NameSpace, Right, Use, offer
from swarm_consensus.core.base.graph.name import ChannelValues, service
from swarm_consensus.core.base.graph.reserved import ReservedName
from swarm_consensus.core.manifest import (
    ClientAttribute,
    Manifest,
    MessageKind,
    NodeSettings,
    Part,
    RuntimePart,
    Verb,
)
from swarm_consensus.core.radio.wire.frame import TrafficClass

_message = partial(MessageKind, traffic_class=TrafficClass.BULK, named_only=True)

_REMEMBER = Right('remember', Use.CHANGE, 'Store a memory.', 'kind', changes=NameSpace.MEMORY_KIND)
# An event is stored once, so a memory of any kind with such an event would suppress the robot's.
_OWN_EVENT = re.compile(r'(decision|mission|task)/.+/\d+', re.DOTALL)

MANIFEST = Manifest(
    name='recall',
    requires=('site',),
    consensus_settings=NodeSettings('settings:RecallSettings', rank=7),
    runtime=(
        RuntimePart(
            'runtime:RecallFeature',
            order=110,
            requests=('messages:RecallInput',),
            receives=True,
            needed=lambda core: core.config.features['recall'].memory,
        ),
    ),
    messages=(
        _message(120, 'protocol.messages:RecallQuestion'),
        _message(121, 'protocol.messages:RecallReply'),
        _message(122, 'protocol.messages:MemoriesWanted'),
        _message(123, 'protocol.messages:MemoryNotification'),
        _message(124, 'protocol.messages:SketchNotification'),
        _message(125, 'protocol.messages:SketchRenewal'),
        _message(126, 'protocol.messages:SketchAck'),
    ),
    verbs=(Verb('recall', 'cli.recall'), Verb('remember', 'cli.remember')),
    client=ClientAttribute(
        'memory',
        'client:Memories',
        'client:AsyncioMemories',
        title='Memories',
        exports=('client:MemoryList,RecalledMemory,RememberOutcome',),
    ),
    part=Part(
        'node.services:MemoryServices',
        enabled_by=('memory',),
        validator='node.validation:validate',
        taps=True,
    ),
    schema='checks:SCHEMA',
    reserved=tuple(
        ReservedName(NameSpace.MEMORY_KIND, kind, WRITE_HISTORY)
        for kind in ('decision', 'mission', 'object', 'task')
    ),
    rights=(('remember', WRITE_HISTORY.when(lambda r: bool(_OWN_EVENT.fullmatch(r.event)))),),
    names=(
        service(
            'remember',
            'Remember',
            'Store a memory on this robot. Needs `memory`.',
            rank=12,
            stations=offer(_REMEMBER),
        ),
        service(
            'recall',
            'Recall',
            'Search the memories of the robots. Needs `memory`.',
            rank=13,
            stations=offer(Right('recall', Use.PRIVATE, 'Search memories, with their thumbnails.')),
            channel=ChannelValues('RecallRequest', 'RecallResponse'),
        ),
    ),
)
