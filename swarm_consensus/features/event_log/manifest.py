"""Manifest of the event log."""

from functools import partial

from swarm_consensus.core.base.graph.access import WRITE_HISTORY, NameSpace, Right, Use, offer
from swarm_consensus.core.base.graph.name import ChannelValues, service
from swarm_consensus.core.base.graph.reserved import ReservedName
from swarm_consensus.core.manifest import (
    ClientAttribute,
    ClientHandle,
    Manifest,
    MessageKind,
    NodeSettings,
    Part,
    RuntimePart,
    Verb,
)
from swarm_consensus.core.radio.wire.frame import TrafficClass

_message = partial(MessageKind, traffic_class=TrafficClass.BULK)

_APPEND = Right(
    'append_events', Use.CHANGE, 'Write into the event log.', 'stream', changes=NameSpace.STREAM
)
_READ = Right('read_events', Use.PRIVATE, 'Read the event log.', 'stream')
_BUILT_IN = (
    *('decisions', 'evidence', 'members', 'mission_steps', 'missions'),
    *('objects', 'positions', 'stops', 'tasks', 'work_record'),
)
# The position, the lock and the members of a consumer, whose name may contain slashes.
_CONSUMER_KEYS = r'log/(?!@shared/).+?/(?P<stream>[^/]+)/(@members/[^/]+|[^/]+(/holder)?)'

MANIFEST = Manifest(
    name='event_log',
    requires=('keyvalue',),
    consensus_settings=NodeSettings('settings:EventLogSettings', rank=1, before='autostart'),
    runtime=(
        RuntimePart(
            'runtime.feature:EventLogFeature',
            order=120,
            requests=('messages:StreamLetters',),
            receives=True,
            needed=lambda core: core.config.features['event_log'].copies,
            on_demand=False,
        ),
        RuntimePart(
            'runtime.trail:EventLogTrail', order=130, requests_at_boot=('messages:TrailRequest',)
        ),
    ),
    messages=(
        _message(88, 'protocol.messages:StreamHoldings'),
        _message(89, 'protocol.messages:StreamFetch'),
        _message(90, 'protocol.messages:StreamPiece'),
    ),
    verbs=(Verb('log', 'cli.log'),),
    client=ClientAttribute(
        'log',
        'client.methods:EventLog',
        'client.methods:AsyncioEventLog',
        title='Event log',
        exports=('client.values:AppendedRecords,LogPage,LogRecord,RecordsGoneError,StreamList',),
        handles=(ClientHandle('shared', 'client.shared_log:SharedLog', title='Shared streams'),),
    ),
    part=Part('node.interface:StreamInterface', validator='node.validation:validate', taps=True),
    schema='checks:SCHEMA',
    reserved=(
        ReservedName(NameSpace.STREAM, 'audit', None),
        *(
            ReservedName(NameSpace.STREAM, name, WRITE_HISTORY, enabled_by='event_streams')
            for name in _BUILT_IN
        ),
        ReservedName(NameSpace.KEY, 'log/@shared/<stream>/...', _APPEND),
        ReservedName(NameSpace.KEY, 'log/<consumer>/<stream>/<robot>', _READ, _CONSUMER_KEYS),
    ),
    names=(
        service(
            'append_records',
            'AppendRecords',
            'Write records into a stream of this robot.',
            rank=10,
            stations=offer(_APPEND),
            channel=ChannelValues(
                'AppendRecordsRequest', 'AppendRecordsResponse', 'channel', large=True
            ),
        ),
        service(
            'read_records',
            'ReadRecords',
            'Read records of a stream of this robot.',
            rank=11,
            stations=offer(_READ),
            channel=ChannelValues(
                'ReadRecordsRequest', 'ReadRecordsResponse', 'channel', idempotent=True
            ),
        ),
    ),
)
