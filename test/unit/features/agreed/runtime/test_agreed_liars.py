"""Tests that keys expose a robot that contradicts itself, and never an honest one."""

from __future__ import annotations

from dataclasses import replace

import pytest
from swarm_testing.agreed_subjects import in_force, settled_epoch, start_agreed
from swarm_testing.liar import Liar, accusation
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.interface.agreed_level import AgreedLevel
from swarm_consensus.core.loop.values.events import Misbehaved, Notice
from swarm_consensus.core.radio.keys.signing import Verifier
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.frame import Frame, TrafficClass
from swarm_consensus.features.agreed.protocol.messages import Statement, StatementKind
from swarm_consensus.features.agreed.runtime.accusations import Accusation
from swarm_consensus.simulation.network import Faults

HONEST = ('r1', 'r2', 'r3')


def swarm_with_liar(**changes: object) -> tuple[VirtualSwarm, Liar]:
    """Return a swarm of four with keys, of which r4 lies."""
    swarm = start_agreed(4, keyed=True, **changes)
    return swarm, Liar(swarm, 'r4')


def vote(value: int, epoch: int = 1) -> Statement:
    """Return an AUX vote, for which a robot may send only one value."""
    return Statement('goal', epoch, False, votes=((StatementKind.AUX, 1, value, b'\1'),))


def proved(swarm: VirtualSwarm, robot: str) -> list[Misbehaved]:
    """Return the misbehavior reports of a robot."""
    return swarm.outputs(robot, Misbehaved)


@pytest.mark.slow
def test_double_input_is_proved_once_on_every_honest_robot() -> None:
    """The robot that receives both inputs forwards the proof to the others."""
    swarm, liar = swarm_with_liar()
    liar.say(liar.piece('north'), to=('r1', 'r2'))
    liar.say(liar.piece('south'), to=('r3', 'r2'))
    swarm.run(1)
    for robot in HONEST:
        (told,) = proved(swarm, robot)
        assert (told.robot, told.excluded) == ('r4', False)
        assert told.what == 'two inputs in epoch 1 of goal'
        found = MESSAGES.decode(told.proof)
        assert isinstance(found, Accusation)
        assert swarm.status(robot).status.accused == ('r4',)
    key = swarm.propose('r1', 'charger', 'goal')
    swarm.run(1)
    decision = swarm.decision_for(key)
    assert decision is not None and decision.status is Status.DECIDED
    # Further lies by the same robot are not reported again.
    liar.say(liar.piece('east', 5))
    liar.say(liar.piece('west', 5))
    swarm.run(1)
    assert all(len(proved(swarm, robot)) == 1 for robot in HONEST)


def test_conflicting_votes_in_one_slot_are_proved() -> None:
    swarm, liar = swarm_with_liar()
    liar.say(vote(0))
    liar.say(vote(1))
    swarm.run(0.5)
    for robot in HONEST:
        (told,) = proved(swarm, robot)
        assert told.what == 'two contents of slot aux 0 1 in epoch 1 of goal'


@pytest.mark.slow
def test_proof_survives_restart_and_is_not_reported_again() -> None:
    swarm, liar = swarm_with_liar()
    liar.say(vote(0))
    liar.say(vote(1))
    swarm.run(0.5)
    for robot in HONEST:
        swarm.world.crash(robot)
        swarm.world.start(robot)
    swarm.run(1.5)
    for robot in HONEST:
        assert len(proved(swarm, robot)) == 1
        assert swarm.status(robot).status.accused == ('r4',)
    liar.say(vote(0, 2))
    liar.say(vote(1, 2))
    swarm.run(0.5)
    assert all(len(proved(swarm, robot)) == 1 for robot in HONEST)


@pytest.mark.slow
def test_offline_robot_receives_proof_after_restart() -> None:
    swarm, liar = swarm_with_liar()
    swarm.world.crash('r3')
    liar.say(vote(0))
    liar.say(vote(1))
    swarm.run(0.5)
    swarm.world.start('r3')
    swarm.run(2)
    (told,) = proved(swarm, 'r3')
    assert told.robot == 'r4'


@pytest.mark.slow
@pytest.mark.soak
@pytest.mark.parametrize('seed', range(1, 6))
def test_proof_reaches_all_robots_despite_heavy_frame_loss(seed: int) -> None:
    swarm = start_agreed(4, seed, Faults(loss=0.6), keyed=True)
    liar = Liar(swarm, 'r4')
    liar.say(vote(0), to=('r1',))
    liar.say(vote(1), to=('r1',))
    # Comparisons back off while robots differ, and 60 % of the replies are lost.
    swarm.run(90)
    assert all(len(proved(swarm, robot)) == 1 for robot in HONEST)


@pytest.mark.slow
def test_exclude_policy_mutes_liar_and_removes_it_from_voters() -> None:
    swarm, liar = swarm_with_liar(agreed_exclude=True)
    leader = swarm.elect()
    if leader == 'r4':
        leader = swarm.elect()
    liar.say(vote(0))
    liar.say(vote(1))
    swarm.run(8)
    for robot in HONEST:
        (told,) = proved(swarm, robot)
        assert told.excluded
        assert swarm.status(robot).status.voters == HONEST
    before = swarm.runtime('r1').feature(AgreedLevel).agreement.dropped['MUTED']
    liar.say(liar.piece('north', 1))
    assert swarm.runtime('r1').feature(AgreedLevel).agreement.dropped['MUTED'] == before + 1
    # The liar is still muted after a reboot.
    swarm.world.crash('r1')
    swarm.world.start('r1')
    swarm.run(1)
    liar.say(liar.piece('north', 2))
    assert swarm.runtime('r1').feature(AgreedLevel).agreement.dropped['MUTED'] == 1
    key = swarm.propose('r1', 'charger', 'goal')
    swarm.run(1)
    decision = swarm.decision_for(key)
    assert decision is not None and decision.status is Status.DECIDED


