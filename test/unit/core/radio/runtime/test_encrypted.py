"""Swarms with keys in virtual time: what is on the air, and what waits for a frame key."""

from __future__ import annotations

from random import Random

import pytest
from swarm_testing.key_changes import revoke, start_with_keys
from swarm_testing.keyed_swarm import OBSERVER, OPERATOR, swarm_keys
from swarm_testing.virtual_stations import StationDriver
from swarm_testing.virtual_swarm import VirtualSwarm, names

from swarm_consensus.cli._support.frame_listener import ANSWER_NS, FrameListener
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.events import FrameArrived
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.frame import carries_only_key, is_encrypted
from swarm_consensus.features.admin.access.history.messages import KeyNews
from swarm_consensus.features.admin.stations.protocol.messages import KeyRejected
from swarm_consensus.features.keyvalue.protocol.operations import Put
from swarm_consensus.features.stop.messages import StopNotification, StopRequest
from swarm_consensus.features.stop.protocol.messages import StopNews
from swarm_consensus.simulation.network import Faults

# It cannot be compressed, so it would show in a frame that is not encrypted.
SECRET = Random(1).randbytes(24)


class Air:
    """The frames as they are transmitted; `blocks` selects those that are lost."""

    def __init__(self, swarm, blocks=lambda frame: False):
        self.frames = []
        self.blocks = blocks
        self._broadcast = swarm.world.broadcast
        swarm.world.broadcast = self._transmit

    def _transmit(self, sender, frames):
        self.frames += frames
        self._broadcast(sender, [frame for frame in frames if not self.blocks(frame)])

    def clear_messages(self):
        clear = (frame for frame in self.frames if not is_encrypted(frame.signature))
        return [message for frame in clear for message in MESSAGES.decode_batch(frame.batch)]


class Listening:
    """`swarm echo` with the key of a member, in a virtual swarm."""

    def __init__(self, swarm, name):
        self.listener = FrameListener('zoo', swarm.keys[name])
        self.batches = []
        self._swarm = swarm
        self._air = Air(swarm)
        swarm.every(0.01, self._step)

    def _step(self):
        world = self._swarm.world
        arrived = [FrameArrived(*frame) for frame in self._air.frames]
        self._air.frames.clear()
        self.batches += [frame.batch for frame in self.listener.decrypt(arrived, world.now_ns)]
        for request in self.listener.due_requests(world.now_ns):
            for robot in self._swarm.running:
                world.put(robot, FrameArrived(*request))

    def reads_a_write(self, robot):
        self.batches.clear()
        self._swarm.change(robot, Put('door_code', SECRET))
        self._swarm.run(1.0)
        return any(SECRET in batch for batch in self.batches)


def test_only_stops_and_changes_of_keys_are_readable_on_the_air():
    swarm = start_with_keys(4, stations=True, name_probe_ns=SECOND // 2)
    air = Air(swarm)
    stations = StationDriver(swarm)
    stations.add_station(OBSERVER, swarm.keys[OBSERVER])
    swarm.world.crash('r3')
    swarm.world.start('r3')
    swarm.run(3.0)
    call = stations.call(OBSERVER, 'r1', SECRET)
    for value in (SECRET, SECRET + Random(2).randbytes(5_000)):
        swarm.change('r2', Put('door_code', value))
    for robot in names(4):
        swarm.believe(robot, 0.98, 0.01, 0.01)
    swarm.request('r2', StopRequest, True, SECOND)
    swarm.run(1.0)
    revoke(swarm, 'r1', 'r4')
    swarm.run(3.0)
    assert stations.items(call) == [SECRET]
    assert swarm.decisions('r3')[-1].status is Status.DECIDED
    assert any(SECRET in frame.batch for _, _, frame in swarm.frames)
    assert not any(SECRET in frame.batch for frame in air.frames)
    messages = air.clear_messages()
    # The revoked robot can no longer read the station, and tells it so.
    assert {type(message) for message in messages} == {KeyNews, KeyRejected, StopNews}
    assert not any(message.reports for message in messages if isinstance(message, StopNews))


@pytest.mark.parametrize('count', [3, 12])
def test_stop_is_as_fast_while_no_frame_key_arrives(count):
    def stop_ms(blocks):
        swarm = start_with_keys(count)
        # The revocation changes every frame key.
        air = Air(swarm, carries_only_key)
        revoke(swarm, 'r1', f'r{count}')
        robots = names(count - 1)
        air.blocks = blocks
        swarm.request(robots[-1], StopRequest, True, 0)
        began_ns = swarm.world.now_ns

        def all_stopped():
            return all(getattr(swarm.latest(x, StopNotification), 'stops', ()) for x in robots)

        swarm.run_until(all_stopped, 1, step_s=0.001)
        assert any(isinstance(message, StopNews) for message in air.clear_messages())
        return (swarm.world.now_ns - began_ns) / 1e6

    # Without encrypted frames there is no exchange of keys, and no relay either.
    assert stop_ms(lambda frame: is_encrypted(frame.signature)) <= stop_ms(lambda frame: False) + 1


@pytest.mark.slow
@pytest.mark.parametrize('seed', range(3))
def test_swarm_on_a_lossy_link_decides_after_reboots(seed):
    robots = names(7)
    swarm = VirtualSwarm(7, seed, Faults(loss=0.2), keys=swarm_keys(robots), name_probe_ns=SECOND)
    swarm.elect()
    for robot in robots:
        swarm.world.crash(robot)
        swarm.world.start(robot)
        swarm.run(0.5)
    swarm.every(0.2, lambda: [swarm.believe(robot, 0.98, 0.01, 0.01) for robot in robots])
    swarm.run_until(lambda: all(swarm.decisions(robot) for robot in robots), 15)
    assert [swarm.status(robot).status.frames.forged for robot in robots] == [0] * 7


def test_listener_reads_with_the_key_of_an_operator_until_it_is_revoked():
    keys = swarm_keys(names(3), {OPERATOR: 'operator', 'lost': 'operator', OBSERVER: 'observer'})
    swarm = VirtualSwarm(3, keys=keys)
    leader = swarm.elect()
    lost, observer = Listening(swarm, 'lost'), Listening(swarm, OBSERVER)
    robot = Listening(swarm, next(name for name in names(3) if name != leader))
    swarm.run(1.0)
    assert lost.reads_a_write(leader) and robot.reads_a_write(leader)
    assert not observer.reads_a_write(leader)
    assert lost.listener.unanswered(swarm.world.now_ns + ANSWER_NS) == []
    revoke(swarm, leader, 'lost')
    swarm.run(0.5)
    assert not lost.reads_a_write(leader)
    assert robot.reads_a_write(leader)
    assert lost.listener.unanswered(swarm.world.now_ns + ANSWER_NS) == list(names(3))
    for name in names(3):
        counters = swarm.status(name).status.frames
        assert counters.impostor == 0
