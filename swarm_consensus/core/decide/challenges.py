"""Whether the evidence on a decided subject calls for a new decision; used by coordinator.py."""

from __future__ import annotations

from swarm_consensus.core.decide.answers.support import Support
from swarm_consensus.core.decide.approval import replaces_decision
from swarm_consensus.core.decide.fusion.open_subjects import Subjects
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.types import Decision, Gossip, Status, Verdict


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
    """Return whether a change must wait for the deadline, because no robot favours its label."""
    if verdict is None or subjects.is_past_deadline(current.subject, policy, now_ns):
        return False
    return is_unfavoured_change(subjects, current, verdict, policy, now_ns)


def is_unfavoured_change(
    subjects: Subjects, current: Decision, verdict: Verdict, policy: Policy, now_ns: int
) -> bool:
    """
    Return whether a verdict has a new label that is no robot's best.

    While a scene changes, beliefs of the old and the new one can fuse to a third label.
    """
    # Sums do not tell what single robots believe.
    if (
        policy.numbers
        or policy.gossip is Gossip.AVERAGING
        or verdict.choice in ('', current.choice)
    ):
        return False
    return not subjects.is_best_label_of_any_robot(current.subject, verdict.choice, now_ns)
