"""Tests the limits per sender and the negotiation of MACs in seeded swarms."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from random import Random

import pytest
from swarm_testing.keyed_swarm import swarm_keys
from swarm_testing.virtual_swarm import VirtualSwarm, names
import zstandard

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.events import FrameArrived, Notice
from swarm_consensus.core.members.name_claim import Presence
from swarm_consensus.core.radio.framer import Framer
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.frame import (
    MAC_BYTES,
    Frame,
    FrameCounters,
    TrafficClass,
    direct_receiver,
)
from swarm_consensus.core.radio.wire.hashes import swarm_hash
from swarm_consensus.core.ros.node.consensus_diagnostics import diagnosis
from swarm_consensus.features.keyvalue.messages import KeyValueResponse
from swarm_consensus.features.keyvalue.protocol.operations import Put
from swarm_consensus.simulation.network import Faults
from swarm_consensus.simulation.observer import Observer

EXPANDING = zstandard.compress(MESSAGES.encode_batch([Presence(probing=False)] * 1024))


class LogFrames(Observer):
    """Counts the frames of the log, by sender, receiver and whether they have a MAC."""

    def __init__(self) -> None:
        self.counts: Counter[tuple[str, str, bool]] = Counter()

    def sent(self, now_ns: int, robot: str, frames: Sequence[Frame]) -> None:
        for header, _, signature in frames:
            if header.traffic_class == TrafficClass.LOG:
                self.counts[robot, direct_receiver(header), len(signature) == MAC_BYTES] += 1


def commits(swarm: VirtualSwarm, robot: str) -> bool:
    key = swarm.propose(robot, 'north')
    swarm.run(0.3)
    answer = swarm.decision_for(key)
    return answer is not None and answer.status is Status.DECIDED


@pytest.mark.slow
@pytest.mark.parametrize('seed', range(2))
def test_flooding_robot_is_rate_limited_and_reported_while_others_commit(seed: int) -> None:
    keys = swarm_keys(names(3))
    swarm, random = VirtualSwarm(3, seed, keys=keys), Random(seed)
    swarm.world.crash('r3')
    leader = swarm.elect()
    signer, _, macs, _ = keys['r3'].authentication(keys['r3'].keyring())
    flood = Framer('r3', swarm_hash('zoo'), 9, 1, signer, FrameCounters(), macs)
    for _ in range(4):
        # The frames pile up while the leader is busy, and arrive in one step.
        swarm.world.stall(leader)
        for _ in range(random.randrange(200, 256)):
            frame = flood.frame(TrafficClass.BULK, f'>{leader}', EXPANDING)
            swarm.world.put(leader, FrameArrived(*frame))
        swarm.run(0.01)
        swarm.world.resume(leader)
        assert commits(swarm, random.choice(['r1', 'r2']))
    swarm.run(1.0)
    status = swarm.status(leader).status
    (limited,) = status.limited
    assert limited.name == 'r3' and limited.excess == status.frames.oversize
    assert limited.excess > 0.8 * flood.counters.sent
    found = diagnosis(status, leader)
    assert found.level == found.WARN and limited.problem in found.message
    values = {pair.key: pair.value for pair in found.values}
    assert values['limited r3'] == f'{limited.excess} over its limit, 0 unchecked'
    assert [each.text for each in swarm.outputs(leader, Notice)].count(limited.problem) == 1


@pytest.mark.slow
def test_honest_robots_are_never_rate_limited_under_load_and_faults() -> None:
    faults, random = Faults(loss=0.02), Random(3)
    swarm = VirtualSwarm(
        3, 3, faults, keys=swarm_keys(names(3)), crowd=True, snapshot_entries=2_000
    )
    leader = swarm.elect()
    stalled, late = (robot for robot in swarm.robots if robot != leader)
    swarm.world.crash(late)
    swarm.world.stall(stalled)
    keys = [swarm.change(leader, Put(f'k{n}', random.randbytes(100)), '', 9) for n in range(4_000)]
    swarm.run(0.3)
    swarm.world.resume(stalled)
    swarm.run(2.0)
    swarm.world.start(late)
    swarm.run(4.0)
    assert swarm.response(keys[-1], KeyValueResponse).status is Status.DECIDED
    assert len(set(swarm.digests().values())) == 1 and swarm.status(late).status.first_index > 1
    assert not any(swarm.status(robot).status.limited for robot in swarm.robots)


@pytest.mark.slow
def test_large_swarm_uses_macs() -> None:
    seen = LogFrames()
    swarm = VirtualSwarm(9, keys=swarm_keys(names(9)), crowd=True, observer=seen)
    leader = swarm.elect()
    swarm.run(6.0)
    seen.counts.clear()
    assert commits(swarm, leader)
    assert {has_mac for _, _, has_mac in seen.counts} == {True}
