"""
The beat on which a robot of a small swarm does its periodic work.

A wake-up costs more than the work in it. So the heartbeat of the membership, the hello of a relay
without evidence, the probe round and the status share one step, and the first two share a frame.
The beat slows while the swarm rests. Raft's heartbeat does not, because failover depends on it.

A large swarm spreads its messages instead, since they would meet on the channel.
"""

from __future__ import annotations

from swarm_consensus.core.decide.exchange.evidence_exchange import EvidenceExchange
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.reporting import Reporter
from swarm_consensus.core.members.overlay import slow_heartbeat_ns
from swarm_consensus.core.members.runtime.announcer import Announcer
from swarm_consensus.core.members.runtime.membership_service import MembershipService


class Beat:
    """Sends the heartbeat, and moves the other periodic timers onto it."""

    def __init__(
        self,
        core: Core,
        *,
        announcer: Announcer,
        swim: MembershipService,
        evidence: EvidenceExchange,
        reporter: Reporter,
    ) -> None:
        self._core = core
        self._name_claim = core.members.name_claim
        self._announcer = announcer
        self._swim = swim
        self._evidence = evidence
        self._reporter = reporter

    def run_if_due(self, now_ns: int, *, is_quiet: bool) -> None:
        """
        Send the heartbeat if it is due, with all that would be due before the next one.

        :param is_quiet: whether only heartbeats have arrived lately.
        """
        if now_ns < self._name_claim.presence_due_ns:
            return
        config = self._core.config
        if self._name_claim.probing or self._core.sender.overlay.large:
            self._announcer.send_heartbeat(now_ns)
            return
        is_slow = is_quiet and self._may_slow_down(now_ns)
        period_ns = slow_heartbeat_ns(config) if is_slow else config.presence_period_ns
        ticks = max(1, period_ns // config.tick_ns)
        # Align the next beat with a tick boundary; otherwise it would be one tick late.
        late_ns = (now_ns - self._core.boot.time_ns) % config.tick_ns
        period_ns = ticks * config.tick_ns - late_ns
        self._evidence.on_beat(self._core.sender, ticks)
        self._announcer.send_heartbeat(now_ns, period_ns)
        self._swim.on_beat(ticks, now_ns)
        self._reporter.on_beat(now_ns + period_ns)

    def _may_slow_down(self, now_ns: int) -> bool:
        """Return whether no evidence, no lossy link and no missing robot needs the heartbeats."""
        core = self._core
        return (
            core.raft.has_quorum
            and not self._evidence.has_items
            and not core.sender.links.lossy
            and len(core.members.configured_alive(now_ns)) == len(core.config.robots)
        )
