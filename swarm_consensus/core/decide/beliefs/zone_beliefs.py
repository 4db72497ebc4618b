"""The belief of a camera on a zone."""

from __future__ import annotations

from collections.abc import Sequence

from swarm_consensus.core.decide.beliefs.messages import BeliefSeen
from swarm_consensus.core.decide.values.zones import PRESENCE_LABELS, seen_log_likelihood
from swarm_consensus.core.radio.wire.hashes import zone_hash


def zone_belief(subject: str, zone: Sequence[float], cells: bytes, age_ns: int) -> BeliefSeen:
    """Return the belief of a camera on the cells of a zone."""
    labels_hash = zone_hash(PRESENCE_LABELS, zone)
    return BeliefSeen(subject, labels_hash, seen_log_likelihood(cells), age_ns, cells)
