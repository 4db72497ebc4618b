"""The size limits of the streams that a robot writes by itself, on a disk with little space."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from swarm_consensus.features.event_log.settings import EVENT_STREAMS, StreamSettings


def fitted(settings: Mapping[str, StreamSettings], budget_bytes: int) -> dict[str, StreamSettings]:
    """
    Lower `bytes_max` of those streams until they fit half of the budget, in max-min fair shares.

    They then delete their oldest records instead of stopping, and leave room for programs.
    """
    automatic = [
        (name, each)
        for name, each in sorted(settings.items(), key=lambda item: item[1].bytes_max)
        if (name in EVENT_STREAMS or each.topic) and not each.compacted
    ]
    found = dict(settings)
    left_bytes = budget_bytes // 2
    # A robot holds as many copies of other robots' streams as they hold of its own, on average.
    count = sum(each.copies for _, each in automatic)
    for name, each in automatic:
        found[name] = replace(each, bytes_max=min(each.bytes_max, left_bytes // count))
        left_bytes -= each.copies * found[name].bytes_max
        count -= each.copies
    return found
