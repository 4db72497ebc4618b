"""What belongs to one revision of a decision, and how revisions are ordered."""

from __future__ import annotations

from swarm_consensus.core.decide.values.estimates import parse_estimates
from swarm_consensus.core.decide.values.types import Decision, Level, is_proposed


def position(decision: Decision) -> int:
    """Return a number that increases with each decision, until the subject is forgotten."""
    return decision.index if decision.level is Level.COMMITTED else decision.revision


def has_numbers(decision: Decision) -> bool:
    """Return whether an answer has estimates, which may change within its revision."""
    return not is_proposed(decision) and bool(parse_estimates(decision.choice))


def revision_choice(decision: Decision) -> str:
    """Return the choice as it was decided (core/decide/answers/live_estimates.py)."""
    is_followed = bool(decision.value) and has_numbers(decision)
    return decision.value.decode(errors='replace') if is_followed else decision.choice
