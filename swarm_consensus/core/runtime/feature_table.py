"""Table of a robot's features, and the type lists derived from it."""

from __future__ import annotations

from typing import Any

from swarm_consensus.core.decisions.requests import SubjectRequests
from swarm_consensus.core.fusion.evidence_exchange import EvidenceExchange
from swarm_consensus.core.membership.leadership_transfers import LeadershipTransfers
from swarm_consensus.core.membership.voter_changes import VoterChanges
from swarm_consensus.core.runtime.events import (
    FrameArrived,
    FramesOutOfReach,
    FrameUnreadable,
    Tuned,
)
from swarm_consensus.core.runtime.features import Feature
from swarm_consensus.features.agreed.runtime.feature import AgreedFeature
from swarm_consensus.features.event_log.runtime.feature import StreamFeature
from swarm_consensus.features.event_log.runtime.trail import AuditFeature
from swarm_consensus.features.keyvalue.runtime import KeyValueRequests
from swarm_consensus.features.missions.runtime.feature import MissionFeature
from swarm_consensus.features.models.runtime.feature import ModelFeature
from swarm_consensus.features.objects.runtime.feature import ObjectFeature
from swarm_consensus.features.recall.runtime import RecallFeature
from swarm_consensus.features.shared_state.runtime.feature import SharedFeature
from swarm_consensus.features.stop.runtime.feature import StopFeature
from swarm_consensus.features.tasks.runtime.feature import TaskFeature
from swarm_consensus.features.tasks.runtime.objects import TaskObjectFeature

# In the order in which each step calls them.
FEATURES: tuple[type[Feature], ...] = (
    StopFeature,
    VoterChanges,
    LeadershipTransfers,
    KeyValueRequests,
    MissionFeature,
    TaskFeature,
    AgreedFeature,
    SharedFeature,
    ModelFeature,
    ObjectFeature,
    TaskObjectFeature,
    RecallFeature,
    StreamFeature,
    AuditFeature,
)

_WITH_REQUESTS: tuple[type[Feature], ...] = (SubjectRequests, EvidenceExchange, *FEATURES)
# All input types of the runtime.
INPUT_TYPES: tuple[type[Any], ...] = (
    *(FrameArrived, FrameUnreadable, FramesOutOfReach, Tuned),
    *[
        kind
        for feature in _WITH_REQUESTS
        for kind in (*feature.requests, *feature.requests_at_boot)
    ],
)
