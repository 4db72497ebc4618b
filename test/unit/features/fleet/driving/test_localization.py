"""Transforms that were left at their defaults are not measurements."""

from __future__ import annotations

from typing import Any
from unittest.mock import Mock

from geometry_msgs.msg import TransformStamped
import pytest
from rclpy.serialization import serialize_message
from tf2_msgs.msg import TFMessage

from swarm_consensus.features.fleet.driving.node.localization import RobotLocator
from swarm_consensus.features.fleet.driving.protocol.dock_odometry import DockArea

SECOND = 1_000_000_000


class Frames:
    def __init__(self, docks=()) -> None:
        self._node = Mock(resolve_topic_name=lambda name: '/' + name.lstrip('/'))
        self.locator = RobotLocator(
            self._node,
            Mock(),
            {'robot': 'r', 'map_frame': 'map', 'base_frame': '', 'localization_timeout': 2.0},
            docks,
        )
        calls = self._node.create_subscription.call_args_list
        self._callbacks = {call.args[1]: call.args[2] for call in calls}

    def send(
        self, topic: str, parent: str, child: str, x: float, stamp_s: int = 1, w: float = 1.0
    ) -> None:
        step = TransformStamped(child_frame_id=child)
        step.header.frame_id, step.header.stamp.sec = parent, stamp_s
        step.transform.translation.x, step.transform.rotation.w = x, w
        self._callbacks[topic](serialize_message(TFMessage(transforms=[step])))

    def find(self, now_s: int = 1) -> Any:
        self._node.get_clock().now().nanoseconds = now_s * SECOND
        return self.locator.find()


@pytest.mark.parametrize(
    ('topic', 'x', 'smooth'), [('/tf', 1.0, 1.0), ('/tf', 0.0, 5.0), ('/tf_static', 1.0, 6.0)]
)
def test_placeholder_odometry_does_not_hide_motion(topic: str, x: float, smooth: float) -> None:
    frames = Frames()
    frames.send('/tf', 'map', 'odom', 5.0)
    frames.send(topic, 'odom', 'base_link', x)
    assert frames.find().smooth[0] == smooth


def test_static_transforms_give_position_without_timestamp() -> None:
    frames = Frames()
    frames.send('/tf_static', 'map', 'base_link', 5.0)
    assert (frames.find().x_m, frames.find().stamp_ns) == (5.0, None)


def test_unset_transform_fields_are_reported_and_future_stamp_ages() -> None:
    frames = Frames()
    frames.send('/tf', 'map', 'base_link', 5.0, w=0.0)
    assert 'quaternion' in frames.find()
    frames.send('/tf', 'map', 'base_link', 5.0, stamp_s=0)
    assert 'no stamp' in frames.find()
    frames.send('/tf', 'map', 'base_link', 5.0, stamp_s=1000)
    assert frames.find().x_m == 5.0
    assert '3.0 s old' in frames.find(4)


def test_a_position_beyond_the_range_of_tasks_is_refused() -> None:
    frames = Frames()
    frames.send('/tf', 'map', 'odom', 1e9)
    frames.send('/tf', 'odom', 'base_link', 1e9)
    assert 'beyond 1e+09 m' in frames.find()


@pytest.mark.parametrize(('dock_x', 'odometry_x', 'kept'), [(6, 1, 1), (9, 1, 0), (5, 0, 0)])
def test_pose_outlasts_the_localization_only_at_a_dock_with_odometry(dock_x, odometry_x, kept):
    frames = Frames([DockArea((dock_x, 0.0), 0.75)])
    frames.send('/tf', 'map', 'odom', 5.0)
    for now_s in range(1, 100):
        frames.send('/tf', 'odom', 'base_link', float(odometry_x), now_s)
        at = frames.find(now_s)
        if kept:
            assert (at.x_m, frames.locator.age_ns) == (6.0, 0)
        assert frames.locator.by_odometry == (kept and now_s > 3)
    assert isinstance(at, str) != kept
    assert 's old' in frames.find(103)


def test_presumed_pose_lasts_from_a_boot_until_the_first_localization_gives_one():
    frames = Frames([DockArea((6.0, 0.0), 0.75)])
    frames.send('/tf', 'odom', 'base_link', 0.0)
    assert 'nobody publishes' in frames.find()
    frames.locator.odometry.presume((6.0, 0.0, 0.0))
    assert (frames.find().x_m, frames.locator.by_odometry) == (6.0, True)
    # AMCL stamps its transform 1 s ahead.
    frames.send('/tf', 'map', 'odom', 6.25, 3)
    frames.send('/tf', 'odom', 'base_link', -0.25, 2)
    assert (frames.find(2).x_m, frames.find(2).presumed) == (5.75, True)
    frames.send('/tf', 'odom', 'base_link', -0.25, 3)
    assert (frames.find(3).x_m, frames.find(3).presumed) == (6.0, False)
