"""
A radio like Wi-Fi with an access point: loss in bursts, and a delay with a long tail.

Both are processes in time, so frames that are sent back to back share their fate.
A later frame can overtake a delayed frame, which a real queue rarely allows.

Each robot's path to the access point is good or bad (Gilbert-Elliott in continuous time), and a
bad path loses all frames from and to that robot. Paths are independent, since [1] found them
weakly correlated. Only the delay's percentiles are measured [2], between campus devices and their
access points; the model uses them for a frame's way up and down. The other values are chosen.
Roaming gaps vary widely between handoffs and vendors [3].

[1] Miu, Tan, Balakrishnan and Apostolopoulos, "Divert: Fine-grained Path Selection for Wireless
    LANs", MobiSys 2004. http://nms.csail.mit.edu/divert/
[2] Sui et al., "Characterizing and Improving WiFi Latency in Large-Scale Operational Networks",
    MobiSys 2016. https://doi.org/10.1145/2906388.2906393
[3] Mishra, Shin and Arbaugh, "An Empirical Analysis of the IEEE 802.11 MAC Layer Handoff
    Process", ACM SIGCOMM CCR 33(2), 2003.
"""

from __future__ import annotations

from math import exp, log, sqrt
from random import Random

from swarm_consensus.core.base.units import MILLISECOND, SECOND

# Mean length of a burst, chosen from "tens of milliseconds" (Miu et al., Divert, MobiSys 2004).
BURST_NS = 20 * MILLISECOND
# (share of frames that take longer, ms). The minimum is chosen; the median, p90 and p99 are from
# Sui et al., MobiSys 2016.
DELAYS = ((1.0, 1), (0.5, 3), (0.1, 20), (0.01, 250))
DELAY_NS_MAX = SECOND
# Mean time for which a link keeps its delay.
DELAY_HOLD_NS = BURST_NS
# Shortest and longest roaming gap.
GAP_NS = (100 * MILLISECOND, 500 * MILLISECOND)


def _delay_ns(slower: float) -> int:
    """Return the delay that this share of frames exceeds, by a power law between `DELAYS`."""
    at = sum(slower < share for share, _ in DELAYS[1:-1])
    (share, ms), (next_share, next_ms) = DELAYS[at : at + 2]
    slope = log(next_ms / ms) / log(next_share / share)
    return min(round(ms * MILLISECOND * exp(slope * log(slower / share))), DELAY_NS_MAX)


class WifiChannel:
    """The bursts of each robot and the delay of each link, sampled when a frame is sent."""

    def __init__(self, random: Random) -> None:
        self._random = random
        # By robot: the time of the last sample, and whether it was in a burst.
        self._bursts: dict[str, tuple[int, bool]] = {}
        # By sender and receiver: the time until which the delay holds, and the delay.
        self._delays: dict[tuple[str, str], tuple[float, int]] = {}

    def loses(self, sender: str, receiver: str, loss: float, now_ns: int) -> bool:
        """Return whether either robot is in a burst, which is so for `loss` of the time."""
        if not 0 < loss < 1:
            return loss >= 1
        share = 1 - sqrt(1 - loss)
        return self._in_burst(sender, share, now_ns) or self._in_burst(receiver, share, now_ns)

    def delay_ns(self, sender: str, receiver: str, now_ns: int) -> int:
        """Return the delay of a frame that is sent now."""
        link = sender, receiver
        if link not in self._delays or self._delays[link][0] < now_ns:
            until_ns = now_ns + self._random.expovariate(1 / DELAY_HOLD_NS)
            self._delays[link] = until_ns, _delay_ns(1 - self._random.random())
        return self._delays[link][1]

    def _in_burst(self, robot: str, share: float, now_ns: int) -> bool:
        """Sample a Gilbert-Elliott chain in continuous time that is bad for `share` of it."""
        chance = share
        if robot in self._bursts:
            then_ns, bad = self._bursts[robot]
            if now_ns <= then_ns:
                return bad
            chance += (bad - share) * exp((then_ns - now_ns) / (BURST_NS * (1 - share)))
        bad = self._random.random() < chance
        self._bursts[robot] = now_ns, bad
        return bad
