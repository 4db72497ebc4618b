"""Tests that a robot that contradicts itself is reported once, with proof, and can be muted."""

from __future__ import annotations

from agreement_swarm import Swarm
import pytest
from test_slots import CONTRADICTIONS

from swarm_consensus.features.agreed.protocol.broadcast import PieceRules
from swarm_consensus.features.agreed.protocol.effects import Contradiction
from swarm_consensus.features.agreed.protocol.messages import Message, Statement, StatementKind
from swarm_consensus.features.agreed.protocol.slots import contradiction
from swarm_consensus.features.agreed.protocol.statements import mask_of

# Shares are excluded: invalid ones are refused, and a robot has only one valid share per coin.
# GRADE is used only without a common coin.
FOUND = [each for each in CONTRADICTIONS if not each[0].startswith('share')]


def hear(swarm: Swarm, *messages: Message) -> list[Contradiction]:
    robot = swarm.robots['r00']
    found: list[Contradiction] = []
    for number, message in enumerate(messages):
        robot.up.receive('r03', message, witness=f'frame {number}')
        while (effects := robot.up.take_effects()) is not None:
            found += effects.contradictions
    return found


@pytest.mark.parametrize(('slot', 'first', 'second'), FOUND)
def test_conflicting_statements_are_reported_as_contradiction(
    slot: str, first: Statement, second: Statement
) -> None:
    swarm = Swarm(1, honest=range(3), common=not slot.startswith('grade'))
    found = hear(swarm, first, second, second)
    assert found == [Contradiction('r03', 's', 1, (first, 'frame 0'), (second, 'frame 1'))]
    assert swarm.robots['r00'].up.dropped['CONTRADICTION'] == 2


def test_two_inputs_in_one_epoch_are_reported_as_contradiction() -> None:
    swarm = Swarm(1, honest=range(3), value_bytes_max=100, piece_bytes=10)
    rules = PieceRules(100, 10)
    first, second = rules.split('s', 1, 3, b'v' * 25), rules.split('s', 1, 3, b'w' * 25)
    found = hear(swarm, *first, *second)
    assert found == [Contradiction('r03', 's', 1, (first[0], 'frame 0'), (second[0], 'frame 3'))]
    assert contradiction(first[0], second[0], 3, rules) == 'two inputs'


def test_duplicate_messages_do_not_evict_contradiction_evidence() -> None:
    swarm = Swarm(1, honest=range(3))
    honest = Statement('s', 1, True, votes=((StatementKind.AUX, 0, 0, mask_of([1])),))
    late = Statement('s', 1, True, votes=((StatementKind.AUX, 0, 0, mask_of([1, 2])),))
    lie = Statement('s', 1, False, votes=((StatementKind.AUX, 0, 1, mask_of([2])),))
    found = hear(swarm, *[honest] * 500, late, lie)
    assert [each.first for each in found] == [(late, 'frame 500')]


def test_contradiction_without_proof_frames_is_counted_but_not_reported() -> None:
    swarm = Swarm(1, honest=range(3))
    robot = swarm.robots['r00'].up
    for root in (b'a' * 32, b'b' * 32):
        robot.receive('r03', Statement('s', 1, False, echoes=((1, root),)))
    effects = robot.take_effects()
    assert effects is not None
    assert effects.contradictions == ()
    assert robot.dropped['CONTRADICTION'] == 1


def test_muted_robot_is_treated_as_crashed() -> None:
    swarm = Swarm(1)
    for robot in swarm.up[:3]:
        robot.up.mute('r03')
    swarm.robots.pop('r03')
    own = PieceRules(100, 100)
    swarm.acts.append(lambda: swarm.post('r03', (), own.split('a', 1, 3, b'mine')[0]))
    swarm.run(('a',), 3, idle=False)
    for robot in swarm.up:
        robot.up.receive('r03', Statement('a', 4, True))
        assert robot.up.dropped['MUTED'] > 0
        assert robot.up.running_count == 0
    assert all(vector[3] is None for vector in swarm.vectors.values())


def test_vote_masks_with_unknown_robots_are_dropped() -> None:
    swarm = Swarm(1, honest=range(3))
    wide = Statement('s', 1, True, votes=((StatementKind.SUPPORT, 0, 0, bytes(31) + b'\1'),))
    hear(swarm, wide)
    assert swarm.robots['r00'].up.dropped == {'NO_SUCH_ROBOT': 1}
    assert swarm.robots['r00'].up.running_count == 0


def test_messages_from_unknown_senders_are_dropped() -> None:
    swarm = Swarm(1, honest=range(3))
    robot = swarm.robots['r00'].up
    for name in ('r00', 'stranger'):
        robot.receive(name, Statement('s', 1, True))
    assert robot.dropped == {'STRANGER': 2}
    assert robot.running_count == 0
