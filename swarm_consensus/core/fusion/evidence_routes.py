"""
Routing of evidence in a large swarm (overlay.py).

Evidence on a committed subject goes to the voters, which decide. Its origin resends it at
increasing intervals. A learner requests the other robots' evidence from the leader only while it
must explain why a subject is undecided. Other evidence goes to all robots, and neighbours repair
losses.
"""

from __future__ import annotations

from swarm_consensus.core.decisions.types import Level
from swarm_consensus.core.fusion.protocol.effects import FusionSend
from swarm_consensus.core.fusion.protocol.messages import Hello, Items, RelayItem
from swarm_consensus.core.fusion.protocol.relay import Relay
from swarm_consensus.core.runtime.core import Core
from swarm_consensus.core.runtime.features import NEVER

# Longest interval between repeats, in units of belief_resend.
REPEAT_PERIODS_MAX = 8


class EvidenceRoutes:
    """
    Chooses the receivers of the messages of a relay.

    :param needs_range: whether any subject is fused over the graph of robots in range, which only
        broadcasts reveal.
    """

    def __init__(self, core: Core, relay: Relay, needs_range: bool) -> None:
        self._core = core
        self._robot = core.config.robot
        self._sender = core.sender
        self._relay = relay
        self._needs_range = needs_range
        # (tick, interval) of the next repeat, and the tick of the next request, by subject.
        self._repeats: dict[str, tuple[int, int]] = {}
        self._pulls: dict[str, int] = {}
        # The subjects whose item in this step is a routine renewal.
        self._routine: set[str] = set()
        self._digests: tuple[object, ...] = ()

    def update(self) -> None:
        """Adapt the routing to the swarm size and this robot's role."""
        overlay = self._sender.overlay
        core = self._core
        large = overlay.large and not self._needs_range
        self._relay.for_voters = self._is_only_for_voters if large and overlay.audience else None
        core.coordinator.has_partial_evidence = (
            large and self._robot not in core.raft.membership.voters
        )

    def _is_only_for_voters(self, topic: str) -> bool:
        policy = self._core.coordinator.policy(topic)
        committed = policy is not None and policy.level is Level.COMMITTED
        return committed and self._core.carried.listener_for(topic) is None

    def mark_routine_renewal(self, topic: str, *, is_routine: bool) -> None:
        """Record whether this robot's new item is a renewal that another will soon follow."""
        if is_routine:
            self._routine.add(topic)
        else:
            self._routine.discard(topic)

    def send(self, send: FusionSend) -> None:
        """Queue a message of the relay."""
        message = send.message
        sender = self._sender
        relay = self._relay
        urgent = isinstance(message, Items) and any(
            self._core.carried.listener_for(item.topic) is None for item in message.items
        )
        if isinstance(message, Hello) and not (send.to or self._needs_range):
            changed = message.digests != self._digests
            self._digests = message.digests
            (sender.gossip if changed else sender.gossip_later)(message, send.key)
        elif relay.for_voters is None or send.to:
            sender.offer(message, send.to, send.key, urgent=urgent)
        elif isinstance(message, Items) and self._is_only_for_voters(message.items[0].topic):
            self._plan_repeats(message.items[0].topic)
            self._send_to_voters(message.items[0])
        elif isinstance(message, Items):
            sender.offer(message, (), send.key, urgent=urgent)
        else:
            sender.gossip(message, send.key)

    def _plan_repeats(self, topic: str) -> None:
        if topic in self._routine and not self._sender.links.lossy:
            self._repeats.pop(topic, None)
            return
        # Wait an extra half period, so that a robot producing beliefs at that rate never resends.
        interval = self._relay.hello_ticks
        self._repeats[topic] = self._relay.now + interval * 3 // 2, interval

    def forward(self, item: RelayItem, sender: str) -> bool:
        """Forward a peer's new evidence if it may not reach the voters; return whether it was."""
        voters = self._core.raft.membership.voters
        if self._relay.for_voters and self._is_only_for_voters(item.topic) and sender not in voters:
            if self._robot not in voters and self._core.raft.has_quorum:
                self._sender.offer(Items((item,)), (self._core.raft.leader,))
                return True
        return False

    def ticks_until_due(self) -> int:
        """Return the number of ticks, at least 1, until the next repeat is due."""
        due = min((tick for tick, _ in self._repeats.values()), default=NEVER)
        return max(1, due - self._relay.now)

    def step(self) -> None:
        """Send the repeats and requests that are due."""
        self._routine.clear()
        relay = self._relay
        for topic, (tick, interval) in tuple(self._repeats.items()):
            if tick > relay.now:
                continue
            del self._repeats[topic]
            item = relay.live_items(topic).get(self._robot)
            if item is not None and relay.for_voters:
                longer = min(2 * interval, REPEAT_PERIODS_MAX * relay.hello_ticks)
                self._repeats[topic] = relay.now + interval, longer
                self._send_to_voters(item)
        if self._core.coordinator.has_partial_evidence and self._core.raft.leader not in (
            '',
            self._robot,
        ):
            self._request_missing_evidence()

    def _request_missing_evidence(self) -> None:
        core = self._core
        relay = self._relay
        awaited = core.requests.awaited_subjects()
        undecided = {
            name
            for name in core.coordinator.subjects.pending
            if core.coordinator.may_defer_evaluation(name)
        }
        pulls = {}
        for topic in sorted(filter(self._is_only_for_voters, undecided.union(awaited))):
            # Most subjects are decided before the first request.
            pulls[topic] = self._pulls.get(topic, relay.now + relay.hello_ticks)
            if pulls[topic] <= relay.now:
                stretch = 1 if topic in awaited else self._sender.overlay.stretch
                pulls[topic] = relay.now + relay.hello_ticks * stretch
                self._sender.offer(
                    relay.version_vector(topic), (core.raft.leader,), f'pull {topic}'
                )
        self._pulls = pulls

    def _send_to_voters(self, item: RelayItem) -> None:
        raft = self._core.raft
        to = set(raft.membership.voters)
        if not raft.has_quorum:
            to.update(self._sender.overlay.audience)
        if to := to - {self._robot}:
            self._sender.offer(Items((item,)), tuple(sorted(to)), f'item {item.topic}', urgent=True)
