"""Values that the node and the runtime exchange about policies."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.policy.fitted_keys import FittedKeys
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.feature_values import FeatureInput, FeatureOutput
from swarm_consensus.features.tuning.listing import PolicyListing
from swarm_consensus.features.tuning.protocol import TuningAction


@value
class TuningRequest(FeatureInput):
    """Request for an action; `subjects` is the JSON of the new keys by subject, for TUNE."""

    key: int
    action: TuningAction
    subjects: bytes
    request_id: str
    timeout_ns: int


@value
class TuningResponse(FeatureOutput):
    """Response to a TuningRequest; `revision` is as in `PolicyListing`."""

    key: int
    status: Status
    reason: str
    revision: int = 0


@value
class PolicyListRequest(FeatureInput):
    """Request for this robot's policies."""

    key: int


@value
class PolicyListResponse(FeatureOutput):
    """Response to a PolicyListRequest."""

    key: int
    listing: PolicyListing


@value
class CalibrationNotification(FeatureOutput):
    """The tuned keys of this robot's nodes, by name; sent at boot and after each change."""

    nodes: dict[str, FittedKeys]


TuningInput = TuningRequest | PolicyListRequest
