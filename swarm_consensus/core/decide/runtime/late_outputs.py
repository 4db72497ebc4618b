"""Keeps the answers of a step that took long, as one that waited for the disk, from looking new."""

from __future__ import annotations

from swarm_consensus.core.base.values import replace
from swarm_consensus.core.decide.answers.present_answers import time_left_ns
from swarm_consensus.core.decide.beliefs.messages import (
    DecideResponse,
    DecisionMade,
    DecisionReadResponse,
)
from swarm_consensus.core.decide.policy.policy import Policies
from swarm_consensus.core.decide.values.types import Decision, withdrawn
from swarm_consensus.core.loop.values.events import Output

WITH_AGE = (DecisionMade, DecideResponse, DecisionReadResponse)


def add_lateness(outputs: list[Output], policies: Policies, late_ns: int) -> None:
    """
    Add the duration of a step to the ages in its outputs.

    A response expires if it is too old by now. A published decision is an event that the event log
    needs, so it keeps its status; its expiry follows in the next step.
    """

    def answer(decision: Decision) -> Decision:
        older = _older(decision, late_ns)
        is_from_evidence = older.status.answered and older.oldest_age_s >= 0.0
        if not is_from_evidence or time_left_ns(older, policies.find(older.subject)) != 0:
            return older
        reason = f"'{older.choice}' has expired (expires_after) while this robot was busy"
        return withdrawn(older, reason, older.oldest_age_s)

    for at, output in enumerate(outputs):
        if isinstance(output, DecisionMade):
            outputs[at] = replace(output, decision=_older(output.decision, late_ns))
        elif isinstance(output, DecideResponse):
            outputs[at] = replace(output, decision=answer(output.decision))
        elif isinstance(output, DecisionReadResponse):
            outputs[at] = replace(output, decisions=tuple(map(answer, output.decisions)))


def _older(decision: Decision, late_ns: int) -> Decision:
    if decision.oldest_age_s < 0.0:
        return decision
    return replace(decision, oldest_age_s=decision.oldest_age_s + late_ns * 1e-9)
