"""
A room with walls, people and cameras, and what a detector and a lidar would report in it.

Its geometry is exact, and shares no code with inference/zones/, which it is used to check.
"""

from __future__ import annotations

from dataclasses import dataclass
import math
from random import Random

import numpy as np

from swarm_consensus.core.base.geometry.occupancy import OCCUPIED, grid_of_walls
from swarm_consensus.core.base.geometry.rigid import Floats, Transform
from swarm_consensus.core.base.geometry.uncertainty import FIXED_DEVIATIONS
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.inference.places.camera import Camera, CameraCalibration
from swarm_consensus.inference.zones.image import PosedImage
from swarm_consensus.inference.zones.sight import RANGE_MAX_M, Flags, Walls

ROOM_M = np.array([12.0, 8.0])
PERSON_HEIGHT_M = 1.7
PERSON_RADIUS_M = 0.22
WIDTH_PX = 640
HEIGHT_PX = 480
FOCAL_PX = 400.0
LIDAR_RAYS = 360
CAMERA = Camera(
    CameraCalibration(
        WIDTH_PX,
        HEIGHT_PX,
        'plumb_bob',
        (0.0,) * 5,
        (FOCAL_PX, 0.0, WIDTH_PX / 2, 0.0, FOCAL_PX, HEIGHT_PX / 2, 0.0, 0.0, 1.0),
    )
)


def camera_pose(x_m: float, y_m: float, height_m: float, yaw: float, tilt: float) -> Transform:
    """Return the transform of an upright camera that looks down by `tilt`."""
    ahead = np.array([math.cos(yaw), math.sin(yaw), 0.0]) * math.cos(tilt)
    ahead[2] = -math.sin(tilt)
    right = np.array([math.sin(yaw), -math.cos(yaw), 0.0])
    rotation = np.column_stack([right, np.cross(ahead, right), ahead])
    return Transform(rotation, np.array([x_m, y_m, height_m]))


def pixels_of(pose: Transform, points: Floats, height_m: float) -> Floats:
    """Return the pixels of points [n, 2] at a height; NaN behind the camera."""
    raised = np.column_stack([points, np.full(len(points), height_m)])
    seen = (raised - pose.translation) @ pose.rotation
    depths = np.where(seen[:, 2:] > 0.05, seen[:, 2:], np.nan)
    return np.asarray(FOCAL_PX * seen[:, :2] / depths + (WIDTH_PX / 2, HEIGHT_PX / 2))


class Room:
    """
    A rectangle with walls in it.

    :param walls: left, bottom, right and top of each, [n, 4].
    """

    def __init__(self, walls: Floats) -> None:
        self.walls = walls
        width_m, height_m = ROOM_M
        cells, cell_m = grid_of_walls(walls.tolist(), (0.0, 0.0, width_m, height_m), 0.05)
        self.map = Walls(cells == OCCUPIED, cell_m, (0.0, 0.0, 0.0))

    def free_share(self, eye: Floats, points: Floats) -> Floats:
        """Return how much of the way to each point [n, 2] is free of walls, from 0 to 1."""
        with np.errstate(divide='ignore', invalid='ignore'):
            bounds = (self.walls.reshape(-1, 2, 2) - eye) / (points - eye)[:, None, None]
        enters = np.nanmax(bounds.min(axis=2), axis=2)
        leaves = np.nanmin(bounds.max(axis=2), axis=2)
        is_hit = (enters <= leaves) & (leaves >= 0.0)
        return np.asarray(np.where(is_hit, enters.clip(0.0), 1.0).min(axis=1, initial=1.0))

    def is_clear(self, points: Floats, margin_m: float) -> Flags:
        """Return which points [n, 2] keep a margin from all walls, and from the room's sides."""
        beside = np.maximum(
            self.walls[:, :2] - points[:, None], points[:, None] - self.walls[:, 2:]
        )
        is_inside = ((margin_m < points) & (points < ROOM_M - margin_m)).all(axis=1)
        return np.asarray(is_inside & (beside.max(axis=2) > margin_m).all(axis=1))

    def free_place(self, random: Random) -> Floats:
        """Return a random place at which a person or a robot can stand."""
        while True:
            place = np.array([random.random(), random.random()]) * ROOM_M
            if self.is_clear(place[None], 0.4)[0]:
                return place

    def shows(self, pose: Transform, points: Floats) -> Flags:
        """Return at which points [n, 2] a camera could see the knees of a person."""
        eye = pose.translation[:2]
        pixels = pixels_of(pose, points, 0.5)
        is_in_view = ((pixels >= 0) & (pixels <= (WIDTH_PX, HEIGHT_PX))).all(axis=1)
        is_near = np.linalg.norm(points - eye, axis=1) <= RANGE_MAX_M
        return np.asarray(is_in_view & is_near & (self.free_share(eye, points) >= 1.0))


