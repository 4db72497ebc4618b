"""Notices when an idle robot stands outside the site's floor."""

from __future__ import annotations

from typing import TYPE_CHECKING

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.driving.protocol.motion import RobotLocation
from swarm_consensus.features.fleet.driving.protocol.refusal import TaskRefusal
from swarm_consensus.features.fleet.tasks.protocol.execution.arrival import trapped_text

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.site.graph.roadmap import Roadmap

# The period at which an idle robot checks whether it is on the site's floor.
FLOOR_CHECK_NS = 2 * SECOND


class FloorCheck:
    """
    A periodic check of the robot's pose against the site, if there is one.

    :ivar refusal: why no task can begin where the robot stands, or None.
    """

    def __init__(self, now_ns: int, roadmap: Roadmap | None) -> None:
        self.refusal: TaskRefusal | None = None
        self._roadmap = roadmap
        self._due_ns = now_ns

    def step(self, now_ns: int, located: RobotLocation | str, *, is_exempt: bool) -> None:
        """Check the pose if that is due."""
        if self._roadmap is None or isinstance(located, str) or is_exempt:
            self.refusal = None
        elif now_ns >= self._due_ns:
            self._due_ns = now_ns + FLOOR_CHECK_NS
            text = trapped_text(self._roadmap, (located.x_m, located.y_m, located.yaw))
            self.refusal = TaskRefusal('off_floor', text) if text else None
