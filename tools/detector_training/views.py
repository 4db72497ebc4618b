"""
Rendered images of random arenas, with ground-truth boxes from the renderer.

Colours are randomized per image, so they do not reveal the class. Other robots appear as negative
examples.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
import math
from random import Random

import numpy as np
from numpy.typing import NDArray

from detector_training.scenes import random_image, random_scene
from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.values import value
from swarm_consensus.simulation.embedded.arena import HEIGHT_M, LABELS, WIDTH_M, Arena, Thing, draw
from swarm_consensus.simulation.embedded.physics import Physics

WIDTH, HEIGHT = 320, 240
VIEWS_AN_ARENA = 50
OBJECTS, ROBOTS = 8, ('camera', 'one', 'two')
FROM_M, TO_M = 0.5, 6.0
# Fraction of the images that show another robot up close.
ROBOT_SHARE = 0.3
# Objects with fewer visible pixels are ignored: neither a miss nor a false positive.
SIDE_MIN, PIXELS_MIN = 5, 40
# Maximum number of boxes per image, and the special label values.
BOXES_MAX = 8
NOTHING, IGNORED = -1, -2


@value
class Views:
    """
    Images and their annotations.

    :param pictures: RGB images, shape (n, HEIGHT, WIDTH, 3), 0..255.
    :param boxes: x_min, y_min, x_max, y_max in pixels, shape (n, BOXES_MAX, 4); the first pixel
        spans 0 to 1.
    :param labels: indices into LABELS, shape (n, BOXES_MAX); IGNORED if too little is visible,
        NOTHING if there is no box.
    :param distances_m: distances from the camera to the object centres, shape (n, BOXES_MAX).
    """

    pictures: NDArray[np.uint8]
    boxes: NDArray[np.float32]
    labels: NDArray[np.int64]
    distances_m: NDArray[np.float32]

    @staticmethod
    def empty(count: int, size: tuple[int, int] = (WIDTH, HEIGHT)) -> Views:
        """Return storage for `count` images of this width and height."""
        return Views(
            np.empty((count, size[1], size[0], 3), np.uint8),
            np.zeros((count, BOXES_MAX, 4), np.float32),
            np.full((count, BOXES_MAX), NOTHING),
            np.zeros((count, BOXES_MAX), np.float32),
        )

    def annotate(
        self, number: int, shown: NDArray[np.int64], things: Sequence[Thing], camera: Point
    ) -> None:
        """
        Set the boxes of one image from its segmentation, largest object first.

        :param shown: for each pixel, an index into `things`, or -1.
        """
        counts = np.bincount(shown[shown >= 0], minlength=len(things))
        for slot, index in enumerate(np.argsort(-counts)[:BOXES_MAX]):
            if not counts[index]:
                return
            rows, columns = np.nonzero(shown == index)
            box = columns.min(), rows.min(), columns.max() + 1, rows.max() + 1
            side = min(box[2] - box[0], box[3] - box[1])
            thing = things[int(index)]
            visible = counts[index] >= PIXELS_MIN and side >= SIDE_MIN
            self.boxes[number, slot] = box
            self.labels[number, slot] = LABELS.index(thing.label) if visible else IGNORED
            self.distances_m[number, slot] = math.dist(camera, (thing.x_m, thing.y_m))


def render(
    first_seed: int,
    count: int,
    randomized: float = 0.0,
    progress: Callable[[int], object] = lambda done: None,
) -> Views:
    """
    Render VIEWS_AN_ARENA views per arena, using consecutive seeds from `first_seed`.

    :param randomized: fraction of the arenas that get a random appearance (`scenes.py`).
    """
    views, size, robot = Views.empty(count), (WIDTH, HEIGHT), ROBOTS[0]
    for first in range(0, count, VIEWS_AN_ARENA):
        progress(first)
        seed = first_seed + first // VIEWS_AN_ARENA
        arena = draw(seed, ROBOTS, OBJECTS)
        random, style = Random(f'{seed}/views'), Random(f'{seed}/style')
        plain = style.random() >= randomized
        with Physics(arena, size, size) if plain else random_scene(arena, size, style) as physics:
            for number in range(first, min(first + VIEWS_AN_ARENA, count)):
                _stand(physics, random)
                if not plain and style.random() < ROBOT_SHARE:
                    _block_view(physics, style)
                image = physics.look(robot) if plain else random_image(physics, robot, style)
                views.pictures[number] = image
                views.annotate(number, physics.shown(robot), arena.things, physics.pose(robot)[:2])
    return views


def _block_view(physics: Physics, random: Random) -> None:
    """Put another robot in front of the camera: robots are the likeliest false detections."""
    x_m, y_m, yaw = physics.pose(ROBOTS[0])
    away_m, way = 0.4 * 7.0 ** random.random(), yaw + random.uniform(-0.6, 0.6)
    place = x_m + away_m * math.cos(way), y_m + away_m * math.sin(way)
    physics.place(random.choice(ROBOTS[1:]), *place, random.uniform(-math.pi, math.pi))


def _stand(physics: Physics, random: Random) -> None:
    """Place the robot facing an object, which a wall may hide, and the others at random."""
    arena = physics.arena
    for number in range(len(arena.things)):
        physics.paint(number, (random.random(), random.random(), random.random()))
    thing = random.choice(arena.things)
    x_m, y_m, way = _near(arena, random, (thing.x_m, thing.y_m), FROM_M, TO_M)
    yaw = way + math.pi + random.uniform(-0.6, 0.6)
    physics.place(ROBOTS[0], x_m, y_m, yaw)
    for other in ROBOTS[1:]:
        around = (x_m, y_m) if random.random() < ROBOT_SHARE else (WIDTH_M / 2, HEIGHT_M / 2)
        there_x_m, there_y_m, _ = _near(arena, random, around, FROM_M, TO_M)
        physics.place(other, there_x_m, there_y_m, random.uniform(-math.pi, math.pi))


def _near(
    arena: Arena, random: Random, place: tuple[float, float], from_m: float, to_m: float
) -> tuple[float, float, float]:
    """Return x, y and bearing of a free position within a distance range of `place`."""
    while True:
        away_m, way = random.uniform(from_m, to_m), random.uniform(-math.pi, math.pi)
        x_m, y_m = place[0] + away_m * math.cos(way), place[1] + away_m * math.sin(way)
        if not (0.3 < x_m < WIDTH_M - 0.3 and 0.3 < y_m < HEIGHT_M - 0.3):
            continue
        if arena.wall_distance(np.asarray([(x_m, y_m)]))[0] < 0.25:
            continue
        if all(math.dist((x_m, y_m), (each.x_m, each.y_m)) > 0.45 for each in arena.things):
            return x_m, y_m, way