@pytest.mark.slow
def test_a_liar_with_two_inputs_cannot_make_honest_robots_differ() -> None:
    for seed in range(1, 5):
        swarm = start_agreed(4, seed, keyed=True)
        liar = Liar(swarm, 'r4')
        for epoch in range(1, 6):
            liar.say(liar.piece('north', epoch), to=('r1',))
            liar.say(liar.piece('south', epoch), to=('r2', 'r3'))
            swarm.propose('r1', f'place {epoch}', 'goal')
            swarm.run(0.2)
        swarm.run(3)
        assert len({in_force(swarm, robot) for robot in HONEST}) == 1
        assert settled_epoch(swarm, 'r1') >= 5


class Checks:
    """Counts signature verifications."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.count = 0
        checked = Verifier.verify_frame

        def signed(verifier: Verifier, *arguments: object) -> bool:
            self.count += 1
            return checked(verifier, *arguments)  # type: ignore[arg-type]

        monkeypatch.setattr(Verifier, 'verify_frame', signed)


@pytest.mark.slow
def test_invalid_accusations_are_dropped_with_bounded_verification_cost(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    swarm, liar = swarm_with_liar()
    innocent = Liar(swarm, 'r3')
    forger = Liar(swarm, 'r3', key_of='r4')
    swarm.run(0.1)
    first = innocent.frame(vote(0))
    twice = innocent.frame(vote(1))
    stranger = replace(accusation(first, twice).first, sender='r9')
    elsewhere = first._replace(header=replace(first.header, swarm=1))
    garbage = Frame(first.header, b'\xc1\xff', first.signature)
    bogus = {
        'the same frame twice': accusation(first, first),
        'no contradiction': accusation(first, innocent.frame(vote(0))),
        'of two epochs': accusation(first, innocent.frame(vote(1, 2))),
        'wrong signature': accusation(first, forger.frame(vote(1))),
        'no signature': accusation(first, twice._replace(signature=b'')),
        'of two robots': accusation(first, liar.frame(vote(1))),
        'a stranger': Accusation(stranger, replace(stranger, sequence=99)),
        'another swarm': accusation(elsewhere, twice),
        'not to be decoded': accusation(garbage, garbage),
    }
    for what, each in bogus.items():
        swarm = start_agreed(4, keyed=True)
        accuser = Liar(swarm, 'r4')
        accuser.say(each)
        checks = Checks(monkeypatch)
        frame = accuser.frame(*[each] * 50)
        accuser.send(frame, to=('r1',))
        # After the first invalid accusation, only the frame's own signature is verified.
        assert checks.count == 1, what
        swarm.run(0.3)
        for robot in HONEST:
            assert not proved(swarm, robot), what
            assert not swarm.status(robot).status.accused, what
            assert not [n for n in swarm.outputs(robot, Notice) if 'lies' in n.text], what


def test_valid_accusation_is_accepted_after_invalid_one_from_another_robot() -> None:
    swarm, liar = swarm_with_liar()
    bogus = accusation(liar.frame(vote(0)), liar.frame(vote(0)))
    liar.say(bogus)
    true = accusation(liar.frame(vote(0)), liar.frame(vote(1)))
    Liar(swarm, 'r3').say(true)
    swarm.run(0.3)
    assert [told.robot for told in proved(swarm, 'r1')] == ['r4']


def test_robot_ignores_accusations_against_itself() -> None:
    """A robot ignores accusations against itself, even those with its own frames as proof."""
    swarm, _ = swarm_with_liar()
    impostor = Liar(swarm, 'r3')
    accuser = Liar(swarm, 'r4')
    true = accusation(impostor.frame(vote(0)), impostor.frame(vote(1)))
    swarm.world.start('r3')
    accuser.say(true, to=('r3',))
    swarm.run(0.3)
    assert not proved(swarm, 'r3')


def test_votes_in_frames_too_large_for_a_proof_are_dropped() -> None:
    swarm, liar = swarm_with_liar()
    for value in (0, 1):
        liar.send(liar.frame(vote(value), as_class=TrafficClass.LOG))
    swarm.run(0.3)
    assert swarm.runtime('r1').feature(AgreedLevel).agreement.dropped == {'WRONG_CLASS': 2}
    assert not proved(swarm, 'r1')


def test_contradiction_without_keys_is_counted_without_accusation() -> None:
    swarm = start_agreed(4)
    keyed = start_agreed(4, keyed=True)
    swarm.keys = keyed.keys
    liar = Liar(swarm, 'r4')
    for value in (0, 1):
        liar.send(liar.frame(vote(value))._replace(signature=b''))
    swarm.run(0.3)
    assert swarm.runtime('r1').feature(AgreedLevel).agreement.dropped['CONTRADICTION'] == 1
    assert not proved(swarm, 'r1')
