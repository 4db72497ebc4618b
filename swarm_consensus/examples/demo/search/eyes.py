"""Perception of one robot: boxes detected in its camera image, located by depth."""

from __future__ import annotations

import math
from pathlib import Path
from typing import NamedTuple

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Transform
from swarm_consensus.core.settings.swarm_paths import resolve
from swarm_consensus.features.mapping.objects.perception.detections import Detections, FieldOfView
from swarm_consensus.features.mapping.objects.perception.own_pose import spread
from swarm_consensus.features.mapping.objects.perception.tracking import (
    NEAR_M,
    TO_OPTICAL,
    WHOLE_SHARE,
)
from swarm_consensus.inference.detection.detector import Detector, Thresholds
from swarm_consensus.inference.pixels import pixels_of
from swarm_consensus.inference.places.camera import Camera, CameraCalibration
from swarm_consensus.inference.places.places import Noise, Place, from_depth
from swarm_consensus.inference.places.sighting import CameraView
from swarm_consensus.inference.places.surfaces import DepthPicture
from swarm_consensus.inference.spec import Color, InputKind, ModelTask, Spec
from swarm_consensus.simulation.embedded.model import CAMERA_AHEAD_M, CAMERA_DOWN, CAMERA_HEIGHT_M
from swarm_consensus.simulation.embedded.physics import Physics
from swarm_consensus.simulation.node.simulated import DETECTOR, SCORE_MIN

THRESHOLDS = Thresholds(score_min=SCORE_MIN, overlap_max=0.3, detections_max=100)
# Beyond this range the detector misclassifies too many objects.
RANGE_M = 3.0
# Distinct objects are further apart than this.
APART_M = 0.4
# Covariance of a robot's pose on the map: x, y and z in m, rotations in rad.
POSE_COVARIANCE = np.diag([0.05**2] * 3 + [0.0, 0.0, 0.02**2])
# Detections this close to a wall on the map are treated as the wall.
WALL_M = 0.3


def load_detector() -> Detector:
    """
    Load the detector that ships with the package.

    :raises ValueError: the model is not installed.
    """
    path = resolve(str(DETECTOR['model']), Path())
    return Detector(Spec(InputKind.IMAGE, str(path), (), task=ModelTask.DETECTION))


class _LocatedObject(NamedTuple):
    """An object in one image, with the score of each label that it was given."""

    place: Place
    scores: dict[str, float]


class Eyes:
    """
    The camera of one robot.

    :param random: random generator for the camera's noise and quality.
    """

    def __init__(self, detector: Detector, physics: Physics, random: np.random.Generator) -> None:
        self._camera = camera_of(physics)
        self._detector = detector
        self._random = random
        self._gain = random.uniform(0.6, 1.2)
        self._noise = random.uniform(10.0, 30.0)

    def detect(self, physics: Physics, robot: str, stamp_ns: int) -> Detections:
        """Return a robot's current detections in the arena frame."""
        pose = camera_pose(*physics.pose(robot))
        objects = self._locate(physics, robot, pose)
        positions = np.array([each.place.position for each in objects]).reshape(-1, 3)
        covariances = np.array([each.place.covariance for each in objects]).reshape(-1, 3, 3)
        horizontal, vertical = self._camera.field_of_view
        return Detections(
            stamp_ns=stamp_ns,
            positions=positions,
            covariances=covariances + spread(positions, pose.translation, POSE_COVARIANCE),
            scores=[each.scores for each in objects],
            sizes=np.array([each.place.size for each in objects]).reshape(-1, 3),
            view=FieldOfView(
                position=pose.translation,
                rotation=pose.rotation @ TO_OPTICAL,
                horizontal=WHOLE_SHARE * horizontal,
                vertical=WHOLE_SHARE * vertical,
                range_m=WHOLE_SHARE * RANGE_M,
                near_m=NEAR_M,
            ),
        )

    def _locate(self, physics: Physics, robot: str, pose: Transform) -> list[_LocatedObject]:
        """Run the detector on a noisy image, and return the objects in range, best first."""
        image = physics.look(robot)
        noise = self._random.normal(0.0, self._noise, image.shape)
        image = np.clip(image * self._gain + noise, 0.0, 255.0).astype(np.uint8)
        self._detector.preprocessor.write(pixels_of(image, Color.RGB))
        boxes = self._detector.decode_boxes(self._detector.run(), THRESHOLDS)
        view = CameraView(self._camera, pose)
        depth = DepthPicture(physics.depth(robot), 1.0)
        places = from_depth(view, boxes.corners.astype(np.float64), depth, Noise())
        objects: list[_LocatedObject] = []
        for index in np.argsort(-boxes.scores).tolist():
            place = places[index]
            if isinstance(place, Place) and _is_near(place, pose, physics):
                label = self._detector.spec.labels[int(boxes.classes[index])]
                _add_box(objects, place, label, float(boxes.scores[index]))
        return objects


def _add_box(objects: list[_LocatedObject], place: Place, label: str, score: float) -> None:
    """Add a box to the object at its position, even if their labels differ, or add an object."""
    for known in objects:
        if np.linalg.norm(known.place.position - place.position) < APART_M:
            known.scores.setdefault(label, score)
            return
    objects.append(_LocatedObject(place, {label: score}))


def _is_near(place: Place, pose: Transform, physics: Physics) -> bool:
    """Return whether a detection is within range and is not a wall on the map."""
    away_m = float(np.linalg.norm(place.position - pose.translation))
    return away_m < RANGE_M and physics.arena.wall_distance(place.position[None, :2])[0] > WALL_M


def camera_of(physics: Physics) -> Camera:
    """Return the calibration of the robots' cameras."""
    width, height = physics.picture_size
    focal_px = physics.focal_px
    centre_x_px = (width - 1) / 2.0
    centre_y_px = (height - 1) / 2.0
    k = (focal_px, 0.0, centre_x_px, 0.0, focal_px, centre_y_px, 0.0, 0.0, 1.0)
    no_distortion = (0.0,) * 5
    return Camera(CameraCalibration(width, height, 'plumb_bob', no_distortion, k))


def camera_pose(x_m: float, y_m: float, yaw: float) -> Transform:
    """Return the transform from the camera's optical frame to the arena frame."""
    cos = math.cos(yaw)
    sin = math.sin(yaw)
    turn = np.array([[cos, -sin, 0.0], [sin, cos, 0.0], [0.0, 0.0, 1.0]])
    length = math.hypot(1.0, CAMERA_DOWN)
    optical = np.array(
        [
            [0.0, -CAMERA_DOWN / length, 1.0 / length],
            [-1.0, 0.0, 0.0],
            [0.0, -1.0 / length, -CAMERA_DOWN / length],
        ]
    )
    mount = np.array([CAMERA_AHEAD_M, 0.0, CAMERA_HEIGHT_M])
    return Transform(turn @ optical, turn @ mount + np.array([x_m, y_m, 0.0]))
