"""
A robot's one owner of the radio channel: its queue, its speed and its shares (docs/traffic.md).

The heartbeats have their airtime first. `SHARES` divides the rest of a reference channel
(core/base/airtime.py) among the uses, and most uses among the robots, as in RTCP (RFC 3550, 6.2).
A share that is not used is lent to the others.

The real channel may be slower or faster. So a robot that uses much of an allowance measures the
round trip to a neighbour, and adapts the *speed* to the queueing delay, as LEDBAT does (RFC 6817).
The probes have the traffic class of evidence, because Wi-Fi queues each mark separately. A lost
probe proves nothing: Wi-Fi that is full delays packets, and Wi-Fi that is noisy loses them.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Collection
from enum import IntEnum, auto
import sys

from swarm_consensus.core.base.airtime import (
    BYTE_NS,
    PACKET_NS,
    airtime_ns,
    heartbeats_share,
    room_factor,
)
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.members.overlay import Overlay
from swarm_consensus.core.radio.link_meter import DelayProbe
from swarm_consensus.core.radio.pacing.airtime_allowance import AirtimeAllowance
from swarm_consensus.core.radio.pacing.queue import CONGESTED_NS, FULL_NS, QueueEstimate
from swarm_consensus.core.radio.pacing.repair import RepairGate
from swarm_consensus.core.radio.radio import Radio


class ChannelUse(IntEnum):
    """What a share of the channel is for."""

    # A robot's evidence, with the cost of passing it on: on a quiet subject; and the large and the
    # small changes of a noisy one (core/decide/exchange/pace.py).
    BELIEFS = auto()
    CHANGES = auto()
    DETAILS = auto()
    # The relays, requests and resent items that repair lost evidence.
    REPAIRS = auto()
    # The packets that a gatherer sends before they are full.
    GATHERER = auto()
    # The leader's reports to the learners, and the evidence that these request.
    REPORTS = auto()
    TABLES = auto()
    AGREED = auto()
    # Whatever else is sent: the log, stops, acknowledgements, maps and bulk data. It never waits.
    OTHER = auto()


SHARES = {
    ChannelUse.BELIEFS: 0.22,
    ChannelUse.CHANGES: 0.09,
    ChannelUse.DETAILS: 0.06,
    ChannelUse.REPAIRS: 0.05,
    ChannelUse.GATHERER: 0.07,
    ChannelUse.REPORTS: 0.06,
    ChannelUse.TABLES: 0.04,
    ChannelUse.AGREED: 0.30,
    ChannelUse.OTHER: 0.11,
}
OWN_USES = (ChannelUse.BELIEFS, ChannelUse.CHANGES, ChannelUse.DETAILS)
# Lending makes a share at most this many times as large.
LENT_FACTOR_MAX = 2.0
# A robot saves up its own shares for longer in a large swarm, where they hold only a few messages.
# All robots may spend their savings at once, before any has measured that the channel is slow.
BURST_NS_MIN = 300 * MILLISECOND
BURST_NS_MAX = SECOND
# The least time between two calls of `step`.
STEP_NS = 50 * MILLISECOND
# The rates are updated at this period. It grows with the swarm, as does the burst.
PERIOD_NS_MIN = 250 * MILLISECOND
NS_PER_ROBOT = 30 * MILLISECOND
# An allowance is in heavy use from this part of it.
BUSY_USAGE = 0.8
# One probe moves the speed towards 1: down if its queue is long, and up if it is not. The speed
# rises above 1 on a calm channel, and falls below 1 if the queue is standing or full.
QUEUE_STANDING_NS = 80 * MILLISECOND
# The factors by which it changes in a large and in a small step.
LARGE_STEP = 1.67
SMALL_STEP = 1.25
SPEED_MIN = 0.1
SPEED_MAX = 100.0
# The speed also follows the other round trips, at this period.
CHECK_NS = SECOND
# This many probes in a row without a reply count as a long queue.
UNANSWERED_MAX = 4
# A robot can save up enough airtime to broadcast a suspicion and then its outcome.
GOSSIP_BROADCASTS = 2


class RadioChannel:
    """
    The state of the channel, and the allowances of one robot.

    :param send: queues a probe for a peer; returns False if a byte budget would delay it.
    :ivar speed: how much faster than the reference the channel is taken to be.
    :ivar due_ns: when a user of an allowance should next call `step`.
    :ivar robots: the number of robots that share it.
    :ivar gossip: the limit of membership gossip; see `charge_gossip`.
    :ivar needs_repairs: whether waiting repairs are a reason to gain speed; set by the caller.
    """

    def __init__(
        self,
        overlay: Overlay,
        radio: Radio,
        *,
        queue: QueueEstimate,
        repair: RepairGate,
        send: Callable[[DelayProbe, str], object],
        probe_number: int,
        now_ns: int,
    ) -> None:
        self._overlay = overlay
        self._radio = radio
        self.queue = queue
        self._repair = repair
        self._send = send
        self.speed = 1.0
        self.due_ns = now_ns
        self.needs_repairs = True
        self.robots = overlay.channel_robots
        self.allowances = {use: AirtimeAllowance(SHARES[use], now_ns) for use in ChannelUse}
        self.allowances[ChannelUse.AGREED].burst_ns = BURST_NS_MIN
        self.gossip = AirtimeAllowance(1.0, now_ns)
        # Start with the full burst available, so that the join message is not delayed.
        self.gossip.opens_ns = -sys.maxsize
        self._usages = dict.fromkeys(ChannelUse, 0.0)
        self._period_began_ns = now_ns
        # The airtime of all frames until then.
        self._counted_ns = 0
        # Whether a use waits that would gain from a higher speed.
        self._needs_speed = False
        # The probes since the last reply, as (number, peer, time sent).
        self._unanswered: deque[tuple[int, str, int]] = deque(maxlen=UNANSWERED_MAX)
        self._probe_number = probe_number
        self._fell_ns = now_ns
        self._checked_ns = now_ns
        self._set_rates(now_ns)

    def step(self, now_ns: int) -> None:
        """Follow the size of the swarm and its traffic, and probe while this robot sends much."""
        self.due_ns = now_ns + STEP_NS
        robots = self._overlay.channel_robots
        if robots != self.robots:
            self.robots = robots
            self._set_rates(now_ns)
        if now_ns - self._checked_ns >= CHECK_NS:
            self._checked_ns = now_ns
            self._follow_queue(now_ns)
        period_ns = now_ns - self._period_began_ns
        if period_ns >= PERIOD_NS_MIN and period_ns >= robots * NS_PER_ROBOT:
            self._period_began_ns = now_ns
            self._end_period(period_ns, now_ns)

    def charge_gossip(self, to: Collection[str], payload_bytes: int, now_ns: int) -> None:
        """
        Charge membership gossip; an empty `to` means a broadcast.

        Gossip counts as OTHER, and does not yield to the paced uses, since a late refutation is a
        false death. But congestion causes suspicions, so all robots' gossip is limited to the room
        that the heartbeats leave.
        """
        robots = self._overlay.channel_robots
        rate = (1.0 - heartbeats_share(robots)) / robots
        self.gossip.set_rate(rate, now_ns)
        self.gossip.burst_ns = max(SECOND, int(GOSSIP_BROADCASTS * airtime_ns(0, robots) / rate))
        self.gossip.spend(airtime_ns(payload_bytes, len(to) or robots), now_ns)

    def hides_peers(self, now_ns: int) -> bool:
        """Return whether congestion can make a live robot silent for longer than its timeouts."""
        return self._overlay.is_crowded and bool(self._repair.suspended_ns(now_ns))

    def _end_period(self, period_ns: int, now_ns: int) -> None:
        usages = {use: each.take_usage(period_ns, now_ns) for use, each in self.allowances.items()}
        busy = {use for use, usage in usages.items() if usage >= BUSY_USAGE}
        if not self.needs_repairs:
            busy.discard(ChannelUse.REPAIRS)
        if self._usages[ChannelUse.AGREED] < BUSY_USAGE:
            # One `agreed` decision can use up a period's allowance, and it is slower if only some
            # robots raise their speed. So this use counts as busy from its second busy period.
            busy.discard(ChannelUse.AGREED)
        paced = sum(usages[use] * each.rate for use, each in self.allowances.items())
        other = max(0.0, self._take_airtime_ns() / period_ns - paced) / self.speed
        usages[ChannelUse.OTHER] = other / (
            SHARES[ChannelUse.OTHER] + heartbeats_share(self.robots)
        )
        if self._overlay.large:
            # The leader's reports follow the beliefs, and only the leader can measure them.
            usages[ChannelUse.REPORTS] = max(usages[use] for use in (ChannelUse.REPORTS, *OWN_USES))
        self._usages = usages
        self._needs_speed = bool(busy - {ChannelUse.DETAILS})
        # A measurement holds only for the traffic that it was made with (as in RFC 7661).
        is_measured = self._needs_speed or (busy and self.speed < 1.0)
        self._move_speed(self.speed if is_measured else 1.0, SMALL_STEP, now_ns)
        if busy:
            self._send_probe(now_ns)

    def _take_airtime_ns(self) -> int:
        """Return the airtime of all frames since the last call."""
        before_ns = self._counted_ns
        self._counted_ns = self._radio.sent_packets * PACKET_NS + self._radio.sent_bytes * BYTE_NS
        return self._counted_ns - before_ns

    def _set_rates(self, now_ns: int) -> None:
        room = 1.0 - heartbeats_share(self.robots)
        taken = {use: SHARES[use] * min(1.0, usage) for use, usage in self._usages.items()}
        total = sum(taken.values())
        # A burst drains only as fast as there is room, so its size falls twice as steeply.
        burst_part = room_factor(self.robots) ** 2
        factor_max = LENT_FACTOR_MAX * room_factor(self.robots)
        own_burst_ns = min(max(BURST_NS_MIN, self.robots * NS_PER_ROBOT), BURST_NS_MAX)
        for use, allowance in self.allowances.items():
            factor = min(factor_max, room / (total - taken[use] + SHARES[use]))
            # An empty queue is no reason to spend more on small changes.
            speed = min(1.0, self.speed) if use is ChannelUse.DETAILS else self.speed
            senders = self.robots if use in (*OWN_USES, ChannelUse.REPAIRS) else 1
            allowance.set_rate(SHARES[use] * factor * speed / senders, now_ns)
            if use in OWN_USES:
                allowance.burst_ns = round(own_burst_ns * burst_part)
            elif use in (ChannelUse.REPORTS, ChannelUse.TABLES):
                allowance.burst_ns = round(BURST_NS_MAX * burst_part)

    # -- the speed ---------------------------------------------------------------------------------

    def _follow_queue(self, now_ns: int) -> None:
        """Adapt without probes, most of which a full channel loses."""
        queue_ns = self.queue.typical_ns
        if queue_ns > FULL_NS and self.queue.is_overloaded(now_ns):
            self._fell_ns = now_ns
            self._move_speed(SPEED_MIN, LARGE_STEP, now_ns)
        elif queue_ns <= FULL_NS // 2 and self.speed < 1.0 and now_ns - self._fell_ns > CHECK_NS:
            self._move_speed(1.0, LARGE_STEP, now_ns)

    def _send_probe(self, now_ns: int) -> None:
        peers = self._overlay.peers_in_range(now_ns)
        if not peers:
            # An outage says nothing about the speed of the channel.
            self._unanswered.clear()
            return
        if len(self._unanswered) == UNANSWERED_MAX:
            self._on_queue(now_ns - self._unanswered[0][2], now_ns, now_ns)
        self._probe_number += 1
        peer = peers[self._probe_number % len(peers)]
        if self._send(DelayProbe(self._probe_number, is_reply=False), peer):
            self._unanswered.append((self._probe_number, peer, now_ns))
        else:
            self._unanswered.clear()

    def on_probe(self, sender: str, probe: DelayProbe, now_ns: int) -> None:
        """Echo a peer's probe, or measure the queue by the reply to one of this robot."""
        if not probe.is_reply:
            self._send(DelayProbe(probe.number, is_reply=True), sender)
            return
        for place, (number, peer, sent_ns) in enumerate(self._unanswered):
            if (number, peer) == (probe.number, sender):
                for _ in range(place + 1):
                    self._unanswered.popleft()
                self._repair.on_round_trip(sender, now_ns - sent_ns, now_ns)
                self._on_queue(now_ns - sent_ns - self.queue.shortest_ns, sent_ns, now_ns)
                return

    def _on_queue(self, queue_ns: int, sent_ns: int, now_ns: int) -> None:
        """Adapt the speed to the queueing delay of a probe."""
        if queue_ns <= CONGESTED_NS:
            may_gain = self._needs_speed and self.queue.is_calm
            self._move_speed(SPEED_MAX if may_gain else max(1.0, self.speed), SMALL_STEP, now_ns)
        elif sent_ns >= self._fell_ns:
            self._fell_ns = now_ns
            # One probe may have met a burst, which only ends the gain over the reference channel.
            is_slow = self.queue.standing_ns > QUEUE_STANDING_NS or queue_ns > FULL_NS
            self._move_speed(SPEED_MIN if is_slow else min(1.0, self.speed), LARGE_STEP, now_ns)

    def _move_speed(self, goal: float, factor_max: float, now_ns: int) -> None:
        """Move the speed towards a goal, by at most a factor."""
        self.speed = min(max(goal, self.speed / factor_max), self.speed * factor_max)
        self._set_rates(now_ns)
