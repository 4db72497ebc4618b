"""
Localization by objects, for robots that have odometry but no map (`map_from_objects`).

An estimate can take up to 50 ms, so the caller may run it in another thread. Peers receive the
landmarks, which combine many observations, instead of the robot's tracks.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from concurrent.futures import Future
import math

from swarm_consensus.core.loop.values.events import Input
from swarm_consensus.features.mapping.objects.landmarks.frames import SavedLandmarks
from swarm_consensus.features.mapping.objects.landmarks.localization import (
    LandmarkLocalization,
    LocalizationResult,
    OdometryLook,
)
from swarm_consensus.features.mapping.objects.landmarks.slam import SlamSettings
from swarm_consensus.features.mapping.objects.map.alignment import AlignmentSettings
from swarm_consensus.features.mapping.objects.map.frames import Told
from swarm_consensus.features.mapping.objects.perception.detections import FieldOfView
from swarm_consensus.features.mapping.objects.perception.tracking import FrameTracks
from swarm_consensus.features.mapping.objects.runtime.sharing import MapSharing

# Interval at which the frames of all robots are aligned.
ALIGN_S = 1.0
LOOKS_MAX = 100
Estimate = LocalizationResult | None
Submit = Callable[[Callable[[], Estimate]], Future[Estimate]]


def run_now(work: Callable[[], Estimate]) -> Future[Estimate]:
    """Run an estimate in the caller's thread, so that a simulation repeats exactly."""
    future: Future[Estimate] = Future()
    future.set_result(work())
    return future


class MapLocalizer:
    """
    Estimates the robot's pose, and shares its landmarks through `sharing`.

    :param submit: runs an estimate; only one is pending at a time.
    :ivar looks: observations for the next estimate; the caller appends them.
    :ivar located: the newest estimate.
    """

    def __init__(
        self, robot: str, sharing: MapSharing, slam: SlamSettings, submit: Submit = run_now
    ) -> None:
        remembered = sharing.map.remembered()
        saved = SavedLandmarks(sharing.map.frame, remembered) if remembered else None
        self._localization = LandmarkLocalization(robot, slam, AlignmentSettings(), saved)
        self._sharing = sharing
        self._submit = submit
        # Landmarks combine more viewpoints than tracks, but a subject may reject them as too old.
        self._needs_tracks = sharing.labels.is_too_old(slam.judged_s + slam.glimpse_s)
        self._job: Future[Estimate] | None = None
        self._aligned_s = -math.inf
        self.looks: deque[OdometryLook] = deque(maxlen=LOOKS_MAX)
        self.located: Estimate = None
        sharing.map.place(1, None)

    def step(
        self,
        now_ns: int,
        now_s: float,
        seen: FrameTracks | None = None,
        view: FieldOfView | None = None,
    ) -> list[Input]:
        """
        Share a finished estimate and start the next one; return the inputs for the runtime.

        :param seen: the newest tracks, in the odometry frame like their `view`.
        """
        inputs = self._collect(now_ns, seen, view)
        if self._job is None and self.looks:
            looks, told = tuple(self.looks), None
            self.looks.clear()
            if now_s - self._aligned_s >= ALIGN_S:
                told, self._aligned_s = self._sharing.map.told(), now_s
            self._job = self._submit(lambda: self._estimate(looks, told))
        return inputs + self._collect(now_ns, seen, view)

    def _estimate(self, looks: tuple[OdometryLook, ...], told: Told | None) -> Estimate:
        for look in looks:
            self._localization.see(look)
        if told is not None:
            self._localization.align(told)
        return self._localization.located()

    def _collect(
        self, now_ns: int, seen: FrameTracks | None, view: FieldOfView | None
    ) -> list[Input]:
        if self._job is None or not self._job.done():
            return []
        located, self._job = self._job.result(), None
        if located is None:
            return []
        self.located, sharing = located, self._sharing
        sharing.map.place(located.frame, located.placed)
        if seen is not None and view is not None:
            sharing.map.look(located.signs(seen.tracks), located.view(view), seen.stamp_ns)
        x, y, heading = located.pose.tolist()
        sharing.pose = (x, y, 0.0, heading)
        evidence = located.landmarks
        if seen is not None and self._needs_tracks:
            evidence = located.with_current_labels(seen.tracks)
        return sharing.share(located.tracks, located.stamp_ns, now_ns, evidence=evidence)

    @property
    def is_aligned(self) -> bool:
        """Whether the robot's pose in the common frame is known."""
        return self.located is not None and self.located.placed is not None

    @property
    def status(self) -> str:
        """The quality of the alignment, or the reason why there is none."""
        located = self.located
        known = None if located is None else located.pose_in_map
        if located is None or known is None:
            return f'not aligned yet: {located.reason if located else "nothing was detected"}'
        deviations = known[1].diagonal() ** 0.5
        mates = ', '.join(located.mates) or 'no other robot at present'
        place, turn = float(deviations[:2].max()), math.degrees(float(deviations[2]))
        return f'aligned with {mates}; off by {place:.2f} m and {turn:.1f} degrees'
