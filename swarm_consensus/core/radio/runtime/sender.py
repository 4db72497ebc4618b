"""A robot's send path: packs messages into frames and batches those that can wait."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

from swarm_consensus.core.base.reasons import OVER_BUDGET
from swarm_consensus.core.base.scale import Scale
from swarm_consensus.core.base.units import MS_PER_S
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.log.raft.effects import Send
from swarm_consensus.core.log.raft.learners import WaitingLearners
from swarm_consensus.core.log.raft.messages import (
    AppendEntries,
    Heartbeat,
    TimeoutNow,
    VoteReply,
    VoteRequest,
)
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.ports import Transport
from swarm_consensus.core.members.name_claim import Presence
from swarm_consensus.core.members.overlay import Overlay
from swarm_consensus.core.members.peer_tracker import PeerTracker
from swarm_consensus.core.members.ring import ring_neighbours
from swarm_consensus.core.radio.link_meter import DelayProbe, outage_ns
from swarm_consensus.core.radio.links import Links
from swarm_consensus.core.radio.outbox import EnqueueResult, FrameKind, Outbox
from swarm_consensus.core.radio.pacing.budget import Budget, TokenBucket
from swarm_consensus.core.radio.pacing.queue import QueueEstimate
from swarm_consensus.core.radio.pacing.repair import RepairGate
from swarm_consensus.core.radio.radio import Radio
from swarm_consensus.core.radio.runtime.channel import RadioChannel
from swarm_consensus.core.radio.runtime.message_kinds import KINDS, MESSAGES, coalescing_key
from swarm_consensus.core.radio.wire.compression import Compressor
from swarm_consensus.core.radio.wire.errors import EncodeError
from swarm_consensus.core.radio.wire.frame import (
    DIRECT_MARK,
    ClassTraffic,
    Frame,
    FrameCounters,
    TrafficClass,
)
from swarm_consensus.core.radio.wire.hashes import swarm_hash

if TYPE_CHECKING:
    from swarm_consensus.core.radio.keys.cipher import Cipher
    from swarm_consensus.core.radio.keys.macs import Macs
    from swarm_consensus.core.radio.keys.signing import Signer

# A new proposal is refused if the queued data would take longer than this to send.
DELAY_MAX_MS = 500
# Share of a byte budget that the extra probes of all lanes may use.
PROBES_PERCENT = 5
# A link sends CREDIT_SWARM / robots frames of fast repair without a response, at least CREDIT_MIN.
CREDIT_SWARM = 80
CREDIT_MIN = 4
# Enum member lookup is relatively slow, and these are compared for every message.
_ELECTION = TrafficClass.ELECTION
_LOG = TrafficClass.LOG
_AGREEMENT = TrafficClass.AGREEMENT
_BELIEF = TrafficClass.BELIEF
_BROADCAST = FrameKind.BROADCAST
_DIRECT = FrameKind.DIRECT
_VOTES = (VoteRequest, VoteReply, TimeoutNow)


class Sender:
    """
    Sends the messages of one robot.

    :param peers: tracker of the reachable peers.
    :param dropped: counter of messages that could not be sent.
    :param applied: returns the applied log index.
    :ivar now_ns: current time, used by the byte budget.
    :ivar budgeted: whether there is a byte budget, so that messages may have to wait.
    :ivar commit_notice: commit notice that is waiting to be piggybacked.
    :ivar encrypts: whether the swarm has keys, and so encrypts its frames.
    """

    def __init__(
        self,
        config: RuntimeConfig,
        *,
        swarm: int,
        incarnation: int,
        nonce: int,
        signer: Signer | None,
        macs: Macs | None,
        cipher: Cipher | None,
        counters: FrameCounters,
        transport: Transport,
        peers: PeerTracker,
        dropped: Counter[str],
        applied: Callable[[], int],
        now_ns: int,
    ) -> None:
        self.now_ns = now_ns
        budget = None
        if config.bytes_per_second:
            budget = Budget(config.bytes_per_second, config.budget_burst_bytes, now_ns)
        self._outbox: Outbox[object] = Outbox(
            robot=config.robot,
            swarm=swarm,
            incarnation=incarnation,
            nonce=nonce,
            codec=MESSAGES,
            frame_bytes_max=config.frame_bytes_max,
            signer=signer,
            macs=macs,
            cipher=cipher,
            route=self._route,
            counters=counters,
            budget=budget,
            compressor=Compressor(config.compress_min_bytes) if config.compress_min_bytes else None,
            linger_ns=dict.fromkeys((TrafficClass.BELIEF, TrafficClass.BULK), config.linger_ns),
        )
        self._config = config
        self._own = (config.robot,)
        self._station_swarm = swarm_hash(config.swarm)
        self.overlay = Overlay(config, peers, nonce)
        rate = config.radio_bytes_per_second
        radio_budget = Budget(rate, rate, now_ns) if rate else None
        self.radio = Radio(radio_budget, self._listener_count)
        self._budgets = [limit for limit in (budget, self.radio.budget) if limit is not None]
        self.budgeted = bool(self._budgets)
        self._with_heartbeat: dict[type, object] = {}
        self.encrypts = cipher is not None
        self._transport = transport
        self._others = len(config.robots) - 1
        self._peers = peers
        self._dropped = dropped
        # `bytes_per_second` does not count acknowledgements and retransmissions.
        may_repair = config.loss_repair and not config.bytes_per_second
        queue = QueueEstimate(config.tick_ns, detects_overload=may_repair)
        repair = RepairGate(queue, enabled=may_repair)
        self.links = self._build_links(applied, queue, repair)
        self.channel = RadioChannel(
            self.overlay,
            self.radio,
            queue=queue,
            repair=repair,
            send=self._offer_probe,
            probe_number=nonce % (1 << 30),
            now_ns=now_ns,
        )
        self._outbox.packet_bytes = self.links.batch_bytes
        # A commit index for the followers, sent separately only if no append carries it soon. This
        # halves the message count of a robot that proposes sequentially.
        self.commit_notice: Send | None = None
        self._waiting_learners = WaitingLearners()
        # Appends for many learners are sent after the step, so that responses to clients go first.
        self._deferred: list[Send] = []

    def _build_links(
        self, applied: Callable[[], int], queue: QueueEstimate, repair: RepairGate
    ) -> Links:
        config = self._config
        probe_allowance = None
        if self.budgeted:
            share = min(budget.rate for budget in self._budgets) * PROBES_PERCENT // 100
            probe_allowance = TokenBucket(share, share, self.now_ns)
        down_ns = outage_ns(config.peer_timeout_ns)
        if len(config.robots) >= Scale.CROWDED:
            # All links would count as lossy after a short outage, and double their heartbeats.
            down_ns = config.peer_timeout_ns
        return Links(
            self._outbox.framer,
            MESSAGES,
            frame_bytes_max=config.frame_bytes_max,
            name_bytes=config.name_bytes,
            outage_ns=down_ns,
            applied=applied,
            dropped=self._dropped,
            probe_allowance=probe_allowance,
            queue=queue,
            repair=repair,
            credit_max=max(CREDIT_MIN, CREDIT_SWARM // max(Scale.MEDIUM - 1, len(config.robots))),
        )

    @property
    def due_ns(self) -> int | None:
        """Return when more queued data may be sent, or None if no timer is needed."""
        due_ns = self._outbox.due_ns
        for other_ns in (self.links.due_ns(self.radio.held), self.radio.due_ns):
            if other_ns is not None and (due_ns is None or other_ns < due_ns):
                due_ns = other_ns
        return due_ns

    def begin_step(self, now_ns: int) -> None:
        """Start a step: update the time and send the messages that are due."""
        self.now_ns = now_ns
        due_ns = self._outbox.due_ns
        if self._offer_deferred() or (due_ns is not None and now_ns >= due_ns):
            self.send()

    def offer(
        self,
        message: object,
        to: tuple[str, ...] = (),
        key: str = '',
        in_class: TrafficClass | None = None,
        urgent: bool = False,
        clear: bool = False,
    ) -> EnqueueResult:
        """
        Queue a message.

        :param to: receivers; () means all robots.
        :param key: coalescing key: a later message with the same key replaces this one; '' uses
            only the rules in message_kinds.py.
        :param in_class: traffic class, if it differs from the default for the message type.
        :param urgent: whether a decision or stop waits for it, so that its loss is repaired fast.
            Messages of elections, the log and the agreement are classified without this flag.
        :param clear: whether it is broadcast unencrypted, for members that may lack the frame key.
        """
        if in_class is None:
            in_class = KINDS[type(message)].traffic_class
        if not to and self.overlay.audience and self.overlay.is_cut_off(self.now_ns):
            # After an outage, the broadcasts of all robots would meet. Only stops are worth that.
            may_broadcast = clear or in_class is _LOG or (in_class is _ELECTION and urgent)
            if not may_broadcast and type(message) is not Presence:
                to = self.overlay.audience
        # Name probes must be broadcast, and an unlisted robot has no inbox here.
        direct = to not in ((), self._own) and not clear
        slot: object = key or None
        if slot is None and self.budgeted:
            slot = coalescing_key(message, to)
        if direct and (in_class is _LOG or type(message) in _VOTES):
            urgent |= self._is_urgent_raft_message(message, to)
        urgent = urgent or in_class is _AGREEMENT
        delivery = _DIRECT if direct else _BROADCAST
        return self._enqueue(message, to, in_class, slot, delivery, urgent=urgent, clear=clear)

    def _offer_probe(self, probe: DelayProbe, peer: str) -> bool:
        if not probe.is_reply and self.has_backlog(_BELIEF):
            # It would measure this robot's byte budget, and not the channel.
            return False
        return self.offer(probe, (peer,), f'probe {peer}' if probe.is_reply else '').taken

    def offer_to_station(
        self, message: object, station: str, of_class: TrafficClass, clear: bool = False
    ) -> None:
        """Queue a message in a direct frame of its own; `clear` is as in `offer`."""
        self._enqueue(message, (station,), of_class, None, FrameKind.SINGLE, clear=clear)

    def send_to_other_generation(self, swarm: int, to: str, batch: bytes) -> None:
        """Send a batch at once to a robot of another generation, in a frame with this `swarm`."""
        self._send_now(self._outbox.framer.frame(TrafficClass.ELECTION, to, batch, swarm))

    def send_key_frame(self, to: str, batch: bytes, seal: bytes) -> None:
        """Send a request for a frame key, or its answer, at once."""
        self._send_now(self._outbox.framer.key_frame(to, batch, seal))

    def _send_now(self, frame: Frame) -> None:
        if released := self.radio.release([frame], self.now_ns):
            self._transport.send(released)

    def _enqueue(
        self,
        message: object,
        to: Sequence[str],
        of_class: TrafficClass,
        key: object,
        delivery: FrameKind,
        *,
        urgent: bool = False,
        clear: bool = False,
    ) -> EnqueueResult:
        clear = clear and self.encrypts
        try:
            outcome = self._outbox.offer(message, to, of_class, key, delivery, urgent, clear)
        except EncodeError:
            # Protocols derive their numbers from those of peers, which may be the largest allowed.
            outcome = EnqueueResult.INVALID
        if not outcome.taken:
            # The protocols retransmit lost messages; the count appears in the diagnostics.
            self._dropped[f'NOT_SENT_{outcome.name}'] += 1
        return outcome

    def skip_linger(self, of_class: TrafficClass) -> None:
        """Let the next frame of a class leave without the batching delay."""
        self._outbox.skip_linger(of_class)

    def send_evidence_now(self) -> None:
        """
        Send the queued evidence, so that further evidence gets another packet.

        A batch of several packets is acknowledged. Among many receivers the acknowledgements wait
        behind its copies, and it is retransmitted several times.
        """
        self._outbox.skip_linger(_BELIEF)
        self.send()

    def queued_bytes(self, of_class: TrafficClass) -> int:
        """Return the size of the messages that are queued in a class."""
        return self._outbox.waiting_bytes(of_class)

    def has_queued_calls(self, of_class: TrafficClass) -> bool:
        """Return whether a message for a station is still queued in a class."""
        return self._outbox.has_single(of_class)

    def gossip(self, message: object, key: str = '') -> None:
        """Queue a gossip message for the neighbours (core/members/overlay.py)."""
        self._with_heartbeat.pop(type(message), None)
        self.offer(message, self.overlay.audience, key)

    def gossip_later(self, message: object, key: str = '') -> None:
        """Like `gossip`, but a large swarm sends the latest of each type with the heartbeat."""
        if self.overlay.audience or self._defers_gossip():
            self.gossip_with_heartbeat(message)
        else:
            self.offer(message, (), key)

    def gossip_with_heartbeat(self, message: object) -> None:
        """Send the latest message of each type with the next heartbeat."""
        self._with_heartbeat[type(message)] = message

    def waits_for_heartbeat(self, kind: type) -> bool:
        """Return whether the next heartbeat already has a message of a type."""
        return kind in self._with_heartbeat

    def _defers_gossip(self) -> bool:
        """Return whether few robots of a large fleet are alive, so that gossip would go to all."""
        return not self.overlay.large and len(self._config.robots) >= Scale.MEDIUM

    def offer_heartbeat(self, presence: Presence) -> None:
        """Queue the heartbeat and the messages deferred until then."""
        waiting = self._with_heartbeat
        self._with_heartbeat = {}
        if presence.probing:
            # Address a probe only to robots with our name. Others would mistake it for a later boot
            # of the name's holder and drop that robot's frames.
            self.offer(presence, self._own)
            return
        overlay = self.overlay
        self.channel.queue.is_crowded = overlay.is_crowded
        # Among many robots some item is always on its way, which neighbours mistake for a loss.
        self.channel.needs_repairs = not overlay.audience or self.links.is_very_lossy
        to_all, reachability = overlay.start_heartbeat(self.now_ns, may_gossip=self._may_gossip)
        if to_all or self._peers.name_claim.must_broadcast:
            self._peers.name_claim.must_broadcast = False
            self.offer(presence)
        near = overlay.audience or overlay.ring
        audience = overlay.audience
        if not to_all and not audience and self._defers_gossip():
            near = near or ring_neighbours(self._config.robot, self._config.robots)
            audience = near
        if near:
            self.offer(presence, near)
        if audience and reachability is not None and reachability.isolated:
            # The voters may hear its requests, and must not count on it.
            voters = set(self.links.voters).difference(audience, self._own)
            if voters:
                self.offer(reachability, tuple(sorted(voters)))
        if reachability is not None:
            self.offer(reachability, audience, in_class=TrafficClass.ELECTION)
        for message in waiting.values():
            self.offer(message, audience if to_all else near, in_class=TrafficClass.ELECTION)

    def _may_gossip(self) -> bool:
        """Charge a broadcast to the limit of membership gossip, unless that is used up."""
        if is_open := self.channel.gossip.is_open(self.now_ns):
            self.channel.charge_gossip((), 0, self.now_ns)
        return is_open

    def _listener_count(self) -> int:
        return len(self._peers.alive(self.now_ns)) - 1

    def _route(
        self,
        of_class: TrafficClass,
        batch: bytes,
        to: str,
        receivers: Sequence[str],
        urgent: bool,
        clear: bool,
    ) -> list[Frame]:
        links = self.links
        framer = self._outbox.framer
        frames = []
        urgent = urgent and self._needs_fast_repair(of_class, receivers)
        if not receivers:
            if to[:1] == DIRECT_MARK:
                # The frame is for a station, which knows nothing of generations.
                return [framer.frame(of_class, to, batch, self._station_swarm, clear=clear)]
            small = len(batch) <= links.batch_bytes
            if small and not urgent:
                return [framer.frame(of_class, to, batch, clear=clear)]
            # Each robot loses different pieces, so the broadcast is sent to each one separately.
            receivers = tuple(r for r in self._peers.alive(self.now_ns) if r not in self._own)
            if small and of_class is _ELECTION:
                # A stop must also reach the robots that are not known to be alive.
                frames.append(framer.frame(of_class, to, batch, clear=clear))
                receivers = [robot for robot in receivers if robot in links.lossy]
        return frames + links.send(of_class, batch, receivers, self.now_ns, urgent)

    def _needs_fast_repair(self, of_class: TrafficClass, receivers: Sequence[str]) -> bool:
        """Return whether an urgent batch needs fast repair, and the channel has room for it."""
        lossy = self.links.lossy
        if not lossy or lossy.isdisjoint(receivers or self._peers.alive(self.now_ns)):
            return False
        if of_class is _BELIEF and self.links.repairs_beliefs:
            return self.links.repair.is_allowed(self.now_ns)
        copies = len(receivers) if receivers and of_class <= _LOG else self._listener_count()
        # The acknowledgements of evidence and agreements grow quadratically.
        return 1 < copies + 1 < Scale.LARGE and self.links.repair.is_allowed(self.now_ns)

    def _is_urgent_raft_message(self, message: object, to: tuple[str, ...]) -> bool:
        """Return whether to repair a direct Raft message fast; a small swarm repairs them all."""
        if not self.overlay.large:
            return True
        return self._waiting_learners.record_and_check_awaited(
            message, to, self.links.voters, self.now_ns
        )

    def offer_raft(self, send: Send) -> None:
        """Queue a Raft message; a pure commit notice is held back for piggybacking."""
        message = send.message
        notice = self.commit_notice
        voters = self.links.voters
        if self.overlay.large and isinstance(message, AppendEntries):
            if len(send.to) + 1 >= Scale.MEDIUM and not any(robot in voters for robot in send.to):
                self._deferred.append(send)
                return
        if self._deferred and not all(robot in voters for robot in send.to):
            self._offer_deferred()
        if isinstance(message, Heartbeat) and not message.round:
            if send.to[0] not in voters:
                self.offer(message, send.to)
                return
            if notice is not None and notice.to != send.to:
                self._offer_commit_notice(notice)
            self.commit_notice = send
            return
        if notice is not None and isinstance(message, AppendEntries):
            # This append already carries the notice's commit index.
            if set(notice.to).issubset(send.to):
                self.commit_notice = None
        self.offer(message, send.to)

    def send_commit_notice(self) -> bool:
        """Send the notice and the deferred appends; return whether there were any."""
        notice = self.commit_notice
        if notice is None and not self._deferred:
            return False
        self.commit_notice = None
        if notice is not None:
            self._offer_commit_notice(notice)
        self._offer_deferred()
        self.send()
        return True

    def _offer_deferred(self) -> bool:
        if not self._deferred:
            return False
        for send in self._deferred:
            self.offer(send.message, send.to)
        self._deferred.clear()
        return True

    def _offer_commit_notice(self, notice: Send) -> None:
        # In the LOG class, the notice is retransmitted to voters on lossy links.
        self.offer(notice.message, notice.to, in_class=_LOG)

    def send(self, acks: bool = False) -> None:
        """
        Send everything that is queued, as far as the budgets allow.

        :param acks: whether to send acknowledgements separately, because no other frames follow
            soon.
        """
        now_ns = self.now_ns
        radio = self.radio
        released = radio.release([], now_ns) if radio.held else []
        held = radio.held
        if held:
            self.links.repair.on_congestion(now_ns)
        frames = self._outbox.flush(now_ns, held)
        frames += self.links.take_due(now_ns, held, acks and TrafficClass.ELECTION not in held)
        if frames:
            released += radio.release(frames, now_ns)
        if released:
            self._transport.send(released)

    # -- back-pressure --------------------------------------------------------------------------

    def has_backlog(self, of_class: TrafficClass) -> bool:
        """Return whether messages of a class were still queued after the last send."""
        return self.budgeted and any(budget.is_waiting(of_class) for budget in self._budgets)

    def pressure(self, of_class: TrafficClass) -> float:
        """Return the byte budget pressure on a traffic class, from 0.0 to 1.0."""
        return max(
            (budget.pressure(of_class, self.now_ns) for budget in self._budgets), default=0.0
        )

    def pressures(self) -> tuple[float, ...]:
        """Return the pressure of each traffic class, in class order."""
        return tuple(self.pressure(traffic_class) for traffic_class in TrafficClass)

    def available_bytes(self, of_class: TrafficClass) -> int | None:
        """Return how many more bytes of a class may be sent now; None if unlimited."""
        if not self.budgeted:
            return None
        room = min(budget.available_bytes(of_class, self.now_ns) for budget in self._budgets)
        return room - self._waiting_bytes(of_class)

    def _waiting_bytes(self, of_class: TrafficClass) -> int:
        """Return the bytes queued ahead of a new message of the given class."""
        return sum(
            self._outbox.waiting_bytes(traffic_class)
            + self.radio.waiting_bytes(traffic_class) // (self._others or 1)
            for traffic_class in TrafficClass
            if traffic_class <= of_class
        )

    def overload_reason(self, of_class: TrafficClass) -> str:
        """Return why a traffic class is overloaded, or '' if it is not."""
        if not self.budgeted:
            return ''
        config = self._config
        waiting = self._waiting_bytes(of_class)
        if waiting * MS_PER_S <= config.rate_per_peer * DELAY_MAX_MS:
            return ''
        budget = f'bytes_per_second {config.bytes_per_second}'
        if config.rate_per_peer != config.bytes_per_second:
            budget = f'radio_bytes_per_second {config.radio_bytes_per_second}'
        return OVER_BUDGET.format(size=waiting, budget=budget)

    def traffic(self) -> tuple[ClassTraffic, ...]:
        """Return the message counters of each traffic class, in class order."""
        traffic = self._outbox.traffic(self.now_ns)
        if self.radio.budget is None:
            return traffic
        return tuple(
            replace(counters, pressure=self.pressure(counters.traffic_class))
            for counters in traffic
        )