@dataclass(slots=True)
class Walker:
    """Something that goes straight, turns before a wall, and stops at times."""

    place: Floats
    heading: float
    speed_mps: float
    pause_s: float = 0.0

    def step(self, room: Room, random: Random, step_s: float) -> None:
        """Move on."""
        self.pause_s -= step_s
        if not self.speed_mps or self.pause_s > 0.0:
            return
        if random.random() < 0.1 * step_s:
            self.pause_s = random.uniform(1.0, 8.0)
        direction = np.array([math.cos(self.heading), math.sin(self.heading)])
        following = self.place + self.speed_mps * step_s * direction
        if room.is_clear(following[None], 0.35)[0]:
            self.place = following
        else:
            self.heading += 2.0 * step_s


@dataclass(slots=True)
class SimulatedCamera:
    """
    A camera with a detector, on a robot or on a pole.

    :param error: of its pose: x and y in m, and the yaw. It is within twice `deviations`.
    """

    body: Walker
    height_m: float
    tilt: float
    has_map: bool = True
    has_lidar: bool = False
    deviations: tuple[float, float] = FIXED_DEVIATIONS
    error: tuple[float, float, float] = (0.0, 0.0, 0.0)
    misses_until_s: float = 0.0

    @property
    def pose(self) -> Transform:
        """Return the true pose."""
        x_m, y_m = self.body.place
        return camera_pose(x_m, y_m, self.height_m, self.body.heading, self.tilt)

    def image(self, room: Room, people: Floats, random: Random, now_s: float) -> PosedImage:
        """Return what the robot knows about an image of people at these places [n, 2]."""
        error_x_m, error_y_m, error_yaw = self.error
        x_m, y_m = self.body.place + np.array([error_x_m, error_y_m])
        believed = camera_pose(x_m, y_m, self.height_m, self.body.heading + error_yaw, self.tilt)
        # A real detector loses its objects in bursts.
        if now_s > self.misses_until_s + 1.0 and random.random() < 0.03:
            self.misses_until_s = now_s + random.uniform(0.1, 0.8)
        corners = self._boxes(room, people, random)
        if now_s < self.misses_until_s:
            corners = corners[:0]
        hits = np.empty((0, 2))
        if self.has_lidar:
            hits = believed.apply(self.pose.inverse().apply(self._hits(room)))[:, :2]
        return PosedImage(
            stamp_ns=round(now_s * SECOND),
            corners=corners,
            scores=np.array([random.uniform(0.6, 0.95) for _ in corners]),
            labels=['person'] * len(corners),
            camera=CAMERA,
            to_map=believed,
            region=(0.0, 0.0, WIDTH_PX, HEIGHT_PX),
            deviations=self.deviations,
            walls=room.map if self.has_map else None,
            hits=hits,
        )

    def _boxes(self, room: Room, people: Floats, random: Random) -> Floats:
        pose = self.pose
        people = people[room.free_share(self.body.place, people) >= 1.0]
        angles = np.arange(8) * math.tau / 8
        ring = PERSON_RADIUS_M * np.column_stack([np.cos(angles), np.sin(angles)])
        boxes = []
        for person in people:
            outline = np.vstack([pixels_of(pose, person + ring, z) for z in (0, PERSON_HEIGHT_M)])
            noise_px = np.array([random.gauss(0.0, 1.5) for _ in range(4)])
            box = np.hstack([outline.min(axis=0), outline.max(axis=0)]) + noise_px
            box = box.clip(0.0, (WIDTH_PX, HEIGHT_PX) * 2)
            if (box[2:] - box[:2] > 8.0).all():
                boxes.append(box)
        return np.reshape(boxes, (-1, 4))

    def _hits(self, room: Room) -> Floats:
        angles = np.arange(LIDAR_RAYS) * math.tau / LIDAR_RAYS + 1e-3
        rays = RANGE_MAX_M * np.column_stack([np.cos(angles), np.sin(angles)])
        shares = room.free_share(self.body.place, self.body.place + rays)
        hits = (self.body.place + rays * shares[:, None])[shares < 1.0]
        return np.column_stack([hits, np.zeros(len(hits))])
