"""
Decides which images of one camera need the model.

An image is skipped only if it looks like the last one that the model has seen, the result has been
steady for a while, and the next image comes early enough to renew the beliefs. A skipped image
gives no belief, so no evidence looks younger than it is.
"""

from __future__ import annotations

from collections.abc import Hashable
import math
from typing import Any

from numpy.typing import NDArray

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.inference.images.changes import ReferenceImage

# The filters over time need this long to follow a new result.
SETTLING_S = 1.5
# A faster model costs about as much as the comparison of the images.
RUN_S_MIN = 0.002


class StillScene:
    """The last run of a model. Times are the stamps of the images."""

    def __init__(self) -> None:
        self._reference: ReferenceImage | None = None
        self._result: Hashable = None
        self._result_changed_s = -math.inf
        self._run_s = -math.inf
        self._previous_s = -math.inf
        self._previous_number = 0

    def can_skip(self, cells: NDArray[Any], stamp_ns: int, number: int, period_s: float) -> bool:
        """
        Return whether the next image, given by its `small_copy`, needs no run.

        :param number: its position among all images of the camera.
        :param period_s: the longest time between two runs.
        """
        now_s = stamp_ns / SECOND
        interval_s = (now_s - self._previous_s) / max(1, number - self._previous_number)
        self._previous_number = number
        self._previous_s = now_s
        if self._reference is None or interval_s <= 0:
            return False
        if self._run_s - self._result_changed_s < SETTLING_S:
            return False
        is_due = not 0 < now_s - self._run_s <= period_s - interval_s
        return not is_due and not self._reference.differs_from(cells)

    def on_result(self, cells: NDArray[Any], stamp_ns: int, result: Hashable) -> None:
        """Record a run; results are equal if they lead to the same answers."""
        now_s = stamp_ns / SECOND
        if result != self._result or now_s < self._run_s:
            self._result = result
            self._result_changed_s = now_s
        self._reference = ReferenceImage(cells)
        self._run_s = now_s
