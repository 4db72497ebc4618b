"""Runtime inputs of the record of work."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.core.runtime_types.feature_values import FeatureInput


@value
class RecordRequest(FeatureInput):
    """Request to start recording; it must precede the first log entry of a boot."""
