"""
Chooses the receivers of evidence.

In a large swarm (`Overlay`), evidence on a committed subject goes to the voters, which decide.
Other evidence goes to all robots, and neighbours repair losses. In a still larger swarm, both kinds
go through a gatherer (gathering.py).
"""

from __future__ import annotations

from swarm_consensus.core.decide.exchange.gathering import Gatherer
from swarm_consensus.core.decide.protocol.relay import Relay
from swarm_consensus.core.decide.values.types import Level
from swarm_consensus.core.loop.interface.core import Core


class EvidenceReceivers:
    """
    The present receivers of this robot's evidence.

    :ivar needs_range: whether any subject is fused over the graph of robots in range, which only
        broadcasts reveal.
    :ivar gathers: whether the swarm is large enough to gather.
    :ivar gathering_leader: the robot that gathers the evidence for the voters, or ''.
    :ivar gathering_robot: the robot that gathers the other evidence, or ''.
    :ivar awaits_leader: whether evidence for the voters waits, since a leader should be back soon.
    """

    def __init__(self, core: Core, relay: Relay, gatherer: Gatherer, *, needs_range: bool) -> None:
        self._core = core
        self._relay = relay
        self._gatherer = gatherer
        self.needs_range = needs_range
        self.gathers = False
        self.gathering_leader = ''
        self.gathering_robot = ''
        self.awaits_leader = False
        self._awaits_until_ns = 0

    def update(self, now_ns: int) -> bool:
        """
        Adapt to the swarm size and this robot's role.

        :returns: whether the previous gatherer may have failed before it passed its items on.
        """
        core = self._core
        overlay = core.sender.overlay
        large = overlay.large and not self.needs_range
        self._relay.for_voters = self.is_only_for_voters if large and overlay.audience else None
        is_partial = large and core.config.robot not in core.raft.membership.voters
        if is_partial != core.coordinator.has_partial_evidence:
            core.coordinator.on_partial_evidence(is_partial=is_partial)
        self.gathers = large and overlay.gathers
        # One lost packet of a gatherer holds most of a table, and such packets are few.
        core.sender.links.repairs_beliefs = self.gathers and core.sender.links.is_very_lossy
        before = self.gathering_robot
        self.gathering_leader = ''
        self.gathering_robot = ''
        self.awaits_leader = False
        if self.gathers:
            self.gathering_leader = self._gatherer.usable_leader(now_ns)
            volunteer = self._gatherer.volunteer(now_ns)
            self.gathering_robot = self.gathering_leader or volunteer
            # Without a leader each item goes to nine robots, which would delay its election.
            if self.gathering_leader or overlay.is_cut_off(now_ns):
                self._awaits_until_ns = now_ns + core.config.peer_timeout_ns
            is_soon = overlay.is_crowded and now_ns < self._awaits_until_ns
            self.awaits_leader = is_soon and not self.gathering_leader
        return self.gathering_robot != before and not self._gatherer.is_volunteer(before)

    def is_only_for_voters(self, topic: str) -> bool:
        """Return whether a large swarm sends the items on a topic only to its voters."""
        policy = self._core.coordinator.policy(topic)
        committed = policy is not None and policy.level is Level.COMMITTED
        return committed and self.is_evidence(topic)

    def is_evidence(self, topic: str) -> bool:
        """Return False for the items of features, which are neither paced nor gathered."""
        return self._core.carried.listener_for(topic) is None

    def copies(self, to: tuple[str, ...]) -> int:
        """Return the number of receivers of a message; without `to` it is a broadcast."""
        return len(to) or self._core.sender.overlay.channel_robots - 1
