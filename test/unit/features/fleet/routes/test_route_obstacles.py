"""What a scan shows of an obstacle, and how long its floor stays closed."""

import math

import numpy as np
import pytest
from sensor_msgs.msg import LaserScan
from swarm_testing.floor_scans import scan_of

from swarm_consensus.core.base.geometry.rigid import IDENTITY, Transform
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.routes.driver_node.lidar import floor_scan
from swarm_consensus.features.fleet.routes.driving.lookout import Lookout
from swarm_consensus.features.fleet.routes.driving.scan import ObstacleFinder, PathView
from swarm_consensus.features.fleet.routes.driving.sightings import LOOK_NS, StandingThings
from swarm_consensus.features.fleet.routes.messages import ObstacleReport
from swarm_consensus.features.fleet.routes.obstacle_watch import ObstacleWatch
from swarm_consensus.features.fleet.routes.protocol import obstacles
from swarm_consensus.features.fleet.routes.protocol import operations as ops
from swarm_consensus.features.fleet.routes.protocol.table import RouteTable
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid

# An aisle from y = 0.5 to 3.5, with a lane along its lower wall.
WALLS = np.ones((80, 200), bool)
WALLS[10:70] = False
AISLE = FloorGrid(WALLS, 0.05)
HERE, LANE, MIDDLE = (2.0, 0.95), [(2.0, 0.95), (6.0, 0.95)], [(2.0, 2.0), (6.0, 2.0)]
BOX = (2.8, 1.8, 3.2, 2.2)


def finder(at, discs=(), error=(0.0, 0.0)):
    return ObstacleFinder(AISLE, 0.2, lambda: scan_of(at, AISLE, discs, error))


def test_all_of_a_wide_obstacle_is_found_and_nothing_beside_it():
    pallet = [(2.9, 2.0), (2.9, 2.3), (2.9, 2.6)]
    seen = finder(MIDDLE[0], [*pallet, (2.9, 1.1)]).on_path(MIDDLE, MIDDLE[0], 0.0)
    low_x, low_y, high_x, high_y = seen.obstacle
    assert (low_x, low_y) == pytest.approx((2.7, 1.8), abs=0.05)
    assert 3.1 < high_x < 3.5 and 2.7 < high_y < 3.0


def test_a_wall_is_no_obstacle_within_the_localization_error():
    assert finder(HERE).on_path(LANE, HERE, 0.0) == PathView(is_blocked=False)
    misplaced = finder((2.0, 0.72), error=(0.0, 0.23))
    assert misplaced.on_path(LANE, HERE, 0.3) == PathView(is_blocked=True)


@pytest.mark.parametrize(
    ('at', 'discs', 'error', 'present'),
    [
        ((1.5, 2.0), [(3.0, 2.0)], (0.0, 0.0), True),
        ((4.5, 2.5), [(3.0, 2.0)], (0.0, 0.3), True),
        ((1.5, 2.0), [], (0.0, 0.0), False),
        ((1.5, 2.0), [(3.0, 2.6)], (0.0, 0.0), None),
        ((1.0, 2.0), [(1.8, 2.0)], (0.0, 0.0), None),
        ((7.0, 2.0), [], (0.0, 0.0), None),
    ],
    ids=['there', 'misplaced', 'gone', 'beside', 'hidden', 'out of range'],
)
def test_floor_is_free_only_if_the_rays_pass_over_it(at, discs, error, present):
    assert finder(at, discs, error).is_present(BOX, 0.25) is present


@pytest.mark.parametrize(('deviation_m', 'moved_m'), [(0.3, 0.2), (0.05, 0.1), (0.0, 0.0)])
def test_a_sidestep_stays_within_the_error_is_reported_and_fades(deviation_m, moved_m):
    lookout = Lookout([].append, finder((2.0, 0.72), error=(0.0, 0.23)))
    lookout.observe(HERE, deviation_m)
    lookout.choose_sidestep(LANE)
    corrected = lookout.corrected(HERE, deviation_m)
    assert corrected.position[1] == pytest.approx(0.95 - moved_m, abs=0.03)
    assert corrected.uncertainty_m == pytest.approx(deviation_m + moved_m, abs=0.01)
    lookout.observe((8.0, 0.95), deviation_m)
    assert lookout.corrected((8.0, 0.95), deviation_m) == ((8.0, 0.95), deviation_m)


def test_a_look_parts_the_things_and_keeps_those_at_the_path():
    looking = finder(MIDDLE[0], [(3.5, 2.0), (0.8, 2.8)])
    things = looking.things(0.0)
    (ahead,) = looking.ahead(things, MIDDLE, MIDDLE[0])
    assert len(things) == 2 and ahead == pytest.approx((3.3, 1.8, 3.6, 2.2), abs=0.08)


