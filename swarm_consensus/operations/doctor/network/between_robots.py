"""Faults of the links between robots, as the robots measure them; no probe reaches those."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from swarm_consensus.core.decide.beliefs.belief_health import listed
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.operations.doctor.network.host_causes import LOSS_FIX, LOSS_MIN
from swarm_consensus.operations.finding_kinds import ONE_WAY, PACKET_LOSS, PARTITIONED
from swarm_consensus.views.values import LinkDirection, SwarmView

_LOOK_THERE = 'run `swarm doctor swarm.yaml` on one of them'


def link_findings(view: SwarmView, explained: Collection[str]) -> Iterator[Finding]:
    """
    Yield the faults between robots that are heard here.

    :param explained: robots that have a finding of the network already.
    """
    robots = {row.robot for row in view.robots if row.heard} - set(explained)
    one_way = [
        f'{link.first} and {link.second}'
        for link in view.links
        if link.hearing is LinkDirection.ONE_WAY and {link.first, link.second} <= robots
    ]
    parts = [listed(part) for part in view.parts if robots.intersection(part)]
    lossy = [
        (loss, row.robot, row.peer)
        for row in view.link_rows
        if (loss := max(row.loss_in or 0.0, row.loss_out or 0.0)) >= LOSS_MIN
        and {row.robot, row.peer} <= robots
    ]
    if one_way:
        text = f'frames pass in only one direction between {listed(one_way)}'
        yield ONE_WAY.finding(text, _LOOK_THERE)
    elif len(parts) > 1:
        text = f'these groups are heard here, but do not hear each other: {" | ".join(parts)}'
        yield PARTITIONED.finding(text, _LOOK_THERE)
    elif lossy:
        loss, robot, peer = max(lossy)
        # A robot that is on all lossy links is the likely cause.
        ends = [set(each[1:]) for each in lossy]
        named = set.intersection(*ends) or set.union(*ends)
        text = f'{loss:.0%} of the frames between {robot} and {peer} are lost'
        yield PACKET_LOSS.finding(text, LOSS_FIX, robots=tuple(sorted(named)))
