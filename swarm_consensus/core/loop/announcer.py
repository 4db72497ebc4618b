"""The periodic messages by which a robot describes itself to its peers."""

from __future__ import annotations

from swarm_consensus.core.comparison.exchange import ProfileExchange
from swarm_consensus.core.membership.overlay import crowded_heartbeat_ns
from swarm_consensus.core.runtime.agreed_level import AgreedLevel
from swarm_consensus.core.runtime.core import Core
from swarm_consensus.core.runtime.formats import KnownFormat
from swarm_consensus.core.runtime.wire import KINDS
from swarm_consensus.core.subjects.belief_health import NoEvidence
from swarm_consensus.core.transport.frame import TrafficClass


class Announcer:
    """Sends the heartbeat, the newest supported format, and why the robot has no evidence."""

    def __init__(self, core: Core, agreed: AgreedLevel | None, profiles: ProfileExchange) -> None:
        self._config = core.config
        self._behaviour = core.behaviour
        self._raft = core.raft
        self._members = core.members
        self._name_claim = core.members.name_claim
        self._sender = core.sender
        self._formats = core.formats
        self._belief_health = core.coordinator.belief_health
        self._agreed = agreed
        self._profiles = profiles
        self._leader = ''

    def send_heartbeat(self, now_ns: int) -> None:
        """Send the heartbeat, if it is due."""
        if now_ns < self._name_claim.presence_due_ns:
            return
        standing = self._agreed.standing_hash if self._agreed else 0
        pressure = self._sender.pressure(TrafficClass.BELIEF)
        # On lossy links, the probes after each lost heartbeat would cost more than is saved.
        is_stretched = self._sender.overlay.is_crowded and not self._sender.links.is_very_lossy
        presence = self._name_claim.take_due_presence(
            now_ns,
            standing,
            pressure,
            direct=self._members.direct,
            period_ns=crowded_heartbeat_ns(self._config) if is_stretched else 0,
        )
        if presence is not None:
            self._sender.offer_heartbeat(presence)

    def send_keepalive(self, now_ns: int) -> None:
        """Send the heartbeats of the membership and of Raft at once, outside a step."""
        self._sender.now_ns = now_ns
        self.send_heartbeat(now_ns)
        alive = self._raft.keep_alive()
        if alive is not None:
            self._sender.offer(alive.message, alive.to)
        self._sender.send()

    def send_announcements(self, now_ns: int) -> None:
        """Send the format, the digest of the settings and the lack of evidence, each if due."""
        if self._raft.leader != self._leader:
            self._on_new_leader(now_ns)
        if (known := self._formats.take_announcement(now_ns)) is not None:
            self._announce_supported_format(known)
            self._profiles.announce()
        if self._formats.allows(KINDS[NoEvidence].format):
            no_evidence = self._belief_health.take_due_message(now_ns, self._sender.overlay.stretch)
            if no_evidence is not None:
                self._sender.offer(no_evidence)

    def _on_new_leader(self, now_ns: int) -> None:
        """Announce the format early: until it is in use, a large swarm sends every belief."""
        self._leader = self._raft.leader
        is_pending = self._sender.overlay.large and not self._formats.allows(self._formats.known)
        if self._leader and is_pending and self._behaviour.announces_format_to_new_leader:
            self._formats.on_new_peer(now_ns)

    def _announce_supported_format(self, known: KnownFormat) -> None:
        """Tell the neighbours. In a large swarm, each robot and the leader also tell each other."""
        self._sender.gossip_later(known)
        leader = self._raft.leader
        neighbours = self._sender.overlay.audience
        misses_leader = leader and neighbours and leader not in neighbours
        if misses_leader and self._behaviour.announces_format_to_leader:
            self._sender.offer(known, () if leader == self._config.robot else (leader,))
