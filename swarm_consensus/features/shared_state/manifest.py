"""Manifest of the shared state."""

from swarm_consensus.core.base.graph.access import NameSpace, Right, Use, offer
from swarm_consensus.core.base.graph.name import OUT, ChannelValues, service, topic
from swarm_consensus.core.base.graph.reserved import ReservedName
from swarm_consensus.core.manifest import (
    ClientAttribute,
    Manifest,
    MessageKind,
    NodeSettings,
    Part,
    RecordKind,
    RuntimePart,
    Verb,
)
from swarm_consensus.core.radio.wire.frame import TrafficClass

_READ = Right('read_shared', Use.PRIVATE, 'Read the shared state.', 'key')
_WRITE = Right(
    'write_shared', Use.CHANGE, 'Change the shared state.', 'key', changes=NameSpace.SHARED_KEY
)

MANIFEST = Manifest(
    name='shared_state',
    requires=('keyvalue',),
    consensus_settings=NodeSettings('settings:SharedStateSettings', rank=6, before='record'),
    runtime=(
        RuntimePart(
            'runtime.feature:SharedFeature',
            order=70,
            requests=('messages:SharedInput',),
            receives=True,
            standby='runtime.standby:SharedStandby',
        ),
    ),
    messages=(
        MessageKind(96, 'protocol.messages:Delta', TrafficClass.BELIEF),
        MessageKind(97, 'protocol.messages:StateDigest', TrafficClass.BELIEF, coalescing=()),
        MessageKind(98, 'protocol.messages:Pull', TrafficClass.BULK, coalescing=()),
        MessageKind(99, 'protocol.messages:Dots', TrafficClass.BULK),
        MessageKind(100, 'protocol.messages:Pulled', TrafficClass.BULK),
    ),
    records=(
        RecordKind('shared', 1, 'protocol.effects:ReplicaMetadata'),
        RecordKind('shared/', 1, 'runtime.records:KeptWrite'),
        RecordKind('shared_request/', 1, 'runtime.requests:DoneRequest'),
        RecordKind('shared_seen/', 1, 'runtime.requests:SeenBucket'),
    ),
    verbs=(Verb('state', 'cli'),),
    client=ClientAttribute(
        'shared',
        'client.methods:SharedState',
        'client.methods:AsyncioSharedState',
        title='Shared state',
        exports=(
            'client.values:SharedEvent,SharedOutcome,SharedReading',
            'protocol.kinds:SharedKind',
            'protocol.operations:SharedItem',
        ),
    ),
    part=Part('node.interface:SharedInterface'),
    reserved=(ReservedName(NameSpace.KEY, 'swarm_consensus/shared_state/settled', None),),
    names=(
        topic(
            'shared_events',
            'SharedEvent',
            'Changes of the shared state, as this robot learns of them.',
            OUT,
            rank=10,
            stations=offer(_READ),
        ),
        service(
            'shared_change',
            'SharedChange',
            'Change the shared state.',
            rank=14,
            stations=offer(_WRITE),
            channel=ChannelValues('SharedRequest', 'SharedResponse', idempotent=True),
        ),
        service(
            'shared_read',
            'SharedRead',
            'Read the shared state.',
            rank=15,
            stations=offer(_READ.with_scopes(lambda r: (r.key or r.prefix.rpartition('/')[0],))),
            channel=ChannelValues('SharedReadRequest', 'SharedReadResponse', idempotent=True),
        ),
    ),
)
