"""
Sends and relays evidence, and passes received evidence to the subjects.

If the swarm has keys, a robot signs its evidence separately from the frame, so relays can neither
modify nor forge it. They can only misreport the transit time; the age at which it left its origin
is signed.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, Any

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decisions.policy import Policy
from swarm_consensus.core.decisions.rule_names import POOLS
from swarm_consensus.core.decisions.subjects import EvidenceResult
from swarm_consensus.core.decisions.summary import BeliefSummary, summary_bounds
from swarm_consensus.core.decisions.types import Gossip, Level, RobotEvidence
from swarm_consensus.core.fusion.evidence_routes import EvidenceRoutes
from swarm_consensus.core.fusion.fused_subjects import (
    HEARS_TOPIC,
    FusedSubjects,
    hello_ticks,
    ticks,
)
from swarm_consensus.core.fusion.own_beliefs import OutgoingBelief, OwnBeliefs
from swarm_consensus.core.fusion.protocol.messages import (
    BODY_BYTES_MAX,
    MESSAGE_TYPES,
    Estimate,
    Items,
    Message,
    RelayItem,
    Shares,
)
from swarm_consensus.core.fusion.protocol.relay import FOR_EVER, KNOWN, REFUSED, Relay
from swarm_consensus.core.fusion.protocol.relay_records import RelayConfig
from swarm_consensus.core.fusion.support_reports import SupportReports
from swarm_consensus.core.runtime.core import Core
from swarm_consensus.core.runtime.features import NEVER, Feature, ticks_until
from swarm_consensus.core.runtime.sender import Sender
from swarm_consensus.core.runtime_types.config import RuntimeConfig
from swarm_consensus.core.runtime_types.events import Output
from swarm_consensus.core.subjects.messages import BeliefSeen
from swarm_consensus.core.subjects.support_report import SupportReport
from swarm_consensus.core.transport.codec import Codec
from swarm_consensus.core.transport.errors import EncodeError, MalformedError
from swarm_consensus.core.transport.frame import TrafficClass
from swarm_consensus.core.transport.guard import Receipt

if TYPE_CHECKING:
    from swarm_consensus.core.fusion.averages import Averages
    from swarm_consensus.core.fusion.robust_fusion import RobustFusion
    from swarm_consensus.core.transport.signing import Signer

# A batch of items may fill at most 1/BATCH_SHARE of a frame.
BATCH_SHARE = 3
# Timeout multiplier for robots out of direct range: their heartbeats need one hello per hop, and
# some hellos are lost.
FAR_FACTOR = 2
# Messages that several robots could send are spread over 1/SPREAD_SHARE of the hello interval.
SPREAD_SHARE = 5

EVIDENCE_MESSAGES = (*MESSAGE_TYPES, RobotEvidence, SupportReport)


@value
class Evidence:
    """
    Body of an item about a subject; the fields are as in `RobotEvidence`.

    :param age_us: age of the evidence when it left its origin.
    """

    labels_hash: int
    log_likelihood: tuple[float, ...]
    weight: float
    age_us: int


@value
class SummaryEvidence:
    """Like `Evidence`, with a summary of the log-likelihoods; since LIVE_FORMAT."""

    labels_hash: int
    summary: BeliefSummary
    weight: float
    age_us: int


# Number 2 is the body `Hearing` of robust_fusion.py.
BODIES: Codec[Evidence | SummaryEvidence] = Codec({1: Evidence, 3: SummaryEvidence})


def relay_config(config: RuntimeConfig, incarnation: int) -> RelayConfig:
    """Return the settings of the relay."""
    near_ticks = max(1, config.peer_timeout_ns // config.tick_ns)
    return RelayConfig(
        robot=config.robot,
        robots=config.robots,
        incarnation=incarnation,
        tick_us=max(1, config.tick_ns // 1000),
        hello_ticks=hello_ticks(config, config.belief_resend_ns),
        idle_ticks=ticks(config, config.presence_period_ns),
        spread_ticks=ticks(config, config.belief_resend_ns) // SPREAD_SHARE,
        near_ticks=near_ticks,
        far_ticks=FAR_FACTOR * near_ticks,
        relay_ticks=ticks(config, config.belief_resend_ns),
        topics_max=config.subjects_open_max,
        batch_bytes_max=config.frame_bytes_max // BATCH_SHARE,
    )


# Evidence rejected with one of these results is not requested again.
_OF_NO_USE = (
    EvidenceResult.DECIDED,
    EvidenceResult.AGREED,
    EvidenceResult.NO_POLICY,
    EvidenceResult.FULL,
)


class EvidenceExchange(Feature):
    """
    Runtime feature that exchanges evidence with peers.

    :param swarm: hash of the swarm name.
    :param signer: signs this robot's items; None if the swarm has no keys.
    :ivar used: whether evidence is exchanged for any subject.
    :ivar needs_step: whether a received message has left work, apart from judging its subjects.
    """

    messages = EVIDENCE_MESSAGES

    def __init__(self, core: Core, *, swarm: int, signer: Signer | None) -> None:
        config = core.config
        incarnation = core.incarnation
        deciding = core.deciding
        random = core.random_for('evidence')
        self._config = config
        self._swarm = swarm
        self._incarnation = incarnation
        self._deciding = deciding
        self._signer = signer
        self._log_members = core.log_members
        self._members = core.members
        self._verifier = core.verifier
        # Subjects with new evidence are added to this set.
        self._touched = core.touched
        # Feature items that use the same relay, and their sequence number in this boot.
        self._carried = core.carried
        self._sequence = 0
        # Arrival time and sender of the message being processed.
        self._now_ns = 0
        self._received_from = ''
        # Whether new work may have arrived since the last `carry_out`.
        self._has_work = True
        self.needs_step = False
        self.used = config.objects or any(
            policy.labels and (policy.level is not Level.AGREED or policy.revise)
            for policy in config.policies
        )
        self._relay = Relay(
            relay_config(config, incarnation),
            random,
            self._admit_item,
            self._verify_item,
            self._wants_topic,
        )
        self._fusion_arguments = (config, incarnation, deciding, self._relay.neighbours, random)
        modes = {policy.gossip for policy in config.policies}
        self._uses_robust = Gossip.ROBUST in modes
        # The methods that some subject uses; the others are imported only to reject a message.
        self._fusions: list[FusedSubjects[Any]] = []
        if Gossip.AVERAGING in modes:
            self._fusions.append(self._averages)
        if self._uses_robust:
            self._fusions.append(self._robust_fusion)
        self._routes = EvidenceRoutes(core, self._relay, needs_range=bool(self._fusions))
        self._reports = SupportReports(core)
        self._own_beliefs = OwnBeliefs(
            core, contest=self._reports.contest, send=self._send_own_belief
        )
        self._present: frozenset[str] = frozenset()
        # Sorted cache of `_present`, and its key: the membership and the tick.
        self._present_sorted: tuple[str, ...] = ()
        self._present_of: tuple[Sequence[str], int] = ((), -1)
        self._named = frozenset(config.robots)

    @cached_property
    def _averages(self) -> Averages:
        from swarm_consensus.core.fusion.averages import Averages

        return Averages(*self._fusion_arguments)

    @cached_property
    def _robust_fusion(self) -> RobustFusion:
        from swarm_consensus.core.fusion.robust_fusion import RobustFusion

        return RobustFusion(*self._fusion_arguments)

    # -- incoming ----------------------------------------------------------------------------------

    def set_resend_interval(self, resend_ns: int) -> None:
        """Set the interval at which robots compare their evidence."""
        self._relay.hello_ticks = ticks = hello_ticks(self._config, resend_ns)
        for fusion in self._fusions:
            fusion.round_ticks = ticks

    def on_own_belief(self, belief: BeliefSeen, policy: Policy, now_ns: int) -> None:
        """Take a belief of this robot, and broadcast it if it matters."""
        self._own_beliefs.on_belief(belief, policy, now_ns)

    def _send_own_belief(self, belief: OutgoingBelief) -> None:
        self._has_work = True
        contribution = belief.evidence
        policy = self._deciding.policy(contribution.subject)
        if policy is not None and policy.gossip is Gossip.AVERAGING:
            self._averages.join_subject(contribution.subject, policy)
            return
        item = _item(contribution, belief.summary)
        if len(item.body) > BODY_BYTES_MAX:
            self._deciding.dropped['TOO_LARGE'] += 1
            return
        self._relay.publish(self._sign_item(item), self._lifetime_ticks(contribution))
        self._routes.mark_routine_renewal(item.topic, is_routine=belief.is_routine)

    def receive(
        self,
        receipt: Receipt[object],
        message: Message | RobotEvidence | SupportReport,
        now_ns: int,
        outputs: list[Output],
    ) -> None:
        """Process a message from a peer."""
        if not self.used:
            return
        self._received_from = sender = receipt.sender
        self._now_ns = now_ns
        self._has_work = True
        if isinstance(message, SupportReport):
            self._reports.receive(sender, message, now_ns)
            return
        if isinstance(message, Shares):
            self._averages.receive(sender, message)
            return
        if isinstance(message, Estimate):
            self._robust_fusion.receive(sender, message)
            return
        if not isinstance(message, RobotEvidence):
            self._relay.receive(sender, message)
            self.needs_step |= bool(self._fusions) or self._relay.has_items_to_relay
            return
        # A bare contribution is unsigned, so it is accepted only from its origin.
        if message.robot != sender:
            self._deciding.dropped['FORGED'] += 1
            return
        try:
            item = _item(message)
        except EncodeError:
            self._deciding.dropped['TOO_LARGE'] += 1
            return
        self._relay.receive(sender, Items((item,)))

    def resync(self, robot: str, gap_ns: int) -> None:
        """Resend the evidence that a robot, possibly this one, missed in a gap that just ended."""
        if self.used:
            self._has_work = True
            # The margin covers rounding and the way of the request.
            self._relay.resync(robot, gap_ns // self._config.tick_ns + 2)

    def pass_time(self, ticks: int, ticks_max: int) -> None:
        """Advance the timers by `ticks`."""
        self._has_work = True
        self._relay.pass_time(ticks)
        for fusion in self._fusions:
            fusion.pass_time(ticks)

    def update_present_robots(
        self, alive: Sequence[str], left: frozenset[str] = frozenset()
    ) -> tuple[str, ...]:
        """
        Return the robots whose evidence counts and is worth waiting for, sorted.

        :param alive: robots that the membership reports as alive.
        :param left: robots that have left.
        """
        if not self.used:
            return tuple(alive)
        if (alive, self._relay.now) == self._present_of:
            return self._present_sorted
        self._present_of = (alive, self._relay.now)
        present = self._relay.reachable().difference(left, self._members.excluded).union(alive)
        gone = self._present - present
        if present != self._present:
            self._seat_guests(present - self._present, gone)
            self._present = present
            if self._uses_robust:
                self._robust_fusion.set_present(present)
            self._relay.set_present(present)
        if gone:
            self._touched.update(self._deciding.remove_robots(gone))
        self._present_sorted = tuple(sorted(present))
        return self._present_sorted

    def silence_ns(self, robot: str, now_ns: int) -> int:
        """Return the time since a robot was last heard, directly or through relays."""
        if robot == self._config.robot:
            return 0
        direct_ns, _ = self._members.silence(robot, now_ns)
        relayed = self._relay.neighbours.silence_ticks(robot, self._relay.now)
        # Rounded up, so that the exact time counts for a robot in range.
        relayed_ns = FOR_EVER if relayed is None else (relayed + 1) * self._config.tick_ns
        return relayed_ns if direct_ns < 0 else min(direct_ns, relayed_ns)

    def _seat_guests(self, came: frozenset[str], gone: frozenset[str]) -> None:
        """Add arriving guests to the neighbour table and remove departed ones."""
        if self._config.open_membership:
            for robot in sorted(gone - self._named):
                self._relay.neighbours.leave(robot)
            for robot in sorted(came - self._named):
                self._relay.neighbours.join(robot)

    def may_use_evidence(self, robot: str, subject: str) -> bool:
        """
        Return whether swarm.yaml allows this robot to use another robot's evidence.

        Unlisted robots are excluded from agreements, sums and trimmed means, which require all
        robots to know each other. They take part in the log once admitted.
        """
        if robot in self._named and not self._config.guest:
            return True
        policy = self._deciding.policy(subject)
        if policy is None:
            return True
        if policy.level is Level.COMMITTED:
            return {robot, self._config.robot} <= self._log_members.robots
        return policy.level is Level.FUSED and policy.gossip is Gossip.EXACT

    # -- outgoing ----------------------------------------------------------------------------------

    def idle_ticks(self, now_ns: int) -> int:
        """Return the number of ticks, at least 1, until the next timer is due."""
        if not self.used:
            return NEVER
        ticks = min(self._relay.idle_ticks(), self._routes.idle_ticks())
        for fusion in self._fusions:
            ticks = min(ticks, fusion.idle_ticks())
        for due_ns in (self._own_beliefs.due_ns, self._reports.due_ns):
            ticks = min(ticks, ticks_until(due_ns, now_ns, self._config.tick_ns))
        return ticks

    def send_support_reports(self, judged: Iterable[str], now_ns: int) -> None:
        """As the leader of a large swarm, tell the learners what the tables say."""
        self._reports.step(judged, now_ns)

    def send_pending(self, sender: Sender, now_ns: int) -> None:
        """Send the pending messages."""
        closed = self._deciding.subjects.take_closed()
        if not self.used or not (self._has_work or closed or self._carried.waits):
            return
        self._routes.update()
        for subject in closed:
            self._relay.forget(subject)
            self._own_beliefs.close(subject)
            self._reports.close(subject)
        self._own_beliefs.step(self._touched, now_ns)
        self._has_work = False
        self.needs_step = False
        for fusion in self._fusions:
            self._touched.update(fusion.step(now_ns))
        for topic, body in self._carried.take().items():
            self._sequence += 1
            item = RelayItem(self._config.robot, self._incarnation, self._sequence, topic, body)
            self._relay.publish(self._sign_item(item))
        hearing = (
            self._robust_fusion.take_neighbour_list()
            if self._uses_robust and not self._config.guest
            else None
        )
        if hearing is not None:
            self._relay.publish(self._sign_item(hearing))
        found = [self._relay.take_effects(sender.waits(TrafficClass.BELIEF))]
        for fusion in self._fusions:
            found += fusion.take_effects()
        for effects in found:
            for send in effects.send if effects is not None else ():
                self._routes.send(send)
        self._routes.step()
        if self._relay.dropped:
            self._deciding.dropped.update(self._relay.dropped)
            self._relay.dropped.clear()

    # -- relay callbacks ---------------------------------------------------------------------------

    def _wants_topic(self, topic: str) -> bool:
        if self._carried.taker(topic) is not None:
            return True
        return self._uses_robust if topic == HEARS_TOPIC else self._deciding.accepts_evidence(topic)

    def _admit_item(self, item: RelayItem) -> int:
        taker = self._carried.taker(item.topic)
        if taker is not None:
            self.needs_step = True
            return FOR_EVER if taker(item) else KNOWN
        if not self.may_use_evidence(item.origin, item.topic) or (
            item.topic == HEARS_TOPIC and item.origin not in self._named
        ):
            self._deciding.dropped['GUEST'] += 1
            return REFUSED
        if item.topic == HEARS_TOPIC and self._uses_robust:
            return FOR_EVER if self._robust_fusion.on_neighbour_list(item) else KNOWN
        try:
            body = BODIES.decode(item.body)
        except MalformedError:
            self._deciding.dropped['MALFORMED'] += 1
            return KNOWN if self._deciding.accepts_evidence(item.topic) else REFUSED
        policy = self._deciding.policy(item.topic)
        if policy is not None and policy.gossip is Gossip.AVERAGING:
            self._deciding.dropped['NOT_EXACT'] += 1
            return REFUSED
        bounds = None
        if isinstance(body, Evidence):
            log_likelihood = body.log_likelihood
        else:
            if policy is not None and policy.fusion in POOLS:
                bounds = summary_bounds(body.summary, len(policy.labels))
            # Without numbers, the evidence is rejected as invalid.
            log_likelihood = () if bounds is None else bounds.estimate()
        contribution = RobotEvidence(
            robot=item.origin,
            incarnation=item.incarnation,
            sequence=item.sequence,
            subject=item.topic,
            labels_hash=body.labels_hash,
            log_likelihood=log_likelihood,
            weight=body.weight,
            age_us=body.age_us + item.travel_us,
        )
        outcome = self._deciding.add_evidence(contribution, self._now_ns, bounds)
        if outcome is EvidenceResult.ACCEPTED:
            self._touched.add(item.topic)
            self.needs_step |= self._routes.forward(item, self._received_from)
            return self._lifetime_ticks(contribution)
        return REFUSED if outcome in _OF_NO_USE else KNOWN

    def _verify_item(self, item: RelayItem) -> bool:
        return self._verifier is None or self._verifier.signed_item(self._swarm, item)

    def _lifetime_ticks(self, contribution: RobotEvidence) -> int:
        policy = self._deciding.policy(contribution.subject)
        if policy is None or not policy.evidence_age_max_ns:
            return FOR_EVER
        left_ns = policy.evidence_age_max_ns - contribution.age_us * 1000
        return max(1, -(-left_ns // self._config.tick_ns))

    def _sign_item(self, item: RelayItem) -> RelayItem:
        if self._signer is None:
            return item
        signature = self._signer.sign_item(self._swarm, item)
        return RelayItem(
            item.origin,
            item.incarnation,
            item.sequence,
            item.topic,
            item.body,
            item.travel_us,
            signature,
        )


def _item(contribution: RobotEvidence, summary: BeliefSummary | None = None) -> RelayItem:
    """Convert a contribution to a relay item, which carries only the summary if there is one."""
    labels_hash = contribution.labels_hash
    weight = contribution.weight
    body: Evidence | SummaryEvidence
    if summary is None:
        body = Evidence(labels_hash, contribution.log_likelihood, weight, contribution.age_us)
    else:
        body = SummaryEvidence(labels_hash, summary, weight, contribution.age_us)
    return RelayItem(
        contribution.robot,
        contribution.incarnation,
        contribution.sequence,
        contribution.subject,
        BODIES.encode(body),
    )
