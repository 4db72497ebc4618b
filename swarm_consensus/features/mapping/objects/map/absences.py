"""
Negative evidence for objects that peers report but this robot does not detect.

Tracks report only detections, so a robot also reports when it fails to see a peer's object.
Otherwise one robot's false detection would stay in the map forever.
"""

from __future__ import annotations

from dataclasses import dataclass
import math
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.features.mapping.objects.map.pages import DENIED_MAX, ODDS_STEP, Denial
from swarm_consensus.features.mapping.objects.perception.detections import FieldOfView
from swarm_consensus.features.mapping.objects.perception.evidence import NEW_VIEWPOINT
from swarm_consensus.features.mapping.objects.perception.tracker import Tracks

Integers = NDArray[np.int64]

# A robot may be unable to see an object however long it looks, so this cap is below the weight of a
# certain track: removal takes two robots.
EVIDENCE_MAX = 5.0
# Sample offsets around an object, in standard deviations along each axis.
AROUND = 2.0 * np.concatenate((np.zeros((1, 3)), np.eye(3), -np.eye(3)))
# A local track within this many standard deviations may be the object.
NEAR = 3.0


@dataclass(frozen=True, slots=True)
class Visibility:
    """
    Detection model of a robot.

    :param detection_probability: probability that an object in view is detected.
    :param lasting_s: observations closer together in time than this are largely redundant.
    """

    detection_probability: float = 0.9
    lasting_s: float = 1.0


class _Miss(NamedTuple):
    """The evidence against an object, with the time and sensor position of the last that counts."""

    looked_us: int
    evidence: float
    sensor: Floats


class Absences:
    """One robot's evidence that objects are absent."""

    def __init__(self, sight: Visibility) -> None:
        self._sight = sight
        # The misses, by object ID.
        self._found: dict[int, _Miss] = {}

    def look(
        self,
        stamp_us: int,
        view: FieldOfView,
        own: Tracks,
        ids: Integers,
        places: Floats,
        spread: Floats,
    ) -> None:
        """
        Add evidence against visible objects for which this robot has no track.

        :param own: all of this robot's tracks, including tentative ones.
        :param ids: object IDs.
        :param places: object positions, [objects, 3].
        :param spread: standard deviation of each position, [objects].
        """
        self._found = {each: self._found[each] for each in ids.tolist() if each in self._found}
        if not len(ids):
            return
        points = places[:, None] + AROUND * spread[:, None, None]
        seen = view.contains(points.reshape(-1, 3)).reshape(len(ids), len(AROUND)).all(axis=1)
        if len(own.numbers):
            positions, widths = own.states[:, :3], own.sizes[:, :2].mean(axis=1)
            seen &= ~view.hidden(places, positions, widths)
            apart = np.linalg.norm(places[:, None] - positions, axis=2)
            own_spread = np.sqrt(np.trace(own.covariances[:, :3, :3], axis1=1, axis2=2) / 3.0)
            seen &= (apart > NEAR * np.hypot(spread[:, None], own_spread)).all(axis=1)
        worth = -math.log1p(-self._sight.detection_probability)
        for each, place in zip(ids[seen].tolist(), places[seen], strict=True):
            before, evidence, sensor = self._found.get(each, _Miss(0, 0.0, view.position))
            # A detector repeats its miss. If that renewed the denial, a parked robot would outweigh
            # any number of tracks, since a track counts less the older it is than the denial.
            has_moved = math.dist(sensor, view.position) >= NEW_VIEWPOINT * math.dist(sensor, place)
            if stamp_us <= before or (evidence >= EVIDENCE_MAX and not has_moved):
                continue
            news = 1.0 - math.exp((before - stamp_us) / 1e6 / self._sight.lasting_s)
            evidence = min(evidence + news * worth, EVIDENCE_MAX)
            self._found[each] = _Miss(stamp_us, evidence, view.position)

    def denials(self, stamp_us: int) -> tuple[Denial, ...]:
        """Return the denials to send to the other robots."""
        found = sorted(self._found.items(), key=lambda each: -each[1].evidence)[:DENIED_MAX]
        return tuple(
            Denial(each, max(stamp_us - looked, 0) // 1000, round(evidence / ODDS_STEP))
            for each, (looked, evidence, _) in sorted(found)
            if evidence >= ODDS_STEP
        )
