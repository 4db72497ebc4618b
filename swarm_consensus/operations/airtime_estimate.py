"""
Estimates how much of a Wi-Fi channel the swarm of a file needs, for `swarm check`.

It counts heartbeats, and the beliefs of the models in the file, on the reference channel of
core/base/airtime.py. It cannot know the writes of programs, the instances of a subject, object
maps, or the traffic of others.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
import math
from typing import Any

from swarm_consensus.core.base.airtime import airtime_ns, packed_airtime_ns
from swarm_consensus.core.base.graph.name import CONSENSUS_NODE
from swarm_consensus.core.base.scale import Scale
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.exchange.own_beliefs import RENEWAL_NS_MIN, renewal_period_ns
from swarm_consensus.core.decide.exchange.support_reports import CROWDED_STRETCH
from swarm_consensus.core.decide.fusion.summary import WHOLE_LABELS_MAX
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.policy.settings import SUBJECT_PREFIX, SubjectSettings, serving
from swarm_consensus.core.decide.values.rule_names import is_entry_point
from swarm_consensus.core.decide.values.types import Gossip, Level
from swarm_consensus.core.log.raft.learners import QUIET_ROUNDS, answer_stretch
from swarm_consensus.core.members.overlay import slow_heartbeat_ns
from swarm_consensus.core.radio.runtime.channel import LENT_FACTOR_MAX, SHARES, ChannelUse
from swarm_consensus.core.radio.wire.frame import SIGNATURE_BYTES
from swarm_consensus.core.ros.node.consensus_settings import policy_from
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.consensus import ConsensusSettings
from swarm_consensus.core.settings.consensus_parameters import with_defaults
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.inference.subjects.questions import answered_subjects

# Above this share, heartbeats leave too little for decisions and for other users of the channel.
HEARTBEATS_SHARE_MAX = 0.6
# The shares of steady and of changing beliefs, if nothing else is sent.
OWN_SHARE = LENT_FACTOR_MAX * SHARES[ChannelUse.BELIEFS]
CHANGES_SHARE = LENT_FACTOR_MAX * SHARES[ChannelUse.CHANGES]
# The sizes of a heartbeat and a report, of an item without numbers, and of each number.
SMALL_MESSAGE_BYTES = 60
ITEM_BYTES = 60
NUMBER_BYTES = 9
# The file does not show how many zones a robot sees at a time.
ZONES_IN_VIEW = 2


@dataclass(frozen=True, slots=True, kw_only=True)
class AirtimeEstimate:
    """
    The shares of the reference channel that a swarm takes, from 0.0 to 1.0 and beyond.

    :param heartbeats: the share of an idle swarm.
    :param renewals: the share of the beliefs of a steady scene, which the pace limits.
    :param reports: the share of the leader's reports to the learners.
    :param changes_hz: how often each model's belief can be sent if all change; 0.0 without models.
    :param costliest: the subject whose renewals take the most, or ''.
    :param hint: the settings of that subject that would help.
    """

    heartbeats: float
    renewals: float
    reports: float
    changes_hz: float
    costliest: str
    hint: str

    def summary(self) -> str:
        """Return the estimate as a line of `swarm check`."""
        text = f'takes about {self.heartbeats:.0%} of an 802.11n access point when idle'
        if not self.changes_hz:
            return text
        steady = self.heartbeats + self.renewals + self.reports
        rounded_hz = float(f'{self.changes_hz:.2g}')
        return (
            f'{text}, and {steady:.0%} in a steady scene;\n'
            f'    if all beliefs change, each is sent about {rounded_hz:g} times a second'
        )

    def warnings(self) -> Iterator[str]:
        """Yield what would not fit on that access point, each with the settings that help."""
        if self.heartbeats > HEARTBEATS_SHARE_MAX:
            factor = math.ceil(self.heartbeats / HEARTBEATS_SHARE_MAX)
            yield (
                f'heartbeats alone take about {self.heartbeats:.0%} of an 802.11n access point; '
                f'without a faster radio, multiply `presence_period`, `peer_timeout`, '
                f'`heartbeat_ticks` and `election_ticks` by {factor}, which detects failures later'
            )
        if self.renewals > OWN_SHARE:
            yield (
                f'renewing the beliefs of a steady scene needs about {self.renewals:.0%} of an '
                f'802.11n access point, where evidence gets {OWN_SHARE:.0%}, so beliefs may expire '
                f"on the way; for subject '{self.costliest}', {self.hint}"
            )


def estimate_airtime(swarm: Swarm) -> AirtimeEstimate:
    """Return the estimate for a valid file, with the timers of its first robot."""
    specs = compose(swarm, swarm.robots[0].name)
    values = with_defaults(next(s.parameters for s in specs if s.executable == CONSENSUS_NODE))
    config = ConsensusSettings.from_values(values)
    policies = {name: _policy(name, values) for name in values['subjects']}
    signature_bytes = SIGNATURE_BYTES if swarm.keys_folder else 0
    # By subject: the airtime of one belief from each of its models.
    rounds_ns: dict[str, int] = {}
    for robot in swarm.robots:
        nodes = (*robot.inference, *robot.detections, *robot.judges, *robot.measurements)
        fed = {name for node in nodes for name in answered_subjects(node.parameters)}
        subjects = {serving(policies, name) for name in fed} - {''}
        zones = sum(bool(policies[subject].zone) for subject in subjects)
        for subject in sorted(subjects):
            if policies[subject].is_revisable:
                cost_ns = _belief_airtime_ns(config, policies[subject], signature_bytes)
                if policies[subject].zone:
                    cost_ns = cost_ns * min(zones, ZONES_IN_VIEW) // zones
                rounds_ns[subject] = rounds_ns.get(subject, 0) + cost_ns
    shares = {
        subject: cost_ns / _period_ns(config, policies[subject])
        for subject, cost_ns in rounds_ns.items()
    }
    costliest = max(shares, key=shares.__getitem__, default='')
    committed = sum(policies[subject].level is Level.COMMITTED for subject in shares)
    reports_ns = airtime_ns(committed * SMALL_MESSAGE_BYTES, _learner_count(config))
    report_period_ns = RENEWAL_NS_MIN * (CROWDED_STRETCH if _is_crowded(config) else 1)
    total_ns = sum(rounds_ns.values())
    return AirtimeEstimate(
        heartbeats=_heartbeats_share(config),
        renewals=sum(shares.values()),
        reports=reports_ns / report_period_ns if committed else 0.0,
        changes_hz=CHANGES_SHARE * SECOND / total_ns if total_ns else 0.0,
        costliest=costliest,
        hint=_hint(policies[costliest]) if costliest else '',
    )


def _policy(name: str, values: Mapping[str, Any]) -> Policy:
    given = SubjectSettings.from_values(values, f'{SUBJECT_PREFIX}{name}.')
    # A rule of the user's may be installed only on the robots, and does not affect the traffic.
    fusion = SubjectSettings().fusion if is_entry_point(given.fusion) else given.fusion
    return policy_from(name, replace(given, fusion=fusion), len(values['robots']))


def _is_crowded(config: ConsensusSettings) -> bool:
    return len(config.robots) >= Scale.CROWDED


def _voter_count(config: ConsensusSettings) -> int:
    return min(config.voters_max or len(config.robots), len(config.robots))


def _learner_count(config: ConsensusSettings) -> int:
    return len(config.robots) - _voter_count(config)


def _heartbeats_share(config: ConsensusSettings) -> float:
    robots = len(config.robots)
    period_ns = slow_heartbeat_ns(config) if _is_crowded(config) else config.presence_period_ns
    presences_hz = robots * (min(robots, Scale.MEDIUM - 1) - 1) * SECOND / period_ns
    # A voter answers each heartbeat of the leader, and a learner at most every second one.
    learners = _learner_count(config)
    per_learner = (1 + 0.5 / answer_stretch(learners)) / QUIET_ROUNDS
    packets = 2 * (_voter_count(config) - 1) + learners * per_learner
    leader_hz = packets * SECOND / (config.heartbeat_ticks * config.tick_ns)
    return (presences_hz + leader_hz) * airtime_ns(SMALL_MESSAGE_BYTES) / SECOND


def _belief_airtime_ns(config: ConsensusSettings, policy: Policy, signature_bytes: int) -> int:
    """Return the airtime that brings one belief to all robots that need it."""
    robots = len(config.robots)
    # A summary is about as large as the largest belief that is sent whole.
    numbers = 2 * len(policy.numbers) or min(len(policy.labels), WHOLE_LABELS_MAX)
    size_bytes = ITEM_BYTES + (policy.cells or numbers * NUMBER_BYTES) + signature_bytes
    if policy.gossip is not Gossip.EXACT:
        return airtime_ns(size_bytes, robots - 1)
    is_for_voters = policy.level is Level.COMMITTED and robots >= Scale.MEDIUM
    copies = (_voter_count(config) if is_for_voters else robots) - 1
    if robots < Scale.LARGE:
        return airtime_ns(size_bytes, copies)
    return airtime_ns(size_bytes) + packed_airtime_ns(size_bytes, copies)


def _period_ns(config: ConsensusSettings, policy: Policy) -> int:
    """Return the time between a robot's messages on a subject in a steady scene."""
    if policy.gossip is not Gossip.EXACT:
        return config.belief_resend_ns
    return renewal_period_ns(len(config.robots), policy.evidence_age_max_ns or None)


def _hint(policy: Policy) -> str:
    if policy.gossip is not Gossip.EXACT:
        return 'use `gossip: exact`, or raise `belief_resend`'
    timers = '`evidence_age_max`' + (' and `expires_after`' if policy.expires_after_ns else '')
    if policy.level is Level.COMMITTED:
        return f'raise {timers}'
    return f'raise {timers}, or use `level: committed`'
