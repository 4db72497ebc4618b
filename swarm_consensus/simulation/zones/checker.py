"""Holds the answers of programs against what the cameras could truly see."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats, Transform
from swarm_consensus.simulation.zones.scene import PERSON_RADIUS_M, Room

# The time that docs/zones.md states: a camera's memory, and the expiry of an answer.
SEEN_WITHIN_S = 4.5
# The truth is kept at points this far apart.
_SPACING_M = 0.1
# A person whose centre is this far inside or outside a zone is scored.
_MARGIN_M = 0.3


class UnseenZoneError(Exception):
    """A program holds `absent` for a zone with a part that no camera has seen lately."""


class ZoneChecker:
    """
    The checker of one run.

    :param zones: left, bottom, right and top of each subject's zone.
    :ivar totals: how often each kind of answer was held.
    """

    def __init__(self, room: Room, zones: Mapping[str, Floats]) -> None:
        self._room = room
        self._zones = zones
        self._places: dict[str, Floats] = {}
        self._outlines: dict[str, Floats] = {}
        self._seen_s: dict[str, Floats] = {}
        self.totals: Counter[str] = Counter()
        around = PERSON_RADIUS_M * np.array([(0, 0), (1, 0), (-1, 0), (0, 1), (0, -1)])
        for subject, (left, bottom, right, top) in zones.items():
            places = np.mgrid[left:right:_SPACING_M, bottom:top:_SPACING_M].reshape(2, -1).T
            places = places[room.is_clear(places, PERSON_RADIUS_M)]
            self._places[subject] = places
            self._outlines[subject] = (places[:, None] + around).reshape(-1, 2)
            self._seen_s[subject] = np.full(len(places), -np.inf)

    def on_image(self, pose: Transform, now_s: float) -> None:
        """Record where an image from this true pose would have shown a part of a person."""
        for subject, outlines in self._outlines.items():
            is_seen = self._room.shows(pose, outlines).reshape(-1, 5).any(axis=1)
            self._seen_s[subject][is_seen] = now_s

    def on_answer(
        self, robot: str, subject: str, choice: str, people: Floats, now_s: float
    ) -> None:
        """Check the answer that a program holds; '' if it has none."""
        is_unseen = self._seen_s[subject] < now_s - SEEN_WITHIN_S
        if choice == 'absent' and is_unseen.any():
            x_m, y_m = self._places[subject][is_unseen][0]
            raise UnseenZoneError(
                f'{robot} holds `absent` for {subject} at {now_s:.2f} s, but no camera has seen '
                f'({x_m:.1f}, {y_m:.1f}) within {SEEN_WITHIN_S} s'
            )
        zone = self._zones[subject]
        depths_m = np.minimum(people - zone[:2], zone[2:] - people).min(axis=1)
        deepest_m = depths_m.max(initial=-np.inf)
        self.totals[f'moments {choice or "without an answer"}'] += 1
        if choice == 'absent' and deepest_m >= _MARGIN_M:
            self.totals['moments absent with a person'] += 1
        if choice == 'present' and deepest_m <= -_MARGIN_M:
            self.totals['moments present with nobody'] += 1
