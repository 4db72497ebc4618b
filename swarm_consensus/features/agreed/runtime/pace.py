"""
How often one robot may send at the level `agreed`.

Every step of an epoch goes from all robots to all, and an access point forwards each copy
separately. So the level has a share of the channel (core/radio/runtime/channel.py) for the rounds
of all robots.
"""

from __future__ import annotations

from swarm_consensus.core.base.airtime import BYTE_NS, PACKET_NS, airtime_ns
from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.radio.runtime.channel import ChannelUse, RadioChannel

# A batch that needs several packets is acknowledged, and each packet has headers of its own.
LANE_BYTE_NS = 400
# The robots take turns if a round needs more airtime than this, since a stop queues behind it.
ROUND_AT_ONCE_NS = 150 * MILLISECOND
# A round with less airtime is too cheap to wait for a complete step.
CHEAP_ROUND_NS = 20 * MILLISECOND


def batch_airtime_ns(size: int, batch_bytes: int) -> int:
    """Estimate the airtime of a batch for one receiver; `batch_bytes` fit into one packet."""
    if size <= batch_bytes:
        return PACKET_NS + size * BYTE_NS
    return 2 * PACKET_NS + size * LANE_BYTE_NS


class AirtimePace:
    """
    The times of one robot's rounds.

    :param position: index of this robot, which sets its turn within a round.
    """

    def __init__(self, channel: RadioChannel, robots: int, position: int) -> None:
        self._channel = channel
        self._robots = robots
        self._position = position
        self.allowance = channel.allowances[ChannelUse.AGREED]

    def _round_ns(self, size: int) -> int:
        """Return the airtime of one packet with this batch size from every robot to every other."""
        return round(airtime_ns(size, self._robots * (self._robots - 1)) / self._channel.speed)

    def _paced_ns(self, round_ns: int) -> int:
        return round(round_ns * self._channel.speed / self.allowance.rate)

    @property
    def period_ns(self) -> int:
        """Time between two small frames of a robot that has used up its allowance."""
        return self._paced_ns(self._round_ns(0))

    def patience_ns(self, size: int) -> int:
        """Return how long an incomplete step waits for the other robots' frames of this size."""
        return max(0, self._round_ns(size) - CHEAP_ROUND_NS) + self._spread_ns(size)

    def turn_ns(self, size: int) -> int:
        """Return the delay of this robot's frame; all robots complete a step at the same time."""
        return self._spread_ns(size) * self._position // self._robots

    def _spread_ns(self, size: int) -> int:
        return self._paced_ns(max(0, self._round_ns(size) - ROUND_AT_ONCE_NS))
