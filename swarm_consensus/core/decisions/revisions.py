"""What belongs to one revision of a decision, and how revisions are ordered."""

from __future__ import annotations

from swarm_consensus.core.decisions.estimates import parse_estimates
from swarm_consensus.core.decisions.types import Decision, Level


def position(decision: Decision) -> int:
    """Return a number that increases with each decision, until the subject is forgotten."""
    return decision.index if decision.level is Level.COMMITTED else decision.revision


def fixed_choice(choice: str) -> str | tuple[float, ...]:
    """Return the part of a choice that belongs to its revision; a read may widen intervals."""
    return tuple(estimate.value for estimate in parse_estimates(choice)) or choice
