"""
The policies of the voters, and the rule that a decision must meet those of a majority.

Policies need not be comparable: one may demand more robots and another more confidence. So they are
never ranked. Each is applied to the same evidence, and the results are counted.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Protocol

from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.decide.policy.policy import Policies, Policy
from swarm_consensus.core.decide.values.types import Gossip, Level, Status, Verdict

STRICTER = 'the evidence does not meet the policy of a majority of the voters'


@value
class Electorate:
    """
    One robot's knowledge of the voters' policies.

    :param needed: size of a majority.
    :param same: number of voters that have the policies of this robot.
    :param others: all other known policies, each with its number of voters.
    :param silent: number of voters that have not told their policies, and are not waited for.
    :param unknown: number of voters whose policies are unknown for now.
    :param pending: whether one of the `unknown` is about to answer.
    """

    needed: int
    same: int
    others: tuple[tuple[Policies, int], ...] = ()
    silent: int = 0
    unknown: int = 0
    pending: bool = False

    @property
    def own_policies_have_majority(self) -> bool:
        """Return whether this robot's own policies are those of a majority."""
        return self.is_enough_support(self.same)

    def count_by_policy(self, subject: str, own: Policy | None) -> list[tuple[Policy | None, int]]:
        """Return the known policies of a subject, each with its number of voters."""
        counts = [
            (own, self.same),
            *[(policies.find(subject), count) for policies, count in self.others],
        ]
        return [(policy, count) for policy, count in counts if count]

    def is_enough_support(self, support: int) -> bool:
        """Return whether so many known voters are enough. The silent count if none is against."""
        if support >= self.needed:
            return True
        unopposed = support == self.same + sum(count for _, count in self.others)
        return unopposed and not self.pending and support + self.silent >= self.needed

    def may_become_enough(self, support: int) -> bool:
        """Return whether so many known voters would be enough together with all the others."""
        return support + self.silent + self.unknown >= self.needed


class VoterPolicies(Protocol):
    """What the peers have announced (core/members/comparison/exchange.py)."""

    # Whether any peer has had other policies since this robot started.
    policies_differ: bool

    def electorate(self, level: Level, now_ns: int) -> Electorate:
        """Return the policies of the robots that vote at a level."""


def applies_to_pool(policy: Policy, own: Policy) -> bool:
    """Return whether a voter's policy can judge the evidence that was collected under `own`."""
    # A decision of the log gives all that the level fused promises, but not the other way round.
    if policy.level not in (own.level, Level.FUSED):
        return False
    if (policy.labels, policy.numbers, policy.gossip) != (own.labels, own.numbers, own.gossip):
        return False
    # Other gossip delivers the evidence already fused.
    return own.gossip is Gossip.EXACT or (
        (policy.fusion, policy.half_life_ns, policy.evidence_age_max_ns)
        == (own.fusion, own.half_life_ns, own.evidence_age_max_ns)
        and (own.gossip is Gossip.ROBUST or policy.correlation <= own.correlation)
        and (own.gossip is not Gossip.ROBUST or policy.liars <= own.liars)
    )


def support_of(verdict: Verdict, verdicts: Iterable[tuple[Verdict | None, int]]) -> int:
    """Return the number of voters whose verdict has the same choice, and is at least as firm."""
    return sum(
        count
        for other, count in verdicts
        if other is not None
        and other.choice == verdict.choice
        and other.status in (Status.DECIDED, verdict.status)
    )


def firmest_supported(
    verdict: Verdict, verdicts: list[tuple[Verdict | None, int]], enough: Callable[[int], bool]
) -> Verdict | None:
    """Return a verdict with the firmest status that enough voters support, or None."""
    candidates = (verdict, replace(verdict, status=Status.LOW_CONFIDENCE))
    return next(
        (candidate for candidate in candidates if enough(support_of(candidate, verdicts))), None
    )
