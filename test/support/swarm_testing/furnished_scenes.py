"""Seeded rooms with one detected object, alone or behind objects that the detector misses."""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np

from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.inference.places.places import (
    EDGE_SHARE,
    Answer,
    Noise,
    from_cloud,
    from_depth,
    from_scan,
)
from swarm_consensus.inference.places.sighting import CameraView
from swarm_consensus.inference.places.surfaces import DepthPicture
from swarm_testing.seen_things import CAMERA, Thing, all_rays, camera_at, draw_thing, misplaced

NOISE = Noise()
# The depth image has a third of the resolution, which keeps the tests fast.
STEP = 3
LIDAR = np.array([0.0, 0.0, 0.2])
Parts = list[Thing]


def _assemble(at: np.ndarray, yaw: float, blocks: list[tuple[float, ...]]) -> Parts:
    """Return blocks (x, y, z and half extents) rotated and translated as a group."""
    cosine, sine = np.cos(yaw), np.sin(yaw)
    turn = np.array([[cosine, -sine, 0], [sine, cosine, 0], [0, 0, 1]])
    return [
        Thing(turn @ block[:3] + (*at[:2], 0.0), np.array(block[3:]), yaw, False)
        for block in blocks
    ]


def _legs(x: float, y: float, height: float) -> list[tuple[float, ...]]:
    return [(a, b, height / 2, 0.025, 0.025, height / 2) for a in (-x, x) for b in (-y, y)]


def table(at: np.ndarray, yaw: float, length: float, width: float) -> Parts:
    """Return a table of 0.75 m height."""
    top = (0.0, 0.0, 0.7, length / 2, width / 2, 0.05)
    return _assemble(at, yaw, [top, *_legs(length / 2 - 0.04, width / 2 - 0.04, 0.65)])


def chair(at: np.ndarray, yaw: float) -> Parts:
    """Return a chair that faces along `yaw`."""
    seat, back = (0.0, 0.0, 0.44, 0.22, 0.22, 0.03), (-0.2, 0.0, 0.68, 0.02, 0.22, 0.22)
    return _assemble(at, yaw, [seat, back, *_legs(0.19, 0.19, 0.42)])


