"""
Where a robot is that has only its odometry, in a frame that all robots have in common.

What it detects goes into a map of its own (landmark_slam.py), and that is aligned with the maps of
the others (landmark_frames.py). Both give together where the frame of the odometry is in the common
one. That changes as odometry drifts, while the robot moves smoothly in the frame of the odometry
(REP 105).
"""

from __future__ import annotations

from dataclasses import dataclass, fields, replace
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.perception.detections import Detections, FieldOfView
from swarm_consensus.perception.landmark_filter import Floats, rotation
from swarm_consensus.perception.landmark_frames import Frames, Memory
from swarm_consensus.perception.landmark_map import SECOND
from swarm_consensus.perception.landmark_slam import LandmarkSlam, SlamSettings, View
from swarm_consensus.perception.landmark_teammates import TeamPaths
from swarm_consensus.perception.object_map.alignment import Alignment, AlignmentSettings
from swarm_consensus.perception.object_map.frames import Told, way_of
from swarm_consensus.perception.object_map.pages import Placement
from swarm_consensus.perception.tracker import Tracks

# Faster than this no robot moves or turns: odometry has begun anew, as when its driver restarts.
SPEED_MAX, TURN_MAX = 10.0, 10.0
JUMP_M, JUMP_RAD = 0.5, 0.7
# A look may be so much older than the newest one; with an older one, time has begun anew.
LATE_S = 5.0
# What the borders of a view cut off is often not detected.
VIEW_SHARE = 0.85
# A new map takes some time until it can be compared, and a moment says nothing.
GROWN_S, STRAY_S = 100.0, 20.0
# How far what is seen now may be from where landmarks are, as the map is corrected later.
SIGN_M = 0.15
# A landmark that is another robot is hidden at once, and dropped when it is unseen for this long.
MATE_KEPT_S = 30.0
# How often the landmarks of the other robots are borrowed anew.
BORROW_S = 6.0
# To align sooner, a robot also reports landmarks that are not judged yet. It goes on for this long
# after the alignment, until those are judged.
PREVIEW_S = 12.0


@dataclass(frozen=True, slots=True)
class OdometryLook:
    """
    What was detected at one moment.

    :param detections: in the frame of the odometry.
    :param position: x and y of the robot there, in m.
    :param heading: in rad.
    """

    detections: Detections
    position: Floats
    heading: float


@dataclass(frozen=True, slots=True)
class Located:
    """
    What a robot knows after a look.

    :param frame: number of its own frame; a greater one when it has begun a new map.
    :param tracks: landmarks in its own frame.
    :param pose: x, y and heading there, with their covariance.
    :param odometry: where the frame of the odometry is in its own.
    :param placed: where its own frame is in the common one; None: that is not known.
    :param mates: robots whose landmarks are aligned with its own.
    :param reason: why it is not known.
    """

    stamp_ns: int
    frame: int
    tracks: Tracks
    pose: Floats
    covariance: Floats
    odometry: Alignment
    placed: Placement | None
    mates: tuple[str, ...]
    reason: str

    @property
    def way(self) -> Alignment | None:
        """Return where the frame of the odometry is in the common one."""
        return None if self.placed is None else way_of(self.placed).after(self.odometry)

    @property
    def pose_in_map(self) -> tuple[Floats, Floats] | None:
        """Return x, y and heading in the common frame, with their covariance; None: not known."""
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
        """Return a view in the frame of the odometry as one in the own frame."""
        turn, shift = self._odometry_3d()
        return replace(view, position=turn @ view.position + shift, rotation=turn @ view.rotation)

    def signs(self, tracks: Tracks) -> Tracks:
        """Return tracks in the frame of the odometry as signs of things in the own frame."""
        turn, shift = self._odometry_3d()
        states = np.concatenate(
            (tracks.states[:, :3] @ turn.T + shift, tracks.states[:, 3:] @ turn.T), axis=1
        )
        covariances = tracks.covariances.copy()
        covariances[:, (0, 1, 2), (0, 1, 2)] += SIGN_M**2
        return replace(tracks, states=states, covariances=covariances)

    def _odometry_3d(self) -> tuple[Floats, Floats]:
        turn = np.eye(3)
        turn[:2, :2] = self.odometry.rotation
        return turn, np.array([*self.odometry.shift.tolist(), 0.0])


class Localization:
    """The robot in its surroundings, as it and the others have seen them."""

    def __init__(
        self,
        robot: str,
        slam: SlamSettings,
        alignment: AlignmentSettings,
        memory: Memory | None = None,
    ) -> None:
        self._slam = LandmarkSlam(slam)
        self._frames = Frames(alignment, robot, memory)
        self._paths = TeamPaths(robot)
        self._frame = 1
        self._look: OdometryLook | None = None
        self._begun_s = self._fits_s = self._borrowed_s = self._unplaced_s = -math.inf

    def see(self, look: OdometryLook) -> None:
        """Take in what was detected."""
        detections = look.detections
        time_s = detections.stamp_ns / SECOND
        before = self._look
        if before is not None:
            passed = time_s - before.detections.stamp_ns / SECOND
            way = rotation(before.heading).T @ (look.position - before.position)
            turn = math.remainder(look.heading - before.heading, 2.0 * math.pi)
            if -LATE_S <= passed < 0.0:
                # Places in the frame of the odometry are those of things at rest all the same.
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
        """Find out where the frame of this robot is in the common one."""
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
            self._slam.borrow(team, told.tracks.labels)
        if not self._frames.is_stray:
            self._fits_s = time_s
        elif time_s >= max(self._begun_s + GROWN_S, self._fits_s + STRAY_S):
            # The map of this robot is bent.
            self._restart(time_s)

    def located(self) -> Located | None:
        """Return what is known now; None: nothing was seen yet."""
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
        return Located(
            stamp_ns,
            self._frame,
            _some(tracks, ~self._paths.among(tracks)),
            pose,
            self._slam.pose_covariance,
            own,
            frames.placed,
            frames.mates,
            '' if frames.placed is not None else frames.reason,
        )


def _some(tracks: Tracks, which: NDArray[np.bool_]) -> Tracks:
    arrays = (each.name for each in fields(tracks) if each.name != 'labels')
    return replace(tracks, **{name: getattr(tracks, name)[which] for name in arrays})


def _view(view: FieldOfView | None, heading: float) -> View:
    """Return where a robot would have detected things, by its own axes."""
    if view is None:
        return View(0.0, 0.0)
    x, y, _ = view.rotation[:, 0].tolist()
    # Not too exact: what many looks have in common is one view.
    middle = math.remainder(math.atan2(y, x) - heading, 2.0 * math.pi)
    return View(round(middle, 1), round(VIEW_SHARE * view.horizontal, 1))
