"""
Localization of odometry-only robots in a frame common to all robots.

Each robot builds its own map from its detections (slam.py) and aligns it with its peers'
maps (frames.py). Together these give the transform from the odometry frame to the common
frame. It changes as odometry drifts, while the robot moves smoothly in the odometry frame (REP
105).
"""

from __future__ import annotations

from dataclasses import dataclass, replace
import math

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.mapping.objects.landmarks.filter import rotation
from swarm_consensus.features.mapping.objects.landmarks.frames import Frames, SavedLandmarks
from swarm_consensus.features.mapping.objects.landmarks.slam import (
    LandmarkSlam,
    Sector,
    SlamSettings,
)
from swarm_consensus.features.mapping.objects.landmarks.teammates import TeamPaths
from swarm_consensus.features.mapping.objects.map.alignment import (
    Alignment,
    AlignmentSettings,
    deviations,
)
from swarm_consensus.features.mapping.objects.map.drift import BRIEF_MAX, RESTED_S
from swarm_consensus.features.mapping.objects.map.frames import Told, way_of
from swarm_consensus.features.mapping.objects.map.pages import FramePlacement
from swarm_consensus.features.mapping.objects.perception.assignment import assign
from swarm_consensus.features.mapping.objects.perception.detections import Detections, FieldOfView
from swarm_consensus.features.mapping.objects.perception.tracker import Tracks

# Faster motion means that the odometry was reset, for example by a driver restart.
SPEED_MAX, TURN_MAX = 10.0, 10.0
JUMP_M, JUMP_RAD = 0.5, 0.7
# Maximum delay of an out-of-order observation; an older one means that the clock was reset.
LATE_S = 5.0
# Usable fraction of the field of view: objects cut off at the border are often missed.
VIEW_SHARE = 0.85
# Minimum age of a map, and minimum duration of a mismatch, before the map is discarded.
GROWN_S, STRAY_S = 100.0, 20.0
# Allowed distance between current tracks and landmarks, since map corrections lag behind.
SIGN_M = 0.15
# A track matches a landmark within this many standard deviations, unless it is probably moving.
MATCH_DEVIATIONS, MOVING_MAX = 3.0, 0.5
# A landmark that is another robot is hidden immediately, and dropped when unseen for this long.
MATE_KEPT_S = 30.0
# Interval for removing ghosts, and for refreshing the landmarks borrowed from other robots.
BORROW_S = 6.0
# To align sooner, a robot also reports unconfirmed landmarks. It continues for this long after
# alignment, until they are evaluated.
PREVIEW_S = 12.0


@dataclass(frozen=True, slots=True)
class OdometryLook:
    """
    Detections and odometry pose at one instant.

    :param detections: detections in the odometry frame.
    :param position: x and y of the robot in the odometry frame, in m.
    :param heading: heading of the robot, in rad.
    """

    detections: Detections
    position: Floats
    heading: float


