"""
The zones as the dashboard's map and RViz draw them.

A colour on a map is read as the state of the floor now. So an answer that is old, unsure or
disputed is drawn as no answer, and only its note names it.
"""

from __future__ import annotations

import numpy as np

from swarm_consensus.core.base.geometry.polygons import depth_inside
from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.zones import PRESENCE_LABELS
from swarm_consensus.views.evidence.doubts import answer_doubts
from swarm_consensus.views.values import SubjectView, SwarmView
from swarm_consensus.views.zones.state import ZoneState

ABSENT, PRESENT = PRESENCE_LABELS
NO_ANSWER = 'no answer'
_DIFFERENT = 'robots have different answers'
# A diagonal of a cell is tested against the outline at this many points.
_DIAGONAL_POINTS = 9


@value
class ShownZone:
    """
    A zone with its present answer.

    :param answer: ABSENT, PRESENT or NO_ANSWER.
    :param note: why there is no answer, and what is unseen; may be empty.
    """

    subject: str
    zone: ZoneState
    answer: str
    note: str


def shown_zones(view: SwarmView) -> list[ShownZone]:
    """Return the zones of a snapshot."""
    doubts = answer_doubts(view)
    shown = []
    for subject in view.subjects:
        if (zone := subject.zone) is not None:
            answer, remark = _answer(subject, zone, doubts[subject.subject])
            note = '; '.join(filter(None, (remark, zone.unseen_text)))
            shown.append(ShownZone(subject.subject, zone, answer, note))
    return shown


def _answer(subject: SubjectView, zone: ZoneState, doubt: str) -> tuple[str, str]:
    """Return the answer to draw, and a remark."""
    answer = subject.answer
    if answer is None or answer.expired:
        return NO_ANSWER, ''
    choice = answer.choice
    if answer.proposed or choice not in PRESENCE_LABELS:
        return NO_ANSWER, f'proposed: {choice}'
    if doubt:
        return NO_ANSWER, f'last known: {choice}, {doubt}'
    if answer.status != 'DECIDED':
        return NO_ANSWER, f'best guess: {choice}'
    if choice == PRESENT:
        return PRESENT, '' if subject.at_one else _DIFFERENT
    if zone.unseen:
        return NO_ANSWER, f'last known: {choice}'
    return (ABSENT, '') if subject.at_one else (NO_ANSWER, _DIFFERENT)


def unseen_crosses(zone: ZoneState) -> list[Point]:
    """Return the ends of both diagonals of each unseen cell, cut at the zone's outline."""
    if not zone.unseen:
        return []
    cells = np.array(zone.unseen)
    ends = np.vstack([cells, cells[:, [0, 3, 2, 1]]]).reshape(-1, 2, 2)
    points = np.linspace(ends[:, 0], ends[:, 1], _DIAGONAL_POINTS, axis=1)
    depths_m = depth_inside(np.array(zone.corners), points.reshape(-1, 2))
    is_inside = depths_m.reshape(len(ends), -1) > -0.01
    # A diagonal that misses a narrow tip stays whole, so that no unseen cell is left unmarked.
    is_inside[is_inside.sum(axis=1) < 2] = True
    return [
        (x, y)
        for diagonal, is_kept in zip(points, is_inside, strict=True)
        for x, y in diagonal[is_kept][[0, -1]].tolist()
    ]
