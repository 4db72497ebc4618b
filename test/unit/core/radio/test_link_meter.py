"""LinkMeter measures loss, round-trip time and lag, and reports None until it has samples."""

from __future__ import annotations

import pytest

from swarm_consensus.core.radio.link_meter import LOSSY, OUTAGE_NS_MIN, REPORT_PERIOD_NS, LinkMeter

MS = 1_000_000


def send(sender, receiver, now_ns, lost=0, applied=(0, 0)):
    """Send ten frames that take 3 ms; the last one has a report."""
    sender.sent += 10
    receiver.received += 10 - lost
    report = sender.report(applied[0], now_ns)
    receiver.receive(report, applied[1], now_ns + 3 * MS)
    return report


def test_both_ends_measure_loss_per_direction_and_round_trip_time():
    a, b = LinkMeter(), LinkMeter()
    for period in range(1, 20):
        send(a, b, period * REPORT_PERIOD_NS, lost=3)
        send(b, a, period * REPORT_PERIOD_NS + 100 * MS)
    assert (a.loss_out, a.loss_in) == pytest.approx((0.3, 0.0))
    assert (b.loss_in, b.loss_out) == pytest.approx((0.3, 0.0))
    assert a.round_trip_ns == b.round_trip_ns == 6 * MS
    assert a.loss >= LOSSY and b.loss >= LOSSY


def test_frames_sent_during_an_outage_are_not_counted_as_loss():
    a, b = LinkMeter(), LinkMeter()
    send(a, b, REPORT_PERIOD_NS)
    send(a, b, 2 * REPORT_PERIOD_NS)
    a.sent += 100
    send(a, b, 3 * REPORT_PERIOD_NS + OUTAGE_NS_MIN)
    assert (b.loss_in, b.lost_ns) == (0.0, 0)


def test_both_ends_know_the_time_of_the_last_loss_while_the_average_remembers_it():
    a, b = LinkMeter(), LinkMeter()
    for period in range(1, 10):
        send(a, b, period * REPORT_PERIOD_NS, lost=9 if period == 4 else 0)
        send(b, a, period * REPORT_PERIOD_NS + 100 * MS)
    assert a.loss >= LOSSY and b.loss >= LOSSY
    assert b.lost_ns == 4 * REPORT_PERIOD_NS + 3 * MS
    assert a.lost_ns == 4 * REPORT_PERIOD_NS + 103 * MS


def test_first_link_report_measures_only_lag():
    a, b = LinkMeter(), LinkMeter()
    send(a, b, MS, applied=(5, 12))
    assert (b.loss_in, b.loss_out, b.round_trip_ns, b.loss) == (None, None, None, 0.0)
    assert b.lag == 7


def test_reordered_older_report_is_ignored():
    a, b = LinkMeter(), LinkMeter()
    older = send(a, b, MS, applied=(5, 12))
    newer = send(a, b, REPORT_PERIOD_NS, applied=(12, 12))
    b.receive(older, 12, 2 * REPORT_PERIOD_NS)
    assert (b.last, b.lag) == (newer, 0)
