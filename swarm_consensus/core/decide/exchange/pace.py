"""
Keeps the exchange of evidence from filling the radio, without any setting (docs/traffic.md).

Each kind of traffic has an *allowance*: a share of the time of a reference channel
(core/base/airtime.py), divided among the robots as in RTCP (RFC 3550, 6.2). A message leaves
at once while its allowance is open. Otherwise it waits, and a newer belief replaces it.

The real channel may be slower or faster. So a robot that uses much of an allowance measures the
round trip to a neighbour, and scales its allowances by the queueing delay, as LEDBAT does (RFC
6817). The probes have the traffic class of evidence, because Wi-Fi queues each mark separately.
A lost probe proves nothing: Wi-Fi that is full delays packets, and Wi-Fi that is noisy loses them.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator

from swarm_consensus.core.base.airtime import room_factor
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.protocol.messages import DelayProbe
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.finding_kinds import EVIDENCE_PACED
from swarm_consensus.core.health.impairment import Impairment
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.radio.pacing.airtime_allowance import AirtimeAllowance
from swarm_consensus.core.radio.pacing.budget import PRESSURE_FULL_NS
from swarm_consensus.core.radio.wire.frame import TrafficClass

# The shares of the reference channel. The first two are divided among all robots.
OWN_SHARE = 0.35
REPAIRS_SHARE = 0.1
GATHERER_SHARE = 0.15
REPORTS_SHARE = 0.12
TABLES_SHARE = 0.1
# A robot saves up its own share for longer in a large swarm, where it holds only a few messages.
# All robots may spend their savings at once, before any has measured that the channel is slow.
BURST_NS_MIN = 300 * MILLISECOND
BURST_NS_MAX = SECOND
BURST_NS_PER_ROBOT = 30 * MILLISECOND
# The scale is updated at this period, which grows with the swarm to limit the number of probes.
PERIOD_NS_MIN = 250 * MILLISECOND
PERIOD_NS_PER_ROBOT = 30 * MILLISECOND
# An allowance is in heavy use from this part of it.
BUSY_USAGE = 0.8
# One queue moves a scale towards 1: down if it is long, and up if it is not. The scale rises above
# 1 if the last few queues were all short, and falls below 1 if they were all standing, or one full.
QUEUES_KEPT = 3
QUEUE_SHORT_NS = 15 * MILLISECOND
QUEUE_LONG_NS = 40 * MILLISECOND
QUEUE_STANDING_NS = 80 * MILLISECOND
QUEUE_FULL_NS = 300 * MILLISECOND
FALL = 0.6
RISE = 1.25
# This many probes in a row without a reply count as a long queue.
UNANSWERED_MAX = 4
# Evidence that has waited this long is late. It is reported if that keeps happening.
LATE_NS = 100 * MILLISECOND
REPORT_AFTER_NS = 2 * SECOND
REPORT_FOR_NS = 10 * SECOND


class EvidencePace:
    """
    The allowances of one robot.

    :ivar own: for this robot's evidence, including the cost of passing it on.
    :ivar repairs: for the relays, requests and resent items that repair losses.
    :ivar gatherer: for the packets that a gatherer sends before they are full.
    :ivar reports: for the leader's reports to the learners.
    :ivar tables: for the evidence that learners request from the leader.
    :ivar has_waited: whether evidence of this robot has ever had to wait.
    """

    def __init__(self, core: Core) -> None:
        self._core = core
        now_ns = core.boot.time_ns
        self.own = AirtimeAllowance(now_ns)
        self.repairs = AirtimeAllowance(now_ns)
        self.gatherer = AirtimeAllowance(now_ns)
        self.reports = AirtimeAllowance(now_ns)
        self.tables = AirtimeAllowance(now_ns)
        self._allowances = (self.own, self.repairs, self.gatherer, self.reports, self.tables)
        self._robots = 0
        self._period_began_ns = now_ns
        # The allowances that were in heavy use during the last period.
        self._busy: list[AirtimeAllowance] = []
        # The probes since the last reply, as (number, peer, time sent).
        self._unanswered: deque[tuple[int, str, int]] = deque(maxlen=UNANSWERED_MAX)
        self._probe_number = core.boot.nonce % (1 << 30)
        self._queues_ns = deque([QUEUE_SHORT_NS], maxlen=QUEUES_KEPT)
        self._fell_ns = now_ns
        self.has_waited = False
        self._waits_since_ns: int | None = None
        self._longest_wait_ns = 0
        self._lateness = Impairment(REPORT_FOR_NS)

    # -- the scale ---------------------------------------------------------------------------------

    def step(self, now_ns: int) -> None:
        """Follow the size of the swarm, and probe the channel while this robot sends much."""
        robots = self._core.sender.overlay.channel_robots
        if robots != self._robots:
            self._robots = robots
            room = room_factor(robots)
            # Decisions wait for new beliefs, so their share is reduced only half as much.
            self.own.set_share(OWN_SHARE * (1 + room) / 2 / robots, now_ns)
            burst_ns = min(max(BURST_NS_MIN, robots * BURST_NS_PER_ROBOT), BURST_NS_MAX)
            # A burst drains only as fast as there is room, so its size falls twice as steeply.
            self.own.burst_ns = round(burst_ns * room**2)
            self.reports.burst_ns = round(BURST_NS_MAX * room**2)
            self.repairs.set_share(REPAIRS_SHARE * room / robots, now_ns)
            self.gatherer.set_share(GATHERER_SHARE, now_ns)
            self.reports.set_share(REPORTS_SHARE, now_ns)
            self.tables.set_share(TABLES_SHARE * room, now_ns)
            self.tables.burst_ns = self.reports.burst_ns
        period_ns = now_ns - self._period_began_ns
        if period_ns >= PERIOD_NS_MIN and period_ns >= robots * PERIOD_NS_PER_ROBOT:
            self._period_began_ns = now_ns
            self._end_period(period_ns, now_ns)

    def _end_period(self, period_ns: int, now_ns: int) -> None:
        sender = self._core.sender
        # Among many robots some item is always on its way, which neighbours mistake for a loss.
        repairs_are_needless = bool(sender.overlay.audience) and not sender.links.is_very_lossy
        self._busy = []
        for allowance in self._allowances:
            is_busy = allowance.take_usage(period_ns, now_ns) >= BUSY_USAGE
            if is_busy and not (allowance is self.repairs and repairs_are_needless):
                self._busy.append(allowance)
            elif allowance.scale != 1.0:
                # A measurement holds only for the traffic that it was made with (as in RFC 7661).
                factor = min(max(1 / allowance.scale, 1 / RISE), RISE)
                allowance.rescale(factor, now_ns)
        if sender.has_backlog(TrafficClass.BELIEF):
            # A probe would measure this robot's byte budget, and not the channel.
            self._unanswered.clear()
        elif self._busy:
            self._send_probe(now_ns)

    def _send_probe(self, now_ns: int) -> None:
        if len(self._unanswered) == UNANSWERED_MAX:
            self._on_queue(now_ns - self._unanswered[0][2], now_ns, now_ns)
        peers = self._peers_to_probe(now_ns)
        if peers:
            self._probe_number += 1
            peer = peers[self._probe_number % len(peers)]
            self._unanswered.append((self._probe_number, peer, now_ns))
            self._core.sender.offer(DelayProbe(self._probe_number, is_reply=False), (peer,))

    def _peers_to_probe(self, now_ns: int) -> list[str]:
        """Return the robots in range; neighbours if possible, as their links exist."""
        core = self._core
        heard = core.members.heard_since(now_ns - core.config.peer_timeout_ns)
        in_range = [robot for robot, _, _ in heard]
        return [robot for robot in core.sender.overlay.ring if robot in in_range] or in_range

    def on_probe(self, sender: str, probe: DelayProbe, now_ns: int) -> None:
        """Echo a peer's probe, or measure the queue by the reply to one of this robot."""
        if not probe.is_reply:
            self._core.sender.offer(DelayProbe(probe.number, True), (sender,), f'probe {sender}')
            return
        for place, (number, peer, sent_ns) in enumerate(self._unanswered):
            if (number, peer) == (probe.number, sender):
                for _ in range(place + 1):
                    self._unanswered.popleft()
                shortest_ns = self._core.sender.links.repair.shortest_round_trip_ns
                self._on_queue(max(0, now_ns - sent_ns - shortest_ns), sent_ns, now_ns)
                return

    def _on_queue(self, queue_ns: int, sent_ns: int, now_ns: int) -> None:
        """Adapt the scales to the queueing delay of a probe."""
        self._queues_ns.append(queue_ns)
        if queue_ns > QUEUE_LONG_NS and sent_ns >= self._fell_ns:
            self._fell_ns = now_ns
            # One probe may have met a burst, which only ends the gain over the reference channel.
            is_standing = min(self._queues_ns) > QUEUE_STANDING_NS or queue_ns > QUEUE_FULL_NS
            for allowance in self._allowances:
                factor = FALL if is_standing else min(1.0, max(FALL, 1 / allowance.scale))
                allowance.rescale(factor, now_ns)
        elif queue_ns <= QUEUE_LONG_NS:
            is_calm = max(self._queues_ns) < QUEUE_SHORT_NS
            for allowance in self._busy:
                factor = RISE if is_calm else max(1.0, min(RISE, 1 / allowance.scale))
                allowance.rescale(factor, now_ns)

    # -- evidence that waits -----------------------------------------------------------------------

    def set_waiting(self, since_ns: int | None, now_ns: int) -> None:
        """Record since when the oldest unsent evidence has waited; None if none is left."""
        self.has_waited |= since_ns is not None
        if self._waits_since_ns is not None:
            wait_ns = now_ns - self._waits_since_ns
            self._longest_wait_ns = max(self._longest_wait_ns, wait_ns)
            if wait_ns >= LATE_NS:
                self.on_late(now_ns)
        self._waits_since_ns = since_ns

    def on_late(self, now_ns: int) -> None:
        """Record that evidence is late."""
        self._lateness.update((now_ns,), now_ns)

    def take_pressure(self) -> float:
        """Return the longest wait since the last call, on the scale of `Budget.pressure`."""
        wait_ns = self._longest_wait_ns
        self._longest_wait_ns = 0
        return min(1.0, wait_ns / PRESSURE_FULL_NS)

    def findings(self, now_ns: int) -> Iterator[Finding]:
        """Report that evidence keeps being late, and why."""
        self._lateness.update((), now_ns)
        if self._lateness.duration_ns < REPORT_AFTER_NS:
            return
        cause = f'beliefs change faster than the radio carries them for {self._robots} robots'
        if self.own.scale < 1.0:
            cause = 'the radio delays packets, because it is slow or full'
        yield EVIDENCE_PACED.finding(
            f'{cause}, so evidence waits, and decisions come later and less often',
            'lower `rate_max`, raise `evidence_age_max`, or use fewer subjects or a faster radio',
        )
