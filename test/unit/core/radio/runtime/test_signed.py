"""Tests that a swarm with keys works normally and ignores senders without a valid key."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from random import Random

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm, names

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import FrameArrived, NameTaken
from swarm_consensus.core.members.name_claim import NameInUse, Presence
from swarm_consensus.core.radio.keys.dealing import deal
from swarm_consensus.core.radio.keys.signing import Signer, Verifier
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.frame import VERSION, Frame, FrameHeader, TrafficClass
from swarm_consensus.core.radio.wire.hashes import swarm_hash
from swarm_consensus.simulation.network import Faults
from swarm_consensus.simulation.world import World

ROBOTS = names(3)
KEYS = deal('zoo', ROBOTS, 0, Random(1).randbytes)
STRANGE = deal('zoo', ROBOTS, 0, Random(2).randbytes)
LARGEST = 2**64 - 1


class Recorder:
    """Records every frame that is sent in a world."""

    def __init__(self, world: World) -> None:
        self.frames: list[Frame] = []
        broadcast = world.broadcast

        def record(sender: str, frames: Sequence[Frame]) -> None:
            self.frames += frames
            broadcast(sender, frames)

        world.broadcast = record  # type: ignore[method-assign]


def decides(swarm: VirtualSwarm) -> None:
    """Assert that each robot can commit a value."""
    for robot in swarm.robots:
        key = swarm.propose(robot, robot)
        swarm.run(0.5)
        answer = swarm.decision_for(key)
        assert answer is not None and answer.status is Status.DECIDED, (robot, answer)


def forged(sender: str, number: int, signature: bytes = b'', to: str = '') -> FrameArrived:
    """Return a forged frame with very high counters that is valid except for its signature."""
    batch = MESSAGES.encode_batch([Presence(probing=bool(number % 2))])
    header = FrameHeader(
        VERSION, TrafficClass.ELECTION, swarm_hash('zoo'), sender, to, LARGEST, LARGEST,
        LARGEST - number,
    )  # fmt: skip
    return FrameArrived(header, batch, signature)


def test_signed_swarm_decides_and_all_frames_are_authenticated() -> None:
    swarm = VirtualSwarm(3, keys=KEYS, name_probe_ns=SECOND)
    swarm.record_frames()
    swarm.elect()
    decides(swarm)
    verifier = Verifier(KEYS['r1'].keyring())
    frames = [frame for _, _, frame in swarm.frames]
    assert len({frame.header.traffic_class for frame in frames}) >= 2
    macs = {f'>{robot}': keys.authentication(keys.keyring()).macs for robot, keys in KEYS.items()}
    for frame in frames:
        assert verifier.verify_frame(*frame) or macs[frame.header.to].is_valid(*frame)
    for robot in ROBOTS:
        counters = swarm.status(robot).status.frames
        assert counters.accepted > 0 and counters.forged == counters.impostor == 0


@pytest.mark.slow
@pytest.mark.parametrize('keys', [None, STRANGE], ids=['no keys', 'other keys'])
def test_robot_without_swarm_keys_is_isolated(keys: object) -> None:
    mixed = {**KEYS, 'r3': STRANGE['r3']}
    if keys is None:
        del mixed['r3']
    swarm = VirtualSwarm(3, keys=mixed)
    swarm.elect()
    decides_alone = swarm.propose('r3', 'x', timeout=1.0)
    swarm.run(2.0)
    answer = swarm.decision_for(decides_alone)
    assert answer is None or answer.status is not Status.DECIDED
    for robot in ('r1', 'r2'):
        key = swarm.propose(robot, robot)
        swarm.run(0.5)
        committed = swarm.decision_for(key)
        assert committed is not None and committed.status is Status.DECIDED
        assert 'r3' not in swarm.status(robot).status.alive
        assert swarm.status(robot).status.frames.forged > 0


@pytest.mark.slow
def test_forged_frames_are_only_counted() -> None:
    swarm = VirtualSwarm(3, keys=KEYS)
    swarm.elect()
    before = {robot: swarm.status(robot).status for robot in ROBOTS}
    for number in range(40):
        for victim in ROBOTS:
            for sender in ROBOTS:
                signer = Signer(STRANGE[sender].signing_key)
                bare = forged(sender, number)
                wrong = signer.sign(bare.header, bare.batch)
                for signature in (b'', bytes(64), wrong):
                    swarm.world.put(victim, replace(bare, signature=signature))
    decides(swarm)
    swarm.run(2.0)
    for robot in ROBOTS:
        status = swarm.status(robot).status
        assert not swarm.outputs(robot, NameTaken)
        # There were 40 rounds of three senders with three invalid signatures each.
        assert status.frames.forged == 40 * 9 and status.frames.impostor == 0
        assert status.frames.received == status.frames.accepted + status.frames.dropped
        assert (status.term, status.leader) == (before[robot].term, before[robot].leader)


def test_forged_frames_do_not_block_name_probing() -> None:
    """Forged name claims and presence messages during name probing are ignored."""
    swarm = VirtualSwarm(3, keys=KEYS, name_probe_ns=SECOND)
    for number in range(30):
        for victim in ROBOTS:
            for sender in ROBOTS:
                swarm.world.put(victim, forged(sender, number))
                swarm.world.put(victim, forged(sender, number, to=sender))
        swarm.run(0.05)
    swarm.elect()
    decides(swarm)
    assert not any(swarm.outputs(robot, NameTaken) for robot in ROBOTS)


@pytest.mark.slow
def test_unsigned_frames_do_not_shorten_name_probing() -> None:
    """Unsigned frames for other robots do not shorten an isolated robot's name probing."""
    swarm = VirtualSwarm(3, keys=KEYS, name_probe_ns=SECOND)
    swarm.world.network.split([['r1'], ['r2', 'r3']])
    for number in range(20):
        swarm.world.put('r1', forged('r3', number, to='r2'))
        swarm.run(0.15)
    early = swarm.propose('r1', 'a', timeout=0.5)
    swarm.run(0.8)
    assert swarm.decision_for(early) is None
    swarm.run(2.0)
    answer = swarm.decision_for(early)
    assert answer is not None and answer.status is Status.NO_QUORUM