@dataclass(frozen=True, slots=True)
class LocalizationResult:
    """
    Localization result after an observation.

    :param frame: number of the robot's own frame; it increases with each new map.
    :param landmarks: landmarks in the robot's own frame.
    :param pose: x, y and heading in the robot's own frame, with their covariance.
    :param odometry: transform from the odometry frame to the robot's own frame.
    :param placed: placement of the robot's own frame in the common frame; None if unknown.
    :param mates: robots whose landmarks are aligned with its own.
    :param reason: reason why the placement is unknown.
    """

    stamp_ns: int
    frame: int
    landmarks: Tracks
    pose: Floats
    covariance: Floats
    odometry: Alignment
    placed: FramePlacement | None
    mates: tuple[str, ...]
    reason: str

    @property
    def tracks(self) -> Tracks:
        """Return the landmarks to report: one that was seen only briefly may not stay in place."""
        known = self.landmarks
        is_brief = known.last_seen_ns - known.first_seen_ns < RESTED_S * SECOND
        limit = np.where(is_brief, BRIEF_MAX, 1.0)
        return replace(known, existence=np.minimum(known.existence, limit))

    @property
    def way(self) -> Alignment | None:
        """Return the transform from the odometry frame to the common frame."""
        return None if self.placed is None else way_of(self.placed).after(self.odometry)

    @property
    def pose_in_map(self) -> tuple[Floats, Floats] | None:
        """Return x, y, heading and covariance in the common frame, or None if unknown."""
        if self.placed is None:
            return None
        own = way_of(self.placed)
        pose = own.after(Alignment(float(self.pose[2]), self.pose[:2], (), 0.0, 0.0))
        turn = np.eye(3)
        turn[:2, :2] = own.rotation
        error = np.diag([own.deviation**2] * 2 + [own.turn_deviation**2])
        heading = math.remainder(pose.heading, 2.0 * math.pi)
        return np.array([*pose.shift.tolist(), heading]), turn @ self.covariance @ turn.T + error

    def view(self, view: FieldOfView) -> FieldOfView:
        """Transform a field of view from the odometry frame to the robot's own frame."""
        turn, shift = self._odometry_3d()
        return replace(view, position=turn @ view.position + shift, rotation=turn @ view.rotation)

    def signs(self, tracks: Tracks) -> Tracks:
        """Transform odometry-frame tracks to the robot's own frame, adding uncertainty."""
        turn, shift = self._odometry_3d()
        states = np.concatenate(
            (tracks.states[:, :3] @ turn.T + shift, tracks.states[:, 3:] @ turn.T), axis=1
        )
        covariances = tracks.covariances.copy()
        covariances[:, (0, 1, 2), (0, 1, 2)] += SIGN_M**2
        return replace(tracks, states=states, covariances=covariances)

    def with_current_labels(self, tracks: Tracks) -> Tracks:
        """
        Return the landmarks, with the label evidence and stamp of newer matching tracks.

        Landmarks lag by `SlamSettings.judged_s`. A stamp is only replaced together with its
        evidence. A track with another label may be another object, so it does not match.

        :param tracks: current tracks in the odometry frame.
        """
        known = self.landmarks
        tracks = self.signs(tracks)
        if not known.labels or not tracks.labels:
            return known
        same_label = np.array(known.labels)[:, None] == np.array(tracks.labels)
        possible = (
            same_label[np.ix_(known.log_beliefs.argmax(axis=1), tracks.log_beliefs.argmax(axis=1))]
            & (known.last_seen_ns[:, None] < tracks.last_seen_ns)
            & (tracks.moving < MOVING_MAX)
        )
        apart = np.linalg.norm(known.states[:, None, :2] - tracks.states[:, :2], axis=2)
        worth = MATCH_DEVIATIONS - apart / deviations(tracks.covariances)
        pairs = [(row, track, worth[row, track]) for row, track in np.argwhere(possible).tolist()]
        existence, seen_ns = known.existence.copy(), known.last_seen_ns.copy()
        beliefs = known.log_beliefs.copy()
        for row, track, _ in (pairs[each] for each in assign(pairs)):
            existence[row] = min(existence[row], tracks.existence[track])
            seen_ns[row] = tracks.last_seen_ns[track]
            beliefs[row] = np.where(same_label, tracks.log_beliefs[track], -math.inf).max(axis=1)
        return replace(known, existence=existence, last_seen_ns=seen_ns, log_beliefs=beliefs)

    def _odometry_3d(self) -> tuple[Floats, Floats]:
        turn = np.eye(3)
        turn[:2, :2] = self.odometry.rotation
        return turn, np.array([*self.odometry.shift.tolist(), 0.0])


