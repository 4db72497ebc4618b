"""Connectivity and partitions of a swarm, derived from the robots' reports about their peers."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from itertools import combinations
from types import MappingProxyType

from swarm_consensus.core.base.reasons import NOT_HEARD
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.values.events import RobotStatus
from swarm_consensus.views.values import LinkDirection, LinkRow, LinkView

# hears[a] is the set of robots whose frames a receives. A robot without an entry has no fresh
# status, so its set is unknown.
Hears = Mapping[str, Collection[str]]
_NO_PEERS: Hears = MappingProxyType({})


def heard_peers(status: RobotStatus, deaf_ns: int) -> set[str]:
    """Return the peers from which a robot has received a frame within `deaf_ns`."""
    return {peer.robot for peer in status.peers if 0 <= peer.silence_ns <= deaf_ns}


def quiet_peers(status: RobotStatus) -> set[str]:
    """Return the live peers from which a robot expects no frames, because frames are direct."""
    if status.radio is None:
        return set()
    linked = {link.robot for link in status.radio.links}
    return {peer.robot for peer in status.peers if peer.alive} - linked


def links(robots: Collection[str], hears: Hears, quiet: Hears = _NO_PEERS) -> tuple[LinkView, ...]:
    """
    Return the known links: those with a fresh status from at least one end.

    If one end is silent, the other end's report alone determines the link.

    :param quiet: `quiet_peers` by robot. The link to such a peer is unknown while it is silent.
    """
    found = []
    for first, second in combinations(sorted(robots), 2):
        ways = [
            other in hears[one] or (None if other in quiet.get(one, ()) else False)
            for one, other in ((first, second), (second, first))
            if one in hears
        ]
        if ways and None not in ways:
            hearing = (
                LinkDirection.BOTH
                if all(ways)
                else LinkDirection.ONE_WAY
                if any(ways)
                else LinkDirection.NONE
            )
            found.append(LinkView(first, second, hearing))
    return tuple(found)


def parts(
    robots: Collection[str], hears: Hears, quiet: Hears = _NO_PEERS
) -> tuple[tuple[tuple[str, ...], ...], tuple[str, ...]]:
    """
    Return the partitions of the swarm and the unreachable robots.

    A one-way link does not join partitions, because its messages cannot be answered.

    :param quiet: as for `links`.
    :returns: (partitions, unreachable robots); largest partition first, each sorted by name.
    """
    known = links(robots, hears, quiet)
    pairs = [(link.first, link.second) for link in known if link.hearing is LinkDirection.BOTH]
    # If neither a robot nor any neighbour has a fresh status, only membership data can place it.
    unplaced = {*robots} - {*hears} - {end for link in known for end in (link.first, link.second)}
    pairs += [(one, other) for one, peers in quiet.items() for other in peers if other in unplaced]
    part_of = {robot: {robot} for robot in robots}
    for first, second in pairs:
        if part_of[first] is not part_of[second]:
            joined = part_of[first] | part_of[second]
            for robot in joined:
                part_of[robot] = joined
    distinct = {id(part): tuple(sorted(part)) for part in part_of.values()}.values()
    seen = [part for part in distinct if any(robot in hears for robot in part)]
    unseen = sorted(robot for part in distinct if part not in seen for robot in part)
    return tuple(sorted(seen, key=lambda part: (-len(part), part))), tuple(unseen)


def link_rows(statuses: Mapping[str, RobotStatus], hears: Hears) -> tuple[LinkRow, ...]:
    """Return the links that robots measure, worst first: by problem, loss, lag and round trip."""
    rows = [
        LinkRow(
            robot,
            link.robot,
            link.loss_in,
            link.loss_out,
            None if link.round_trip_ns is None else link.round_trip_ns / SECOND,
            link.lag,
            # The statistics of a silent link are stale, even if they look good.
            link.problem or ('' if link.robot in hears[robot] else NOT_HEARD),
        )
        for robot, status in sorted(statuses.items())
        if status.radio is not None
        for link in status.radio.links
    ]
    return tuple(sorted(rows, key=_severity, reverse=True))


def _severity(row: LinkRow) -> tuple[bool, float, int, float]:
    loss = max(row.loss_in or 0.0, row.loss_out or 0.0)
    return bool(row.problem), round(loss, 2), row.lag or 0, row.round_trip_s or 0.0


def progress_problems(statuses: Mapping[str, RobotStatus]) -> dict[str, str]:
    """Return why robots make no progress: each robot's own report, else that of a peer."""
    found: dict[str, str] = {}
    for robot, status in sorted(statuses.items()):
        if status.radio is None:
            continue
        if status.radio.problem:
            found[robot] = status.radio.problem
        for link in status.radio.links:
            if link.problem:
                found.setdefault(link.robot, f'{link.problem} (reported by {robot})')
    return found
