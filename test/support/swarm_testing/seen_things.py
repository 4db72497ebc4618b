"""
Randomly shaped objects as seen by a depth camera, a lidar and a detector.

Rays are intersected with each object by code that is independent of the geometry under test.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cache

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Transform
from swarm_consensus.inference.places.camera import Camera, CameraCalibration
from swarm_consensus.inference.places.sighting import CameraView

OPTICAL = np.array([[0.0, 0.0, 1.0], [-1.0, 0.0, 0.0], [0.0, -1.0, 0.0]])
CAMERA = Camera(
    CameraCalibration(
        640, 480, 'plumb_bob', (-0.05, 0.01, 0.0, 0.0, 0.0),
        (500.0, 0.0, 319.5, 0.0, 500.0, 239.5, 0.0, 0.0, 1.0),
    )
)  # fmt: skip


@dataclass(frozen=True)
class Thing:
    """An upright block or elliptic cylinder; `half` is half its length, width and height."""

    centre: np.ndarray
    half: np.ndarray
    yaw: float
    round: bool

    def hit(self, origin: np.ndarray, rays: np.ndarray) -> np.ndarray:
        """Return each ray's distance to the object in multiples of its length; inf for a miss."""
        cosine, sine = np.cos(self.yaw), np.sin(self.yaw)
        turn = np.array([[cosine, sine, 0], [-sine, cosine, 0], [0, 0, 1]])
        start = (turn @ (origin - self.centre)) / self.half
        way = (rays @ turn.T) / self.half
        way = np.where(np.abs(way) < 1e-12, 1e-12, way)
        one, two = (-1 - start) / way, (1 - start) / way
        enter, leave = np.minimum(one, two), np.maximum(one, two)
        if self.round:
            a = (way[:, :2] ** 2).sum(axis=1)
            b = way[:, :2] @ start[:2]
            root = b * b - a * (start[:2] @ start[:2] - 1)
            missed = root < 0
            root = np.sqrt(np.where(missed, 0, root))
            enter[:, 0] = np.where(missed, np.inf, (-b - root) / a)
            leave[:, 0] = np.where(missed, -np.inf, (-b + root) / a)
            enter, leave = enter[:, [0, 2]], leave[:, [0, 2]]
        first, last = enter.max(axis=1), leave.min(axis=1)
        return np.where((first <= last) & (first > 0), first, np.inf)

    def corners(self) -> np.ndarray:
        """Return points on the object's top and bottom edges."""
        angle = np.linspace(0, 2 * np.pi, 65)[:-1]
        rim = np.stack([np.cos(angle), np.sin(angle)], axis=1)
        if not self.round:
            rim = np.array([[1, 1], [1, -1], [-1, 1], [-1, -1]])
        points = np.concatenate([np.c_[rim, np.full(len(rim), z)] for z in (-1, 1)]) * self.half
        cosine, sine = np.cos(self.yaw), np.sin(self.yaw)
        return points @ np.array([[cosine, sine, 0], [-sine, cosine, 0], [0, 0, 1]]) + self.centre


class Cone(Thing):
    """A cone standing on its base."""

    def hit(self, origin: np.ndarray, rays: np.ndarray) -> np.ndarray:
        # In normalized coordinates, z runs from -1 to 1 and the radius from 1 to 0.
        start, way = (origin - self.centre) / self.half, rays / self.half
        radius, less = (1 - start[2]) / 2, way[:, 2] / 2
        a = (way[:, :2] ** 2).sum(axis=1) - less**2
        b = way[:, :2] @ start[:2] + radius * less
        root = b * b - a * (start[:2] @ start[:2] - radius**2)
        first = (-b - np.sqrt(np.where(root < 0, np.nan, root))) / a
        return np.where((first > 0) & (np.abs(start[2] + first * way[:, 2]) <= 1), first, np.inf)

    def corners(self) -> np.ndarray:
        points = super().corners()
        points[points[:, 2] > self.centre[2], :2] = self.centre[:2]
        return points


class Ball(Thing):
    """A ball whose radius is half the width."""

    def corners(self) -> np.ndarray:
        angles = np.linspace(0, 2 * np.pi, 181)
        z, yaw = np.meshgrid(np.sin(angles), angles)
        level = np.sqrt(1 - z**2)
        points = np.stack([level * np.cos(yaw), level * np.sin(yaw), z], axis=-1)
        return points.reshape(-1, 3) * self.half + self.centre


