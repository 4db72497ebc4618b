"""Manifest of missions."""

from swarm_consensus.core.graph.name import OUT, action, service, topic
from swarm_consensus.core.manifest import Manifest, NodeSettings, Part, RuntimePart, Verb

MANIFEST = Manifest(
    name='missions',
    requires=('keyvalue', 'tasks'),
    consensus_settings=NodeSettings('settings:MissionSettings', rank=8),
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
            'runtime.observer:MissionWatches',
            requests=('messages:MissionWatchRequest', 'messages:MissionWatchCancelled'),
        ),
    ),
    verbs=(Verb('missions', 'cli.missions'),),
    part=Part('node.interface:MissionInterface', replay='node.recording:replay_arguments'),
    schema='checks:SCHEMA',
    names=(
        topic(
            'mission_events',
            'MissionState',
            'Changes of missions, as this robot applies them.',
            OUT,
            rank=23,
        ),
        service(
            'change_mission', 'ChangeMission', 'Begin, signal, cancel and forget missions.', rank=21
        ),
        service('query_mission', 'QueryMission', 'Ask the code of a mission a question.', rank=22),
        service('list_missions', 'ListMissions', 'List missions.', rank=23),
        action('run_mission', 'RunMission', 'Begin a mission and wait for its end.', rank=3),
    ),
)
