"""The walls of a site limit a camera's view."""

from dataclasses import replace
import math

import numpy as np
import pytest
from swarm_testing.simulations.search import scripted

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.search.scouting import visibility
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid
from swarm_consensus.features.mapping.objects.perception.detections import FieldOfView
from swarm_consensus.features.mapping.objects.perception.tracker import Tracker, TrackerSettings

VIEW = FieldOfView(np.array([1.0, 3.0, 0.0]), np.eye(3), 1.2, 1.2, 5.0, 0.7)


@pytest.mark.parametrize(('x', 'kept'), [(2.4, False), (3.4, False), (4.6, True)])
def test_missed_track_ends_before_a_wall_and_on_a_shelf_but_not_behind_it(x, kept):
    walls = np.zeros((60, 60), bool)
    walls[:, 30:40] = True
    tracker, view = Tracker(TrackerSettings()), replace(VIEW, walls=FloorGrid(walls, 0.1).hides)
    for now_ns in range(SECOND, 10 * SECOND, SECOND):
        tracker.update(scripted((x, 3.0, lambda _: {'crate': 0.9}))(VIEW, now_ns), now_ns)
    for now_ns in range(10 * SECOND, 40 * SECOND, SECOND):
        tracker.update(scripted()(view, now_ns), now_ns)
    assert len(tracker) == kept


@pytest.mark.parametrize('yaw', [0.0, 0.7])
def test_rays_do_not_pass_a_thin_diagonal_wall(yaw):
    floor = FloorGrid(np.eye(60, dtype=bool), 0.1, (-2.0, 1.0, yaw))
    cells = np.random.default_rng(1).uniform(0, 59, (3000, 2))
    points, eye = np.array([floor.point(*each) for each in cells]), np.array(floor.point(15, 40))
    seen = visibility.are_visible(
        visibility.wall_depths(floor, eye, 8.0), *visibility.polar(eye, points)
    )
    behind = cells[:, 0] > cells[:, 1] + 3
    assert not seen[behind].any() and floor.hides(eye, points)[behind].all()
    assert seen[cells[:, 0] < cells[:, 1] - 3].mean() > 0.95


def test_viewpoint_turns_a_sideways_camera_towards_its_target():
    camera = visibility.RobotCamera('a', 0, VIEW.position[:2], -math.pi / 2, VIEW)
    assert camera.viewpoint(np.zeros(2), math.pi).place.heading == pytest.approx(math.pi / 2)
    assert camera.planned_range(height_m=10.0) == (0.0, 0.0)