class LandmarkLocalization:
    """Localizes a robot from its own observations and those of its peers."""

    def __init__(
        self,
        robot: str,
        slam: SlamSettings,
        alignment: AlignmentSettings,
        memory: SavedLandmarks | None = None,
    ) -> None:
        self._slam = LandmarkSlam(slam)
        self._alignment = alignment
        self._frames = Frames(alignment, robot, memory)
        self._paths = TeamPaths(robot)
        self._frame = 1
        self._look: OdometryLook | None = None
        self._begun_s = self._fits_s = self._borrowed_s = self._unplaced_s = -math.inf

    def see(self, look: OdometryLook) -> None:
        """Process one set of detections."""
        detections = look.detections
        time_s = detections.stamp_ns / SECOND
        before = self._look
        if before is not None:
            passed = time_s - before.detections.stamp_ns / SECOND
            way = rotation(before.heading).T @ (look.position - before.position)
            turn = math.remainder(look.heading - before.heading, 2.0 * math.pi)
            if -LATE_S <= passed < 0.0:
                # Use the newest pose: stationary objects keep their positions in the odometry
                # frame.
                look = OdometryLook(detections, before.position, before.heading)
                time_s = before.detections.stamp_ns / SECOND
            elif (
                passed < 0.0
                or float(np.hypot(*way)) > JUMP_M + SPEED_MAX * passed
                or abs(turn) > JUMP_RAD + TURN_MAX * passed
            ):
                self._restart(time_s)
            else:
                ahead, left = way.tolist()
                self._slam.move(ahead, left, turn)
        if self._look is None:
            self._begun_s = self._fits_s = time_s
        if before is None or detections.stamp_ns > before.detections.stamp_ns or self._look is None:
            self._look = look
        back = rotation(look.heading).T
        places = (detections.positions[:, :2] - look.position) @ back.T
        level = np.sqrt((detections.sizes[:, :2] ** 2).mean(axis=1))
        self._slam.look(
            time_s,
            places,
            back @ detections.covariances[:, :2, :2] @ back.T,
            detections.scores,
            np.column_stack((detections.positions[:, 2], level, detections.sizes[:, 2])),
            _view(detections.view, look.heading),
        )

    def _restart(self, time_s: float) -> None:
        self._slam.restart()
        self._frames.restart()
        self._paths.restart()
        self._frame += 1
        self._look = None
        self._begun_s = self._fits_s = time_s

    def align(self, told: Told) -> None:
        """Align this robot's frame with the common frame."""
        if self._look is None or told.tracks is None or told.frame not in (0, self._frame):
            return
        time_s = self._look.detections.stamp_ns / SECOND
        if self._frames.placed is None:
            self._unplaced_s = time_s
        self._frames.find(told.tracks, told.placements, round(time_s * 1e6))
        self._paths.update(told.first_pages, self._frames.ways)
        if abs(time_s - self._borrowed_s) >= BORROW_S and (team := self._frames.team_landmarks()):
            self._borrowed_s = time_s
            own = self._slam.tracks(self._look.detections.stamp_ns)
            gone = self._paths.among(own) & (own.last_seen_ns / SECOND < time_s - MATE_KEPT_S)
            self._slam.forget(own.numbers[gone].tolist())
            if (peers := self._frames.peer_landmarks()) is not None:
                self._slam.remove_ghosts(self._alignment, peers, told.tracks.labels)
            self._slam.borrow(team, told.tracks.labels)
        if not self._frames.is_stray:
            self._fits_s = time_s
        elif time_s >= max(self._begun_s + GROWN_S, self._fits_s + STRAY_S):
            # This robot's map is distorted.
            self._restart(time_s)

    def located(self) -> LocalizationResult | None:
        """Return the current estimate, or None before the first observation."""
        look = self._look
        if look is None:
            return None
        stamp_ns = look.detections.stamp_ns
        pose = self._slam.pose
        odometry = Alignment(look.heading, look.position, (), 0.0, 0.0)
        own = Alignment(float(pose[2]), pose[:2], (), 0.0, 0.0).after(odometry.inverse())
        frames = self._frames
        is_early = frames.placed is None or stamp_ns / SECOND < self._unplaced_s + PREVIEW_S
        tracks = self._slam.preview(stamp_ns) if is_early else self._slam.tracks(stamp_ns)
        return LocalizationResult(
            stamp_ns,
            self._frame,
            tracks.take(~self._paths.among(tracks)),
            pose,
            self._slam.pose_covariance,
            own,
            frames.placed,
            frames.mates,
            '' if frames.placed is not None else frames.reason,
        )


def _view(view: FieldOfView | None, heading: float) -> Sector:
    """Return the sector in which objects are detectable, in the robot frame."""
    if view is None:
        return Sector(0.0, 0.0)
    x, y, _ = view.rotation[:, 0].tolist()
    # Round the angles so that similar observations share one view.
    middle = math.remainder(math.atan2(y, x) - heading, 2.0 * math.pi)
    return Sector(round(middle, 1), round(VIEW_SHARE * view.horizontal, 1))
