"""Whether the evidence on a decided subject calls for a new decision; used by coordinator.py."""

from __future__ import annotations

from swarm_consensus.core.decisions.policy import Policy
from swarm_consensus.core.decisions.subjects import Subjects
from swarm_consensus.core.decisions.types import Decision, Status, Verdict
from swarm_consensus.core.subjects.approval import replaces_decision
from swarm_consensus.core.subjects.support import Support


def is_challenged(
    subjects: Subjects, current: Decision, support: Support | None, policy: Policy, now_ns: int
) -> bool:
    """Return whether the evidence would replace a decision, now or at the deadline."""
    if support is None:
        return False
    # Numbers differ in each table, so their deadline would never pass.
    if current.status is Status.LOW_CONFIDENCE and policy.labels:
        subject = current.subject
        subjects.restart_deadline_on_new_label(subject, support.label, support.confidence, now_ns)
    return replaces_decision(current, support.label, policy, is_firm=support.is_firm)


def may_be_transient(
    subjects: Subjects, current: Decision, verdict: Verdict | None, policy: Policy, now_ns: int
) -> bool:
    """
    Return whether a change must wait for the deadline, because no robot favours its label.

    While a scene changes, beliefs of the old and the new one can fuse to a third label.
    """
    subject = current.subject
    if verdict is None or policy.numbers or subjects.is_past_deadline(subject, policy, now_ns):
        return False
    is_change = verdict.choice not in ('', current.choice)
    return is_change and not subjects.is_best_label_of_any_robot(subject, verdict.choice, now_ns)
