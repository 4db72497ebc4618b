"""
Gathers the evidence of a large swarm on one robot, which passes it on with many items in a packet.

If each robot sent its belief to all others, a round would take n * (n - 1) packets. Through a
*gatherer* it takes n packets to get there, and n for each packet of items that it passes on.
Evidence on a committed subject is passed on only to the voters.

The gatherer is the leader. The level FUSED must not depend on one, so a robot that does not hear
the leader volunteers after a random delay, unless it hears another volunteer first (as in Floyd et
al., "A reliable multicast framework", 1997). Any robot passes on what it is asked to, so robots
need not agree on the choice.

A gatherer cannot change or forge items if the swarm has keys. If it loses or withholds some, the
neighbours still exchange them (protocol/relay.py).
"""

from __future__ import annotations

from dataclasses import dataclass, field
from itertools import starmap

from swarm_consensus.core.base.airtime import PAYLOAD_BYTES, airtime_ns, take_packet
from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.decide.exchange.pace import EvidencePace
from swarm_consensus.core.decide.protocol.messages import Gathered, Items, RelayItem
from swarm_consensus.core.decide.protocol.relay import Relay
from swarm_consensus.core.decide.values.types import Level
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.radio.runtime.channel import ChannelUse

# A leader that has been silent for this many heartbeats is not used. Learners get every second one.
SILENT_HEARTBEATS = 4
# An item waits this long for others: about the time in which all robots can send one.
GATHER_NS_PER_ROBOT = MILLISECOND // 4
# The voters need their items only if the leader fails, or when it proposes a decision.
VOTERS_HOLD_NS = 40 * MILLISECOND
# A renewal waits for `belief_resend`, but for at most this part of its life.
RENEWAL_LIFE_PART = 8
# Packets for all robots are this many times their airtime apart, so that other frames get through.
SPACING = 1.5
# Items that wait for longer than this are reported as late.
BACKLOG_NS = 500 * MILLISECOND


@dataclass(slots=True)
class _Queue:
    """
    The items that wait to be passed on to the same robots.

    :ivar items: size in bytes and time of arrival by (topic, origin), oldest first.
    :ivar due_ns: when the first item has waited long enough; None if there is none.
    """

    items: dict[tuple[str, str], tuple[int, int]] = field(default_factory=dict)
    size_bytes: int = 0
    due_ns: int | None = None

    @property
    def is_full(self) -> bool:
        """Whether the items fill a packet."""
        return self.size_bytes >= PAYLOAD_BYTES

    def add(self, item: RelayItem, now_ns: int, hold_ns: int) -> None:
        """Queue an item. If it replaces an older one, it takes that one's place."""
        size, since_ns = self.items.get((item.topic, item.origin), (0, now_ns))
        self.items[item.topic, item.origin] = item.size_bytes, since_ns
        self.size_bytes += item.size_bytes - size
        if self.due_ns is None or now_ns + hold_ns < self.due_ns:
            self.due_ns = now_ns + hold_ns

    def take_packet(self, relay: Relay) -> tuple[RelayItem, ...]:
        """Remove the oldest items that fit into a packet, and return those that are still live."""
        places = take_packet(self.items, lambda place: self.items[place][0])
        for place in places:
            self.size_bytes -= self.items.pop(place)[0]
        packet = filter(None, starmap(relay.item_to_send, places))
        if not self.items:
            self.due_ns = None
        return tuple(packet)


