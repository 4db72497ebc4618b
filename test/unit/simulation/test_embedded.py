"""Tests of the embedded simulator: arena, radio, wheels, lidars and cameras."""

from __future__ import annotations

from collections.abc import Iterator
import itertools
import math

import numpy as np
import pytest
from swarm_testing.seeds import seeds

from swarm_consensus.simulation.embedded import physics as physics_module
from swarm_consensus.simulation.embedded.arena import (
    APART_M,
    FROM_WALL_M,
    LABELS,
    Arena,
    Thing,
    Wall,
    draw,
    rooms,
)
from swarm_consensus.simulation.embedded.model import CAMERA_AHEAD_M
from swarm_consensus.simulation.embedded.odometry import WheelOdometry
from swarm_consensus.simulation.embedded.physics import LIDAR_RANGE_M, RAYS, Physics
from swarm_consensus.simulation.embedded.radio import ShadowedRadio

needs_mujoco = pytest.mark.skipif(
    bool(physics_module.missing()), reason=physics_module.missing() or 'MuJoCo is there'
)
NAMES = ('a', 'b')


# -- the arena ------------------------------------------------------------------------------------


def test_arena_is_determined_by_its_seed() -> None:
    assert draw(3, NAMES, 8) == draw(3, NAMES, 8)
    assert draw(3, NAMES, 8) != draw(4, NAMES, 8)


@seeds(10)
def test_arena_objects_are_spaced_apart_and_cover_all_labels(seed: int) -> None:
    arena = draw(seed, tuple(f'r{n}' for n in range(10)), 8)
    assert {thing.label for thing in arena.things} == set(LABELS)
    places = np.asarray([(thing.x_m, thing.y_m) for thing in arena.things])
    assert arena.wall_distance(places).min() >= FROM_WALL_M
    for one, other in itertools.combinations(places, 2):
        assert math.dist(one, other) >= APART_M
    assert len(arena.starts) == 10


@pytest.mark.parametrize(
    ('robots', 'objects', 'message'),
    [(0, 8, '1 to 20 robots'), (21, 8, '1 to 20 robots'), (2, 0, '1 to 12'), (2, 13, '1 to 12')],
)
def test_overcrowded_arena_is_rejected(robots: int, objects: int, message: str) -> None:
    with pytest.raises(ValueError, match=message):
        draw(1, tuple(f'r{n}' for n in range(robots)), objects)


def test_arena_computes_wall_distance_and_walls_between_points() -> None:
    arena = Arena((Wall(1.0, 1.0, 2.0, 3.0),), (), {})
    points = np.asarray([(0.0, 2.0), (1.5, 2.0), (5.0, 7.0), (1.5, 0.5)])
    assert arena.wall_distance(points) == pytest.approx([1.0, 0.0, 5.0, 0.5])
    assert arena.walls_between((0.0, 2.0), (3.0, 2.0)) == 1
    assert arena.walls_between((0.0, 0.0), (3.0, 0.0)) == 0
    assert arena.walls_between((1.5, 0.0), (1.5, 4.0)) == 1
    assert arena.walls_between((0.5, 0.0), (0.5, 4.0)) == 0
    assert arena.walls_between((0.0, 0.0), (0.5, 0.5)) == 0


# -- the radio ------------------------------------------------------------------------------------


def test_walls_reduce_radio_range() -> None:
    arena = Arena((Wall(2.0, 0.0, 2.1, 1.0),), (), {})
    radio = ShadowedRadio(arena, range_m=5.0, wall_m=2.0)
    assert not radio.reach('a', 'b')
    radio.move({'a': (0.0, 0.5), 'b': (4.0, 0.5), 'c': (0.0, 2.0)})
    # a to b is 4 m through a wall; b to c is 4.3 m, past the end of the wall.
    assert not radio.reach('a', 'b') and not radio.reach('b', 'a')
    assert radio.reach('b', 'c') and radio.reach('c', 'a')
    assert radio.path_m((0.0, 0.5), (4.0, 0.5)) == pytest.approx(6.0)
    radio.move({'a': (0.0, 0.5), 'b': (2.5, 0.5), 'c': (0.0, 9.0)})
    assert radio.links == {('a', 'b'), ('b', 'a')}


# -- the bodies -----------------------------------------------------------------------------------


@pytest.fixture(scope='module')
def world() -> Iterator[Physics]:
    arena = Arena(
        rooms(),
        (Thing('crate', 3.0, 2.0, 0.0, (1.0, 0.1, 0.1)),),
        {'a': (1.5, 2.0, 0.0), 'b': (8.0, 6.0, math.pi / 2)},
    )
    with Physics(arena) as physics:
        yield physics


@needs_mujoco
def test_robot_follows_velocity_commands(world: Physics) -> None:
    world.place('b', 8.0, 5.0, math.pi / 2)
    world.drive('b', 0.4, 0.0)
    world.run(2.5)
    x_m, y_m, yaw = world.pose('b')
    assert (x_m, y_m) == (pytest.approx(8.0, abs=0.05), pytest.approx(6.0, abs=0.1))
    assert yaw == pytest.approx(math.pi / 2, abs=0.05)
    world.drive('b', 0.0, 1.0)
    world.run(1.0)
    turned = math.remainder(world.pose('b')[2] - yaw, math.tau)
    # Wheels slip a little while they turn a robot on the spot.
    assert turned == pytest.approx(1.0, abs=0.2)
    world.drive('b', 0.0, 0.0)


