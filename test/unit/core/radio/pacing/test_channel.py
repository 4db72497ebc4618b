"""The shares of the channel, and its speed."""

from types import SimpleNamespace

import pytest

from swarm_consensus.core.base.airtime import airtime_ns, heartbeats_share
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.radio.link_meter import DelayProbe
from swarm_consensus.core.radio.pacing.queue import QueueEstimate
from swarm_consensus.core.radio.pacing.repair import RepairGate
from swarm_consensus.core.radio.radio import Radio
from swarm_consensus.core.radio.runtime.channel import (
    OWN_USES,
    SHARES,
    SPEED_MAX,
    SPEED_MIN,
    ChannelUse,
    RadioChannel,
)


class LoadedChannel:
    """A channel whose robot exhausts some allowances, and whose peer echoes each probe."""

    def __init__(self, robots=5):
        self.now_ns = 0
        self.radio = Radio(None, lambda: robots - 1)
        self._probes = []
        queue = QueueEstimate(20 * MILLISECOND, detects_overload=True)
        overlay = SimpleNamespace(channel_robots=robots, large=False, peers_in_range=lambda _: 'a')
        self.channel = RadioChannel(
            overlay,
            self.radio,
            queue=queue,
            repair=RepairGate(queue, enabled=True),
            send=lambda probe, peer: not self._probes.append(probe),
            probe_number=0,
            now_ns=0,
        )

    def run(self, uses, round_trips_ms):
        for round_trip_ms in round_trips_ms:
            self.now_ns += 3 * SECOND
            for use in uses:
                self.channel.allowances[use].mark_exhausted()
            self.channel.step(self.now_ns)
            while self._probes:
                reply = DelayProbe(self._probes.pop().number, is_reply=True)
                self.channel.on_probe('a', reply, self.now_ns + round_trip_ms * MILLISECOND)
        return self.channel.speed

    def share(self, use):
        senders = self.channel.robots if use in (*OWN_USES, ChannelUse.REPAIRS) else 1
        return self.channel.allowances[use].rate * senders


@pytest.mark.parametrize('robots', [3, 20, 50, 100])
def test_shares_in_use_fit_beside_the_heartbeats(robots):
    assert sum(SHARES.values()) == pytest.approx(1.0)
    for count in range(1, len(ChannelUse)):
        uses = list(ChannelUse)[:count]
        loaded = LoadedChannel(robots)
        # The queue is too long for a gain, and too short for a loss.
        loaded.channel.queue.add('a', MILLISECOND, 0)
        assert loaded.run(uses, [30] * 2) == 1.0
        assert sum(map(loaded.share, uses)) + heartbeats_share(robots) <= 1.0 + 1e-9


def test_traffic_that_is_not_paced_counts_too():
    quiet, busy = LoadedChannel(50), LoadedChannel(50)
    busy.radio.sent_packets = 10_000
    for loaded in (quiet, busy):
        loaded.channel.queue.add('a', MILLISECOND, 0)
        loaded.run([ChannelUse.BELIEFS, ChannelUse.AGREED], [30])
    assert busy.share(ChannelUse.AGREED) < 0.9 * quiet.share(ChannelUse.AGREED)


def test_speed_falls_for_a_queue_and_recovers():
    loaded = LoadedChannel()
    assert loaded.run([ChannelUse.AGREED], [4, 4, *[400] * 10]) == SPEED_MIN
    assert loaded.run([ChannelUse.AGREED], [30] * 14) == pytest.approx(1.0)


def test_agreed_traffic_raises_the_speed_only_after_two_busy_periods():
    loaded = LoadedChannel()
    assert loaded.run([ChannelUse.AGREED], [1]) == 1.0
    assert loaded.run([ChannelUse.AGREED], [1]) > 1.0


def test_speed_rises_only_under_load_and_never_for_details():
    assert LoadedChannel().run([ChannelUse.DETAILS], [1] * 10) == 1.0
    loaded = LoadedChannel()
    details = loaded.share(ChannelUse.DETAILS)
    assert loaded.run([ChannelUse.BELIEFS], [300] * 30) == SPEED_MAX
    assert loaded.share(ChannelUse.DETAILS) == details
    assert loaded.run([], [1] * 30) == pytest.approx(1.0)


@pytest.mark.parametrize('robots', [3, 20, 100])
def test_membership_gossip_of_all_robots_fits_beside_the_heartbeats(robots):
    channel, sent_at_ns = LoadedChannel(robots).channel, []
    for now_ns in range(0, 600 * SECOND, 10 * MILLISECOND):
        while channel.gossip.is_open(now_ns):
            channel.charge_gossip((), 100, now_ns)
            sent_at_ns.append(now_ns)
    assert sent_at_ns[:2] == [0, 0]
    share = robots * len(sent_at_ns) * airtime_ns(100, robots) / (600 * SECOND)
    assert share == pytest.approx(1.0 - heartbeats_share(robots), rel=0.05)
