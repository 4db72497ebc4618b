"""The map's items for objects, zones and links. Numbers are rounded, so noise causes no traffic."""

from __future__ import annotations

from collections.abc import Collection, Sequence
import math

from swarm_consensus.views.values import LinkDirection, LinkRow, ObjectLine, SwarmView
from swarm_consensus.views.zones.shown import ShownZone

# 95 % of a two-dimensional normal distribution lie within this many standard deviations.
SIGMAS = math.sqrt(-2.0 * math.log(0.05))
WEAK_LOSS = 0.1
# Worst first, except for missing links: in a large area most pairs are out of range.
QUALITIES = ('one_way', 'weak', 'good', 'heard', 'lost')


def ellipse(covariance: Sequence[float]) -> tuple[float, float, float] | None:
    """
    Return the half axes in m and the angle in rad of the 95 % region on the floor.

    :param covariance: 3 x 3, in row-major order. The result is None if it is missing or zero.
    """
    if len(covariance) != 9:
        return None
    xx, xy, yy = covariance[0], covariance[1], covariance[4]
    mean, spread = (xx + yy) / 2.0, math.hypot((xx - yy) / 2.0, xy)
    if not 0.0 < mean + spread < math.inf:
        return None
    # Round up, so that no position looks more certain than it is.
    major, minor = (
        math.ceil(100.0 * SIGMAS * math.sqrt(max(0.0, variance))) / 100.0
        for variance in (mean + spread, mean - spread)
    )
    return major, minor, 0.0 if major == minor else round(math.atan2(2.0 * xy, xx - yy) / 2.0, 2)


def object_item(line: ObjectLine) -> dict[str, object]:
    """Return the item of the collection `objects`."""
    return {
        'label': line.label,
        # Round down, so that 99.6 % does not become certainty.
        'probability': round(line.probability * 100.0, 6) // 1 / 100.0,
        'decided': line.decided,
        'x': round(line.place_m[0], 2),
        'y': round(line.place_m[1], 2),
        'ellipse': ellipse(line.covariance),
        'velocity': [round(each, 1) for each in line.velocity_mps[:2]],
    }


def zone_item(shown: ShownZone) -> dict[str, object]:
    """Return the item of the collection `zones`."""
    x, y = shown.zone.middle
    return {
        'x': x,
        'y': y,
        'corners': shown.zone.corners,
        'unseen': shown.zone.unseen,
        'answer': shown.answer,
        'note': shown.note,
    }


def link_qualities(view: SwarmView, robots: Collection[str]) -> list[tuple[str, str, str]]:
    """Return both ends and the quality of the links between robots, in the order of `QUALITIES`."""
    measured: dict[tuple[str, str], list[LinkRow]] = {}
    for row in view.link_rows:
        measured.setdefault((min(row.robot, row.peer), max(row.robot, row.peer)), []).append(row)
    found: dict[str, list[tuple[str, str, str]]] = {quality: [] for quality in QUALITIES}
    for link in view.links:
        if link.first in robots and link.second in robots:
            ends = link.first, link.second
            quality = _quality(link.hearing, measured.get(ends, ()))
            found[quality].append((*ends, quality))
    return [item for items in found.values() for item in items]


def _quality(hearing: LinkDirection, rows: Sequence[LinkRow]) -> str:
    if hearing is not LinkDirection.BOTH:
        return 'lost' if hearing is LinkDirection.NONE else 'one_way'
    losses = [loss for row in rows for loss in (row.loss_in, row.loss_out) if loss is not None]
    if any(row.problem for row in rows) or max(losses, default=0.0) >= WEAK_LOSS:
        return 'weak'
    return 'good' if losses else 'heard'
