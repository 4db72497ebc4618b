"""Direct frames arrive from the first one on, and frequent ones reach only their receiver."""

from __future__ import annotations

import sys
import time

import pytest
from rclpy.lifecycle import LifecycleNode
from rclpy.qos import QoSProfile, ReliabilityPolicy
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S

from swarm_consensus.core.members.ring import ring_neighbours
from swarm_consensus.core.radio.link import inbox_topics
from swarm_consensus.core.radio.wire.frame import (
    DIRECT_MARK,
    VERSION,
    Frame,
    FrameHeader,
    TrafficClass,
)
from swarm_consensus.core.ros.node.frame_topics import FrameTopics

LOG, BELIEF, BULK = TrafficClass.LOG, TrafficClass.BELIEF, TrafficClass.BULK


class Robot:
    """Frame topics with a manual clock. Within one participant, DDS delivers during `publish`."""

    def __init__(self, context, name, receivers=(), arguments=(), others=()):
        self.name, self.now_s = name, 0.0
        self.node = LifecycleNode(
            f'node_{id(self)}', context=context, cli_args=['--ros-args', *arguments]
        )
        robots = [name, *receivers, *others]
        self.topics = FrameTopics(
            self.node, QoSProfile(depth=20), name, robots, receivers, clock=lambda: self.now_s
        )
        self.node.trigger_configure()
        self.node.trigger_activate()

    def send(self, to, count=1, kind=LOG, size=0):
        header = FrameHeader(VERSION, kind, 1, self.name, to and DIRECT_MARK + to, 1, 1, 1)
        self.topics.send([Frame(header, bytes(size))] * count)

    def take(self):
        return [frame.header.traffic_class for frame in self.topics.take(1000)]


@pytest.fixture
def robot(ros_environment):
    made = []
    with NodeProbe('/probe') as probe:

        def make(*arguments):
            made.append(Robot(probe.context, *arguments))
            last = made[-1].topics.subscriptions[-1].topic_name
            probe.wait_for(lambda: made[-1].node.count_subscribers(last))
            return made[-1]

        yield make
        for each in made:
            each.topics.destroy()
            each.node.destroy_node()


@pytest.mark.parametrize('name', ['b', '7-up.local', 'b' * 250], ids=['plain', 'odd', 'long'])
def test_a_direct_frame_reaches_only_its_receiver(robot, name):
    sender, receiver, other = robot('a', [name, 'c']), robot(name), robot('c')
    for kind in TrafficClass:
        sender.send(name, kind=kind)
        receiver.topics.wait(WAIT_S)
        assert (receiver.take(), other.take()) == ([kind], [])
    sender.send('')
    assert receiver.take() == other.take() == [LOG]


@pytest.mark.parametrize(
    ('size', 'delay_s'), [(0, inbox_topics.DISCOVERY_S), (5000, inbox_topics.TRANSFER_DISCOVERY_S)]
)
def test_regular_frames_use_the_shared_topic_until_discovery_completes(robot, size, delay_s):
    sender, receiver, other = robot('a'), robot('b'), robot('c')
    for sender.now_s, overheard in ((0, 15), (0.9 * delay_s, 15), (delay_s, 0)):
        sender.send('b', 15, size=size)
        assert (len(receiver.take()), len(other.take())) == (15, overheard)


def test_a_rare_urgent_frame_reaches_only_the_group_of_its_receiver(robot):
    # SHA-256 of these names begins with 0x3e, 0x2e and 0x18.
    sender, others = robot('a', [], [], 'bcd'), [robot(name) for name in 'bcd']
    sender.send('b')
    assert [each.take() for each in others] == [[LOG], [LOG], []]
    assert sender.node.count_subscribers('/swarm/frames/control/group/g14') == 2


def test_swarm_echo_shows_direct_frames_of_robots_that_start_later(robot, processes):
    echo = processes.start([sys.executable, '-m', 'swarm_consensus.cli.main', 'echo'], 'echo')
    echo.wait_for_output('listening')
    sender, _ = robot('a', ['b'], [], ['c']), robot('c')
    deadline = time.monotonic() + WAIT_S
    for to, kind in (('b', LOG), ('b', BELIEF), ('c', LOG)):
        while f'a -> {to}  {kind.name.lower()}' not in echo.output:
            assert time.monotonic() < deadline
            sender.send(to, kind=kind)
            time.sleep(0.1)


def test_rare_frames_create_no_publisher(robot):
    sender, receiver = robot('a'), robot('b')
    for _ in range(20):
        sender.send('b')
        assert receiver.take() == [LOG]
        sender.now_s += inbox_topics.WINDOW_S / 2
    assert sender.node.count_publishers('/swarm/frames/control/to/b') == 0


@pytest.mark.parametrize('expected', [[], ['b']])
def test_frames_for_an_absent_robot_reach_no_other(robot, expected):
    sender, other = robot('a', expected), robot('c')
    sender.send('b', 10)
    assert other.take() == []
    late = robot('b')
    sender.send('b')
    assert late.take() == [LOG]


def test_frame_flood_does_not_evict_queued_responses(robot):
    leader, sender = robot('a', [f'r{each}' for each in range(100)]), robot('b', ['a'])
    sender.send('a', 100)
    sender.send('a', 500, BELIEF)
    sender.send('a', 500, BULK)
    assert leader.take()[:100] == [LOG] * 100


def test_inboxes_follow_remappings_and_qos_overrides(robot):
    arguments = ['-r', '/swarm/frames/control:=/radio']
    for end in ('publisher', 'subscription'):
        arguments += ['-p', f'qos_overrides./radio.{end}.reliability:=best_effort']
    sender = robot('a', ['b'], arguments)
    receiver, unmapped = robot('b', [], arguments), robot('b')
    sender.send('b')
    assert (receiver.take(), unmapped.take()) == ([LOG], [])
    ends = sender.node.get_publishers_info_by_topic('/radio/to/b')
    ends += sender.node.get_subscriptions_info_by_topic('/radio/to/b')
    assert [end.qos_profile.reliability for end in ends] == [ReliabilityPolicy.BEST_EFFORT] * 2


@pytest.mark.parametrize(('voters_max', 'voters'), [(5, 5), (0, 7), (99, 7)])
def test_only_initial_voters_precreate_publishers_for_all_robots(voters_max, voters):
    robots = [f'r{each}' for each in range(100)]
    assert inbox_topics.expected_receivers('r0', robots, voters_max) == robots[1:]
    for name in (robots[voters], 'guest'):
        expected = inbox_topics.expected_receivers(name, robots, voters_max)
        assert sorted(expected) == sorted({*robots[:voters], *ring_neighbours(name, robots)})
