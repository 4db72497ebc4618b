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
from swarm_consensus.core.decide.policy.policy import (
    Policies,
    Policy,
    evidence_age_limit_ns,
    quorum_of,
)
from swarm_consensus.core.decide.policy.settings import default_expiry_s
from swarm_consensus.core.decide.values.rule_names import POOLS
from swarm_consensus.core.decide.values.types import Gossip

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
# The field of a `Policy` that each key sets.
POLICY_FIELDS = {
    'confidence': 'confidence',
    'correlation': 'correlation',
    'quorum': 'quorum',
    'settle': 'settle_ns',
    'deadline': 'deadline_ns',
    'on_deadline': 'decide_at_deadline',
    'evidence_age_max': 'evidence_age_max_ns',
    'expires_after': 'expires_after_ns',
    'half_life': 'half_life_ns',
    'fusion': 'fusion',
    'support': 'support',
}
_QUORUM = re.compile(r'majority|all|[1-9][0-9]{0,8}')


@value
class PolicyTuning:
    """
    The tuned keys of a subject, with the names and units of swarm.yaml; times are in s.

    A key that is None follows each robot's file. Tunings before format 35 have all keys.
    """

    confidence: float | None = None
    correlation: float | None = None
    quorum: str | None = None
    settle: float | None = None
    deadline: float | None = None
    on_deadline: str | None = None
    evidence_age_max: float | None = None
    half_life: float | None = None
    fusion: str | None = None
    support: int | None = None

    @property
    def keys(self) -> dict[str, Any]:
        """Return the keys that are tuned, with their values."""
        return {key: tuned for key, tuned in fields_of(self).items() if tuned is not None}

    @property
    def problem(self) -> str:
        """Return why a value is invalid, or ''."""
        keys = self.keys
        for key, (least, most) in RANGES.items():
            if key in keys and not least <= keys[key] <= most:
                return f'{key} is {keys[key]}, must be from {least} to {most}'
        if self.quorum is not None and not _QUORUM.fullmatch(self.quorum):
            return "quorum must be 'majority', 'all' or a whole number above 0"
        if self.on_deadline not in (None, 'decide', 'give_up'):
            return "on_deadline must be 'decide' or 'give_up'"
        return ''


def can_switch_fusion(old: str, new: str, gossip: Gossip) -> bool:
    """Return whether two fusion rules use the same messages."""
    return old in POOLS and new in POOLS and gossip is Gossip.EXACT


def has_default_expiry(policy: Policy) -> bool:
    """Return whether the decisions of an untuned policy expire by the default of their file."""
    default_s = _default_expiry_s(policy, policy.evidence_age_max_ns / SECOND)
    is_default = 0 < policy.expires_after_ns == round(default_s * SECOND)
    return is_default and not policy.is_expiry_written


def _default_expiry_s(policy: Policy, age_max_s: float) -> float:
    return default_expiry_s({'evidence_age_max': age_max_s, 'gossip': policy.gossip.value})


def tuned_keys(policy: Policy, tuning: PolicyTuning | None) -> dict[str, Any]:
    """Return the keys of swarm.yaml that a tuning changes in a policy, with their values."""
    if tuning is None:
        return {}
    keys = tuning.keys
    if 'fusion' in keys and not can_switch_fusion(policy.fusion, keys['fusion'], policy.gossip):
        del keys['fusion']
    if 'evidence_age_max' in keys and has_default_expiry(policy):
        keys['expires_after'] = _default_expiry_s(policy, keys['evidence_age_max'])
    return keys


def tuned_policy(policy: Policy, tuning: PolicyTuning | None, robots: int) -> Policy:
    """Return a policy with a valid tuning, in a swarm of so many robots."""
    if tuning is None:
        return policy
    changes: dict[str, Any] = {}
    for key, tuned in tuned_keys(policy, tuning).items():
        field = POLICY_FIELDS[key]
        if key == 'quorum':
            # A number also holds if the swarm has shrunk below it since.
            is_number = tuned.isdigit()
            changes[field] = int(tuned) if is_number else quorum_of(tuned, robots, policy.fusion)
        elif key == 'on_deadline':
            changes[field] = tuned == 'decide'
        else:
            changes[field] = round(tuned * SECOND) if field.endswith('_ns') else tuned
    policy = replace(policy, **changes)
    age_max_ns = evidence_age_limit_ns(
        policy.evidence_age_max_ns, policy.expires_after_ns, policy.gossip
    )
    return replace(policy, evidence_age_max_ns=age_max_ns)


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