def camera_at(height: float, pitch: float, yaw: float = 0.0) -> CameraView:
    """Return a camera above the origin that looks `pitch` below the horizon."""
    down = np.array(
        [[np.cos(pitch), 0, np.sin(pitch)], [0, 1, 0], [-np.sin(pitch), 0, np.cos(pitch)]]
    )
    cosine, sine = np.cos(yaw), np.sin(yaw)
    turn = np.array([[cosine, -sine, 0], [sine, cosine, 0], [0, 0, 1]])
    return CameraView(CAMERA, Transform(turn @ down @ OPTICAL, np.array([0, 0, height])))


def draw_thing(dice: np.random.Generator, near: float, far: float) -> Thing:
    """Return a 0.2 to 0.6 m wide object on the ground, in front of a camera at the origin."""
    bearing, away = dice.uniform(-0.35, 0.35), dice.uniform(near, far)
    width = dice.uniform(0.2, 0.6)
    half = np.array([width * np.exp(dice.normal(0, 0.25)), width, dice.uniform(0.25, 1.0)]) / 2
    return Thing(
        np.array([away * np.cos(bearing), away * np.sin(bearing), half[2]]),
        half,
        dice.uniform(0, 2 * np.pi),
        bool(dice.integers(2)),
    )


def box_of(view: CameraView, thing: Thing) -> np.ndarray | None:
    """Return an object's bounding box, or None if it is not fully in the image."""
    pixels = CAMERA.pixels(view.pose.inverse().apply(thing.corners())) + 0.5
    box = np.concatenate([pixels.min(axis=0), pixels.max(axis=0)])
    return box if (box > 4).all() and (box < [636, 476, 636, 476]).all() else None


@cache
def all_rays() -> np.ndarray:
    """Return the ray of each pixel, shape (height, width, 3)."""
    x, y = np.meshgrid(np.arange(CAMERA.width), np.arange(CAMERA.height))
    rays = CAMERA.rays(np.stack([x.ravel(), y.ravel()], axis=1).astype(float))
    return rays.reshape(CAMERA.height, CAMERA.width, 3)


def depth_of(view: CameraView, thing: Thing, box: np.ndarray, wall_m: float) -> np.ndarray:
    """Return the depth image in m of the object, ground and wall; 0 outside the box."""
    picture = np.zeros((CAMERA.height, CAMERA.width))
    x_min, y_min, x_max, y_max = (int(each) for each in box)
    part = (slice(y_min, y_max + 1), slice(x_min, x_max + 1))
    seen = all_rays()[part].reshape(-1, 3)
    rays, origin = seen @ view.pose.rotation.T, view.pose.translation
    with np.errstate(divide='ignore'):
        ground = np.where(rays[:, 2] < 0, -origin[2] / rays[:, 2], np.inf)
    wall = wall_m / rays[:, 0]
    away = np.minimum(np.minimum(ground, wall), thing.hit(origin, rays))
    picture[part] = (away * seen[:, 2]).reshape(picture[part].shape)
    return picture


def cloud_of(view: CameraView, thing: Thing, box: np.ndarray, wall_m: float) -> np.ndarray:
    """Return the depth image as an organized cloud (height, width, 3) in the optical frame."""
    rays = all_rays()
    return rays * (depth_of(view, thing, box, wall_m) / rays[..., 2])[..., None]


def scan_of(thing: Thing, height: float, wall_m: float) -> tuple[np.ndarray, float, float]:
    """Return the ranges, first angle and step of a lidar at the origin, one ray per degree."""
    step = np.radians(1.0)
    angles = np.arange(-90, 91) * step
    rays = np.stack([np.cos(angles), np.sin(angles), np.zeros_like(angles)], axis=1)
    with np.errstate(divide='ignore'):
        wall = wall_m / rays[:, 0]
    return np.minimum(wall, thing.hit(np.array([0, 0, height]), rays)), angles[0], step


def misplaced(view: CameraView, turn: np.ndarray, shift: np.ndarray) -> CameraView:
    """Return the assumed view of a camera whose mount is slightly rotated and shifted."""
    x, y, z = turn
    small = np.eye(3) + np.array([[0, -z, y], [z, 0, -x], [-y, x, 0]])
    left, _, right = np.linalg.svd(small)
    return replace(
        view, pose=Transform(left @ right @ view.pose.rotation, view.pose.translation + shift)
    )