@dataclass(frozen=True)
class Scene:
    """An object with its true centre, other objects, and a wall."""

    view: CameraView
    centre: np.ndarray
    target: Parts
    others: Parts
    wall_m: float

    def cast(self, origin: np.ndarray, rays: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """Return the distances along unit rays to the target and to the first surface."""
        with np.errstate(divide='ignore'):
            room = np.minimum(
                np.where(rays[:, 2] < 0, -origin[2] / rays[:, 2], np.inf), self.wall_m / rays[:, 0]
            )
        target = _first_hit(self.target, origin, rays)
        return target, np.minimum(np.minimum(room, target), _first_hit(self.others, origin, rays))


def _first_hit(parts: Parts, origin: np.ndarray, rays: np.ndarray) -> np.ndarray:
    found = np.full(len(rays), np.inf)
    for part in parts:
        # Test only the rays that pass through the part's bounding sphere.
        to_part = part.centre - origin
        near = np.flatnonzero(to_part @ to_part - (rays @ to_part) ** 2 <= part.half @ part.half)
        found[near] = np.minimum(found[near], part.hit(origin, rays[near]))
    return found


def draw_scene(dice: np.random.Generator, kind: str, occluded: bool) -> Scene:
    """
    Return a scene with a `solid` or a `cup` on a table behind another object, or a `table` behind
    chairs.

    If `occluded` is false, the other objects are next to or behind the target.
    """
    if kind == 'cup':
        return _cup_scene(dice, occluded)
    view = camera_at(dice.uniform(0.3, 1.3), dice.uniform(0.0, 0.25))
    if kind == 'solid':
        thing = draw_thing(dice, 2.2, 5.0)
        centre, target, radius = thing.centre, [thing], float(thing.half[:2].max())
    else:
        centre = np.array([dice.uniform(2.8, 5.0), dice.uniform(-0.6, 0.6), 0.375])
        length, width = dice.uniform(0.7, 1.0), dice.uniform(0.8, 1.3)
        target, radius = table(centre, dice.normal(0.0, 0.3), length, width), width / 2
    ahead = np.array([*centre[:2], 0.0]) / np.hypot(*centre[:2])
    aside = np.array([-ahead[1], ahead[0], 0.0])
    others: Parts = []
    for _ in range(1 if kind == 'solid' else dice.integers(1, 4)):
        if occluded:
            along, across = -radius - dice.uniform(0.1, 1.0), dice.uniform(-1.0, 1.0) * radius
        elif dice.integers(2):
            along, across = radius + dice.uniform(0.3, 1.0), dice.uniform(-2.0, 2.0) * radius
        else:
            along = dice.uniform(-0.2, 0.3)
            across = dice.choice([-1, 1]) * (1.4 * radius + dice.uniform(0.45, 0.8))
        at = centre + along * ahead + across * aside
        if kind == 'solid':
            other = draw_thing(dice, 1.0, 1.0)
            others.append(replace(other, centre=np.array([*at[:2], other.half[2]])))
        else:
            others += chair(at, dice.normal(0.0, 0.6))
    return Scene(view, centre, target, others, centre[0] + radius + dice.uniform(0.2, 3.0))


def _cup_scene(dice: np.random.Generator, occluded: bool) -> Scene:
    view = camera_at(dice.uniform(0.85, 1.4), dice.uniform(0.1, 0.4))
    at = np.array([dice.uniform(1.3, 2.0), 0.0, 0.0])
    half = np.array([0.045, 0.045, dice.uniform(0.05, 0.12)])
    centre = at + (dice.uniform(0.0 if occluded else -0.43, 0.2), dice.uniform(-0.4, 0.4), 0.75)
    along = dice.uniform(0.15, 0.4) * (-1 if occluded else 1)
    other = np.array([0.04, dice.uniform(0.03, 0.1), dice.uniform(0.05, 0.15)])
    beside = centre + (along, dice.uniform(-0.12, 0.12), other[2])
    centre[2] += half[2]
    others = [*table(at, 0.0, 1.0, 1.2), Thing(beside, other, 0.0, False)]
    return Scene(view, centre, [Thing(centre, half, 0.0, True)], others, at[0] + dice.uniform(1, 3))


def locate(scene: Scene, way: str, dice: np.random.Generator) -> Answer | None:
    """Locate the object with noisy sensors; None if a detector would not find it."""
    view, origin = scene.view, scene.view.pose.translation
    optical = all_rays()[STEP // 2 :: STEP, STEP // 2 :: STEP]
    shape, optical = optical.shape[:2], optical.reshape(-1, 3)
    target, away = scene.cast(origin, optical @ view.pose.rotation.T)
    whole = np.isfinite(target)
    visible = whole & (target <= away)
    if visible.sum() < max(0.3 * whole.sum(), 30):
        return None
    # Detectors box either the visible part or the whole object, depending on their training data.
    rows, columns = np.nonzero((visible if dice.integers(2) else whole).reshape(shape))
    box = STEP * np.array([columns.min(), rows.min(), columns.max() + 1, rows.max() + 1], float)
    size = np.tile([CAMERA.width, CAMERA.height], 2)
    if (np.minimum(box, size - box) < 2 * STEP).any():
        return None
    edges = np.hypot(NOISE.box_px, EDGE_SHARE * np.tile(box[2:] - box[:2], 2))
    boxes = np.clip(box + edges * dice.normal(size=4), 0, size)[None]
    believed = misplaced(view, NOISE.camera_turn * dice.normal(size=3), np.zeros(3))
    if way == 'depth':
        depth = away * optical[:, 2]
        depth += NOISE.depth * depth**2 * (dice.normal() + 0.5 * dice.normal(size=depth.size))
        return from_depth(believed, boxes, DepthPicture(depth.reshape(shape), 1.0), NOISE)[0]
    # A planar lidar, or one with 32 rings that is mounted above the camera.
    lidar = LIDAR if way == 'scan' else origin + (0.0, 0.0, 0.15)
    rings = np.zeros(1) if way == 'scan' else np.radians(np.linspace(-25, 15, 32))
    yaw, pitch = (each.ravel() for each in np.meshgrid(np.radians(np.arange(-40, 40, 0.4)), rings))
    rays = np.stack([np.cos(yaw) * np.cos(pitch), np.sin(yaw) * np.cos(pitch), np.sin(pitch)], 1)
    ranges = scene.cast(lidar, rays)[1]
    ranges += NOISE.range_m * (dice.normal() + 0.5 * dice.normal(size=ranges.size))
    points = lidar + rays * ranges[:, None]
    return (from_scan if way == 'scan' else from_cloud)(believed, boxes, points, NOISE)[0]


@dataclass(frozen=True)
class Coverage:
    """
    Results along the line of sight, where occlusion has most effect.

    :param covered: fraction of positions within two standard deviations of the truth.
    :param covered_across: the same fraction measured across the line of sight.
    :param deviation_m: median reported standard deviation; `error_m` is the median error.
    :param placed: fraction of detections that were assigned a position.
    """

    covered: float
    covered_across: float
    deviation_m: float
    error_m: float
    placed: float


def coverage(seed: int, way: str, kind: str, occluded: bool, count: int) -> Coverage:
    """Locate the objects in `count` scenes and return the coverage."""
    dice = np.random.default_rng(seed)
    errors, deviations, detected = [], [], 0
    while detected < count:
        scene = draw_scene(dice, kind, occluded)
        answer = locate(scene, way, dice)
        detected += answer is not None
        if answer is None or isinstance(answer, PerceptionError):
            continue
        x, y = scene.centre[:2] / np.hypot(*scene.centre[:2])
        axes = np.array([[x, y, 0.0], [-y, x, 0.0]])
        errors.append(np.abs(axes @ (answer.position - scene.centre)))
        deviations.append(np.diagonal(axes @ answer.covariance @ axes.T) ** 0.5)
    along, across = (np.array(errors) <= 2 * np.array(deviations)).mean(axis=0).tolist()
    return Coverage(
        along,
        across,
        float(np.median(deviations, axis=0)[0]),
        float(np.median(errors, axis=0)[0]),
        len(errors) / count,
    )
