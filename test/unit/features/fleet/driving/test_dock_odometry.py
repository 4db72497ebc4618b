"""The odometry continues a pose only at a dock, and only while it can be trusted."""

import math

import pytest

from swarm_consensus.features.fleet.driving.protocol.dock_odometry import DockArea, DockOdometry
from swarm_consensus.features.fleet.driving.protocol.motion import RobotLocation

REST = 20.0, 7.0, 0.0
DOCKED = RobotLocation(1, 1.0, 4.0, math.pi / 2, smooth=REST)


@pytest.fixture
def odometry():
    made = DockOdometry([DockArea((1.0, 3.75), 0.75)])
    made.localized(DOCKED)
    return made


def test_noise_at_rest_does_not_add_up_and_undocking_moves_the_pose(odometry):
    for stamp in range(2, 5000):
        assert odometry.advance(stamp, (20.0 + stamp % 2 * 0.004, 7.0, 0.0))
    assert odometry.drift_m == 0.0
    at = odometry.advance(5000, (19.6, 7.0, math.pi))
    assert (at.x_m, at.y_m, at.yaw) == pytest.approx((1.0, 3.6, -math.pi / 2))
    assert odometry.drift_m > 0.0


@pytest.mark.parametrize(
    'places', [(19.6, 19.2, 18.8), (19.3,), (19.6, 20.0) * 4], ids=['away', 'reset', 'too long']
)
def test_lost_pose_returns_only_with_the_localization(odometry, places):
    *kept, lost = (odometry.advance(2, (x_m, 7.0, 0.0)) for x_m in places)
    assert all(kept) and lost is None
    odometry.localized(DOCKED)
    assert odometry.advance(3, REST) is None
    odometry.localized(RobotLocation(4, 1.0, 4.0, 0.0, smooth=REST))
    assert odometry.advance(5, REST)


@pytest.mark.parametrize('moved', [(19.9, 7.0, 0.0), (20.0, 7.0, 0.2)])
def test_pose_outlasts_a_gap_of_the_odometry_only_at_rest(odometry, moved):
    odometry.interrupt()
    assert odometry.advance(2, REST)
    odometry.interrupt()
    assert odometry.advance(3, moved) is None


def test_presumed_pose_never_replaces_one_and_is_used_once(odometry):
    dock = 1.0, 3.5, 0.0
    odometry.presume(dock)
    assert not odometry.advance(2, REST).presumed
    assert odometry.advance(3, (0.0, 0.0, 0.0)) is None
    odometry.presume(dock)
    assert odometry.advance(4, (0.0, 0.0, 0.0)) is None
    odometry.presume(None)
    odometry.presume(dock)
    assert odometry.advance(5, (0.0, 0.0, 0.0)).presumed
    odometry.presume(None)
    assert odometry.advance(6, (0.0, 0.0, 0.0)) is None
