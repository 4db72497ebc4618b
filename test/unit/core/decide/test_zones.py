"""Evidence on a zone: its cells, its fusion, and its way between robots in virtual time."""

from hypothesis import given
from hypothesis import strategies as st
import numpy as np
import pytest

from swarm_consensus.core.base.geometry.polygons import depth_inside
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen, DecisionMade
from swarm_consensus.core.decide.beliefs.robot_cameras import shared_subjects
from swarm_consensus.core.decide.beliefs.zone_beliefs import zone_belief
from swarm_consensus.core.decide.fusion.zone_fusion import fuse_zone
from swarm_consensus.core.decide.policy.settings import SubjectSettings
from swarm_consensus.core.decide.values.zones import (
    CELLS_MAX,
    corners_problem,
    decode_cells,
    encode_cells,
    zone_grid,
)
from swarm_consensus.core.ros.node.consensus_settings import policy_from
from swarm_consensus.simulation.zones.run import ZoneSwarm

# Four cells in a row.
ZONE = (0.0, 0.0, 1.2, 0.0, 1.2, 0.3, 0.0, 0.3)
LEFT = (-3.5, -3.5, 0, 0)
RIGHT = (0, 0, -3.5, -3.5)
EMPTY = (-3.5,) * 4
NOTHING = (0,) * 4
SIGHTING = (0, 0, 0, 3.7)


def fused(*rows):
    best = fuse_zone(zone_grid(ZONE), np.array(rows, float), 0.9)
    return ('absent', 'present')[best.index] if best.confidence >= 0.9 else best.disagreement


def test_depth_in_a_concave_polygon():
    shape = np.array([(0, 0), (2, 0), (2, 1), (1, 1), (1, 2), (0, 2)], float)
    points = np.array([(0.5, 1.0), (1.5, 1.5), (-1.0, 1.0), (1.8, 0.5)])
    for polygon in (shape, shape[::-1]):
        assert depth_inside(polygon, points) == pytest.approx([0.5, -0.5, -1.0, 0.2])


@given(st.lists(st.integers(-100, 100), min_size=6, max_size=12), st.integers(0, 1000))
def test_every_place_of_a_zone_is_near_a_point_of_a_cell(numbers, seed):
    zone = tuple(number / 10 for number in numbers)
    if corners_problem(zone):
        return
    grid = zone_grid(zone)
    assert set(grid.cell_of_point) == set(range(grid.cells)) and grid.cells <= CELLS_MAX
    places = np.random.default_rng(seed).dirichlet(np.ones(len(grid.polygon)), 50) @ grid.polygon
    places = places[depth_inside(grid.polygon, places) > 0.1]
    assert (np.linalg.norm(places[:, None] - grid.points, axis=2).min(axis=1) < 0.3).all()


def test_cells_never_become_surer_on_the_wire():
    assert decode_cells(encode_cells(np.array([2.29, -2.29, 0.05, -99]))) == pytest.approx(
        [2.2, -2.2, 0, -12.7]
    )


def test_absent_needs_every_cell():
    assert fused(LEFT) == 'no robot sees 50 % of the zone, within x 0.6 to 1.2 and y 0.0 to 0.3'
    assert fused(LEFT, RIGHT) == fused(EMPTY, NOTHING) == 'absent'
    assert 'no robot sees any' in fused(*[(-0.9,) * 4] * 100)


def test_miss_outvotes_a_sighting_only_where_it_sees():
    assert fused(SIGHTING, *[LEFT] * 9) == 'present'
    assert [fused(SIGHTING, *[RIGHT, LEFT] * count) for count in (1, 2, 3)] == ['', '', 'absent']


def test_cameras_of_one_robot_cover_a_zone_together_while_they_live():
    shared, _ = shared_subjects(['z@front', 'z@rear'])['z']
    policy = policy_from('z', SubjectSettings(labels=('absent', 'present'), fusion='any'), 3)

    def combined(camera, row, now_s):
        belief = zone_belief('z', ZONE, encode_cells(np.array(row)), 0)
        return decode_cells(shared.combine(camera, belief, policy, now_s * 10**9).cells)

    assert combined('front', LEFT, 1) == pytest.approx(LEFT)
    assert combined('rear', RIGHT, 2) == pytest.approx(EMPTY)
    assert combined('rear', RIGHT, 3) == pytest.approx(RIGHT)


class Robots:
    def __init__(self, keys=''):
        self.zones = ZoneSwarm(3, {'z': (0.0, 0.0, 1.2, 0.3)}, keys=keys)
        self.swarm = self.zones.swarm
        self.last = None
        self.swarm.listen(self._hear)

    def _hear(self, now_ns, robot, output):
        if robot == 'robot_3' and isinstance(output, DecisionMade):
            self.last = output.decision

    def show(self, seconds, *rows, zone=ZONE):
        for _ in range(round(seconds * 4)):
            for robot, row in zip(self.swarm.robots, rows, strict=False):
                self.swarm.put(robot, zone_belief('z', zone, encode_cells(np.array(row)), 0))
            self.swarm.run(0.25)
        return self.zones.choice('robot_3', 'z')


@pytest.mark.parametrize('keys', ['', ', level: committed'])
def test_answer_follows_what_the_robots_see_together(keys):
    robots = Robots(keys)
    assert robots.show(2, NOTHING, NOTHING, NOTHING) == ''
    assert 'no robot sees any of the zone' in robots.last.reason
    assert robots.show(0.5, LEFT, RIGHT, NOTHING) == 'absent'
    assert robots.last.voters == ('robot_1', 'robot_2')
    assert robots.show(0.25, LEFT, NOTHING, NOTHING) == ''
    assert 'x 0.6 to 1.2' in robots.last.reason
    assert robots.show(0.5, LEFT, SIGHTING, NOTHING) == 'present'
    assert robots.show(0.5, LEFT, RIGHT) == 'absent'
    assert robots.show(3.5, LEFT) == ''


def test_robot_says_nothing_about_a_zone_that_it_does_not_see():
    robots = Robots()

    robots.show(2, NOTHING, NOTHING)
    assert robots.last is None
    assert robots.show(0.5, EMPTY, NOTHING) == 'absent'
    assert robots.last.voters == ('robot_1',)


def test_evidence_without_the_subjects_zone_does_not_count():
    robots = Robots()
    assert robots.show(1, EMPTY, zone=tuple(number + 5 for number in ZONE)) == ''
    robots.swarm.put('robot_1', BeliefSeen('z', 0, (0.0, -9.0), 0))
    assert robots.show(1) == ''
