"""Why an answer may be outdated. Every screen that shows a present answer asks this module."""

from __future__ import annotations

from collections.abc import Container

from swarm_consensus.views.values import RobotDecision, SwarmView

# An answer whose evidence is older than this is shown as last known.
EVIDENCE_CURRENT_S = 10.0


def answer_doubts(view: SwarmView) -> dict[str, str]:
    """Return, by subject, why its answer may be outdated; '' if it is current."""
    heard = {row.robot for row in view.robots if row.heard}
    with_quorum = {row.robot for row in view.robots if row.has_quorum}
    return {each.subject: answer_doubt(each.answer, heard, with_quorum) for each in view.subjects}


def answer_doubt(
    answer: RobotDecision | None, heard: Container[str], with_quorum: Container[str]
) -> str:
    """Return why the answer may be outdated; '' if it is current, or if there is none."""
    if answer is None:
        return ''
    if answer.expired:
        return 'expired'
    if answer.robot not in heard:
        return 'robot not heard'
    if answer.level != 'fused' and answer.robot not in with_quorum:
        return 'no quorum'
    if answer.proposed:
        return ''
    if answer.oldest_age_s is None:
        return 'age unknown'
    return 'no recent evidence' if answer.oldest_age_s > EVIDENCE_CURRENT_S else ''
