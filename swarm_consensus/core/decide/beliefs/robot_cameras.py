"""
Combines the beliefs of one robot's cameras on a subject into the belief of that robot.

The rule is that of `fusion: any` between robots: sightings add up, a miss never replaces one, and
the first label needs an unexpired belief from each camera. A camera that shares its subject names
it `<subject>@<camera>`; the setting `cameras` lists these names. A zone needs no particular camera,
since each says which cells it sees. On a subject with other labels, the beliefs of a model and of
topics are multiplied, as those of robots with the subject's `correlation` are.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from typing import NamedTuple

import numpy as np

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen
from swarm_consensus.core.decide.fusion.rules import design_effect
from swarm_consensus.core.decide.fusion.zone_fusion import fuse_cells
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.rule_names import ANY
from swarm_consensus.core.decide.values.zones import (
    PRESENCE_LABELS,
    decode_cells,
    encode_cells,
    seen_log_likelihood,
)

CAMERA_MARK = '@'
# A camera has this long for its first belief, from the first input on its subject.
START_NS = 3 * SECOND


class _View(NamedTuple):
    """The log-odds of a sighting, the time of their image, a zone's cells, and the belief."""

    log_odds: float
    born_ns: int
    cells: bytes = b''
    log_likelihood: tuple[float, ...] = ()


@dataclass(slots=True)
class _Camera:
    """
    One source of beliefs.

    :ivar refusal: why its last belief was invalid, or ''.
    :ivar report: why its node publishes no beliefs, or ''.
    """

    view: _View | None = None
    refusal: str = ''
    report: str = ''

    def view_within(self, age_max_ns: int, now_ns: int) -> _View | None:
        """Return the newest view unless it has expired; an age of 0 is no limit."""
        if self.view is None or 0 < age_max_ns < now_ns - self.view.born_ns:
            return None
        return self.view


@dataclass(slots=True)
class SharedSubject:
    """
    A subject that several cameras of this robot answer.

    A belief without a camera's name, as from the user's own node, can only add a sighting or doubt.
    """

    name: str
    _cameras: dict[str, _Camera]
    _unnamed: _Camera = field(default_factory=_Camera)
    _first_input_ns: int | None = None
    _has_sighting: bool = False

    def on_report(self, camera: str, problem: str, now_ns: int) -> None:
        """Record why the node of a camera publishes no beliefs; '' if it does."""
        self._input_of(camera, now_ns).report = problem

    def on_refusal(self, camera: str, problem: str, now_ns: int) -> None:
        """Record why a belief of a camera is invalid."""
        self._input_of(camera, now_ns).refusal = problem

    def combine(
        self, camera: str, belief: BeliefSeen, policy: Policy, now_ns: int
    ) -> BeliefSeen | None:
        """Take a valid belief of a camera, and return that of the robot if it has one."""
        age_max_ns = policy.evidence_age_max_ns
        log_odds = belief.log_likelihood[1] - belief.log_likelihood[0]
        source = self._input_of(camera, now_ns)
        source.view = _View(log_odds, now_ns - belief.age_ns, belief.cells, belief.log_likelihood)
        source.refusal = ''
        if belief.cells:
            return self._zone_belief(source, belief, age_max_ns, now_ns)
        if policy.fusion != ANY and policy.labels != PRESENCE_LABELS:
            views = self._recent_views(source, age_max_ns, now_ns)
            total = np.sum([view.log_likelihood for view in views], axis=0)
            product = total / design_effect(len(views), policy.correlation)
            age_ns = now_ns - min(view.born_ns for view in views)
            return BeliefSeen(self.name, belief.labels_hash, tuple(product.tolist()), age_ns)
        view = self._robot_view(age_max_ns, now_ns)
        if view is None and self._has_sighting:
            # The sighting has ended, but a silent camera leaves the question open.
            view = _View(0.0, source.view.born_ns)
        if view is None:
            return None
        self._has_sighting = view.log_odds > 0
        log_likelihood = (min(0.0, -view.log_odds), min(0.0, view.log_odds))
        return BeliefSeen(self.name, belief.labels_hash, log_likelihood, now_ns - view.born_ns)

    def silent_cameras(self, age_max_ns: int, now_ns: int) -> Iterator[tuple[str, str]]:
        """Yield each camera without an unexpired belief, and the cause if it is known."""
        is_starting = self._first_input_ns is None or now_ns - self._first_input_ns < START_NS
        for name, camera in self._cameras.items():
            if camera.view_within(age_max_ns, now_ns) is None and (camera.view or not is_starting):
                yield name, camera.report or camera.refusal

    def _input_of(self, camera: str, now_ns: int) -> _Camera:
        if self._first_input_ns is None:
            self._first_input_ns = now_ns
        return self._cameras.get(camera, self._unnamed)

    def _recent_views(self, source: _Camera, age_max_ns: int, now_ns: int) -> list[_View]:
        # A sum is as old as its oldest part, so a dead camera must leave it early.
        others = (x for x in (*self._cameras.values(), self._unnamed) if x is not source)
        recent = (camera.view_within(age_max_ns // 2, now_ns) for camera in others)
        return [view for view in (source.view, *recent) if view]

    def _zone_belief(
        self, source: _Camera, belief: BeliefSeen, age_max_ns: int, now_ns: int
    ) -> BeliefSeen:
        views = [view for view in self._recent_views(source, age_max_ns, now_ns) if any(view.cells)]
        if not views:
            return belief
        cells = encode_cells(fuse_cells(np.array([decode_cells(view.cells) for view in views])))
        age_ns = now_ns - min(view.born_ns for view in views)
        return BeliefSeen(self.name, belief.labels_hash, seen_log_likelihood(cells), age_ns, cells)

    def _robot_view(self, age_max_ns: int, now_ns: int) -> _View | None:
        needed = [camera.view_within(age_max_ns, now_ns) for camera in self._cameras.values()]
        views = [x for x in (*needed, self._unnamed.view_within(age_max_ns, now_ns)) if x]
        if sightings := [view for view in views if view.log_odds > 0]:
            # A sum is as old as its oldest part, so a dead camera would make a live one expire.
            recent = [view for view in sightings if 2 * (now_ns - view.born_ns) <= age_max_ns]
            added = recent or sightings
            return _View(sum(view.log_odds for view in added), min(view.born_ns for view in added))
        if None in needed:
            return None
        oldest_ns = min(view.born_ns for view in needed if view)
        return _View(max(view.log_odds for view in views), oldest_ns)


def shared_subjects(cameras: Iterable[str]) -> dict[str, tuple[SharedSubject, str]]:
    """Return the subject and the camera for each name that a belief on such a subject may have."""
    names: dict[str, list[str]] = {}
    for entry in cameras:
        subject, _, camera = entry.rpartition(CAMERA_MARK)
        names.setdefault(subject, []).append(camera)
    sources = {}
    for subject, own in names.items():
        shared = SharedSubject(subject, {camera: _Camera() for camera in own})
        sources[subject] = shared, ''
        sources |= {f'{subject}{CAMERA_MARK}{camera}': (shared, camera) for camera in own}
    return sources
