"""The messages of a subject with `expires_after`."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from swarm_consensus.core.client.values import Decision
from swarm_consensus.core.decide.values.types import Level, Status


def supported(level: Level = Level.COMMITTED, **changes: Any) -> Decision:
    """Return the first decision on a door."""
    decision = Decision(
        subject='door/1',
        revision=1,
        choice='open',
        value=b'',
        confidence=0.9,
        level=level,
        status=Status.DECIDED,
        index=5 if level is Level.COMMITTED else 0,
        term=0,
        proposer='',
        voters=('r1', 'r2'),
        latency_s=0.25,
        reason='',
        robots=2,
        oldest_age_s=0.5,
    )
    return replace(decision, **changes)


def expiry_of(decision: Decision) -> Decision:
    """Return the message that withdraws a decision."""
    return replace(
        decision,
        status=Status.UNDECIDED,
        choice='',
        confidence=0.0,
        voters=(),
        latency_s=0.0,
        reason='no evidence',
        oldest_age_s=5.0,
    )


def return_of(decision: Decision) -> Decision:
    """Return the message by which an expired decision returns."""
    revision = decision.revision + (decision.level is Level.FUSED)
    return replace(decision, revision=revision, latency_s=0.0)
