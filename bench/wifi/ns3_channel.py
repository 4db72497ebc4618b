"""
One 802.11n access point of ns-3 as a `SharedChannel`: 20 MHz, one stream, at most 65 Mbit/s.

By default the conditions are good: stations within 12 m, no fading, ideal rate control, no other
networks and no power saving. The access point has no fair queues. ns-3 is global, so a process has
one channel.
"""

from __future__ import annotations

import atexit
from collections.abc import Collection
from ctypes import CDLL, c_double, c_int, c_int64
from functools import partial
from itertools import count, product
import math

from bench.wifi.library import built_library
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.simulation.access_point import (
    ACCESS_POINT,
    LIFETIME_NS,
    QUEUE_PACKETS,
    OnArrival,
)
from swarm_consensus.simulation.network import MTU

RADIUS_M = 12
DISTANT_M = 60
GOLDEN_ANGLE = 2.4
DEFAULTS = {
    'ns3::WifiMacQueue::MaxSize': f'{QUEUE_PACKETS}p',
    'ns3::WifiMacQueue::MaxDelay': f'{LIFETIME_NS}ns',
    'ns3::WifiPhy::TxPowerStart': '20',
    'ns3::WifiPhy::TxPowerEnd': '20',
    # Stations keep their association on a full channel.
    'ns3::StaWifiMac::MaxMissedBeacons': '100000',
    # The fading of a robot that drives at half a metre per second.
    'ns3::JakesProcess::DopplerFrequencyHz': '9',
}
JOIN_ROUNDS = 10
JOIN_TURN_NS = 10 * MILLISECOND
# ns-3 sets up block acknowledgements when several packets are queued.
JOIN_PACKETS = 4


class Ns3Channel:
    """
    Stations around an access point, which have all joined at `now_ns`.

    :param priorities: the 802.1D priorities that will be used.
    :param distant: stations at the edge of the range.
    :param fading: whether signals fade (Jakes), and Minstrel chooses the rates.
    :raises Ns3Unavailable: see `built_library`.
    :raises RuntimeError: a station could not join.
    """

    def __init__(
        self,
        stations: int,
        *,
        seed: int,
        now_ns: int,
        priorities: Collection[int],
        distant: Collection[int] = (),
        fading: bool = False,
    ) -> None:
        self._library = _load()
        self._stations = stations
        self._numbers = count(1)
        self._flying: dict[int, OnArrival] = {}
        for name, setting in DEFAULTS.items():
            self._library.channel_default(name.encode(), setting.encode())
        self._library.channel_open(stations, seed, fading)
        atexit.register(self._library.channel_close)
        for station in range(stations):
            # A sunflower pattern fills the disc evenly.
            near_m = RADIUS_M * math.sqrt((station + 1) / stations)
            self.place(station, DISTANT_M if station in distant else near_m)
        # The time of ns-3 minus that of the caller.
        self._offset_ns = 0
        self._offset_ns = self._join(priorities) - now_ns

    def place(self, station: int, distance_m: float) -> None:
        """Move a station to a distance from the access point, in its own direction."""
        angle = GOLDEN_ANGLE * station
        x_m = distance_m * math.cos(angle)
        y_m = distance_m * math.sin(angle)
        self._library.channel_place(station, x_m, y_m)

    @property
    def busy_ns(self) -> int:
        """Return the total time in which any radio transmitted."""
        return int(self._library.channel_busy_ns())

    def send(
        self,
        at_ns: int,
        sender: int,
        receiver: int,
        size: int,
        priority: int,
        on_arrival: OnArrival | None,
    ) -> None:
        """Queue an IP packet; see `SharedChannel`."""
        number = 0
        if on_arrival is not None:
            number = next(self._numbers)
            self._flying[number] = on_arrival
        node = self._stations if sender == ACCESS_POINT else sender
        self._library.channel_send(at_ns + self._offset_ns, node, receiver, number, size, priority)

    def run(self, until_ns: int) -> tuple[int, list[OnArrival]]:
        """Advance the channel; see `SharedChannel`."""
        now_ns = self._library.channel_run(until_ns + self._offset_ns) - self._offset_ns
        arrivals = []
        while number := self._library.channel_take():
            if on_arrival := self._flying.pop(number, None):
                arrivals.append(on_arrival)
        return now_ns, arrivals

    def _join(self, priorities: Collection[int]) -> int:
        """Let the stations associate and set up block acknowledgements in turn; return the time."""
        missing = set(product(range(self._stations), priorities))
        now_ns, _ = self.run(SECOND)
        for _ in range(JOIN_ROUNDS):
            until_ns = now_ns
            for station, priority in sorted(missing):
                joined = partial(missing.discard, (station, priority))
                neighbour = (station + 1) % self._stations
                for _ in range(JOIN_PACKETS):
                    self.send(until_ns, station, neighbour, MTU, priority, joined)
                until_ns += JOIN_TURN_NS
            until_ns += LIFETIME_NS
            while now_ns < until_ns:
                now_ns, arrivals = self.run(until_ns)
                for on_arrival in arrivals:
                    on_arrival()
            if not missing:
                return now_ns
        raise RuntimeError(f'no packet arrived from (station, priority) {sorted(missing)}')


def _load() -> CDLL:
    library = CDLL(str(built_library()))
    library.channel_place.argtypes = c_int, c_double, c_double
    library.channel_send.argtypes = c_int64, c_int, c_int, c_int64, c_int, c_int
    library.channel_run.argtypes = (c_int64,)
    for function in (library.channel_run, library.channel_take, library.channel_busy_ns):
        function.restype = c_int64
    return library
