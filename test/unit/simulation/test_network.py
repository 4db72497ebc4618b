"""The simulated radio: direct frames, counters, fragments, MTUs and the shared channel."""

import pytest

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.radio.pacing.budget import wire_bytes
from swarm_consensus.core.radio.wire.frame import Frame, FrameHeader
from swarm_consensus.simulation.network import Faults, fragments
from swarm_consensus.simulation.world import World

ROBOTS = ('r1', 'r2', 'r3', 'r4')


class Silent(World):
    """A world whose robots never step, and that records (time, place) of each arrival."""

    def __init__(self, loss=0.0, **options):
        configs = [RuntimeConfig('zoo', robot, ROBOTS, ()) for robot in ROBOTS]
        super().__init__(1, configs, Faults(loss, 0.0, 0, 0), **options)
        self.arrivals = []

    def _step(self, host, inputs):
        self.arrivals += [(self.now_ns, host.place)] * len(inputs)

    def send(self, sender, to, size=1_000, count=1):
        batch = bytes(size - wire_bytes(len(sender), len(to), 0, 0))
        self.broadcast(sender, [Frame(FrameHeader(1, 1, 1, sender, to, 1, 1, 1), batch)] * count)

    def receivers(self):
        self.run(self.now_ns + SECOND)
        return [place for _, place in self.arrivals]


@pytest.mark.parametrize('options', [{}, {'overhear': False, 'slot_ns': MILLISECOND}])
def test_direct_frame_reaches_only_robots_with_the_receiver_name(options):
    world = Silent(**options)
    world.add(world.config('r2'), 'twin')
    world.send('r1', '>r2')
    world.send('r1', '>unknown')
    assert world.receivers() == ['r2', 'twin']
    assert (world.network.packets, world.network.bytes) == (2, 2_000)


@pytest.mark.parametrize('to', ['', 'r2', '@13'])
def test_other_frames_count_once_per_running_robot_even_if_lost(to):
    world = Silent(loss=1.0, overhear=False)
    world.crash('r4')
    world.send('r1', to)
    assert world.network.packets_by == {'r1': 2}
    assert world.network.bytes_by == {'r1': 2_000}


def test_each_fragment_has_an_ip_header():
    assert fragments(1_500, 1_500) == (1_500,)
    assert fragments(1_521, 1_500) == (1_500, 21)
    assert fragments(1_500, 1_280) == (1_276, 244)
    assert fragments(3_000, 9_000) == (2_980,)


def test_one_lost_fragment_loses_the_frame():
    world = Silent(loss=0.2)
    world.send('r1', '>r2', size=7_000, count=2_000)
    assert world.network.packets == 10_000
    assert len(world.receivers()) / 2_000 == pytest.approx(0.8**5, abs=0.04)


def test_a_robot_with_a_small_mtu_sends_large_frames_but_does_not_receive_them():
    world = Silent()
    world.network.mtus['r2'] = 1_280
    world.send('r1', '>r2', size=1_280)
    world.send('r1', '>r2', size=1_281)
    world.send('r2', '>r3', size=1_400)
    assert world.receivers() == ['r2', 'r3']
    assert world.network.packets_by['r2'] == 2


def test_senders_share_the_channel_and_each_has_a_bounded_queue():
    world = Silent()
    world.network.bits_per_second, world.network.queue_packets = 8_000_000, 2
    world.send('r1', '>r2', count=5)
    world.send('r3', '>r4')
    assert world.receivers() == ['r2', 'r2', 'r4']
    assert (world.network.packets, world.network.overflows) == (3, 3)
    world.send('r1', '>r2')
    world.receivers()
    assert [at // MILLISECOND for at, _ in world.arrivals] == [1, 2, 3, 1_001]
