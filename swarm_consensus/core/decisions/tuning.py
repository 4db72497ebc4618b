"""
The keys of a policy that the log can change, and the policies that result (docs/tuning.md).

These keys only judge evidence. The others determine messages or stored state, so robots that
changed them at different moments would not understand each other.
"""

from __future__ import annotations

from collections.abc import Mapping
import re
from typing import Any

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import fields_of, replace, value
from swarm_consensus.core.decisions.policy import Policies, Policy, evidence_age_limit_ns, quorum_of
from swarm_consensus.core.decisions.rule_names import POOLS
from swarm_consensus.core.decisions.types import Gossip

# Part of the wire format, since all robots must accept the same commands and ballots.
RANGES = {
    'confidence': (0, 1),
    'correlation': (0, 1),
    'settle': (0, 60),
    'deadline': (0.01, 3600),
    'evidence_age_max': (0, 86_400),
    'half_life': (0, 86_400),
    'support': (0, 256),
}
_QUORUM = re.compile(r'majority|all|[1-9][0-9]{0,8}')


@value
class PolicyTuning:
    """The tunable keys of a subject, with the names and units of swarm.yaml; times are in s."""

    confidence: float
    correlation: float
    quorum: str
    settle: float
    deadline: float
    on_deadline: str
    evidence_age_max: float
    half_life: float
    fusion: str
    support: int

    @property
    def problem(self) -> str:
        """Return why a value is invalid, or ''."""
        for key, (least, most) in RANGES.items():
            if not least <= getattr(self, key) <= most:
                return f'{key} is {getattr(self, key)}, must be from {least} to {most}'
        if not _QUORUM.fullmatch(self.quorum):
            return "quorum must be 'majority', 'all' or a whole number above 0"
        if self.on_deadline not in ('decide', 'give_up'):
            return "on_deadline must be 'decide' or 'give_up'"
        return ''


def can_switch_fusion(old: str, new: str, gossip: Gossip) -> bool:
    """Return whether two fusion rules use the same messages."""
    return old in POOLS and new in POOLS and gossip is Gossip.EXACT


def tuned_keys(policy: Policy, tuning: PolicyTuning | None) -> dict[str, Any]:
    """Return the keys of swarm.yaml that a tuning overrides in a policy, with their values."""
    if tuning is None:
        return {}
    keys = fields_of(tuning)
    if not can_switch_fusion(policy.fusion, tuning.fusion, policy.gossip):
        del keys['fusion']
    return keys


def tuned_policy(policy: Policy, tuning: PolicyTuning | None, robots: int) -> Policy:
    """Return a policy with a valid tuning, in a swarm of so many robots."""
    if tuning is None:
        return policy
    quorum = tuning.quorum
    age_max_ns = round(tuning.evidence_age_max * SECOND)
    return replace(
        policy,
        confidence=tuning.confidence,
        correlation=tuning.correlation,
        # A number also holds if the swarm has shrunk below it since.
        quorum=int(quorum) if quorum.isdigit() else quorum_of(quorum, robots, policy.fusion),
        settle_ns=round(tuning.settle * SECOND),
        deadline_ns=round(tuning.deadline * SECOND),
        decide_at_deadline=tuning.on_deadline == 'decide',
        evidence_age_max_ns=evidence_age_limit_ns(
            age_max_ns, policy.expires_after_ns, policy.gossip
        ),
        half_life_ns=round(tuning.half_life * SECOND),
        fusion=tuned_keys(policy, tuning).get('fusion', policy.fusion),
        support=tuning.support,
    )


class PoliciesInForce(Policies):
    """
    The policies of a running robot, in a swarm of so many robots.

    :ivar untuned: the policies of swarm.yaml by name, with the labels of pushed models.
    :ivar tunings: the tunings of the log, by the name of their policy.
    """

    def __init__(self, policies: tuple[Policy, ...], robots: int) -> None:
        super().__init__(policies)
        self._robots = robots
        self.untuned = {policy.name: policy for policy in policies}
        self.tunings: Mapping[str, PolicyTuning] = {}

    def tuned(self, policy: Policy) -> Policy:
        """Return a policy of any robot's swarm.yaml as the log has changed it."""
        return tuned_policy(policy, self.tunings.get(policy.name), self._robots)

    def put(self, policy: Policy) -> None:
        """Replace the untuned policy of that name."""
        self.untuned[policy.name] = policy
        super().put(self.tuned(policy))

    def tune(self, tunings: Mapping[str, PolicyTuning]) -> list[str]:
        """Replace all tunings, and return the names of the policies that have another one now."""
        changed = [name for name in self.untuned if tunings.get(name) != self.tunings.get(name)]
        self.tunings = tunings
        for name in changed:
            self.put(self.untuned[name])
        return changed
