"""What the simulators' localization publishes, and how their model of Nav2 uses its estimate."""

from __future__ import annotations

import math
from random import Random
from typing import Any

from geometry_msgs.msg import TransformStamped
import numpy as np
import pytest

from swarm_consensus.core.base.geometry.types import Point, Pose
from swarm_consensus.simulation.embedded.arena import Arena, rooms
from swarm_consensus.simulation.gazebo.bodies import GazeboBodies
from swarm_consensus.simulation.nav2.localization import AmclModel, transferred
from swarm_consensus.simulation.node import messages
from swarm_consensus.simulation.node.localization import SimulatedLocalization
from swarm_consensus.simulation.node.parameters import SimulationSettings
from swarm_consensus.simulation.node.pilot import Map
from swarm_consensus.simulation.node.trip import RADIUS_M, ArenaChassis

START = 1.0, 1.0, 0.0
ARENA = Arena(rooms(), (), {'a': START})


class Topic(list[Any]):
    """A publisher that keeps its messages."""

    def publish(self, message: Any) -> None:
        self.append(message)


class World:
    """One robot that drives along x, with exact odometry."""

    def __init__(self, localization: str) -> None:
        self.topics: dict[str, Topic] = {}
        values = {'map_frame': 'map', 'localization': localization}
        self.localization = SimulatedLocalization(
            SimulationSettings.from_values(values),
            ARENA,
            {'a': '/a'},
            lambda kind, topic, qos: self.topics.setdefault(topic, Topic()),
        )

    def odometry(self, time_s: float, way_m: float) -> TransformStamped | None:
        true = 1.0 + way_m, 1.0, 0.0
        return self.localization.localize('a', time_s, true=true, wheels=(way_m, 0.0, 0.0))

    def scan(self, time_s: float, way_m: float) -> TransformStamped:
        self.localization.note_scan('a')
        correction = self.odometry(time_s, way_m)
        assert correction is not None
        return correction


def place(message: Any) -> Point:
    return message.pose.pose.position.x, message.pose.pose.position.y


def on_map(correction: TransformStamped, way_m: float) -> Point:
    """Return the place in the map of a robot whose odometry has advanced along x."""
    shift = correction.transform.translation
    turn = correction.transform.rotation
    origin = shift.x, shift.y, 2.0 * math.atan2(turn.z, turn.w)
    return transferred((way_m, 0.0), (0.0, 0.0, 0.0), origin)


@pytest.mark.parametrize('localization', ['simple', 'exact'])
def test_without_amcl_each_odometry_gets_an_exact_transform(localization: str) -> None:
    world = World(localization)
    correction = world.odometry(2.0, 3.0)
    assert correction is not None
    assert correction.header.stamp == messages.stamp(2.0)
    assert on_map(correction, 3.0) == (4.0, 1.0)
    assert world.topics.keys() == {'/floor_plan', '/a/pose'}
    assert world.localization.model('a') is None


def test_amcl_repeats_its_transform_with_each_scan_a_second_ahead() -> None:
    world = World('amcl')
    assert world.odometry(0.05, 0.0) is None
    assert world.scan(0.1, 0.0).header.stamp == messages.stamp(1.1)
    assert world.odometry(0.15, 0.0) is None
    assert world.scan(0.2, 0.0).header.stamp == messages.stamp(1.2)


def test_amcl_pose_comes_at_the_start_and_then_only_after_motion() -> None:
    world = World('amcl')
    updates = world.topics['/a/amcl_pose']
    world.scan(0.1, 0.0)
    world.scan(100.0, 0.2)
    assert [place(each) for each in updates] == [(1.0, 1.0)]
    assert not updates[0].pose.covariance.any()

    correction = world.scan(100.2, 0.3)
    world.scan(200.0, 0.3)
    _, update = updates
    model = world.localization.model('a')
    assert model is not None
    assert update.header.stamp == messages.stamp(100.2)
    assert np.flatnonzero(update.pose.covariance).tolist() == [0, 7, 35]
    assert update.pose.covariance[[0, 7]] == pytest.approx(model.deviation_m**2)
    assert on_map(correction, 0.3) == pytest.approx(place(update))
    assert math.dist(place(update), (1.3, 1.0)) > 0.001


def test_pose_stays_true_and_has_the_covariance_of_amcl_pose() -> None:
    world = World('amcl')
    world.scan(0.1, 0.3)
    bodies = GazeboBodies()
    bodies.add_truth('a', 0.25, (1.4, 1.0, 0.0))
    world.localization.step(bodies, 0.25)
    (update,) = world.topics['/a/amcl_pose']
    poses = world.topics['/a/pose']
    assert [place(each) for each in poses] == [(1.3, 1.0), (1.4, 1.0)]
    assert all(np.array_equal(each.pose.covariance, update.pose.covariance) for each in poses)


def test_a_reset_starts_amcl_again() -> None:
    world = World('amcl')
    world.scan(10.0, 2.0)
    world.localization.restart()
    assert on_map(world.scan(0.1, 0.0), 0.0) == (1.0, 1.0)
    for topic in ('/a/amcl_pose', '/a/pose'):
        before, after = world.topics[topic]
        assert before.pose.covariance.any()
        assert not after.pose.covariance.any()


def chassis_after_a_drive(true: Pose, rest_s: float) -> tuple[ArenaChassis, AmclModel]:
    """Return a robot whose lidar sees one point 1 m ahead, and its lost AMCL."""
    amcl = AmclModel(START, 10.0, Random(1))
    amcl.advance(true, 1.0)
    amcl.advance(true, rest_s)
    bodies = GazeboBodies()
    bodies.add_truth('a', 0.0, true)
    bodies.add_scan('a', 0.0, np.array([[1.0, 0.0, 0.0]]))
    chassis = ArenaChassis(Map(ARENA), 'a')
    chassis.bodies = bodies
    chassis.localization = amcl
    return chassis, amcl


def test_the_controller_gets_an_update_later_than_the_goal_checker() -> None:
    true = 2.0, 1.0, 0.0
    chassis, amcl = chassis_after_a_drive(true, rest_s=0.5)
    assert chassis.pose(0.0) == true
    assert chassis.newest_estimate() == amcl.newest_pose(true) != true


def test_obstacles_keep_their_place_relative_to_the_robot() -> None:
    true = 2.0, 1.0, 0.0
    chassis, amcl = chassis_after_a_drive(true, rest_s=2.0)
    obstacle = 3.0, 1.0
    seen = transferred(obstacle, true, amcl.pose(true))
    assert chassis.pose(0.0) == amcl.pose(true)
    assert math.dist(seen, obstacle) > RADIUS_M
    assert not chassis.is_free(seen, 0.0)
    assert chassis.is_free(obstacle, 0.0)
