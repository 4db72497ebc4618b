"""Manifest of missions."""

from swarm_consensus.core.base.graph.access import (
    BEGIN_MISSION,
    READ_MISSIONS,
    NameSpace,
    Right,
    Use,
    offer,
)
from swarm_consensus.core.base.graph.name import OUT, ChannelValues, action, service, topic
from swarm_consensus.core.base.graph.reserved import ReservedName
from swarm_consensus.core.manifest import (
    ClientAttribute,
    Manifest,
    NodeSettings,
    Part,
    RuntimePart,
    Verb,
)

_QUERY = Right('query_mission', Use.PRIVATE, 'Query a mission.', 'mission')
_SIGNAL = Right('signal_mission', Use.CHANGE, 'Send a signal to a mission.', 'mission')
_CANCEL = Right('cancel_mission', Use.CHANGE, 'Cancel or forget a mission.', 'mission')

MANIFEST = Manifest(
    name='missions',
    requires=('event_log', 'keyvalue', 'search', 'site', 'tasks'),
    findings='finding_kinds',
    consensus_settings=NodeSettings('settings:MissionSettings', rank=8),
    client=ClientAttribute(
        '',
        'client.methods:MissionMethods',
        'client.methods:AsyncioMissionMethods',
        title='Missions',
        exports=(
            'client.values:MissionAnswer,MissionChange,MissionEntry,MissionList,MissionReport',
            'client.values:MissionRun',
            'protocol.events:MissionStatus',
            'protocol.operations:MissionResultStatus',
        ),
    ),
    runtime=(
        RuntimePart(
            'runtime.feature:MissionFeature',
            order=40,
            requests=('messages:MissionInput',),
            requests_at_boot=('messages:OrphanGoals',),
            needed=lambda core: (
                core.arguments.get('missions') is not None or core.state.missions_used
            ),
            arguments=('missions',),
        ),
        RuntimePart(
            'watches:MissionWatches',
            requests=('messages:MissionWatchRequest', 'messages:MissionWatchCancelled'),
        ),
    ),
    verbs=(Verb('missions', 'cli.missions'),),
    part=Part('node.interface:MissionInterface', replay='node.recording:replay_arguments'),
    schema='checks:SCHEMA',
    # The searches for a robot. A task of the same name would interfere with the mission.
    reserved=(
        ReservedName(NameSpace.KEY, 'swarm_consensus/missions/without_code/...', None),
        ReservedName(NameSpace.TASK, 'swarm_consensus/...', _CANCEL),
    ),
    names=(
        topic(
            'mission_events',
            'MissionState',
            'Changes of missions, as this robot applies them.',
            OUT,
            rank=23,
            stations=offer(READ_MISSIONS),
        ),
        service(
            'change_mission',
            'ChangeMission',
            'Begin, signal, cancel and forget missions.',
            rank=21,
            stations=offer(
                BEGIN_MISSION.when(lambda r: r.operation == r.BEGIN),
                _SIGNAL.when(lambda r: r.operation == r.SIGNAL),
                _CANCEL.when(lambda r: r.operation in (r.CANCEL, r.FORGET)),
            ),
            channel=ChannelValues('MissionRequest', 'MissionResponse', idempotent=True),
        ),
        service(
            'query_mission',
            'QueryMission',
            'Query a mission.',
            rank=22,
            stations=offer(_QUERY),
            channel=ChannelValues('MissionQueryRequest', 'MissionQueryResponse', idempotent=True),
        ),
        service(
            'list_missions',
            'ListMissions',
            'List missions.',
            rank=23,
            stations=offer(READ_MISSIONS),
            channel=ChannelValues('MissionsRequest', 'MissionsResponse', idempotent=True),
        ),
        action(
            'run_mission',
            'RunMission',
            'Begin a mission and wait for its end.',
            rank=3,
            stations=offer(BEGIN_MISSION, READ_MISSIONS, cancel=(_CANCEL,)),
        ),
    ),
)
