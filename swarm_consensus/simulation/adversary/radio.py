"""
Message ordering of a congested, lossy radio with small MTUs.

The arena assumes reliable links, so lost packets are sent again after a timeout, and radio faults
show as delay and reordering. The runtime's own retransmission is tested by the storm (storm.py).
"""

from __future__ import annotations

from bisect import insort
from dataclasses import replace

from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.radio.pacing.budget import wire_bytes
from swarm_consensus.simulation.adversary.styles import Flight, Style
from swarm_consensus.simulation.adversary.words import CODEC
from swarm_consensus.simulation.network import MTU, Faults, Network, fragments
from swarm_consensus.simulation.wifi import GAP_NS

RADIO = 'radio'
WIFI = 'wifi'
# Longest time from one roaming gap in the swarm to the next.
ROAM_PAUSE_NS_MAX = 2_000 * MILLISECOND
RESEND_NS = 100 * MILLISECOND
# The arena's messages are a few hundred bytes, so only MTUs this small fragment them.
MTUS = (128, 256, MTU)


class RadioOrder(Style):
    """A style that delivers messages in the order they pass through a `Network`."""

    def _draw(self) -> None:
        choice = self.random.choice
        network = self._network = Network(self.random, Faults(loss=choice([0.02, 0.1, 0.3])))
        network.mtu = choice(MTUS)
        network.mtus[str(choice(self.honest))] = choice(MTUS)
        network.bits_per_second = choice([1, 20]) * 1_000_000
        network.queue_packets = choice([128, 1_000])
        self._mtu_min = min(network.mtu, *network.mtus.values())
        self._now_ns = 0
        # By flight number: time of its arrival or timeout, and the sizes of its missing packets.
        self._fates: dict[int, tuple[int, list[int]]] = {}

    def add(self, flight: Flight) -> None:
        """Transmit a message with the MTU of its sender."""
        size = wire_bytes(0, 0, len(CODEC.encode(flight.message)), 0)
        self._transmit(flight, self._network.packets_of(str(flight.sender), size))

    def pick(self) -> Flight | None:
        """Return the next complete message; resend missing packets with the smallest MTU."""
        while self._flights[0]:
            flight = self._flights[0].pop()
            self._now_ns, missing = self._fates.pop(flight.number)
            if not missing:
                return flight
            parts = (part for size in missing for part in fragments(size, self._mtu_min))
            self._transmit(flight, tuple(parts))
        return None

    def _transmit(self, flight: Flight, packets: tuple[int, ...]) -> None:
        network, now_ns = self._network, self._now_ns
        sender, receiver = str(flight.sender), str(flight.receiver)
        left_ns, missing = now_ns, []
        for size in packets:
            wait_ns = network.transmit(sender, (size,), now_ns)
            if wait_ns is not None:
                left_ns = now_ns + wait_ns
            if wait_ns is None or not network.passes(sender, receiver, (size,), left_ns):
                missing.append(size)
        delay_ns = RESEND_NS if missing else network.delays(sender, receiver, left_ns)[0]
        self._fates[flight.number] = left_ns + delay_ns, missing
        insort(self._flights[0], flight, key=lambda each: -self._fates[each.number][0])


class WifiOrder(RadioOrder):
    """The order on a radio like Wi-Fi, on which random robots roam."""

    def _draw(self) -> None:
        super()._draw()
        self._network.faults = replace(self._network.faults, wifi=True)
        self._roam_ns = self.random.randrange(ROAM_PAUSE_NS_MAX)

    def _transmit(self, flight: Flight, packets: tuple[int, ...]) -> None:
        if self._now_ns >= self._roam_ns:
            robot = str(self.random.choice(self.honest))
            self._network.roam(robot, self._now_ns, self._now_ns + self.random.randint(*GAP_NS))
            self._roam_ns = self._now_ns + self.random.randrange(ROAM_PAUSE_NS_MAX)
        super()._transmit(flight, packets)
