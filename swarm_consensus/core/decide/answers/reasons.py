"""The texts in the field `reason` of an answer: which evidence there is, and whose is missing."""

from __future__ import annotations

from collections.abc import Mapping

from swarm_consensus.core.base.confidence import format_confidence
from swarm_consensus.core.decide.beliefs.belief_health import BeliefHealth, describe_evidence_count
from swarm_consensus.core.decide.fusion.contradiction import DISAGREE, describe_favourites
from swarm_consensus.core.decide.fusion.open_subjects import Subjects
from swarm_consensus.core.decide.fusion.table import Fused
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.estimates import parse_estimates
from swarm_consensus.core.decide.values.types import Decision, Status, Verdict


def undecided_reason(health: BeliefHealth, subject: str, verdict: Verdict) -> str:
    """Describe the evidence that was not enough at the deadline."""
    missing = health.describe_missing(subject, verdict.voters)
    reason = f'the deadline passed with {describe_evidence_count(verdict.robots)}{missing}'
    reason += _describe_lead(verdict.choice, verdict.confidence)
    if verdict.reason:
        reason += f'; {verdict.reason}'
    return reason


def low_confidence_reason(health: BeliefHealth, subject: str, result: Verdict | Decision) -> str:
    """Describe whose evidence is missing from a low-confidence answer; '' for other answers."""
    if result.status is not Status.LOW_CONFIDENCE:
        return ''
    missing = health.describe_missing(subject, result.voters)
    return describe_evidence_count(len(result.voters)) + missing if missing else ''


def describe_table(subjects: Subjects, health: BeliefHealth, subject: str, now_ns: int) -> str:
    """Describe the present evidence on a subject."""
    view = subjects.evidence_overview(subject, now_ns)
    if not view.leading:
        return describe_evidence_count(0) + health.describe_missing(subject, ())
    # Sums do not name their robots.
    evidence = describe_evidence_count(len(view.robots)) if view.robots else 'evidence'
    missing = health.describe_missing(subject, view.robots)
    text = evidence + _describe_lead(view.leading, view.confidence) + missing
    fused = subjects.quorum_fusion(subject, now_ns)
    return f'{text}; {fused.disagreement}' if fused and fused.disagreement else text


def objection_reason(
    choice: str, fused: Fused | None, favourites: Mapping[str, str], policy: Policy
) -> str:
    """
    Describe a table that no longer meets the policy for an answer.

    :param favourites: the best label of each robot.
    """
    parts = []
    if fused is not None and fused.disagreement:
        parts.append(fused.disagreement)
    elif len(set(favourites.values())) > 1:
        parts.append(f'{DISAGREE}: {describe_favourites(favourites)}')
    elif favourites and choice not in favourites.values():
        parts.append(describe_favourites(favourites))
    if fused is not None:
        lead = _describe_lead(fused.choice(policy), fused.confidence)
        parts.append(f'with {describe_evidence_count(fused.robots)}{lead}')
    return '; '.join(parts)


def _describe_lead(label: str, confidence: float) -> str:
    if parse_estimates(label):
        return f', giving {label}'
    return f", '{label}' in front with {format_confidence(confidence)}" if label else ''
