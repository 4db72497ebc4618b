"""Tests over DDS that capture follows a topic's publishers, whatever their QoS and type."""

from __future__ import annotations

import time

import pytest
from rclpy.node import Node
from rclpy.qos import DurabilityPolicy, QoSProfile, qos_profile_sensor_data
from rclpy.serialization import deserialize_message
from std_msgs.msg import Int32, String
from swarm_testing.polling import wait_until

from swarm_consensus.core.ros.context import make_context
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.features.event_log.node.capture import Capture

LATCHED = QoSProfile(depth=1, durability=DurabilityPolicy.TRANSIENT_LOCAL)


class Rig:
    """A capture of `/range`, and publishers in another participant."""

    def __init__(self):
        self.values, self.qos = [], {}
        self.nodes = [Node(name, context=make_context()) for name in ('robot', 'sensor')]
        self.robot, self.sensor = self.nodes
        self.capture = Capture(self.robot, {'/range'}, self._take)

    def _take(self, _topic, kind, qos, messages):
        for data, _ in messages:
            self.values.append(deserialize_message(data, kind).data)
            self.qos[self.values[-1]] = qos

    def until(self, condition):
        def capture(seconds):
            time.sleep(seconds)
            self.capture.look_around()
            self.capture.poll()

        wait_until(lambda: self.values, lambda _: condition(), pause=capture)

    def send(self, publisher, message):
        """Publish until the message is captured; the first ones may precede the match."""
        self.until(lambda: message.data in self.values or publisher.publish(message))


@pytest.fixture
def rig(ros_environment):
    it = Rig()
    yield it
    it.capture.destroy()
    for node in it.nodes:
        destroy_last_node(node)
        node.context.try_shutdown()


@pytest.mark.parametrize('second', [String(data='second'), Int32(data=2)])
def test_capture_follows_replaced_publisher_with_new_qos_or_type(rig, second):
    first = rig.sensor.create_publisher(String, '/range', 10)
    rig.send(first, String(data='first'))
    rig.sensor.destroy_publisher(first)
    rig.send(rig.sensor.create_publisher(type(second), '/range', qos_profile_sensor_data), second)
    assert 'best_effort' in rig.qos[second.data]
    rig.until(lambda: len(list(rig.robot.subscriptions)) == 1)


def test_publishers_with_different_qos_are_each_captured_once(rig):
    weak = rig.sensor.create_publisher(String, '/range', qos_profile_sensor_data)
    rig.send(weak, String(data='weak'))
    strong = rig.sensor.create_publisher(String, '/range', LATCHED)
    # Only a latched subscription is sure to get the first message; both get the others.
    sent = ['latched', *map(str, range(5))]
    strong.publish(String(data=sent[0]))
    rig.until(lambda: sent[0] in rig.values and strong.get_subscription_count() == 2)
    for text in sent[1:]:
        strong.publish(String(data=text))
        rig.until(lambda text=text: text in rig.values)
    rig.send(weak, String(data='last'))
    assert [each for each in rig.values if each not in ('weak', 'last')] == sent
