"""Values that the node and the runtime exchange about the tally."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.feature_values import FeatureInput, FeatureOutput
from swarm_consensus.features.tally.protocol import TallyOutcome


@value
class TallyRequest(FeatureInput):
    """Request to add the amount `operation`; it is applied once per `request_id`."""

    key: int
    operation: int
    request_id: str
    timeout_ns: int


@value
class TallyResponse(FeatureOutput):
    """Response to the TallyRequest with the same `key`."""

    key: int
    status: Status
    reason: str
    outcome: TallyOutcome | None = None
