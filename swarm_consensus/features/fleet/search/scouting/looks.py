"""The look that a robot carries out: what its camera showed at the viewpoint, and the result."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.search.protocol.rows import (
    SAME_M,
    LookResult,
    SeenObject,
    Viewpoint,
)
from swarm_consensus.features.fleet.search.scouting import visibility
from swarm_consensus.features.fleet.search.scouting.visibility import RobotCamera
from swarm_consensus.features.fleet.tasks.protocol.record import TaskStatus

# After this many failed looks in a row, the fault is probably the robot's own.
FAILURES_MAX = 2
# The robot then pauses for this long, and for twice as long after each further failure.
PAUSE_NS = 15 * SECOND
PAUSE_DOUBLINGS_MAX = 6


@dataclass(slots=True)
class LookProgress:
    """
    The evidence of one look so far.

    :param images: how many images have shown what the look is for.
    :param detected: whether the object of its question was detected.
    :param done_ns: when the robot learned that its task is done; None until then.
    """

    task: str
    images: int = 0
    detected: bool = False
    done_ns: int | None = None

    def see_floor(self, camera: RobotCamera, viewpoint: Viewpoint) -> None:
        """Count an image of a search's look, if it includes the planned direction."""
        error_rad = visibility.absolute_angle(camera.direction - viewpoint.direction)
        if error_rad <= camera.view.horizontal / 2:
            self.images += 1

    def see_object(self, camera: RobotCamera, depths: Floats, about: SeenObject) -> None:
        """Count an image of a question's look, if it shows the place of the object."""
        target = np.array([[about.x, about.y, about.z]])
        distance_m, bearing = visibility.polar(camera.view.position[:2], target[:, :2])
        # The object itself stops the rays, so they need only get near it.
        unblocked = visibility.are_visible(depths, distance_m - SAME_M, bearing)
        if (camera.view.contains(target) & unblocked).all():
            self.images += 1

    def result(self, status: TaskStatus, image_ns: int | None, now_ns: int) -> LookResult | None:
        """
        Return the result of the look; None while it goes on.

        :param status: the status of its task.
        :param image_ns: the stamp of the newest processed image; None if the camera is dead.
        """
        if status is TaskStatus.FAILED:
            return LookResult.FAILED
        if image_ns is None:
            return LookResult.DROPPED
        if status is not TaskStatus.DONE:
            return LookResult.DROPPED if status.ended else None
        if self.done_ns is None:
            self.done_ns = now_ns
        has_enough = self.images >= visibility.IMAGES_MIN
        if not has_enough and image_ns < self.done_ns:
            # A slow detector may still be working on the images.
            return None
        if self.detected:
            return LookResult.DETECTED
        return LookResult.EMPTY if has_enough else LookResult.HIDDEN


class LookFailures:
    """Counts the failures of this robot's looks since it last reached a viewpoint."""

    def __init__(self) -> None:
        self._count = 0

    @property
    def too_many(self) -> bool:
        """Whether the robot should pause, and must not declare a search finished."""
        return self._count >= FAILURES_MAX

    @property
    def pause_ns(self) -> int:
        """The length of the pause, if there are `too_many`."""
        return PAUSE_NS << min(self._count - FAILURES_MAX, PAUSE_DOUBLINGS_MAX)

    def add(self) -> None:
        """Count a failure."""
        self._count += 1

    def clear(self) -> None:
        """Forget the failures, because the robot has reached a viewpoint."""
        self._count = 0
