"""Packets without robots, on which the fast model of an access point is compared with ns-3."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from functools import partial
import math
from random import Random
from typing import NamedTuple

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.simulation.access_point import ACCESS_POINT, LIFETIME_NS
from swarm_consensus.simulation.network import SEND_NS
from swarm_testing.wifi.channels import OpenChannel
from swarm_testing.wifi.figures import nearest_rank

# A frame with one belief.
PACKET_BYTES = 320
VIDEO_PACKET_BYTES = 1_400
BEST_EFFORT, VIDEO = 0, 5
# The stations of one round begin within this time.
SPREAD_NS = 2 * MILLISECOND


@dataclass(frozen=True, slots=True)
class Traffic:
    """
    One second of packets.

    :param pattern: `pairs` sends between random stations. In `bursts`, a station sends to all
        others. In `rounds`, all stations do that at once. In `gather`, all send to one at once.
    :param packets: the number of packets.
    :param flood: further packets in unmarked `bursts`, which are not measured.
    :param video: Mbit/s of an unmarked stream to a distant station.
    """

    pattern: str
    stations: int
    packets: int
    priority: int = BEST_EFFORT
    flood: int = 0
    video: int = 0


class Carried(NamedTuple):
    """The share of the packets that arrived, the delays of those, and the airtime of the second."""

    arrived_percent: float
    p50_ms: float
    p95_ms: float
    airtime_percent: float


TRAFFIC = {
    'pairs-5-2000': Traffic('pairs', 5, 2_000),
    'pairs-5-10000': Traffic('pairs', 5, 10_000),
    'pairs-20-1000': Traffic('pairs', 20, 1_000),
    'pairs-20-3000': Traffic('pairs', 20, 3_000),
    'pairs-20-6000': Traffic('pairs', 20, 6_000),
    'pairs-50-1000': Traffic('pairs', 50, 1_000),
    'pairs-50-3000': Traffic('pairs', 50, 3_000),
    'bursts-20-3800': Traffic('bursts', 20, 3_800),
    'bursts-20-5700': Traffic('bursts', 20, 5_700),
    'bursts-20-7600': Traffic('bursts', 20, 7_600),
    'bursts-20-13300': Traffic('bursts', 20, 13_300),
    'bursts-50-2450': Traffic('bursts', 50, 2_450),
    'bursts-50-7350': Traffic('bursts', 50, 7_350),
    'rounds-20-1520': Traffic('rounds', 20, 1_520),
    'rounds-50-2450': Traffic('rounds', 50, 2_450),
    'gather-20-1900': Traffic('gather', 20, 1_900),
    'gather-50-980': Traffic('gather', 50, 980),
    'gather-50-4900': Traffic('gather', 50, 4_900),
    'marked-pairs-20-3000': Traffic('pairs', 20, 3_000, VIDEO),
    'marked-pairs-20-6000': Traffic('pairs', 20, 6_000, VIDEO),
    'marked-bursts-20-7600': Traffic('bursts', 20, 7_600, VIDEO),
    'marked-bursts-20-13300': Traffic('bursts', 20, 13_300, VIDEO),
    'marked-rounds-20-1520': Traffic('rounds', 20, 1_520, VIDEO),
    'marked-rounds-50-2450': Traffic('rounds', 50, 2_450, VIDEO),
    'marked-gather-20-1900': Traffic('gather', 20, 1_900, VIDEO),
    'marked-gather-50-980': Traffic('gather', 50, 980, VIDEO),
    'marked-beside-flood': Traffic('pairs', 20, 400, VIDEO, flood=13_300),
    'beside-video': Traffic('pairs', 5, 400, video=36),
    'marked-beside-video': Traffic('pairs', 5, 400, VIDEO, video=36),
}


def carry(traffic: Traffic, open_channel: OpenChannel, seed: int = 1) -> Carried:
    """Send the traffic over a new channel, and wait for one more queue lifetime."""
    random = Random(seed)
    laptops = [traffic.stations] if traffic.video else []
    channel = open_channel(
        traffic.stations + len(laptops),
        seed=seed,
        now_ns=0,
        priorities={BEST_EFFORT, traffic.priority},
        distant=laptops,
    )
    now_ns = 0
    delays_ms: list[float] = []

    def on_arrival(sent_ns: int) -> None:
        delays_ms.append((now_ns - sent_ns) / MILLISECOND)

    for at_ns, sender, receiver in _plan(traffic, random):
        arrived = partial(on_arrival, at_ns)
        channel.send(at_ns, sender, receiver, PACKET_BYTES, traffic.priority, arrived)
    for at_ns, sender, receiver in _plan(
        Traffic('bursts', traffic.stations, traffic.flood), random
    ):
        channel.send(at_ns, sender, receiver, PACKET_BYTES, BEST_EFFORT, None)
    video_packets = traffic.video * 1_000_000 // 8 // VIDEO_PACKET_BYTES
    for number in range(video_packets):
        at_ns = number * SECOND // video_packets
        channel.send(at_ns, ACCESS_POINT, laptops[0], VIDEO_PACKET_BYTES, BEST_EFFORT, None)

    busy_ns = [channel.busy_ns]
    for until_ns in (SECOND, SECOND + LIFETIME_NS):
        while now_ns < until_ns:
            now_ns, arrivals = channel.run(until_ns)
            for arrival in arrivals:
                arrival()
        busy_ns.append(channel.busy_ns)
    return Carried(
        arrived_percent=round(100 * len(delays_ms) / traffic.packets, 1),
        p50_ms=nearest_rank(delays_ms, 50) or math.inf,
        p95_ms=nearest_rank(delays_ms, 95) or math.inf,
        airtime_percent=round(100 * (busy_ns[1] - busy_ns[0]) / SECOND, 1),
    )


def _plan(traffic: Traffic, random: Random) -> Iterator[tuple[int, int, int]]:
    """Yield the time, sender and receiver of each packet."""
    stations, others = range(traffic.stations), traffic.stations - 1
    if traffic.pattern == 'pairs':
        for _ in range(traffic.packets):
            sender, receiver = random.sample(stations, 2)
            yield random.randrange(SECOND), sender, receiver
        return
    receivers = stations[:1] if traffic.pattern == 'gather' else stations
    repeats = traffic.packets // (others * len(receivers))
    for repeat in range(repeats):
        spread_ns = SECOND // repeats if traffic.pattern == 'bursts' else SPREAD_NS
        for sender in stations:
            at_ns = repeat * SECOND // repeats + random.randrange(spread_ns)
            for receiver in receivers:
                if receiver != sender:
                    at_ns += SEND_NS
                    yield at_ns, sender, receiver
