"""A socket of DDS that drops datagrams gets a larger buffer."""

from __future__ import annotations

import socket

import pytest

from swarm_consensus.core.ros.patches.catalog import OFF_VARIABLE
from swarm_consensus.core.ros.patches.receive_buffers import granted_buffer_bytes, relieve_sockets
from swarm_consensus.core.ros.processes.standalone import builtin_udp_variables
from swarm_consensus.core.ros.sockets.udp_sockets import receive_queue, set_receive_buffer

SMALL_BYTES = 8192


@pytest.mark.parametrize('off', ['', 'receive-buffers'])
def test_drops_are_counted_and_only_they_enlarge_the_buffer(monkeypatch, off):
    monkeypatch.setenv(OFF_VARIABLE, off)
    with socket.socket(type=socket.SOCK_DGRAM) as receiver:
        receiver.bind(('127.0.0.1', 0))
        address = receiver.getsockname()
        set_receive_buffer(receiver.fileno(), SMALL_BYTES)
        assert relieve_sockets([address[1]]) == 0
        assert receive_queue(receiver.fileno()) == (SMALL_BYTES, 0)
        for _ in range(10):
            receiver.sendto(bytes(SMALL_BYTES), address)

        assert relieve_sockets([]) == 0
        assert 5 <= relieve_sockets([address[1]]) < 10
        size = receiver.getsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF) // 2
    assert size == (SMALL_BYTES if off else granted_buffer_bytes())
    assert granted_buffer_bytes() > SMALL_BYTES


@pytest.mark.parametrize(
    'chosen',
    [
        {'FASTDDS_BUILTIN_TRANSPORTS': 'UDPv4'},
        {'FASTDDS_DEFAULT_PROFILES_FILE': 'mine.xml'},
        {'ROS_AUTOMATIC_DISCOVERY_RANGE': 'LOCALHOST'},
        {'ROS_STATIC_PEERS': 'robot-2'},
    ],
)
def test_plain_node_can_move_to_udp_only_once_and_with_builtin_transports(chosen):
    assert builtin_udp_variables({}) == {'FASTDDS_BUILTIN_TRANSPORTS': 'UDPv4'}
    assert builtin_udp_variables(chosen) == {}
