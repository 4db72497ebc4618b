"""Turns what a carrier has received into inputs of the runtime."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from swarm_consensus.core.loop.values.events import Arrival, FrameArrived, FramesOutOfReach
from swarm_consensus.core.ros.serialized import frame_from_serialized

Reaches = Callable[[str], bool]


def arrivals(serialized: Iterable[bytes], reaches: Reaches | None) -> list[Arrival]:
    """Parse what a carrier has received, and apply the simulated radio."""
    parsed: list[Arrival] = [frame_from_serialized(data) for data in serialized]
    if reaches is None:
        return parsed
    kept = [x for x in parsed if not isinstance(x, FrameArrived) or reaches(x.header.sender)]
    return kept if len(kept) == len(parsed) else [*kept, FramesOutOfReach(len(parsed) - len(kept))]
