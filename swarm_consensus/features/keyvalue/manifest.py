"""Manifest of the key-value store."""

from typing import Any

from swarm_consensus.core.base.graph.access import NameSpace, Right, Use, offer
from swarm_consensus.core.base.graph.name import OUT, ChannelValues, service, topic
from swarm_consensus.core.base.graph.reserved import ReservedName
from swarm_consensus.core.manifest import (
    ClientAttribute,
    ClientHandle,
    Manifest,
    NodeSettings,
    Part,
    RuntimePart,
    Verb,
)

_READ = Right('read_keys', Use.PRIVATE, 'Read the key-value store.', 'key')
_WRITE = Right(
    'write_keys', Use.CHANGE, 'Change the key-value store.', 'key', changes=NameSpace.KEY
)
_LEASE = Right('hold_leases', Use.CHANGE, 'Create leases and keep them alive.')


def _written(request: Any) -> tuple[str, ...]:
    if request.operation in (request.GRANT, request.KEEP_ALIVE):
        return ()
    # Revoking a lease deletes its keys, which can have any name.
    return ('' if request.operation == request.REVOKE else request.key,)


def _read(request: Any) -> tuple[str, ...]:
    # The prefix `a/b` also finds `a/bc`, so it needs the right for `a`.
    return (request.key or request.prefix.rpartition('/')[0],)


MANIFEST = Manifest(
    name='keyvalue',
    consensus_settings=NodeSettings('settings:KeyValueSettings', rank=4, before='record'),
    client=ClientAttribute(
        '',
        'client.methods:KeyValueMethods',
        'client.methods:AsyncioKeyValueMethods',
        title='Key-value store',
        exports=(
            'client.values:KeyChange,KeyEvent,KeyEventKind,KeyRange',
            'protocol.operations:Item,ResultStatus',
        ),
        handles=(
            ClientHandle('lock', 'client.locks:Lock', title='Locks'),
            ClientHandle('election', 'client.locks:Election', title='Elections'),
        ),
    ),
    runtime=(
        RuntimePart(
            'runtime:KeyValueRequests',
            order=30,
            requests=('messages:KeyValueInput',),
            # It buffers changes for watches that start in the past.
            needed=lambda core: True,
        ),
    ),
    verbs=(Verb('kv', 'cli'),),
    part=Part('node.services:KeyValueServices'),
    reserved=(ReservedName(NameSpace.KEY, 'swarm_consensus/...', None),),
    names=(
        topic(
            'key_events',
            'KeyEvent',
            'Changes of the key-value store, as this robot applies them.',
            OUT,
            rank=9,
            stations=offer(_READ, latched=True),
        ),
        service(
            'key_value',
            'KeyValue',
            'Change the key-value store.',
            rank=7,
            stations=offer(
                _WRITE.with_scopes(_written),
                _LEASE.when(lambda r: r.operation in (r.GRANT, r.KEEP_ALIVE)),
            ),
            channel=ChannelValues('KeyValueRequest', 'KeyValueResponse', idempotent=True),
        ),
        service(
            'transaction',
            'Transaction',
            'Change several keys at once, or none of them.',
            rank=8,
            stations=offer(
                _WRITE.with_scopes(
                    lambda r: (op.key for op in r.operations if op.operation != op.CHECK)
                ),
                _READ.with_scopes(
                    lambda r: (op.key for op in r.operations if op.operation == op.CHECK)
                ),
            ),
            channel=ChannelValues('TransactionRequest', 'KeyValueResponse', idempotent=True),
        ),
        service(
            'range',
            'Range',
            'Read the key-value store.',
            rank=9,
            stations=offer(_READ.with_scopes(_read)),
            channel=ChannelValues('RangeRequest', 'RangeResponse', idempotent=True),
        ),
    ),
)
