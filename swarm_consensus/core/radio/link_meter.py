"""Loss and round-trip time of one link, from reports piggybacked on its frames (as in RTCP)."""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value

# A little less than the default presence_period, so that each heartbeat carries a report.
REPORT_PERIOD_NS = 450_000_000
# Weight of earlier samples at each report; loss is averaged over about 10 s.
DECAY = 0.95
# Minimum number of datagrams for a loss measurement.
SAMPLES_MIN = 5
# Loss rates at which fast repair starts and ends. The hysteresis keeps it on between bursts.
LOSSY = 0.02
CLEAN = 0.005
# A single lost frame makes a quiet link lossy for seconds. A large swarm cannot afford to react to
# that with more periodic messages, so it waits for this rate.
VERY_LOSSY = 0.08
# Lower thresholds between two voters. Without repair, a lost frame of a write waits for the next
# heartbeat round, and a write needs several frames.
VOTERS_LOSSY = 0.005
VOTERS_CLEAN = 0.001
# Lower limit of `outage_ns`.
OUTAGE_NS_MIN = 5_000_000_000


def outage_ns(peer_timeout_ns: int) -> int:
    """Return the time without a report after which a link is down and its statistics are stale."""
    return max(OUTAGE_NS_MIN, 2 * peer_timeout_ns)


@value
class LinkReport:
    """
    The sender's view of its link to the receiver.

    :param sent: number of direct frames sent on the link, including this one.
    :param loss_permille: frame loss in the opposite direction; -1 if not measured.
    :param stamp_us: the sender's clock.
    :param echo_us: timestamp of the last report received, plus the time since; 0 if there is no new
        report.
    :param applied: index up to which the sender has applied the log.
    """

    sent: int
    loss_permille: Annotated[int, Bounds(minimum=-1, maximum=1000)]
    stamp_us: Annotated[int, Bounds(maximum=2**62)]
    echo_us: int
    applied: int


@value
class DelayProbe:
    """Measures the round trip in the traffic class of evidence (`RadioChannel`); it is echoed."""

    number: int
    is_reply: bool


class LinkMeter:
    """
    Statistics of one link; values are None until measured.

    :param outage_ns: if two reports are further apart, the link was down. The frames between them
        do not count as loss, because they say nothing about the link that has come back.
    :ivar sent: number of direct frames sent; counted by the caller, like `received`.
    :ivar last: the peer's newest report, which arrived at `last_ns`.
    :ivar echoed_ns: when the peer last showed that it receives this robot's reports.
    :ivar lost_ns: when a report last showed a new loss in either direction; 0 if none has.
    :ivar lag: number of entries by which the peer's log lagged when its report arrived.
    """

    def __init__(self, outage_ns: int = OUTAGE_NS_MIN) -> None:
        self._outage_ns = outage_ns
        self.sent = 0
        self.received = 0
        self.due_ns = 0
        self.last: LinkReport | None = None
        self.last_ns = 0
        self.echoed_ns = 0
        self.lag = 0
        self.lost_ns = 0
        self.loss_in: float | None = None
        self.loss_out: float | None = None
        self.round_trip_ns: int | None = None
        self._expected = 0.0
        self._arrived = 0.0
        self._echo = False

    @property
    def loss(self) -> float:
        """Return the loss of the worse direction, or 0.0 if none is measured."""
        return max(self.loss_in or 0.0, self.loss_out or 0.0)

    def report(self, applied: int, now_ns: int) -> LinkReport:
        """Return the report for the most recently counted frame."""
        self.due_ns = now_ns + REPORT_PERIOD_NS
        echo_us = 0
        if self._echo and self.last is not None:
            echo_us = self.last.stamp_us + (now_ns - self.last_ns) // 1000
        self._echo = False
        loss = -1 if self.loss_in is None else round(self.loss_in * 1000)
        return LinkReport(self.sent, loss, now_ns // 1000, echo_us, applied)

    def receive(self, report: LinkReport, applied: int, now_ns: int) -> int | None:
        """Process a report, given this robot's index; return the round trip that it measures."""
        last = self.last
        if last is not None and report.stamp_us <= last.stamp_us:
            return None
        if last is not None and now_ns - self.last_ns <= self._outage_ns:
            self._measure_loss(last, report, now_ns)
        self.received = 0
        self.last = report
        self.last_ns = now_ns
        self._echo = True
        self.lag = max(0, applied - report.applied)
        self.loss_out = None if report.loss_permille < 0 else report.loss_permille / 1000
        if not report.echo_us:
            return None
        self.echoed_ns = now_ns
        sample_ns = max(0, now_ns - report.echo_us * 1000)
        before_ns = sample_ns if self.round_trip_ns is None else self.round_trip_ns
        self.round_trip_ns = before_ns + (sample_ns - before_ns) // 4
        return sample_ns

    def _measure_loss(self, last: LinkReport, report: LinkReport, now_ns: int) -> None:
        sent = report.sent - last.sent
        if sent > 0:
            self._expected = DECAY * self._expected + sent
            self._arrived = DECAY * self._arrived + self.received
            if self._expected >= SAMPLES_MIN:
                self.loss_in = max(0.0, 1.0 - self._arrived / self._expected)
        # The peer reports only its average, which rises with a new loss.
        if sent > self.received or report.loss_permille > max(0, last.loss_permille):
            self.lost_ns = now_ns
