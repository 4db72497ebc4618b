"""
Recent transforms of one frame, with detection of conflicting publishers.

Messages do not identify their sender, so conflicts are detected from the values: the frame
repeatedly jumps, faster than a robot can move, back to a recent pose. A single jump, such as a
localization correction or a new parent, is not a conflict.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right, insort
from collections import deque
import math

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Quaternion, Transform, matrix, slerp
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value

# This many consecutive outdated stamps mean that a simulation or recording has restarted.
BEHIND_MAX = 10
# Smaller differences between two poses count as localization noise.
NOISE_M = 0.25
NOISE_RAD = 0.25
# Jump threshold in multiples of the noise per second: 3 m/s or 3 rad/s.
JUMP_RATE = 12.0
# A jump counts as a return if it ends within this fraction of its length from an earlier pose.
RETURN_SHARE = 1 / 3
# Search limits for the earlier pose. The time is also the longest pause within one conflict.
RETURN_NS = 3 * SECOND
RETURN_SAMPLES = 64
CONFLICTS_MAX = 16


@value
class Sample:
    """The pose of a frame in its parent."""

    parent: str
    translation: tuple[float, float, float]
    rotation: Quaternion

    def transform(self) -> Transform:
        """Return the transform from the frame into its parent."""
        return Transform(matrix(self.rotation), np.array(self.translation))

    def angle_to(self, other: Sample) -> float:
        """Return the angle between two orientations, in rad."""
        a, b, c, d = self.rotation
        e, f, g, h = other.rotation
        return 2.0 * math.acos(min(abs(a * e + b * f + c * g + d * h), 1.0))

    def difference(self, other: Sample) -> float:
        """Return the pose difference in multiples of the noise; inf if the parents differ."""
        if self.parent != other.parent:
            return math.inf
        distance = math.dist(self.translation, other.translation)
        return max(distance / NOISE_M, self.angle_to(other) / NOISE_RAD)


@value
class Conflict:
    """
    A period in which a frame alternated between poses.

    :param poses: the two ends of the latest jump.
    :param repeated: False after the first jump back, which may be the end of a single outlier.
    """

    first_ns: int
    last_ns: int
    poses: tuple[Sample, Sample]
    repeated: bool


class FrameHistory:
    """
    The transforms of one frame; `stamps` is sorted and has no duplicates.

    :param window_ns: how much history is kept for a dynamic frame.
    :param samples_max: memory limit. At high rates, older samples are thinned out.
    """

    def __init__(self, static: bool, window_ns: int, samples_max: int) -> None:
        self.static = static
        self.stamps: list[int] = []
        self.samples: dict[int, Sample] = {}
        self._window_ns = window_ns
        self._samples_max = samples_max
        self._behind = 0
        self._conflicts: deque[Conflict] = deque(maxlen=CONFLICTS_MAX)

    @property
    def newest(self) -> Sample:
        """The sample with the newest stamp."""
        return self.samples[self.stamps[-1]]

    def add(self, stamp_ns: int, sample: Sample) -> None:
        """Add a transform."""
        if self.static:
            self.stamps = [stamp_ns]
            self.samples = {stamp_ns: sample}
            return
        if self.stamps and stamp_ns < self.stamps[-1]:
            self._behind += 1
            if self._behind >= BEHIND_MAX:
                self.stamps = []
                self.samples = {}
                self._behind = 0
                self._conflicts.clear()
            elif stamp_ns < self.stamps[-1] - self._window_ns:
                return
        else:
            self._behind = 0
        self._detect_conflict(stamp_ns, sample)
        if stamp_ns not in self.samples:
            insort(self.stamps, stamp_ns)
        self.samples[stamp_ns] = sample
        # Trim in batches, because each trim rebuilds the list.
        is_long = self.stamps[0] < self.stamps[-1] - self._window_ns * 5 // 4
        if is_long or len(self.stamps) >= self._samples_max:
            self._trim()

    def parent_at(self, stamp_ns: int) -> str:
        """Return the parent at a time; outside the history, that of the nearest sample."""
        return self.samples[self.stamps[max(bisect_right(self.stamps, stamp_ns) - 1, 0)]].parent

    def at(self, stamp_ns: int) -> Sample | None:
        """Return the pose at a time; None outside the history."""
        if self.static:
            return self.newest
        if stamp_ns in self.samples:
            return self.samples[stamp_ns]
        index = bisect_left(self.stamps, stamp_ns)
        if index in (0, len(self.stamps)):
            return None
        before = self.stamps[index - 1]
        after = self.stamps[index]
        one = self.samples[before]
        two = self.samples[after]
        if one.parent != two.parent:
            return one  # same as tf2
        ratio = (stamp_ns - before) / (after - before)
        x, y, z = (
            a + ratio * (b - a) for a, b in zip(one.translation, two.translation, strict=True)
        )
        return Sample(one.parent, (x, y, z), slerp(one.rotation, two.rotation, ratio))

    def conflict_at(self, stamp_ns: int) -> Conflict | None:
        """Return the conflict that makes the pose at a time unreliable, if there is one."""
        for each in self._conflicts:
            if each.repeated and each.first_ns <= stamp_ns <= each.last_ns + RETURN_NS:
                return each
        return None

    def _detect_conflict(self, stamp_ns: int, sample: Sample) -> None:
        index = bisect_right(self.stamps, stamp_ns) - 1
        if index < 1:
            return
        previous = self.samples[self.stamps[index]]
        jump = sample.difference(previous)
        if jump <= max(1.0, JUMP_RATE * (stamp_ns - self.stamps[index]) / SECOND):
            return
        for earlier_ns in reversed(self.stamps[max(index - RETURN_SAMPLES, 0) : index]):
            if stamp_ns - earlier_ns > RETURN_NS:
                return
            if sample.difference(self.samples[earlier_ns]) < RETURN_SHARE * jump:
                self._note_return(earlier_ns, stamp_ns, (previous, sample))
                return

    def _note_return(self, left_ns: int, back_ns: int, poses: tuple[Sample, Sample]) -> None:
        repeated = bool(self._conflicts) and abs(back_ns - self._conflicts[-1].last_ns) <= RETURN_NS
        if repeated:
            ongoing = self._conflicts.pop()
            left_ns = min(left_ns, ongoing.first_ns)
            back_ns = max(back_ns, ongoing.last_ns)
        self._conflicts.append(Conflict(left_ns, back_ns, poses, repeated))

    def _trim(self) -> None:
        """Drop samples older than the window, and thin out all but the newest."""
        stamps = self.stamps[bisect_left(self.stamps, self.stamps[-1] - self._window_ns) :]
        if len(stamps) > self._samples_max * 3 // 4:
            recent = max(self._samples_max // 4, 1)
            older = stamps[:-recent]
            step_ns = (older[-1] - older[0]) // max(self._samples_max // 2, 1) + 1
            first_of_step = {(each - older[0]) // step_ns: each for each in reversed(older)}
            stamps = [*reversed(first_of_step.values()), *stamps[-recent:]]
        self.stamps = stamps
        self.samples = {each: self.samples[each] for each in stamps}
