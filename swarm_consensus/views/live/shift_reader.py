"""Reads the figures of a shift from a robot."""

from __future__ import annotations

from dataclasses import replace
import time

from swarm_consensus.client import AsyncioSwarmClient
from swarm_consensus.core.decisions.types import Status
from swarm_consensus.features.shift.protocol.figures import HOURS
from swarm_consensus.features.shift.summary import ShiftSummary, summarize_shift
from swarm_consensus.views.values import SwarmView


async def read_shift(
    client: AsyncioSwarmClient, view: SwarmView, hours: int, timeout: float = 5.0
) -> ShiftSummary:
    """Read the robot's own copy, which is also there without a quorum."""
    items: list[tuple[str, bytes]] = []
    while True:
        after = items[-1][0] if items else ''
        page = await client.range(HOURS, after=after, linearizable=False, timeout=timeout)
        if page.status is not Status.DECIDED:
            return ShiftSummary(notes=(f'the figures cannot be read: {page.reason}',))
        items += [(each.key, each.value) for each in page.items]
        if not page.more:
            break
    site = await client.site.locations(timeout=timeout)
    robots = [each.robot for each in view.robots if each.state != 'left']
    found = summarize_shift(items, time.time(), robots, site.locations, hours)
    stale = ('the swarm has no quorum, so the newest figures are missing',) * (not view.has_quorum)
    return replace(found, notes=found.notes + stale)
