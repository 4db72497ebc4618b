"""
Exchanges evidence with the other robots, so that their tables of a subject converge. In a large
swarm, only the voters may get all evidence on a committed subject (evidence_receivers.py).

Outgoing: the loop calls `on_own_belief`. If the belief matters (own_beliefs.py), it becomes a
signed item (evidence_items.py) of the relay (protocol/relay.py). `send_pending` sends it as soon as
the robot's share of the radio allows (pace.py): to all robots, or to one that gathers the items of
a large swarm and passes them on (gathering.py).

Incoming: the loop calls `receive`. The relay drops duplicates, repairs losses and calls
`_admit_item`, which passes the evidence to `DecisionCoordinator.add_evidence`. The subject is
marked as *touched*, so that the loop evaluates it.

The level FUSED needs no other messages: each robot answers from its own table. With
`gossip: averaging` (averages.py) or `robust` (robust_fusion.py), neighbours compute the fusion in
rounds instead.
"""

from __future__ import annotations

from collections.abc import Iterable
from functools import cached_property
from typing import TYPE_CHECKING, Any

from swarm_consensus.core.decide.answers.support_report import SupportReport
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen
from swarm_consensus.core.decide.exchange.evidence_items import (
    BODIES,
    Evidence,
    ItemSigner,
    ZoneEvidence,
    item_of,
    table_row_of,
)
from swarm_consensus.core.decide.exchange.evidence_receivers import EvidenceReceivers
from swarm_consensus.core.decide.exchange.evidence_routes import EvidenceRoutes
from swarm_consensus.core.decide.exchange.fused_subjects import (
    HEARS_TOPIC,
    FusedSubjects,
    hello_ticks,
    ticks,
)
from swarm_consensus.core.decide.exchange.gathering import Gatherer
from swarm_consensus.core.decide.exchange.own_beliefs import BeliefKind, OutgoingBelief, OwnBeliefs
from swarm_consensus.core.decide.exchange.own_items import OwnItems
from swarm_consensus.core.decide.exchange.pace import EvidencePace
from swarm_consensus.core.decide.exchange.present_robots import PresentRobots
from swarm_consensus.core.decide.exchange.support_reports import SupportReports
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.protocol.messages import (
    BODY_BYTES_MAX,
    MESSAGE_TYPES,
    Estimate,
    Gathered,
    Hello,
    Items,
    Message,
    PassOn,
    RelayItem,
    Shares,
    Vector,
)
from swarm_consensus.core.decide.protocol.relay import KNOWN, REFUSED, Relay
from swarm_consensus.core.decide.protocol.relay_records import FOR_EVER, RelayConfig
from swarm_consensus.core.decide.values.types import EvidenceResult, Gossip, RobotEvidence
from swarm_consensus.core.decide.values.zones import seen_log_likelihood
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import NEVER, Feature, ticks_until
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.radio.guard import Receipt
from swarm_consensus.core.radio.runtime.channel import ChannelUse
from swarm_consensus.core.radio.runtime.sender import Sender
from swarm_consensus.core.radio.wire.errors import EncodeError, MalformedError
from swarm_consensus.core.radio.wire.frame import TrafficClass

if TYPE_CHECKING:
    from swarm_consensus.core.decide.exchange.averages import Averages
    from swarm_consensus.core.decide.exchange.robust_fusion import RobustFusion

# A batch of items may fill at most 1/BATCH_SHARE of a frame.
BATCH_SHARE = 3
# The pace charges a repair only once it is sent, so all its copies must fit into an access point's
# queue. This is a whole table for each of 50 robots.
REPAIR_BURST_BYTES_MAX = 150_000
# Timeout multiplier for robots out of direct range: their heartbeats need one hello per hop, and
# some hellos are lost.
FAR_FACTOR = 2
# Messages that several robots could send are spread over 1/SPREAD_SHARE of the hello interval.
SPREAD_SHARE = 5

