"""The runtime thread receives every frame, the most urgent first."""

from __future__ import annotations

import time

import pytest
from rclpy.lifecycle import LifecycleNode
from rclpy.qos import QoSProfile
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S

from swarm_consensus.core.radio.wire.frame import VERSION, FrameHeader, TrafficClass
from swarm_consensus.core.ros.convert import FRAME_TOPICS
from swarm_consensus.core.ros.node.frame_topics import FrameTopics
from swarm_consensus.core.ros.serialized import belief_from_serialized, frame_to_serialized
from swarm_consensus.msg import Belief
from swarm_consensus.msg import Frame as FrameMessage

LOG, BELIEF, BULK = TrafficClass.LOG, TrafficClass.BELIEF, TrafficClass.BULK


@pytest.fixture
def link(ros_environment):
    """A robot's frame topics, and a function that sends it frames of given classes."""
    with NodeProbe('/robot_2') as probe:
        node = LifecycleNode('consensus_node', namespace='/robot_1', context=probe.context)
        topics = FrameTopics(node, QoSProfile(depth=10), 'robot_1', [], [])
        publishers = {
            each: probe.publisher(FrameMessage, FRAME_TOPICS[each]) for each in (LOG, BELIEF, BULK)
        }
        probe.wait_for(lambda: all(each.get_subscription_count() for each in publishers.values()))

        def send(*classes):
            for each in classes:
                header = FrameHeader(VERSION, each, 1, 'robot_2', '', 1, 1, 1)
                publishers[each].publish(frame_to_serialized(header, b'', b''))
                assert publishers[each].wait_for_all_acked()

        yield topics, send
        topics.destroy()
        node.destroy_node()


def classes(frames):
    return [frame.header.traffic_class for frame in frames]


def test_frames_are_taken_in_priority_order(link):
    topics, send = link
    send(BULK, BELIEF, LOG)
    assert classes(topics.take(2)) == [LOG, BELIEF]
    assert classes(topics.take(2)) == [BULK]


def test_frame_or_earlier_wake_call_interrupts_the_wait(link):
    topics, send = link
    began = time.monotonic()
    topics.wake()
    topics.wait(WAIT_S)
    assert topics.take(10) == []
    send(BULK)
    topics.wait(WAIT_S)
    assert time.monotonic() - began < WAIT_S
    assert classes(topics.take(10)) == [BULK]


def test_frames_received_before_start_are_discarded(link):
    topics, send = link
    send(LOG, BELIEF, BULK, BULK)
    topics.discard_received()
    send(BELIEF)
    assert classes(topics.take(10)) == [BELIEF]


def test_watched_subscription_interrupts_the_wait_and_drops_stale_messages(ros_environment):
    with NodeProbe('/robot_1') as probe:
        node = LifecycleNode('consensus_node', namespace='/robot_1', context=probe.context)
        topics = FrameTopics(node, QoSProfile(depth=10), 'robot_1', [], [])
        read = []
        topics.watch(node.create_subscription(Belief, 'belief', print, 10, raw=True), read.append)
        publisher = probe.publisher(Belief, 'belief')
        probe.wait_for(publisher.get_subscription_count)
        publisher.publish(Belief(subject='old'))
        assert publisher.wait_for_all_acked()
        topics.discard_received()
        publisher.publish(Belief(subject='new'))
        topics.wait(WAIT_S)
        assert topics.take(10) == []
        assert [belief_from_serialized(data, 0).subject for data in read] == ['new']
        topics.destroy()
        node.destroy_node()
