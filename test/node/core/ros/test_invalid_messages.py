"""Specific invalid messages do not crash a node; test_extreme_values.py sends random ones."""

from __future__ import annotations

import math

from builtin_interfaces.msg import Time
from rosgraph_msgs.msg import Clock
from sensor_msgs.msg import Image
from std_msgs.msg import Header
from swarm_testing.node_probe import NodeProbe
from swarm_testing.robot_processes import SWARM, RobotProcesses

from swarm_consensus.core.radio.wire.frame import VERSION
from swarm_consensus.core.radio.wire.hashes import swarm_hash
from swarm_consensus.core.ros.convert import ROLES, status_from_message
from swarm_consensus.inference.node.sensors import stamp_and_frame
from swarm_consensus.msg import Frame, PeerStatus, SwarmStatus


def test_an_invalid_time_on_the_clock_is_ignored(processes):
    robot = RobotProcesses(processes, 1, {'use_sim_time': True}).start('robot_1')
    with NodeProbe('/robot_1') as probe:
        clock = probe.publisher(Clock, '/clock')

        def is_reported() -> bool:
            clock.publish(Clock(clock=Time(sec=-1)))
            return not robot.alive or 'ignoring the invalid time -1 s on /clock' in robot.output

        probe.wait_for(is_reported)
    assert robot.interrupt() == 0


def test_a_frame_with_an_overlong_sender_is_counted(processes):
    robot = RobotProcesses(processes, 1).start('robot_1')
    robot.wait_for_output('in contact with a quorum')
    frame = Frame(version=VERSION, swarm=swarm_hash(SWARM), sender='x' * 257, sequence=1)
    with NodeProbe('/robot_1') as probe:
        frames = probe.publisher(Frame, '/swarm/frames/control')
        statuses = probe.collect(SwarmStatus, 'swarm_status')

        def is_counted() -> bool:
            frames.publish(frame)
            return not robot.alive or any(each.frames.stranger for each in statuses)

        probe.wait_for(is_counted)
    assert robot.interrupt() == 0


def test_infinite_peer_silence_is_decoded_as_never_seen():
    status = SwarmStatus(role=next(iter(ROLES.values())), peers=[PeerStatus(silence=math.inf)])
    assert status_from_message(status).peers[0].silence_ns == -1


def test_out_of_range_timestamp_is_treated_as_missing():
    header = Header(stamp=Time(sec=2**31 - 1, nanosec=2**32 - 1), frame_id='camera')
    assert stamp_and_frame(Image(header=header)) == (None, 'camera')
