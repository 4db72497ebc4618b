"""The periodic messages by which a robot describes itself to its peers."""

from __future__ import annotations

from swarm_consensus.core.base.scale import Scale
from swarm_consensus.core.loop.interface.agreed_level import AgreedLevel
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.members.overlay import slow_heartbeat_ns
from swarm_consensus.core.radio.wire.frame import TrafficClass


class Announcer:
    """Sends the heartbeat, and why the robot has no evidence."""

    def __init__(self, core: Core, agreed: AgreedLevel | None) -> None:
        self._config = core.config
        self._raft = core.raft
        self._name_claim = core.members.name_claim
        self._sender = core.sender
        self._belief_health = core.coordinator.belief_health
        self._agreed = agreed
        self._nonce = core.boot.nonce
        self._scale = Scale.SMALL

    def send_heartbeat(self, now_ns: int, period_ns: int = 0) -> None:
        """Send the heartbeat, if it is due; `period_ns` replaces the time until the next one."""
        if now_ns < self._name_claim.presence_due_ns:
            return
        state_hash = self._agreed.state_hash if self._agreed else 0
        pressure = self._sender.pressure(TrafficClass.BELIEF)
        # On lossy links, the probes after each lost heartbeat would cost more than is saved.
        if self._sender.overlay.is_crowded and not self._sender.links.is_very_lossy:
            period_ns = slow_heartbeat_ns(self._config)
        scale = self._sender.overlay.scale
        if scale is not self._scale:
            self._scale = scale
            if scale >= Scale.LARGE:
                # Robots that have joined together would send together, and fill the queues.
                period_ns = 1 + self._nonce % (period_ns or self._config.presence_period_ns)
        presence = self._name_claim.take_due_presence(
            now_ns, state_hash, pressure, period_ns=period_ns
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

    def send_lack_of_evidence(self, now_ns: int) -> None:
        """Tell the peers why this robot has no evidence, if that is due."""
        for message in self._belief_health.take_due_messages(now_ns, self._sender.overlay.stretch):
            self._sender.offer(message)