@needs_mujoco
def test_a_robot_does_not_go_through_a_wall(world: Physics) -> None:
    world.place('b', 8.0, 7.2, math.pi / 2)
    world.drive('b', 0.5, 0.0)
    world.run(3.0)
    assert world.pose('b')[1] < 7.9
    world.drive('b', 0.0, 0.0)


@needs_mujoco
def test_lidar_detects_objects_walls_and_robots(world: Physics) -> None:
    world.place('a', 1.5, 2.0, 0.0)
    world.place('b', 1.5, 3.0, 0.0)
    scan = world.scan('a')
    assert scan.shape == (RAYS,)
    # The crate ahead, the robot to the left, the walls behind and to the right.
    assert scan[0] == pytest.approx(1.5 - 0.19, abs=0.02)
    assert scan[90] == pytest.approx(1.0 - 0.11, abs=0.03)
    assert scan[180] == pytest.approx(1.4, abs=0.02)
    assert scan[270] == pytest.approx(1.9, abs=0.02)
    world.place('a', 1.5, 2.0, math.pi / 2)
    assert world.scan('a')[270] == pytest.approx(1.5 - 0.19, abs=0.02)
    world.place('a', 6.0, 4.0, math.pi / 2)
    assert world.scan('a').max() == LIDAR_RANGE_M


@pytest.mark.slow
@needs_mujoco
def test_camera_renders_an_object_at_the_expected_position(world: Physics) -> None:
    """A red crate straight ahead is centred, and moves right when the robot turns left."""
    world.place('b', 8.0, 6.0, 0.0)
    for yaw, where in ((0.0, 0.5), (0.3, 0.78), (-0.3, 0.22)):
        world.place('a', 1.5, 2.0, yaw)
        picture = world.look('a').astype(np.int64)
        height, width = picture.shape[:2]
        assert (width, height) == world.picture_size
        red = (picture[..., 0] > 2 * picture[..., 1]) & (picture[..., 0] > 60)
        assert red.sum() > 20
        assert np.nonzero(red)[1].mean() / width == pytest.approx(where, abs=0.06)


@needs_mujoco
def test_depth_image_matches_the_camera_image(world: Physics) -> None:
    world.place('b', 8.0, 6.0, 0.0)
    world.place('a', 1.5, 2.0, 0.0)
    picture, ahead_m = world.look('a').astype(np.int64), world.depth('a')
    height, width = ahead_m.shape
    assert (width, height) == world.picture_size and ahead_m.dtype == np.float32
    red = (picture[..., 0] > 2 * picture[..., 1]) & (picture[..., 0] > 60)
    # The median depth is that of the crate's near side, which the camera sees from above.
    camera_m, side_m = 1.5 + CAMERA_AHEAD_M, 3.0 - 0.19
    assert np.median(ahead_m[red]) == pytest.approx(side_m - camera_m, abs=0.05)
    # The depth above the walls is infinite.
    assert np.isinf(ahead_m[0]).all() and np.isfinite(ahead_m[-1]).all()
    # Rendering depth does not affect the next colour image.
    assert (world.look('a') == picture).all()


@needs_mujoco
def test_segmentation_mask_matches_object_pixels(world: Physics) -> None:
    world.place('b', 8.0, 6.0, 0.0)
    world.place('a', 1.5, 2.0, 0.0)
    picture, shown = world.look('a').astype(np.int64), world.shown('a')
    assert shown.shape == picture.shape[:2] and set(np.unique(shown)) == {-1, 0}
    red = (picture[..., 0] > 2 * picture[..., 1]) & (picture[..., 0] > 60)
    # The mask matches the red pixels, except at the crate's edges.
    assert ((shown == 0) != red).sum() < 0.2 * red.sum()
    assert (world.look('a') == picture).all()


@pytest.mark.slow
@needs_mujoco
def test_physics_is_deterministic_per_seed() -> None:
    ends = []
    for _ in range(2):
        with Physics(draw(7, NAMES, 4)) as physics:
            physics.drive('a', 0.4, 0.8)
            physics.drive('b', 0.3, -0.5)
            physics.run(3.0)
            picture = physics.look('a')
            ends.append((physics.pose('a'), physics.pose('b'), picture.tobytes()))
            assert physics.time_s == pytest.approx(3.0)
    assert ends[0] == ends[1]


@needs_mujoco
def test_wheel_odometry_approximates_the_true_pose(world: Physics) -> None:
    world.place('b', 8.0, 5.0, math.pi / 2)
    world.run(0.5)
    odometry = WheelOdometry(*world.wheels('b'), world.time_s)
    for _ in range(60):
        world.drive('b', 0.4, 0.3)
        world.run(0.05)
        odometry.update(*world.wheels('b'), world.time_s)
    x_m, y_m, yaw = world.pose('b')
    # The robot started at (8, 5), facing +y.
    assert (8.0 - odometry.y_m, 5.0 + odometry.x_m) == pytest.approx((x_m, y_m), abs=0.05)
    turned = math.remainder(yaw - math.pi / 2, math.tau)
    assert odometry.yaw == pytest.approx(turned, abs=0.1)
    assert odometry.speed_mps == pytest.approx(0.4, abs=0.05)
    world.drive('b', 0.0, 0.0)
