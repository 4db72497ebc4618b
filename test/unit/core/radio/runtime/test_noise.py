"""Tests that noise on the topics is counted and never forces a robot out of its swarm."""

from __future__ import annotations

import random
from types import SimpleNamespace

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.decide.beliefs.messages import BeliefUnreadable
from swarm_consensus.core.loop.values.events import FrameArrived, FrameUnreadable, NameTaken
from swarm_consensus.core.members.name_claim import Presence
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.frame import VERSION, FrameHeader
from swarm_consensus.core.radio.wire.hashes import swarm_hash

NONCE_MAX = 2**64 - 1


def frame(sender: str, sequence: int, batch: bytes) -> FrameArrived:
    header = FrameHeader(VERSION, 0, swarm_hash('zoo'), sender, '', 1, NONCE_MAX, sequence)
    return FrameArrived(header, batch)


def presence() -> bytes:
    return MESSAGES.encode_batch([Presence(probing=False)])


def test_noise_frames_with_own_name_are_counted_and_ignored() -> None:
    swarm = VirtualSwarm(3)
    swarm.elect()
    noise = random.Random(1)
    for sequence in range(1, 200):
        swarm.world.put('r1', frame('r1', sequence, noise.randbytes(noise.randrange(60))))
    swarm.run(2.0)
    assert not swarm.outputs('r1', NameTaken)
    assert swarm.status('r1').status.frames.impostor == 199
    key = swarm.propose('r1', 'north')
    swarm.run(1.0)
    answer = swarm.decision_for(key)
    assert answer is not None and answer.status.answered


@pytest.mark.parametrize(('due_in_ns', 'steps'), [(0, 1), (1, 0)])
def test_frames_for_other_robots_are_counted_and_do_not_step_features(
    due_in_ns: int, steps: int
) -> None:
    """Frames for other robots, the majority in a large swarm, do not step the features."""
    swarm = VirtualSwarm(3)
    swarm.elect()
    runtime = swarm.world.runtime('r1')
    before = swarm.status('r1').status.frames.not_for_us
    stepped: list[object] = []
    features = list(runtime._parts.hooks.step)
    spy = SimpleNamespace(rounds_max=1, dormant=False, step=lambda *_: stepped.append(1))
    runtime._parts.hooks.step[:] = [spy]
    runtime.step([])
    assert stepped.pop()
    runtime.sleep_ns()
    timer = runtime._parts.timer
    timer._wake_ns = timer._rest_until_ns = runtime._parts.clock.now_ns() + due_in_ns
    header = FrameHeader(VERSION, 0, swarm_hash('zoo'), 'r2', 'r3', 1, 1, 1)
    assert runtime.step([FrameArrived(header, presence())]) == []
    assert len(stepped) == steps
    runtime._parts.hooks.step[:] = features
    swarm.run(2.0)
    assert swarm.status('r1').status.frames.not_for_us > before


def test_valid_frames_with_own_name_report_name_conflict() -> None:
    swarm = VirtualSwarm(3)
    swarm.elect()
    for sequence in (1, 2):
        swarm.world.put('r1', frame('r1', sequence, presence()))
    swarm.run(1.0)
    assert len(swarm.outputs('r1', NameTaken)) == 1


def test_maximum_header_values_cause_no_crash() -> None:
    """Maximum header values from an untrusted prober or name duplicate cause no crash."""
    swarm = VirtualSwarm(3)
    swarm.elect()
    largest = 2**64 - 1
    for number in range(1, 20):
        for to, nonce in (('r2', largest), ('', largest - 1)):
            header = FrameHeader(VERSION, 0, swarm_hash('zoo'), 'r2', to, largest, nonce, number)
            swarm.world.put('r1', FrameArrived(header, presence()))
        swarm.run(0.1)
    assert swarm.world.up('r1') and swarm.status('r1').status.frames.accepted


def test_malformed_messages_are_counted() -> None:
    swarm = VirtualSwarm(3)
    swarm.elect()
    for _ in range(7):
        swarm.world.put('r1', FrameUnreadable(11))
    swarm.world.put('r1', BeliefUnreadable())
    swarm.run(2.0)
    status = swarm.status('r1').status
    assert status.frames.malformed == 7
    assert status.frames.received == status.frames.accepted + status.frames.dropped
    assert status.evidence_dropped == {'UNREADABLE': 1}
