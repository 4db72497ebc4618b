"""Manifest of dispatch."""

from __future__ import annotations

from swarm_consensus.core.base.graph.access import (
    ADD_TASK,
    BEGIN_MISSION,
    READ_MISSIONS,
    READ_TASKS,
    offer,
)
from swarm_consensus.core.base.graph.name import ChannelValues, service
from swarm_consensus.core.manifest import (
    ClientAttribute,
    LogCommandKind,
    Manifest,
    Part,
    RuntimePart,
)

# The first format that has receipts and events.
FORMAT = 27

MANIFEST = Manifest(
    name='dispatch',
    requires=('missions', 'tasks'),
    runtime=(RuntimePart('runtime:DispatchFeature', requests=('messages:DispatchInput',)),),
    commands=(LogCommandKind(23, 'protocol.table:DispatchTable', format=FORMAT),),
    part=Part('node:DispatchServices'),
    client=ClientAttribute(
        'dispatch',
        'client:DispatchMethods',
        'client:AsyncioDispatchMethods',
        title='Dispatch',
        exports=('client:DispatchOutcome,WorkReading', 'messages:PageKind'),
    ),
    names=(
        service(
            'dispatch_work',
            'DispatchWork',
            'Add a task or begin a mission, once for each name.',
            stations=offer(
                ADD_TASK.with_scopes(lambda r: () if r.code else (r.name,)),
                BEGIN_MISSION.with_scopes(lambda r: (r.code,) if r.code else ()),
            ),
            channel=ChannelValues('DispatchRequest', 'DispatchResponse', idempotent=True),
        ),
        service(
            'read_work',
            'ReadWork',
            'Read tasks, missions or their events with all fields.',
            stations=offer(
                READ_TASKS.when(lambda r: r.kind != r.MISSIONS),
                READ_MISSIONS.when(lambda r: r.kind != r.TASKS),
            ),
        ),
    ),
)