@pytest.mark.slow
def test_replayed_frames_of_earlier_boots_cause_no_name_conflict() -> None:
    """Replayed frames have valid signatures, so only a newer boot or a reply to us counts."""
    swarm = VirtualSwarm(3, keys=KEYS, name_probe_ns=SECOND)
    recorder = Recorder(swarm.world)
    victim = swarm.elect()
    decides(swarm)
    swarm.world.crash(victim)
    recorded = [frame for frame in recorder.frames if frame.header.sender == victim]
    assert len(recorded) > 20
    swarm.world.start(victim)
    for _ in range(10):
        for frame in recorded[-20:]:
            for robot in ROBOTS:
                swarm.world.put(robot, FrameArrived(*frame))
        swarm.run(0.3)
    assert not swarm.outputs(victim, NameTaken)
    assert swarm.status(victim).status.frames.impostor > 0
    decides(swarm)


@pytest.mark.slow
@pytest.mark.parametrize(('tellers', 'refused'), [(['r4'], False), (['r3', 'r4'], True)])
def test_faulty_robot_cannot_fake_name_conflict(tellers: list[str], refused: bool) -> None:
    """A name conflict is accepted only if more robots report it than are allowed to lie."""
    keys = deal('zoo', names(4), 1, Random(1).randbytes)
    swarm = VirtualSwarm(4, keys=keys)
    swarm.elect()
    recorder = Recorder(swarm.world)
    swarm.world.crash('r1')
    swarm.world.configure('r1', lambda config: replace(config, name_probe_ns=SECOND))
    swarm.world.start('r1')
    swarm.run(0.3)
    probe = next(frame.header for frame in recorder.frames if frame.header.to == 'r1')
    assert probe.sender == 'r1'
    batch = MESSAGES.encode_batch([NameInUse('r1', LARGEST, probe.nonce)], ['r1'])
    for number in range(5):
        for teller in tellers:
            header = FrameHeader(
                VERSION, TrafficClass.ELECTION, swarm_hash('zoo'), teller, 'r1', LARGEST, 1,
                number + 1,
            )  # fmt: skip
            signature = Signer(keys[teller].signing_key).sign(header, batch)
            swarm.world.put('r1', FrameArrived(header, batch, signature))
    swarm.run(2.0)
    assert bool(swarm.outputs('r1', NameTaken)) is refused


# -- two robots with the same name and key ---------------------------------------------------------


def namesakes(pause_ns: int, probe_ns: int = SECOND) -> list[tuple[str, str]]:
    """Start two robots with the same name and key; return which was refused and why."""
    refused: list[tuple[str, str]] = []

    def listen(_time_ns: int, place: str, output: object) -> None:
        if isinstance(output, NameTaken):
            refused.append((place, output.reason))

    config = RuntimeConfig('zoo', 'r1', names(1), (), name_probe_ns=probe_ns)
    swarm = VirtualSwarm([config], seed=3, keys=KEYS)
    swarm.listen(listen)
    world = swarm.world

    def second() -> None:
        world.add(config, 'second r1')
        # A restart raises the incarnation.
        world.crash('second r1')
        world.start('second r1')

    world.at(pause_ns, second)
    world.run(pause_ns + 5 * SECOND)
    return refused


@pytest.mark.parametrize('pause_ms', [1, 200, 950, 1001, 5000])
def test_one_of_two_robots_with_the_same_key_is_refused(pause_ms: int) -> None:
    """If two robots share a copied key directory, the newcomer yields to the active one."""
    refused = namesakes(pause_ms * MILLISECOND)
    assert len(refused) == 1
    place, reason = refused[0]
    assert "another robot named 'r1' is in swarm 'zoo'" in reason
    if pause_ms > 1000 * 4:
        assert place == 'second r1'


def test_key_conflict_between_active_robots_stops_exactly_one() -> None:
    assert len(namesakes(SECOND, probe_ns=0)) == 1


@pytest.mark.slow
def test_refused_duplicate_name_does_not_evict_original_robot() -> None:
    swarm = VirtualSwarm(3, keys=KEYS, name_probe_ns=SECOND)
    leader = swarm.elect()
    swarm.world.add(RuntimeConfig('zoo', leader, ROBOTS, ()), 'namesake')
    swarm.run(2.0)
    swarm.world.crash('namesake')
    swarm.world.start('namesake')
    swarm.run(2.0)
    assert len(swarm.outputs('namesake', NameTaken)) == 2
    assert not swarm.outputs(leader, NameTaken)
    decides(swarm)


@pytest.mark.slow
def test_fast_reboot_causes_no_name_conflict() -> None:
    faults = Faults(delay_max_ns=200 * MILLISECOND)
    for seed in range(5):
        swarm = VirtualSwarm(3, seed, faults, keys=KEYS, name_probe_ns=SECOND)
        victim = swarm.elect()
        swarm.world.crash(victim)
        swarm.world.start(victim)
        swarm.run(5.0)
        assert not swarm.outputs(victim, NameTaken), f'seed {seed}'
