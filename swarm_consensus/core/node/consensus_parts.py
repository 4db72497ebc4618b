"""The parts of consensus_node, one for each feature with services, topics or actions."""

from __future__ import annotations

from collections.abc import Callable

from swarm_consensus.core.node.belief_topics import BeliefTopics
from swarm_consensus.core.node.membership_services import MembershipServices
from swarm_consensus.core.node.node_part import NodePart, PartContext
from swarm_consensus.core.node.status_topics import StatusTopics
from swarm_consensus.core.node.subject_services import SubjectServices
from swarm_consensus.features.event_log.node.services import StreamServices
from swarm_consensus.features.keyvalue.node.services import KeyValueServices
from swarm_consensus.features.missions.node.services import MissionServices
from swarm_consensus.features.models.node.services import model_services
from swarm_consensus.features.recall.node.services import memory_services
from swarm_consensus.features.shared_state.node.services import SharedServices
from swarm_consensus.features.stop.node.services import StopServices
from swarm_consensus.features.tasks.node.services import TaskServices


def track_topics(context: PartContext) -> NodePart | None:
    """Return the part for tracks, importing its dependencies only if they are needed."""
    if context.values['map_from_objects']:
        from swarm_consensus.features.objects.node.localization import LocalizedObjectTopics

        return LocalizedObjectTopics(context)
    if context.values['objects']:
        from swarm_consensus.features.objects.node.object_topics import ObjectTopics

        return ObjectTopics(context)
    if not context.values['tracks']:
        return None
    from swarm_consensus.features.objects.node.track_topics import TrackTopics

    return TrackTopics(context)


# Part factories; each returns None if the parameters disable its feature.
PARTS: tuple[Callable[[PartContext], NodePart | None], ...] = (
    # These come first because they tap the other parts' topics.
    StreamServices,
    memory_services,
    SubjectServices,
    StatusTopics,
    BeliefTopics,
    MembershipServices,
    StopServices,
    KeyValueServices,
    SharedServices,
    MissionServices,
    TaskServices,
    model_services,
    track_topics,
)
