"""
Coins: the randomness needed for termination (Fischer, Lynch, Paterson 1985).

A *common* coin has the same value for all robots and is unpredictable until f + 1 robots have
released their shares, so faulty robots cannot adapt to it. It needs keys (`swarm keys`). A *local*
coin is private to each robot.

The first two rounds use fixed coins: 1, then 0. A value that nearly all robots prefer from the
start is then decided in one or two rounds without any shares. Predictable rounds cannot guarantee
termination, so every third round is random.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Protocol

FIXED = (1, 0, None)


def fixed_coin(round_: int) -> int | None:
    """Return the fixed coin value of a round, or None if the round is random."""
    return FIXED[round_ % len(FIXED)]


class CommonCoin(Protocol):
    """
    A coin that the robots flip together, built from keys (core/radio/keys/threshold_coin.py).

    :ivar threshold: number of shares needed to reveal the value: f + 1.
    """

    threshold: int

    def share(self, name: bytes) -> bytes:
        """Return this robot's deterministic share of the named coin; b'' if it has none."""

    def valid(self, name: bytes, robot: str, share: bytes) -> bool:
        """Return whether a robot's share is valid. Never raises on peer input."""

    def value(self, name: bytes, shares: Mapping[str, bytes]) -> int:
        """
        Return the coin's value, 0 or 1, which is the same for any set of shares.

        :param shares: at least `threshold` valid shares, by robot.
        """


def coin_name(subject: str, epoch: int, proposer: int, round_: int) -> bytes:
    """
    Return the name of a coin, unique to its agreement and round.

    Two agreements that shared a coin would reveal its value to each other.
    """
    text = subject.encode()
    numbers = b''.join(number.to_bytes(8, 'big') for number in (epoch, proposer, round_))
    return len(text).to_bytes(4, 'big') + text + numbers
