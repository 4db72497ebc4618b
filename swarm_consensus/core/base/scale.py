"""
The sizes of a swarm at which its traffic changes (docs/traffic.md#scale).

| from | robots | what changes |
| --- | --- | --- |
| MEDIUM | 6 | gossip goes to four neighbours, committed evidence to the voters; `agreed` is paced |
| LARGE | 11 | one robot gathers evidence and motions; only what few send is marked or repaired |
| CROWDED | 32 | heartbeats and reports are further apart; the leader broadcasts the stops |
"""

from __future__ import annotations

from enum import IntEnum


class Scale(IntEnum):
    """A range of sizes; its value is the least number of robots in it."""

    SMALL = 0
    MEDIUM = 6
    LARGE = 11
    CROWDED = 32

    @classmethod
    def of(cls, robots: int) -> Scale:
        """Return the scale of so many robots."""
        return max(scale for scale in cls if scale <= robots)