EVIDENCE_MESSAGES = (*MESSAGE_TYPES, RobotEvidence, SupportReport, PassOn, Gathered)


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

    :ivar present: the robots whose evidence counts.
    :ivar pace: the noise and the waits of this robot's evidence.
    :ivar due_ns: when `send_pending` is due between two ticks; None if it is not.
    :ivar used: whether evidence is exchanged for any subject.
    :ivar needs_step: whether a received message has left work, apart from judging its subjects.
    """

    messages = EVIDENCE_MESSAGES

    def __init__(self, core: Core) -> None:
        config = core.config
        random = core.random_for('evidence')
        self._config = config
        self._coordinator = core.coordinator
        self._channel = core.sender.channel
        self._signer = ItemSigner(core)
        # Subjects with new evidence are added to this set.
        self._touched = core.touched
        # Feature items that use the same relay.
        self._carried = core.carried
        # Arrival time and sender of the message being processed.
        self._now_ns = 0
        self._received_from = ''
        # Whether new work may have arrived since the last `send_pending`.
        self._has_work = True
        self.needs_step = False
        self.due_ns: int | None = None
        self.used = config.objects or any(
            policy.takes_evidence and policy.exchanges_beliefs for policy in config.policies
        )
        self._relay = Relay(
            relay_config(config, core.boot.incarnation),
            random,
            self._admit_item,
            self._signer.verify,
            self._wants_topic,
        )
        self._fusion_arguments = (core, self._relay.neighbours, random)
        modes = {policy.gossip for policy in config.policies}
        self._uses_robust = Gossip.ROBUST in modes
        # The methods that some subject uses; the others are imported only to reject a message.
        self._fusions: list[FusedSubjects[Any]] = []
        if Gossip.AVERAGING in modes:
            self._fusions.append(self._averages)
        if self._uses_robust:
            self._fusions.append(self._robust_fusion)
        self.pace = EvidencePace(self._channel)
        self._gatherer = Gatherer(core, self._relay, self.pace)
        self._receivers = EvidenceReceivers(
            core, self._relay, self._gatherer, needs_range=bool(self._fusions)
        )
        self._own_items = OwnItems(
            core, self._relay, pace=self.pace, gatherer=self._gatherer, receivers=self._receivers
        )
        self._routes = EvidenceRoutes(
            core, self._relay, receivers=self._receivers, own_items=self._own_items
        )
        self._reports = SupportReports(core)
        self._own_beliefs = OwnBeliefs(
            core, shortlist=self._reports.shortlist, send=self._send_own_belief
        )
        self.present = PresentRobots(
            core,
            self._relay,
            uses_relay=self.used,
            robust_fusion=self._robust_fusion if self._uses_robust else None,
        )

    # -- this robot's beliefs ----------------------------------------------------------------------

    def on_own_belief(self, belief: BeliefSeen, policy: Policy, now_ns: int) -> None:
        """Take a belief of this robot, and broadcast it if it matters."""
        self._own_beliefs.on_belief(belief, policy, now_ns)

    def _send_own_belief(self, belief: OutgoingBelief) -> None:
        self._has_work = True
        evidence = belief.evidence
        policy = self._coordinator.policy(evidence.subject)
        if policy is not None and policy.gossip is Gossip.AVERAGING:
            self._averages.join_subject(evidence.subject, policy)
            return
        item = item_of(evidence, belief.summary)
        if len(item.body) > BODY_BYTES_MAX:
            self._coordinator.dropped['TOO_LARGE'] += 1
            return
        self._relay.publish(self._signer.sign(item), self._lifetime_ticks(evidence))
        use = ChannelUse.BELIEFS
        if belief.kind in (BeliefKind.CHANGE, BeliefKind.DETAIL):
            is_large = belief.kind is BeliefKind.CHANGE
            use = self.pace.count_change(item.topic, belief.time_ns, is_large=is_large)
        is_routine = belief.kind is BeliefKind.ROUTINE_RENEWAL
        self._own_items.describe_next(item.topic, use, is_routine=is_routine)

    def _lifetime_ticks(self, evidence: RobotEvidence) -> int:
        policy = self._coordinator.policy(evidence.subject)
        if policy is None or not policy.evidence_age_max_ns:
            return FOR_EVER
        left_ns = policy.evidence_age_max_ns - evidence.age_us * 1000
        return max(1, -(-left_ns // self._config.tick_ns))

    # -- evidence of peers -------------------------------------------------------------------------

    def receive(
        self,
        receipt: Receipt[object],
        message: Message | RobotEvidence | SupportReport | PassOn | Gathered,
        now_ns: int,
        outputs: list[Output],
    ) -> None:
        """Process a message from a peer."""
        if not self.used:
            return
        sender = receipt.sender
        self._received_from = sender
        self._now_ns = now_ns
        self._has_work = True
        if isinstance(message, (Items, Hello, Vector)):
            changes = self._relay.neighbours.changes
            self._relay.receive(sender, message)
            self.needs_step |= bool(self._fusions) or self._relay.has_items_to_relay
            self.needs_step |= changes != self._relay.neighbours.changes
        elif isinstance(message, PassOn):
            self._on_item_to_pass_on(sender, message, now_ns)
        elif isinstance(message, Gathered):
            self._gatherer.on_volunteer(sender, now_ns)
            self._relay.receive(sender, Items(message.items))
        elif isinstance(message, SupportReport):
            self._reports.receive(sender, message, now_ns)
        elif isinstance(message, Shares):
            self._averages.receive(sender, message)
        elif isinstance(message, Estimate):
            self._robust_fusion.receive(sender, message)
        else:
            self._on_bare_evidence(sender, message)

    def _on_item_to_pass_on(self, sender: str, message: PassOn, now_ns: int) -> None:
        item = message.item
        if item.origin != sender:
            self._coordinator.dropped['FORGED'] += 1
            return
        # After a change of gatherer an item cannot wait, though a neighbour may have brought it.
        is_new = not (message.can_wait and self._relay.knows(item))
        self._relay.receive(sender, Items((item,)))
        if self._relay.knows(item):
            self._gatherer.add(item, now_ns, can_wait=message.can_wait, is_new=is_new)

    def _on_bare_evidence(self, sender: str, message: RobotEvidence) -> None:
        # Bare evidence is unsigned, so it is accepted only from its origin.
        if message.robot != sender:
            self._coordinator.dropped['FORGED'] += 1
            return
        try:
            item = item_of(message)
        except EncodeError:
            self._coordinator.dropped['TOO_LARGE'] += 1
            return
        self._relay.receive(sender, Items((item,)))

    def _admit_item(self, item: RelayItem) -> int:
        """Put a new item into its table; return its lifetime in ticks, or KNOWN or REFUSED."""
        taker = self._carried.listener_for(item.topic)
        if taker is not None:
            self.needs_step = True
            return FOR_EVER if taker(item) else KNOWN
        is_guest_list = item.topic == HEARS_TOPIC and item.origin not in self.present.named
        if not self.present.may_use_evidence(item.origin, item.topic) or is_guest_list:
            self._coordinator.dropped['GUEST'] += 1
            return REFUSED
        if item.topic == HEARS_TOPIC and self._uses_robust:
            return FOR_EVER if self._robust_fusion.on_neighbour_list(item) else KNOWN
        try:
            body = BODIES.decode(item.body)
        except MalformedError:
            self._coordinator.dropped['MALFORMED'] += 1
            return KNOWN if self._coordinator.accepts_evidence(item.topic) else REFUSED
        policy = self._coordinator.policy(item.topic)
        if policy is not None and policy.gossip is Gossip.AVERAGING:
            self._coordinator.dropped['NOT_EXACT'] += 1
            return REFUSED
        bounds = None
        cells = b''
        if isinstance(body, Evidence):
            log_likelihood = body.log_likelihood
        elif isinstance(body, ZoneEvidence):
            cells = body.cells
            log_likelihood = seen_log_likelihood(cells)
        elif policy is not None:
            log_likelihood, bounds = table_row_of(body.summary, policy)
        else:
            log_likelihood = ()
        evidence = RobotEvidence(
            robot=item.origin,
            incarnation=item.incarnation,
            sequence=item.sequence,
            subject=item.topic,
            labels_hash=body.labels_hash,
            log_likelihood=log_likelihood,
            weight=body.weight,
            age_us=body.age_us + item.travel_us,
            cells=cells,
        )
        outcome = self._coordinator.add_evidence(evidence, self._now_ns, bounds)
        if outcome is EvidenceResult.ACCEPTED:
            self._touched.add(item.topic)
            self.needs_step |= self._routes.forward(item, self._received_from)
            return self._lifetime_ticks(evidence)
        return REFUSED if outcome in _OF_NO_USE else KNOWN

    def _wants_topic(self, topic: str) -> bool:
        if self._carried.listener_for(topic) is not None:
            return True
        return (
            self._uses_robust if topic == HEARS_TOPIC else self._coordinator.accepts_evidence(topic)
        )

    # -- sending -----------------------------------------------------------------------------------

    def send_pending(self, sender: Sender, now_ns: int) -> None:
        """Send the pending messages."""
        closed = self._coordinator.subjects.take_closed()
        has_work = self._has_work or closed or self.due_ns is not None
        if not self.used or not (has_work or self._carried.has_queued):
            return
        if now_ns >= self._channel.due_ns:
            self._channel.step(now_ns)
        if self._receivers.update(now_ns):
            self._own_items.resend_to_new_gatherer(now_ns)
        for subject in closed:
            self._relay.forget(subject)
            self._own_beliefs.close(subject)
            self._reports.close(subject)
            self._own_items.close(subject)
            self.pace.close(subject)
        self._own_beliefs.step(self._touched, now_ns)
        self._has_work = False
        self.needs_step = False
        for fusion in self._fusions:
            self._touched.update(fusion.step(now_ns))
        for topic, body in self._carried.take().items():
            self._relay.publish(self._signer.next_feature_item(topic, body))
        if self._uses_robust and not self._config.guest:
            neighbour_list = self._robust_fusion.take_neighbour_list()
            if neighbour_list is not None:
                self._relay.publish(self._signer.sign(neighbour_list))
        self._send_effects(sender, now_ns)
        if self._relay.dropped:
            self._coordinator.dropped.update(self._relay.dropped)
            self._relay.dropped.clear()

    def _send_effects(self, sender: Sender, now_ns: int) -> None:
        """Send the messages of the relay and of the rounds, as far as the pace allows."""
        allowances = self._channel.allowances
        may_send = allowances[ChannelUse.BELIEFS].is_open(now_ns)
        has_backlog = sender.has_backlog(TrafficClass.BELIEF)
        holds_repairs = has_backlog or not allowances[ChannelUse.REPAIRS].is_open(now_ns)
        holds_tables = has_backlog or not allowances[ChannelUse.TABLES].is_open(now_ns)
        sends = self._relay.take_effects(holds_repairs, hold_tables=holds_tables)
        if may_send and allowances[ChannelUse.CHANGES].opens_ns <= now_ns:
            for fusion in self._fusions:
                sends += fusion.take_effects()
        for send in sends:
            self._routes.send(send, now_ns)
        self._routes.step(now_ns, may_send=may_send)
        self.due_ns = self._own_items.turn_ns
        if self._gatherer.due_ns is not None:
            self._gatherer.step(now_ns)
            self.due_ns = min(filter(None, (self.due_ns, self._gatherer.due_ns)), default=None)

    def send_gathered_to_voters(self) -> None:
        """As the leader, send the voters their evidence ahead of a decision that rests on it."""
        self._gatherer.flush_to_voters()

    def send_support_reports(self, judged: Iterable[str], now_ns: int) -> None:
        """As the leader of a large swarm, tell the learners what the tables say."""
        self._reports.step(judged, now_ns)

    def resync(self, robot: str, gap_ns: int) -> None:
        """Resend the evidence that a robot, possibly this one, missed in a gap that just ended."""
        if self.used:
            self._has_work = True
            # The margin covers rounding and the way of the request.
            self._relay.resync(robot, gap_ns // self._config.tick_ns + 2)

    # -- timers ------------------------------------------------------------------------------------

    @property
    def has_items(self) -> bool:
        """Return whether this robot holds live evidence, or other items to pass on."""
        return self._relay.has_items

    def on_beat(self, sender: Sender, ticks: int) -> None:
        """Let an idle hello leave with the heartbeat, if it is due before the next in `ticks`."""
        if self.used and (hello := self._relay.take_idle_hello(ticks)) is not None:
            sender.gossip_with_heartbeat(hello)

    def pass_time(self, ticks: int, ticks_max: int) -> None:
        """Advance the timers by `ticks`."""
        self._has_work = True
        self._relay.pass_time(ticks)
        for fusion in self._fusions:
            fusion.pass_time(ticks)

    def ticks_until_due(self, now_ns: int) -> int:
        """Return the number of ticks, at least 1, until the next timer is due."""
        if not self.used:
            return NEVER
        ticks = min(self._relay.ticks_until_due(), self._routes.ticks_until_due())
        for fusion in self._fusions:
            ticks = min(ticks, fusion.ticks_until_due())
        for due_ns in (self._own_beliefs.due_ns, self._reports.due_ns):
            if due_ns is not None:
                ticks = min(ticks, ticks_until(due_ns, now_ns, self._config.tick_ns))
        return ticks

    def findings(self, now_ns: int) -> Iterable[Finding]:
        """Report that evidence keeps waiting for the radio."""
        return self.pace.findings(now_ns)

    def tune(self, weight: float, resend_ns: int) -> None:
        """Set this robot's weight, and the interval at which robots compare their evidence."""
        self._own_beliefs.weight = weight
        ticks = hello_ticks(self._config, resend_ns)
        self._relay.hello_ticks = ticks
        for fusion in self._fusions:
            fusion.round_ticks = ticks

    # -- the other modes of gossip -----------------------------------------------------------------

    @cached_property
    def _averages(self) -> Averages:
        from swarm_consensus.core.decide.exchange.averages import Averages

        return Averages(*self._fusion_arguments)

    @cached_property
    def _robust_fusion(self) -> RobustFusion:
        from swarm_consensus.core.decide.exchange.robust_fusion import RobustFusion

        return RobustFusion(*self._fusion_arguments)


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
        copied_bytes_max=REPAIR_BURST_BYTES_MAX,
    )
