"""The fast model of an access point carries what ns-3 carries, and collapses where ns-3 does."""

from __future__ import annotations

from functools import partial
from random import Random
from statistics import mean

import pytest
from swarm_testing.wifi.channels import fast_channel
from swarm_testing.wifi.synthetic import BEST_EFFORT, TRAFFIC, Carried, carry
from swarm_testing.wifi.witness import Witness
from swarm_testing.wifi.workload import Workload

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.radio.wire.frame import TrafficClass
from swarm_consensus.simulation.access_point import ACCESS_POINT, QUEUE_PACKETS, AccessPoint
from swarm_consensus.simulation.in_process import CachingCodec
from swarm_consensus.simulation.network import Faults, Network
from swarm_consensus.simulation.world import World

# Measured on ns-3 3.37 with `make bench ONLY=wifi_model`.
NS3 = {
    'pairs-5-2000': Carried(100.0, 0.8, 2.8, 43.1),
    'pairs-5-10000': Carried(85.5, 132.5, 313.8, 94.9),
    'pairs-20-1000': Carried(100.0, 0.3, 1.6, 23.0),
    'pairs-20-3000': Carried(99.7, 8.0, 23.7, 61.3),
    'pairs-20-6000': Carried(97.4, 131.3, 378.1, 85.6),
    'pairs-50-1000': Carried(100.0, 0.3, 1.4, 23.2),
    'pairs-50-3000': Carried(99.7, 27.1, 61.5, 62.1),
    'bursts-20-3800': Carried(100.0, 5.6, 13.3, 51.3),
    'bursts-20-5700': Carried(100.0, 8.4, 21.5, 70.3),
    'bursts-20-7600': Carried(100.0, 18.1, 55.2, 85.2),
    'bursts-20-13300': Carried(31.4, 309.0, 589.2, 93.8),
    'bursts-50-2450': Carried(100.0, 11.0, 30.5, 36.2),
    'bursts-50-7350': Carried(98.6, 30.2, 125.2, 80.1),
    'rounds-20-1520': Carried(99.9, 47.0, 59.3, 21.7),
    'rounds-50-2450': Carried(76.0, 280.2, 348.5, 33.5),
    'gather-20-1900': Carried(100.0, 3.2, 5.8, 41.5),
    'gather-50-980': Carried(100.0, 9.9, 17.4, 23.7),
    'gather-50-4900': Carried(96.5, 45.5, 371.2, 77.9),
    'marked-pairs-20-3000': Carried(97.7, 7.7, 25.3, 75.6),
    'marked-pairs-20-6000': Carried(99.5, 41.3, 111.0, 86.8),
    'marked-bursts-20-7600': Carried(100.0, 44.2, 119.9, 93.0),
    'marked-bursts-20-13300': Carried(54.4, 301.5, 630.6, 96.0),
    'marked-rounds-20-1520': Carried(100.0, 35.0, 61.0, 22.2),
    'marked-rounds-50-2450': Carried(100.0, 227.8, 318.5, 31.4),
    'marked-gather-20-1900': Carried(99.6, 4.3, 7.8, 61.5),
    'marked-gather-50-980': Carried(60.0, 13.0, 23.2, 36.1),
    'marked-beside-flood': Carried(100.0, 6.4, 19.3, 90.5),
    'beside-video': Carried(100.0, 57.6, 168.0, 95.0),
    'marked-beside-video': Carried(100.0, 4.7, 14.5, 93.1),
}
QUICK = ('pairs-20-3000', 'bursts-20-13300', 'marked-gather-50-980', 'beside-video')


@pytest.mark.parametrize(
    'name',
    [pytest.param(name, marks=() if name in QUICK else pytest.mark.slow) for name in TRAFFIC],
)
def test_model_matches_ns3(name):
    ns3 = NS3[name]
    runs = [carry(TRAFFIC[name], fast_channel, seed) for seed in (1, 2, 3)]
    fast = Carried(*map(mean, zip(*runs, strict=True)))
    assert 1 / 1.6 < fast.p95_ms / ns3.p95_ms < 1.6
    # Once queues overflow, the loss varies widely between seeds.
    is_overloaded = ns3.p95_ms > 120 or ns3.arrived_percent < 90
    assert fast.arrived_percent == pytest.approx(
        ns3.arrived_percent, abs=25 if is_overloaded else 3
    )
    if ns3.arrived_percent < 90:
        assert fast.arrived_percent < 90
    # The model has too few collisions when many marked stations begin at once.
    points = 6 if TRAFFIC[name].priority == BEST_EFFORT else 16
    assert fast.airtime_percent == pytest.approx(ns3.airtime_percent, abs=points)


def drain(channel, until_ns):
    now_ns = 0
    while now_ns < until_ns:
        now_ns, arrivals = channel.run(until_ns)
        for on_arrival in arrivals:
            on_arrival()


def test_full_queue_drops_the_newest_packets():
    channel, arrived = AccessPoint(Random(1)), []
    for number in range(QUEUE_PACKETS + 50):
        channel.send(0, ACCESS_POINT, 0, 300, BEST_EFFORT, partial(arrived.append, number))
    drain(channel, SECOND)
    assert arrived == list(range(QUEUE_PACKETS))


def test_packets_expire_in_the_queue():
    channel, arrived = AccessPoint(Random(1)), []
    # Each packet takes a millisecond, and has a receiver of its own.
    for number in range(QUEUE_PACKETS):
        channel.send(0, ACCESS_POINT, number, 6_500, BEST_EFFORT, partial(arrived.append, number))
    drain(channel, 2 * SECOND)
    assert 450 < len(arrived) < 550


def test_datagram_arrives_once_and_only_with_all_fragments():
    network, arrived = Network(Random(1), Faults()), []
    network.access_point = AccessPoint(Random(1))
    for name, fragments in (('fits', 3), ('overflows', 3 * QUEUE_PACKETS)):
        on_arrival = partial(arrived.append, name)
        network.relay('a', 'b', (1_500,) * fragments, dscp=0, now_ns=0, on_arrival=on_arrival)
    drain(network.access_point, 2 * SECOND)
    assert arrived == ['fits']
    assert network.packets == 3 + 3 * QUEUE_PACKETS


def world_on_access_point():
    witness = Witness()
    world = World(1, Workload(robots=3).configs(), listener=witness, codec=CachingCodec())
    world.network.access_point = AccessPoint(Random(1))
    return world, witness


def with_quorum(witness):
    return {robot for robot, status in witness.statuses.items() if status.has_quorum}


def test_faults_apply_behind_an_access_point():
    world, witness = world_on_access_point()
    world.run(3 * SECOND)
    assert with_quorum(witness) == set(world.robots)
    world.network.split([world.robots[:1], world.robots[1:]])
    world.run(7 * SECOND)
    assert with_quorum(witness) == set(world.robots[1:])


@pytest.mark.parametrize('is_marked', [True, False])
def test_default_marks_keep_the_quorum_beside_a_flood(is_marked):
    world, witness = world_on_access_point()
    if not is_marked:
        world.network.marks = dict.fromkeys(TrafficClass, 0)
    world.run(3 * SECOND)
    witness.counts_health = True
    # 8 ms of airtime in each millisecond, for hosts that are not robots.
    for at_ns in range(3 * SECOND, 5 * SECOND, MILLISECOND // 8):
        world.network.access_point.send(at_ns, ACCESS_POINT, 9, 8_000, BEST_EFFORT, None)
    world.run(5 * SECOND)
    assert (witness.quorum_losses == 0) == is_marked
