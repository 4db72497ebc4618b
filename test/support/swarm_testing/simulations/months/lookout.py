"""The real scout of one robot, with a camera that jumps to each viewpoint and sees no object."""

from __future__ import annotations

import math

import numpy as np

from swarm_consensus.features.fleet.search.messages import ScoutNotification
from swarm_consensus.features.fleet.search.scouting.scout import Scout
from swarm_consensus.features.fleet.search.settings import SearchSettings
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.mapping.objects.perception.detections import Detections, FieldOfView
from swarm_testing.object_team import Member
from swarm_testing.simulations.months.limits import WORK_PLACE

VIEW_RAD = 2.0
RANGE_M = 5.0
NEAR_M = 0.3


class Lookout:
    """It has its own map, so that its empty images do not contradict the crates of the day."""

    def __init__(self, config) -> None:
        self._site = config.of(SiteSettings).site
        self._mapper = Member(config.robot, config.robots)
        self.scout = Scout(
            config.robot, config.of(SearchSettings), self._site, self._mapper.sharing
        )
        self._pose = *WORK_PLACE, 0.0

    def deliver(self, state: ScoutNotification) -> None:
        self.scout.deliver(state)
        if state.look is not None:
            viewpoint = state.look.viewpoint
            self._pose = viewpoint.place.x, viewpoint.place.y, viewpoint.direction

    def look(self, now_ns: int) -> list:
        """Take an image, and return the inputs for the runtime."""
        x, y, heading = self._pose
        cos, sin = math.cos(heading), math.sin(heading)
        turn = np.array([[cos, -sin, 0.0], [sin, cos, 0.0], [0.0, 0.0, 1.0]])
        place = np.array([x, y, 0.0])
        view = FieldOfView(place, turn, VIEW_RAD, VIEW_RAD, RANGE_M, NEAR_M, self._site.floor.hides)
        nothing = np.empty((0, 3))
        tracker = self._mapper.tracker
        tracker.update(Detections(now_ns, nothing, np.empty((0, 3, 3)), [], nothing, view), now_ns)
        self._mapper.sharing.share(tracker.tracks(now_ns), now_ns, now_ns, view)
        self.scout.see(view, self._pose, lambda: np.empty((0, 2)))
        return self.scout.step(now_ns)
