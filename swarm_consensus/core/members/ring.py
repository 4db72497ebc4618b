"""The ring of robots, ordered by a hash of their names (see overlay.py)."""

from __future__ import annotations

from collections.abc import Collection
from functools import lru_cache
import hashlib

# Neighbours on each side of the ring.
SIDE = 2


def ring_neighbours(robot: str, others: Collection[str]) -> tuple[str, ...]:
    """Return a robot's sorted neighbours in the ring that it forms with `others`."""
    ring = sorted({robot, *others}, key=_position)
    place = ring.index(robot)
    near = {ring[(place + step) % len(ring)] for step in range(-SIDE, SIDE + 1)}
    return tuple(sorted(near - {robot}))


@lru_cache(maxsize=1024)
def _position(robot: str) -> bytes:
    # Robots with similar names often fail together, so they should not watch each other.
    return hashlib.blake2b(robot.encode(), digest_size=8).digest()
