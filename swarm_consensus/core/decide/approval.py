"""Whether a verdict may replace the decision in force, by this robot's policy and the voters'."""

from __future__ import annotations

from collections.abc import Collection

from swarm_consensus.core.base.values import replace
from swarm_consensus.core.decide.fusion.open_subjects import Subjects
from swarm_consensus.core.decide.policy.electorate import (
    STRICTER,
    Electorate,
    applies_to_pool,
    firmest_supported,
)
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.policy.tuning import PoliciesInForce
from swarm_consensus.core.decide.values.types import Decision, Level, Status, Verdict


class VoterApproval:
    """Applies the policies of the voters to this robot's tables."""

    def __init__(self, subjects: Subjects, policies: PoliciesInForce) -> None:
        self._subjects = subjects
        self._policies = policies
        self._file_labels = {name: policy.labels for name, policy in policies.untuned.items()}

    def approved(
        self,
        subject: str,
        verdict: Verdict,
        voters: Electorate,
        current: Decision | None,
        alive: Collection[str],
        now_ns: int,
    ) -> Verdict | None:
        """
        Return this robot's verdict as far as a majority of the voters supports it.

        :param current: the committed decision that the verdict would replace.
        :returns: None while a policy requires waiting; a verdict with the status NO_QUORUM if the
            result depends on voters whose policy is unknown; UNDECIDED if a majority is against.
        """
        if voters.own_policies_have_majority:
            return verdict
        own = self._policies.find(subject)
        assert own is not None
        file_labels = self._file_labels[own.name]
        verdicts: list[tuple[Verdict | None, int]] = []
        for announced, count in voters.count_by_policy(subject, own):
            policy = None if announced is None else self._policies.tuned(announced)
            if policy is not None and policy.labels and policy.labels == file_labels:
                # Peers announce the labels of their file, and the log changes them on all robots.
                policy = replace(policy, labels=own.labels, labels_hash=own.labels_hash)
            if policy is not None and applies_to_pool(policy, own):
                theirs = self._subjects.verdict(subject, now_ns, alive, policy)
                if theirs is None or _replaces(theirs, current, policy):
                    verdicts.append((theirs, count))
        supported = firmest_supported(verdict, verdicts, voters.is_enough_support)
        if supported is not None and _replaces(supported, current, own):
            return supported
        is_fused = own.level is Level.FUSED
        if any(theirs is None for theirs, _ in verdicts) or (is_fused and voters.pending):
            return None
        if (
            voters.unknown
            and not is_fused
            and firmest_supported(verdict, verdicts, voters.may_become_enough)
        ):
            return replace(verdict, status=Status.NO_QUORUM)
        if not self._subjects.is_past_deadline(subject, own, now_ns):
            return None
        return replace(verdict, status=Status.UNDECIDED, reason=STRICTER)


def _replaces(verdict: Verdict, current: Decision | None, policy: Policy) -> bool:
    if current is None:
        return True
    is_firm = verdict.status is Status.DECIDED
    return replaces_decision(current, verdict.choice, policy, is_firm=is_firm)


def replaces_decision(current: Decision, label: str, policy: Policy, *, is_firm: bool) -> bool:
    """Return whether a verdict for a label replaces the current decision."""
    if current.status is Status.LOW_CONFIDENCE and is_firm:
        # It was a best guess at the deadline, so a firm verdict replaces it even with the same
        # label.
        return True
    return policy.revise and not policy.is_same_answer(current.choice, label)
