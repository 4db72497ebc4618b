"""Tests that invariant checks and traces see messages that are split across frames."""

from random import Random

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm, names

from swarm_consensus.core.log.raft.messages import AppendEntries
from swarm_consensus.core.radio.keys.dealing import deal
from swarm_consensus.simulation.frame_reader import FrameReader
from swarm_consensus.simulation.observer import Observer


@pytest.mark.parametrize('signed', [False, True])
def test_frame_reader_reassembles_a_large_append_with_its_receivers(signed):
    reader, receivers, value = FrameReader(), set(), Random(1).randbytes(5_000)

    class Appends(Observer):
        def sent(self, now_ns, robot, frames):
            for frame in frames:
                for to, message in reader.messages(frame):
                    if isinstance(message, AppendEntries):
                        if any(value in entry.data for entry in message.entries):
                            receivers.update(to.split(','))

    swarm = VirtualSwarm(observer=Appends(), keys=deal('zoo', names(3), 1) if signed else None)
    leader = swarm.elect()
    swarm.propose(leader, 'large', value=value)
    swarm.run(1.0)
    assert receivers == set(swarm.robots) - {leader}