class Gatherer:
    """
    One robot's choice of a gatherer, and its work as one.

    :ivar due_ns: when `step` next has items to pass on; None if none wait.
    """

    def __init__(self, core: Core, relay: Relay, pace: EvidencePace) -> None:
        self._core = core
        self._robot = core.config.robot
        self._relay = relay
        self._pace = pace
        self._allowance = core.sender.channel.allowances[ChannelUse.GATHERER]
        self._random = core.random_for('gathering')
        self._silent_ns = SILENT_HEARTBEATS * core.config.heartbeat_ticks * core.config.tick_ns
        # When each volunteer last passed items on; this robot can be one.
        self._volunteers: dict[str, int] = {}
        self._volunteer_at_ns: int | None = None
        self._for_all = _Queue()
        self._for_voters = _Queue()
        self._spaced_until_ns = 0
        self.due_ns: int | None = None

    # -- the choice --------------------------------------------------------------------------------

    def usable_leader(self, now_ns: int) -> str:
        """Return the leader if it can gather and is heard, or ''."""
        core = self._core
        leader = core.raft.leader
        if not leader or not core.raft.has_quorum:
            return ''
        if leader == self._robot:
            return leader
        is_heard = 0 <= core.members.silence(leader, now_ns)[0] <= self._silent_ns
        return leader if is_heard else ''

    def on_volunteer(self, robot: str, now_ns: int) -> None:
        """Record that a robot passes items on although it does not lead."""
        self._volunteers[robot] = now_ns
        self._volunteer_at_ns = None

    def is_volunteer(self, robot: str) -> bool:
        """Return whether a robot was among the volunteers at the last call of `volunteer`."""
        return robot in self._volunteers

    def volunteer(self, now_ns: int) -> str:
        """Return the volunteer that has passed items on recently, or '' if there is none."""
        if self._volunteers:
            oldest_ns = now_ns - self._core.config.peer_timeout_ns
            self._volunteers = {r: at for r, at in self._volunteers.items() if at >= oldest_ns}
        return min(self._volunteers, default='')

    def volunteer_at_ns(self, now_ns: int) -> int:
        """Return until when this robot, which needs a gatherer, waits for another volunteer."""
        robots = self._core.sender.overlay.channel_robots
        # With this window, about one more robot volunteers before the first is heard.
        window_ns = robots * airtime_ns(0, robots)
        is_stale = (
            self._volunteer_at_ns is not None and now_ns > self._volunteer_at_ns + self._silent_ns
        )
        if self._volunteer_at_ns is None or is_stale:
            self._volunteer_at_ns = now_ns + self._random.randrange(window_ns)
        return self._volunteer_at_ns

    # -- passing items on --------------------------------------------------------------------------

    def add(self, item: RelayItem, now_ns: int, *, can_wait: bool, is_new: bool) -> None:
        """
        Queue an item that the relay holds, to pass it on.

        :param can_wait: whether it only renews the previous item.
        :param is_new: False for a repeat. Voters get it again, since no neighbour repairs theirs.
        """
        core = self._core
        policy = core.coordinator.policy(item.topic)
        if policy is None or not (is_new or policy.level is Level.COMMITTED):
            return
        queue = self._for_all
        hold_ns = GATHER_NS_PER_ROBOT * core.sender.overlay.channel_robots
        if policy.level is Level.COMMITTED:
            queue = self._for_voters
            hold_ns = VOTERS_HOLD_NS
        if can_wait or not is_new:
            hold_ns = core.config.belief_resend_ns
            if policy.evidence_age_max_ns:
                hold_ns = min(hold_ns, policy.evidence_age_max_ns // RENEWAL_LIFE_PART)
        queue.add(item, now_ns, hold_ns)
        self._plan(now_ns)

    def step(self, now_ns: int) -> None:
        """Pass on the items that are due."""
        voters_ns = self._for_voters.due_ns
        if voters_ns is not None and voters_ns <= now_ns:
            self.flush_to_voters()
        all_ns = self._due_for_all_ns()
        if all_ns is not None and all_ns <= now_ns:
            self._send_to_all(now_ns)
        self._plan(now_ns)

    def flush_to_voters(self) -> None:
        """Send the voters all their items now."""
        while self._for_voters.items:
            self._send_to_voters()

    def _send_to_voters(self) -> None:
        core = self._core
        items = self._for_voters.take_packet(self._relay)
        voters = tuple(voter for voter in core.raft.membership.voters if voter != self._robot)
        if items and voters:
            core.sender.offer(Items(items), voters, urgent=True)
            core.sender.send_evidence_now()

    def _send_to_all(self, now_ns: int) -> None:
        core = self._core
        queue = self._for_all
        _, oldest_ns = next(iter(queue.items.values()))
        is_full = queue.is_full
        items = queue.take_packet(self._relay)
        if not items:
            return
        if core.raft.leader == self._robot:
            core.sender.offer(Items(items), urgent=True)
        else:
            core.sender.offer(Gathered(items))
            self.on_volunteer(self._robot, now_ns)
        size_bytes = sum(item.size_bytes for item in items)
        cost_ns = airtime_ns(size_bytes, core.sender.overlay.channel_robots - 1)
        self._spaced_until_ns = now_ns + int(cost_ns * SPACING / core.sender.channel.speed)
        # The origins have paid for full packets.
        if not is_full:
            self._allowance.spend(cost_ns, now_ns)
        elif queue.is_full:
            self._allowance.mark_exhausted()
            if now_ns - oldest_ns > BACKLOG_NS:
                self._pace.on_late(now_ns)

    def _due_for_all_ns(self) -> int | None:
        queue = self._for_all
        if queue.due_ns is None:
            return None
        if queue.is_full:
            return self._spaced_until_ns
        return max(queue.due_ns, self._spaced_until_ns, self._allowance.opens_ns)

    def _plan(self, now_ns: int) -> None:
        times = [at for at in (self._due_for_all_ns(), self._for_voters.due_ns) if at is not None]
        self.due_ns = max(now_ns, min(times)) if times else None
