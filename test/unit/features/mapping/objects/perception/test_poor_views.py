"""One poor viewpoint neither removes an object from the map nor moves it."""

from dataclasses import replace

import numpy as np
from swarm_testing.object_team import ALL_AROUND, Team

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.mapping.objects.perception.detections import Detections, FieldOfView
from swarm_consensus.features.mapping.objects.perception.tracker import Tracker, TrackerSettings


def test_denial_is_renewed_only_from_a_new_viewpoint(monkeypatch):
    team = Team(3)
    for _ in range(6):
        team.look([('crate', np.array([1.0, 0.0, 0.5]))], {0, 1})
    for _ in range(100):
        team.look([], {2})
    assert len(team.robots[0].objects()) == 1
    elsewhere = replace(ALL_AROUND, position=np.array([5.0, 0.0, 1.0]))
    monkeypatch.setattr('swarm_testing.object_team.ALL_AROUND', elsewhere)
    for _ in range(10):
        team.look([], {2})
    assert len(team.robots[0].objects()) == 0


def test_detection_at_the_edge_of_a_wall_does_not_move_a_track():
    view = FieldOfView(np.zeros(3), np.eye(3), 1.2, 1.2, 5.0, walls=lambda _, at: at[:, 1] > 0.35)
    crate = (2.0, 0.0, 0.0)
    on_the_wall = (1.65, 0.2, 0.0)
    tracker = Tracker(TrackerSettings())
    for image, place in enumerate([crate] * 9 + [on_the_wall], start=1):
        stamp_ns = image * SECOND // 3
        seen = Detections(
            stamp_ns=stamp_ns,
            positions=np.array([place]),
            covariances=0.05**2 * np.eye(3)[None],
            scores=[{'crate': 0.8}],
            sizes=np.full((1, 3), 0.3),
            view=view,
        )
        tracker.update(seen, stamp_ns)
    (state,) = tracker.tracks(stamp_ns + 2 * SECOND).states
    assert np.linalg.norm(state[:3] - crate) < 0.05
