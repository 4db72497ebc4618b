"""The DSCP of the packets that leave hosts in network namespaces."""

from __future__ import annotations

from functools import partial
import json
import os
import signal
import socket

import pytest
from swarm_testing.capture import captured
from swarm_testing.fleet import on_hosts
from swarm_testing.link_robots import start_robot
from swarm_testing.marked_senders import COMMAND, IMAGE, ROBOTS, payload
from swarm_testing.namespaces import Namespaces
from swarm_testing.polling import wait_until

from swarm_consensus.core.radio.pacing.marks import dscp_by_class
from swarm_consensus.core.radio.wire.frame import VERSION, FrameHeader, TrafficClass
from swarm_consensus.core.radio.wire.hashes import swarm_hash
from swarm_consensus.core.ros.serialized import frame_to_serialized

DSCP = dscp_by_class(ROBOTS[0], ROBOTS)
# Positions in an Ethernet frame with IPv4.
TOS_AT, SOURCE_AT = 15, slice(26, 30)


@pytest.fixture
def hosts(processes):
    with on_hosts(processes, Namespaces(2)) as hosts:
        yield hosts


def start(processes, hosts, host, *arguments, **variables):
    with hosts.entered(host):
        return processes.start([*COMMAND, *arguments], arguments[1], os.environ | variables)


def marks(packets: list[bytes], content: bytes) -> list[int]:
    """Return the DSCP of each packet that has some content."""
    return [packet[TOS_AT] >> 2 for packet in packets[:] if content in packet]


def wait_for_packets(packets: list[bytes], content: bytes, count: int = 10) -> set[int]:
    return set(wait_until(lambda: marks(packets, content), lambda found: len(found) >= count))


def test_robots_mark_by_default_and_the_setting_ends_it(processes, hosts, tmp_path):
    def sent(packets, host, traffic_class):
        header = FrameHeader(VERSION, traffic_class, swarm_hash('field'), '', '', 0, 0, 0)
        start_of_frame = frame_to_serialized(header, b'')[4:20]
        source = socket.inet_aton(hosts.address(host))
        return marks([each for each in packets[:] if each[SOURCE_AT] == source], start_of_frame)

    with captured(hosts) as packets:
        marking = start_robot(processes, hosts, 0, tmp_path, 2)
        start_robot(processes, hosts, 1, tmp_path, 2, dscp=False)
        marking.wait_for_output('in contact with a quorum')
        for each in (TrafficClass.ELECTION, TrafficClass.LOG):
            assert set(wait_until(partial(sent, packets, 0, each))) == {DSCP[each]}
            assert set(wait_until(partial(sent, packets, 1, each))) == {0}
    assert 'not marked' not in marking.output


def test_shared_link_marks_each_class_and_no_image_of_another_thread(processes, hosts):
    with captured(hosts) as packets:
        a, _ = (start(processes, hosts, host, 'shared', name) for host, name in enumerate(ROBOTS))
        for each in TrafficClass:
            assert wait_for_packets(packets, payload('a', each), 200) == {DSCP[each]}
        assert wait_for_packets(packets, IMAGE, 2000) == {0}

        os.kill(a.pid, signal.SIGUSR1)
        for each in TrafficClass:
            assert wait_for_packets(packets, payload('a', each, 'paused')) == {0}


def test_private_link_marks_each_class_of_robots_and_stations(processes, hosts):
    network = json.dumps({'link': 'private', 'discovery': 'subnet'})
    with captured(hosts) as packets:
        start(processes, hosts, 0, 'link', 'a', 'robot', network)
        start(processes, hosts, 1, 'link', 'laptop', 'station', network)
        for sender in ('a', 'laptop'):
            for each in TrafficClass:
                assert wait_for_packets(packets, payload(sender, each)) == {DSCP[each]}


@pytest.mark.skipif(not any(DSCP.values()), reason='nothing is marked')
def test_link_that_cannot_mark_reports_it_and_still_sends(processes, hosts):
    arguments = 'robot', json.dumps({'link': 'private', 'discovery': 'subnet'})
    with captured(hosts) as packets:
        mode = {'RMW_FASTRTPS_PUBLICATION_MODE': 'ASYNCHRONOUS'}
        a = start(processes, hosts, 0, 'link', 'a', *arguments, **mode)
        start(processes, hosts, 1, 'link', 'b', *arguments)
        a.wait_for_output('not marked for Wi-Fi priority, because RMW_FASTRTPS_PUBLICATION_MODE')
        assert wait_for_packets(packets, payload('a', TrafficClass.ELECTION)) == {0}


def test_zenoh_peers_that_scouting_finds_mark_each_class_in_both_directions(processes, hosts):
    network = json.dumps({'link': 'zenoh', 'discovery': 'subnet', 'zenoh_dscp': True})
    start(processes, hosts, 0, 'link', 'a', 'robot', network)
    start(processes, hosts, 1, 'link', 'laptop', 'station', network)
    with captured(hosts) as packets:
        for sender in ('a', 'laptop'):
            for each in TrafficClass:
                # A new connection is unmarked until the next check of the session.
                sent = partial(marks, packets, payload(sender, each))
                wait_until(sent, lambda found, dscp=DSCP[each]: found[-10:] == 10 * [dscp])
            assert set(marks(packets, payload(sender, TrafficClass.BULK))) == {0}
