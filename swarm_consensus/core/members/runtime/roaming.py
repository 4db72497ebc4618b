"""
Catching up after a short gap in the radio, such as a change of access point (docs/traffic.md).

The leader's heartbeats and their responses are regular, so a robot that hears nobody for longer
than their period is cut off. It then probes on every tick, unless it is a learner of a crowded
swarm. On the first frame that arrives, it sends its recent evidence again and asks its peers for
what it missed.
"""

from __future__ import annotations

from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.decide.exchange.evidence_exchange import EvidenceExchange
from swarm_consensus.core.log.raft.learners import heartbeat_due_ns
from swarm_consensus.core.loop.interface.agreed_level import AgreedLevel
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import NEVER, Feature, ticks_until
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.members.messages import PROBE_KEY, Resync
from swarm_consensus.core.radio.guard import Receipt
from swarm_consensus.core.radio.wire.frame import FrameHeader, TrafficClass

# Longest gap, in election timeouts. After a longer one, the protocols' own timers apply.
GAP_TIMEOUTS = 2


class Roaming(Feature):
    """Detects this robot's gaps, and answers the peers that had one."""

    messages = (Resync,)

    def __init__(self, core: Core, evidence: EvidenceExchange, agreed: AgreedLevel | None) -> None:
        self._core = core
        self._config = core.config
        self._evidence = evidence
        self._agreed = agreed
        self._heartbeat_ns = core.config.heartbeat_ticks * core.config.tick_ns
        self._gap_ns_max = GAP_TIMEOUTS * core.config.election_ticks * core.config.tick_ns
        # Arrival of the last frame. It starts so old that a boot does not count as a gap.
        self._heard_ns = core.boot.time_ns - self._gap_ns_max
        # Arrival of the last frame of the log's traffic class.
        self._appended_ns = self._heard_ns
        # The last known leader, since a robot that campaigns forgets it.
        self._leader = ''
        # By peer, when it may be answered again.
        self._answer_from_ns: dict[str, int] = {}

    def on_frame(self, header: FrameHeader, now_ns: int) -> bool:
        """Record an accepted frame, and return whether it ends a gap."""
        silence_ns = now_ns - self._heard_ns
        ends_gap = silence_ns > self._heartbeat_ns and self._is_in_gap(now_ns)
        self._heard_ns = now_ns
        if header.traffic_class == TrafficClass.LOG:
            self._appended_ns = now_ns
        if ends_gap:
            self._catch_up(silence_ns)
        return ends_gap

    def _catch_up(self, silence_ns: int) -> None:
        core = self._core
        robot = self._config.robot
        ring = () if self._is_one_of_many else core.sender.overlay.ring
        peers = {*ring, self._leader} - {robot}
        # A full channel can silence all learners at once, and their repeats would add to it.
        urgent = not core.sender.overlay.large
        core.sender.offer(Resync(silence_ns // MILLISECOND), tuple(sorted(peers)), urgent=urgent)
        for peer in sorted(peers.union(core.raft.tracker.names)):
            core.sender.links.retry(peer)
        core.raft.resync(robot)
        self._resend_missed(robot, silence_ns)
        if self._agreed is not None:
            self._agreed.on_peer_reconnected()

    def on_tick(self, now_ns: int, outputs: list[Output]) -> None:
        """During a gap, send a probe whose response shows its end."""
        self._leader = self._core.raft.leader or self._leader
        if self._is_in_gap(now_ns):
            if self._leader == self._config.robot:
                self._core.raft.resync(self._leader)
            elif not self._is_one_of_many:
                self._core.sender.offer(Resync(0), (self._leader,), PROBE_KEY)

    @property
    def _is_one_of_many(self) -> bool:
        """Whether this is a learner of a crowded swarm; a full channel silences all of those."""
        core = self._core
        is_voter = self._config.robot in core.raft.membership.voters
        return core.sender.overlay.is_crowded and not is_voter

    def ticks_until_due(self, now_ns: int) -> int:
        """Return the number of ticks until the silence is a gap."""
        if not self._expects_frames(now_ns):
            return NEVER
        return ticks_until(self._overdue_ns(), now_ns, self._config.tick_ns)

    def receive(
        self, receipt: Receipt[object], message: Resync, now_ns: int, outputs: list[Output]
    ) -> None:
        """Send a peer what it may have missed; its evidence at most once per heartbeat."""
        peer = receipt.sender
        if not self._is_active(now_ns):
            return
        self._core.raft.resync(peer)
        self._answer_from_ns = {r: at for r, at in self._answer_from_ns.items() if at > now_ns}
        if message.gap_ms and peer not in self._answer_from_ns:
            self._answer_from_ns[peer] = now_ns + self._heartbeat_ns
            self._core.sender.links.retry(peer)
            self._resend_missed(peer, min(message.gap_ms * MILLISECOND, self._gap_ns_max))

    def _resend_missed(self, robot: str, gap_ns: int) -> None:
        self._evidence.resync(robot, gap_ns)
        if self._agreed is not None:
            self._agreed.retransmit_stalled()

    def _overdue_ns(self) -> int:
        """Return when the silence becomes a gap: half a tick after the next heartbeat is due."""
        core = self._core
        if self._config.robot in core.raft.membership.voters:
            due_ns = self._heard_ns + self._heartbeat_ns
        else:
            due_ns = heartbeat_due_ns(
                heard_ns=self._heard_ns,
                appended_ns=self._appended_ns,
                round_ns=self._heartbeat_ns,
                lossy=self._leader in core.sender.links.lossy,
            )
        return due_ns + self._config.tick_ns // 2

    def _is_in_gap(self, now_ns: int) -> bool:
        return now_ns >= self._overdue_ns() and self._expects_frames(now_ns)

    def _expects_frames(self, now_ns: int) -> bool:
        if now_ns - self._heard_ns >= self._gap_ns_max:
            return False
        # The only voter gets no regular responses.
        alone = self._core.raft.membership.voters == (self._config.robot,)
        return not alone and self._is_active(now_ns)

    def _is_active(self, now_ns: int) -> bool:
        core = self._core
        if not self._leader or core.log_writer.paused_by_full_disk:
            return False
        return core.sender.links.repair.is_allowed(now_ns)
