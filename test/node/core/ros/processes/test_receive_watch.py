"""Nodes whose DDS has stopped reading its sockets."""

from __future__ import annotations

from functools import partial
import shutil
import socket
import subprocess

import pytest
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.seeds import rest_in_soak
from swarm_testing.swarm_probe import DECIDED, SwarmProbe

from swarm_consensus.core.ros.processes.receive_watch import CHECKS, ReceiveWatch
from swarm_consensus.core.ros.processes.stacks import stack_files

# A receive thread of Fast DDS that finds the file `block` never returns, as in a deadlock.
BLOCKER = """
#include <dlfcn.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>
extern "C" long recvfrom(int fd, void *data, size_t size, int flags, void *from, void *length) {
  char name[16];
  prctl(PR_GET_NAME, name);
  if (!strncmp(name, "dds.udp", 7) && !unlink("block")) for (;;) pause();
  return ((decltype(&recvfrom))dlsym(RTLD_NEXT, "recvfrom"))(fd, data, size, flags, from, length);
}
"""
ROBOT = """
import sys
from swarm_consensus.core.ros.node.consensus_node import main
from swarm_consensus.core.ros.processes import receive_watch
receive_watch.PERIOD_S = 0.5
sys.exit(main())
"""


@pytest.mark.parametrize('blocks', rest_in_soak([1, 2]))
def test_robot_restarts_and_commits_each_time_a_receive_thread_blocks(
    processes, tmp_path, monkeypatch, blocks
):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv('ROS_LOG_DIR', str(tmp_path / 'log'))
    processes.environment['ROS_LOG_DIR'] = str(tmp_path / 'log')
    (tmp_path / 'quick.py').write_text(ROBOT)
    (tmp_path / 'blocker.cpp').write_text(BLOCKER)
    subprocess.run(['c++', '-shared', '-fPIC', '-o', 'blocker.so', 'blocker.cpp'], check=True)
    robots = RobotProcesses(processes, 2, {'status_period': 0.2})
    healthy, victim = robots.names
    with SwarmProbe(robots.names) as probe:
        robots.start(healthy)
        processes.environment['LD_PRELOAD'] = str(tmp_path / 'blocker.so')
        robots.start(victim, module='quick')
        probe.wait_until_ready()

        def has_restarted(times):
            runs = robots[victim].output.split('DDS no longer reads UDP port')
            return len(runs) > times and 'in contact with a quorum' in runs[-1]

        for times in range(1, blocks + 1):
            (tmp_path / 'block').touch()
            probe.wait_for(partial(has_restarted, times))
            asked = partial(probe.propose, victim, 'round', str(times))
            assert probe.insist(asked).decision.status == DECIDED
    assert robots[victim].interrupt() == 0
    files = stack_files()
    assert len(files) == blocks
    python, native = files[-1].read_text().split('Native stacks:')
    assert str(files[-1]) in robots[victim].output and ' in spin' in python
    has_tool = shutil.which('eu-stack') or shutil.which('gdb')
    assert ('eprosima' if has_tool else 'install elfutils') in native


@pytest.mark.parametrize('case', ['unread', 'backlog', 'idle', 'other domain', 'other protocol'])
def test_only_a_dds_datagram_that_stays_unread_is_reported(domain_id, case):
    reasons, address = [], ('127.0.0.1', 7411 + 250 * domain_id)
    watch = ReceiveWatch(domain_id + (case == 'other domain'), reasons.append)
    magic = b'ABCD' if case == 'other protocol' else b'RTPS'
    with socket.socket(type=socket.SOCK_DGRAM) as own:
        own.bind(address)
        for number in range(2 * CHECKS):
            if case != 'idle':
                own.sendto(magic + bytes([number]), address)
            watch.check()
            if case == 'backlog':
                assert own.recv(8) == magic + bytes([number])
    assert len(reasons) == (case == 'unread')
