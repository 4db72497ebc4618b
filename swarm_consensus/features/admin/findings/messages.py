"""Runtime input of acknowledgements."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.core.loop.values.feature_values import FeatureInput


@value
class AcknowledgeRequest(FeatureInput):
    """Request to acknowledge a finding up to `event` (0: all); answered by a KeyValueResponse."""

    key: int
    code: str
    event: int
    request_id: str
    timeout_ns: int
