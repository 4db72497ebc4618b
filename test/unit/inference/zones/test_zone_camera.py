"""A camera gives evidence on a zone only for what it sees."""

from dataclasses import replace
import math
from random import Random

import numpy as np
import pytest

from swarm_consensus.core.base.geometry.rigid import Transform
from swarm_consensus.core.base.geometry.uncertainty import MOVING_DEVIATIONS
from swarm_consensus.core.decide.fusion.zone_fusion import fuse_zone
from swarm_consensus.core.decide.values.zones import decode_cells, zone_grid
from swarm_consensus.inference.zones.camera import ZoneCamera
from swarm_consensus.simulation.zones.scene import Room, SimulatedCamera, Walker

ZONE = (5.0, 3.0, 7.0, 3.0, 7.0, 5.0, 5.0, 5.0)
GRID = zone_grid(ZONE)
NO_WALL = [0.1, 0.1, 0.2, 0.2]
# From the camera, it hides the part of the zone above y = 4.
WALL = [3.5, 4.0, 3.7, 7.0]


class Steady(Random):
    """The randomness of a detector without bursts of misses."""

    def random(self):
        return 0.5


class Watcher:
    def __init__(self, wall=NO_WALL, heading=0.0, x_m=1.0, **options):
        self.room = Room(np.array([wall]))
        options = {'height_m': 2.2, 'tilt': 0.35} | options
        self.camera = SimulatedCamera(Walker(np.array([x_m, 4.0]), heading, 0.0), **options)
        self.zones = ZoneCamera({'z': ZONE}, {'z': ['person']})
        self.now_s = 0.0

    def watch(self, *people, seconds=1.5, rate_hz=4, change=lambda image: image):
        for _ in range(round(seconds * rate_hz)):
            self.now_s += 1 / rate_hz
            image = self.camera.image(self.room, np.reshape(people, (-1, 2)), Steady(), self.now_s)
            self.cells = decode_cells(self.zones.update(change(image))['z'])
        return answer(self.cells)


def answer(*cells):
    best = fuse_zone(GRID, np.array(cells), 0.9)
    is_sure = best.confidence >= 0.9 and not best.disagreement
    return ('absent', 'present')[best.index] if is_sure else best.disagreement


def test_one_camera_answers_for_the_zone_and_not_for_its_image():
    watcher = Watcher()
    assert watcher.watch() == 'absent'
    assert watcher.watch((6.0, 4.0)) == 'present'
    assert watcher.watch((8.5, 4.0), seconds=3) == 'absent'
    assert watcher.watch((6.0, 6.0)) == 'absent'


def test_camera_that_faces_away_or_is_too_far_says_nothing():
    for watcher in (Watcher(heading=math.pi), Watcher(x_m=-6.0, has_map=False)):
        assert watcher.watch() == 'no robot sees any of the zone'
        assert not watcher.cells.any()


@pytest.mark.parametrize('sensor', [{}, {'has_map': False, 'has_lidar': True}])
def test_part_behind_a_wall_is_unseen_until_another_camera_covers_it(sensor):
    near = Watcher(WALL, **sensor)
    assert 'within x 5.0 to 7.0 and y 3.9 to 5.0' in near.watch((6.0, 4.7))
    other = Watcher(WALL, heading=math.pi, x_m=11.0)
    other.watch()
    assert answer(near.cells, other.cells) == 'absent'
    other.watch((6.0, 4.7))
    assert answer(near.cells, near.cells, near.cells, other.cells) == 'present'


def test_wall_inside_the_zone_needs_no_view():
    assert Watcher([6.8, 3.0, 7.5, 5.0]).watch() == 'absent'


def test_person_hides_the_floor_behind_them():
    assert 'no robot sees' in Watcher(height_m=1.0, tilt=0.1).watch((3.0, 4.0))


def test_uncertain_pose_weakens_a_miss():
    misses = []
    for deviations in (MOVING_DEVIATIONS, (0.3, 0.05), (1.0, 0.3)):
        watcher = Watcher(deviations=deviations)
        watcher.watch()
        misses.append(-watcher.cells.max())
    assert misses[0] > 3.0 > misses[1] > misses[2] == 0.0


def test_blind_image_and_the_cropped_part_show_no_absence():
    assert 'any of' in Watcher().watch(change=lambda image: replace(image, shows_absence=False))
    assert '% of' in Watcher().watch(change=lambda image: replace(image, region=(0, 0, 320, 480)))


@pytest.mark.parametrize('rate_hz', [2, 4, 30])
def test_detector_that_loses_a_person_gives_no_all_clear_before_absent_after(rate_hz):
    watcher = Watcher()
    assert watcher.watch((6.0, 4.0), rate_hz=rate_hz) == 'present'
    answers = [watcher.watch(seconds=0.5, rate_hz=rate_hz) for _ in range(5)]
    assert 'absent' not in answers[:2] and answers[-1] == 'absent'


def test_one_image_gives_no_answer_but_ends_absent():
    watcher = Watcher()
    assert watcher.watch(seconds=0.25) not in ('absent', 'present')
    assert watcher.watch() == 'absent'
    assert watcher.watch((6.0, 4.0), seconds=0.25) not in ('absent', 'present')


def test_evidence_ends_a_second_after_the_camera_has_turned_away():
    watcher = Watcher()
    watcher.watch()
    watcher.camera.body.heading = math.pi
    assert watcher.watch(seconds=0.5) != 'absent'
    watcher.watch(seconds=0.5)
    assert not watcher.cells.any()


def test_person_with_hidden_legs_is_not_placed_behind_the_zone():
    def upper_part(image):
        corners = image.corners.copy()
        corners[:, 3] -= 0.55 * (corners[:, 3] - corners[:, 1])
        return replace(image, corners=corners)

    assert Watcher().watch((6.0, 4.0), change=upper_part) != 'absent'


def test_lidar_gives_the_distance_for_a_camera_near_the_floor():
    def with_hit(image):
        return replace(image, hits=np.array([[5.4, 4.0]]))

    low = {'height_m': 0.2, 'tilt': 0.0}
    assert Watcher(**low).watch((5.6, 4.0)) not in ('absent', 'present')
    assert Watcher(**low).watch((5.6, 4.0), change=with_hit) == 'present'


def test_camera_that_is_upside_down_places_a_person_rightly():
    def turned(image):
        pose = Transform(image.to_map.rotation * (-1, -1, 1), image.to_map.translation)
        corners = (640, 480, 640, 480) - image.corners[:, [2, 3, 0, 1]]
        return replace(image, to_map=pose, corners=corners)

    assert Watcher().watch((6.0, 4.0), change=turned) == 'present'
    assert Watcher().watch((6.0, 6.0), change=turned) == 'absent'
