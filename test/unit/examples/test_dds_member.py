"""Tests that the non-ROS member works with robots on Cyclone DDS, which adds request headers."""

from __future__ import annotations

from threading import Event, Thread

import pytest

pytest.importorskip('cyclonedds')

from cyclonedds.pub import DataWriter
from cyclonedds.sub import DataReader
from cyclonedds.topic import Topic

from swarm_consensus.examples._dds_types import Decision, MarkedReply, MarkedRequest, Time
from swarm_consensus.examples.dds_member import PASSING, DdsMember


def serve(member: DdsMember, done: Event) -> None:
    """Act as /robot_1 and accept every proposal."""
    participant = member._participant
    requests = Topic(participant, 'rq/robot_1/proposeRequest', MarkedRequest)
    replies = Topic(participant, 'rr/robot_1/proposeReply', MarkedReply)
    reader = DataReader(participant, requests, PASSING)
    writer = DataWriter(participant, replies, PASSING)
    while not done.wait(0.02):
        for asked in reader.take(10):
            if isinstance(asked, MarkedRequest):
                decision = Decision(
                    *(Time(0, 0), asked.subject, 1, asked.choice, asked.value, 1.0, 3, 1, 1, 1),
                    *('robot_1', ['robot_1'], 0.0, '', 1, 0.0, 0.0),
                )
                mark = (asked.client, asked.number)
                writer.write(MarkedReply(*mark, decision, asked.request_id))


def test_dds_member_proposes_through_a_robot_on_cyclone_dds(
    ros_environment: dict[str, str],
) -> None:
    done = Event()
    robot = Thread(target=serve, args=(DdsMember(), done))
    robot.start()
    try:
        decision = DdsMember().propose('/robot_1', 'mode', 'search', b'now', timeout=20.0)
    finally:
        done.set()
        robot.join()
    assert decision is not None
    assert (decision.subject, decision.choice, bytes(decision.value)) == ('mode', 'search', b'now')