@pytest.mark.parametrize(
    ('places_m', 'first_look'),
    [([3.0] * 3, 1), ([3.0, 3.6, 4.2, 4.8], None), ([3.0] + [3.6] * 11, 10)],
    ids=['stands', 'walks', 'walks and then stays'],
)
def test_a_thing_stands_at_once_unless_it_was_seen_to_walk(places_m, first_look):
    things = StandingThings()
    looks = [things.observe(n * LOOK_NS, [(x, 0, x + 0.4, 0.4)]) for n, x in enumerate(places_m)]
    assert next((n for n, standing in enumerate(looks) if standing), None) == first_look


def test_invalid_rays_say_nothing_and_a_lidar_may_hang_upside_down():
    message = LaserScan(angle_min=0.0, angle_increment=math.pi / 2, range_min=0.1, range_max=5.0)
    message.ranges = [0.0, 2.0, math.nan, 5.0, -math.inf]
    flipped = Transform(np.diag([1.0, -1.0, -1.0]), np.array([1.0, 1.0, 0.3]))
    scan = floor_scan(message, flipped)
    assert scan.points.tolist() == [pytest.approx([1.0, -1.0], abs=1e-6)]
    assert np.isnan(scan.ranges_m).tolist() == [True, False, True, False, True]
    for message.ranges in ([], [0.0] * 4):
        assert floor_scan(message, IDENTITY) is None


class Site:
    """A table, and the watches of two robots."""

    def __init__(self):
        self.table, self.now_s = RouteTable(), 0
        self.finder, self.passer = ObstacleWatch('a'), ObstacleWatch('b')

    def commit(self, operation):
        """Commit an operation, and return the seconds for which the floor is then closed."""
        self.table.elapse(0, self.now_s * 1000)
        self.observe()
        self.table.execute(operation, self.now_s * 1000)
        self.observe()
        return max((x.until_ms / 1000 - self.now_s for x in self.closures()), default=0)

    def observe(self):
        for watch in (self.finder, self.passer):
            watch.observe(self.table.view)

    def wait(self, seconds):
        self.now_s += seconds
        self.commit(ops.ClaimFloor('a', self.table.view.version, 0, (0, 0), 900))

    def closures(self):
        return obstacles.obstacles_in(self.table.view)

    def find(self, watch, shift_m=0.0):
        report = ObstacleReport('', tuple(each + shift_m for each in BOX))
        return self.commit(watch.close(self.table.view, report))

    def answer(self, name, present):
        report = ObstacleReport(name, BOX, present)
        return self.passer.on_answer(self.table.view, report, self.now_s * SECOND)


def test_the_closure_doubles_with_each_try_of_any_robot_and_is_forgotten_in_the_end():
    site, times_s = Site(), []
    for attempt in range(7):
        times_s.append(site.find(site.passer if attempt % 2 else site.finder, attempt / 100))
        site.wait(round(times_s[-1]))
        assert not site.closures()
    assert times_s == [30, 60, 120, 240, 480, 600, 600]
    site.wait(600)
    assert site.find(site.finder) == 30


def test_a_sighting_prolongs_the_closure_and_free_floor_starts_anew():
    site = Site()
    site.find(site.finder)
    assert not site.passer.queries(site.table.view, (9.0, 2.0), 0)
    (query,) = site.passer.queries(site.table.view, (5.0, 2.0), SECOND)
    assert query.corners == BOX and site.answer(query.name, True) is None
    site.wait(25)
    assert site.commit(site.answer(query.name, True)) == 16
    site.wait(5)
    assert site.commit(site.answer(query.name, False)) == 0
    assert site.find(site.finder) == 30


def test_sightings_alone_keep_floor_closed_for_ten_minutes_at_most():
    site = Site()
    site.find(site.finder)
    while site.closures():
        if prolong := site.answer(site.closures()[0].name, True):
            site.commit(prolong)
        site.wait(5)
    assert 450 < site.now_s <= 600


def test_robots_neither_reopen_nor_crowd_out_the_areas_of_an_operator():
    site = Site()
    spill = ops.FloorClosure('spill', (2800, 1800), (3200, 2200), area=True)
    site.commit(ops.CloseFloor(spill))
    assert site.answer('spill', False) is None
    for count in range(obstacles.OBSTACLES_MAX):
        site.find(site.finder, count)
    assert site.finder.close(site.table.view, ObstacleReport('', BOX)) is None
    oil = ops.CloseFloor(ops.FloorClosure('oil', (0, 0), (1, 1), area=True))
    assert site.table.execute(oil, 0).status is ops.RouteStatus.DONE
