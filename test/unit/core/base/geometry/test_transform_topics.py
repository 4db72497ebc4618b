"""Tests of whether a robot follows the global or the namespaced transform topics."""

from __future__ import annotations

from geometry_msgs.msg import TransformStamped
import pytest
from rclpy.serialization import serialize_message
from tf2_msgs.msg import TFMessage

from swarm_consensus.core.base.geometry.transforms import NoTransformError, TransformBuffer
from swarm_consensus.core.base.problems import Problems
from swarm_consensus.core.ros.transform_topics import feed_transforms

SECOND = 1_000_000_000


class Robot:
    """A feed in the namespace /r, with remapping rules."""

    def __init__(self, remapped: dict[str, str] | None = None) -> None:
        self.buffer, self.problems, self.callbacks = TransformBuffer(), Problems(), {}

        def resolve(name: str) -> str:
            return (remapped or {}).get(name, name if name[0] == '/' else f'/r/{name}')

        self.feed = feed_transforms(
            self.buffer,
            lambda _, topic, callback, qos: self.callbacks.update({resolve(topic): callback}),
            self.problems,
            lambda _: None,
            resolve=resolve,
        )

    def send(self, topic: str, *links: tuple[str, str, float]) -> None:
        message = TFMessage()
        for parent, child, x in links:
            step = TransformStamped(child_frame_id=child)
            step.header.frame_id, step.header.stamp.sec = parent, 1
            step.transform.translation.x = float(x)
            message.transforms.append(step)
        self.callbacks[topic](serialize_message(message))

    def x_of(self, target: str, source: str) -> float:
        return float(self.buffer.lookup(target, source, SECOND).translation[0])


@pytest.mark.parametrize('global_first', [True, False])
def test_global_tf_of_another_robot_is_ignored(global_first: bool) -> None:
    robot = Robot()
    for is_global in (global_first, not global_first, True):
        if is_global:
            robot.send('/tf', ('map', 'odom', 100))
            robot.send('/tf', ('odom', 'base_link', 5))
            robot.send('/tf_static', ('base_link', 'camera', 3))
        else:
            robot.send('/r/tf', ('odom', 'base_link', 1))
            robot.send('/r/tf_static', ('base_link', 'camera', 0.5))
    assert robot.x_of('odom', 'camera') == 1.5
    assert robot.feed.topic == '/r/tf' and not robot.problems.counts
    with pytest.raises(NoTransformError, match='map on /tf, /r/tf, /tf_static and /r/tf_static'):
        robot.x_of('map', 'camera')


def test_frames_only_on_global_tf_are_used() -> None:
    robot = Robot()
    robot.send('/r/tf_static', ('base_link', 'camera', 0.5))
    robot.send('/tf', ('odom', 'base_link', 1))
    robot.send('/tf_static', ('map', 'odom', 10))
    assert robot.x_of('map', 'camera') == 11.5 and robot.feed.topic == '/tf'


@pytest.mark.parametrize('prefix', ['/r', '/elsewhere'])
def test_remapped_tf_topics_replace_default_topics(prefix: str) -> None:
    robot = Robot({'/tf': f'{prefix}/tf', '/tf_static': f'{prefix}/tf_static'})
    assert set(robot.callbacks) == {f'{prefix}/tf', f'{prefix}/tf_static'}
    assert robot.feed.topics == ('/tf',)
    robot.send(f'{prefix}/tf', ('odom', 'base_link', 1))
    assert robot.x_of('odom', 'base_link') == 1


def test_a_rearranged_static_tree_is_followed_and_reported() -> None:
    robot = Robot()
    robot.send('/tf_static', ('base_link', 'camera', 1), ('camera', 'mast', 1))
    robot.send('/tf_static', ('mast', 'camera', 0.25), ('base_link', 'mast', 3))
    assert robot.x_of('base_link', 'camera') == 3.25
    assert robot.problems.counts == {'replaced_transform': 2}
