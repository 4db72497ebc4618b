"""Tests that all robots get the same vector despite liars, lost pieces, crashes and reboots."""

from __future__ import annotations

from dataclasses import replace
from itertools import product
from random import Random

from agreement_net import chosen, first_in_first_out, shuffled
from hypothesis import given, settings
from hypothesis import strategies as st
import pytest
from subset_net import PIECES, IdealCommonCoin, SubsetNet, names

from swarm_consensus.core.decide.policy.tolerance import tolerable_faults
from swarm_consensus.features.agreed.protocol.coin import coin_name
from swarm_consensus.features.agreed.protocol.errors import AgreementInvariantError
from swarm_consensus.features.agreed.protocol.messages import DIGEST_BYTES, Statement, StatementKind
from swarm_consensus.features.agreed.protocol.quorum import QuorumSizes
from swarm_consensus.features.agreed.protocol.statements import mask_of
from swarm_consensus.features.agreed.protocol.subset import CommonSubset, SubsetRules

FOUR = QuorumSizes(4, 1, True)
THREE_CRASH = QuorumSizes(3, 1, False)
FIVE_CRASH = QuorumSizes(5, 2, False)
VARIANTS = [(FOUR, True), (FOUR, False), (THREE_CRASH, False), (FIVE_CRASH, False)]
IDS = ['common coin', 'local coins', 'crash of 3', 'crash of 5']


def full(thresholds: QuorumSizes, common: bool, seed: int) -> SubsetNet:
    """Return a network of honest robots that have proposed inputs of different lengths."""
    net = SubsetNet(thresholds, range(thresholds.robots), common=common, seed=seed)
    for robot in range(thresholds.robots):
        net.propose(robot, b'%d' % robot * (1 + 9 * (robot % 3)))
    return net


@pytest.mark.parametrize(('thresholds', 'common'), VARIANTS, ids=IDS)
def test_all_robots_agree_on_at_least_n_minus_f_inputs(
    thresholds: QuorumSizes, common: bool
) -> None:
    for seed in range(12):
        net = full(thresholds, common, seed)
        net.run(shuffled(Random(seed)))
        net.hold_to_the_promise()


@pytest.mark.parametrize(('thresholds', 'common'), VARIANTS, ids=IDS)
def test_all_inputs_are_included_without_delays(thresholds: QuorumSizes, common: bool) -> None:
    net = full(thresholds, common, 1)
    net.run(first_in_first_out)
    assert net.hold_to_the_promise() == tuple(net.inputs[robot] for robot in sorted(net.inputs))


@pytest.mark.parametrize(('thresholds', 'common'), VARIANTS, ids=IDS)
def test_f_silent_robots_do_not_block_agreement(thresholds: QuorumSizes, common: bool) -> None:
    for seed in range(6):
        random = Random(seed)
        awake = sorted(random.sample(range(thresholds.robots), thresholds.responsive))
        net = SubsetNet(thresholds, awake, common=common, seed=seed)
        for robot in awake:
            net.propose(robot, b'%d' % robot)
        net.run(shuffled(random))
        vector = net.hold_to_the_promise()
        assert [robot for robot, value in enumerate(vector) if value is not None] == awake


@pytest.mark.parametrize('thresholds', [THREE_CRASH, FIVE_CRASH], ids=['3', '5'])
def test_crash_at_any_message_preserves_agreement_and_progress(thresholds: QuorumSizes) -> None:
    for seed in range(60):
        random = Random(seed)
        net = full(thresholds, False, seed)
        left = random.sample(range(thresholds.robots), thresholds.faults)

        def crash(net: SubsetNet = net, left: list[int] = left, random: Random = random) -> None:
            if left and random.random() < 0.03:
                net.crash(left.pop(), random)

        net.run(shuffled(random), crash)
        net.hold_to_the_promise()


@pytest.mark.slow
@pytest.mark.parametrize('lies', [True, False])
def test_swarms_of_any_size_agree_with_less_than_maximum_fault_tolerance(lies: bool) -> None:
    for robots in range(1, 7):
        for faults in range(tolerable_faults(robots, lies) + 1):
            for seed in range(3):
                net = full(QuorumSizes(robots, faults, lies), lies and seed > 0, seed)
                net.run(shuffled(Random(seed)))
                assert net.hold_to_the_promise() is not None, (robots, faults, seed)


def two_faced(common: bool, seed: int, random: Random) -> SubsetNet:
    """Return a network in which robot 3 follows the protocol but proposes two different values."""
    some = random.sample(range(3), random.randint(0, 3))
    rest = [robot for robot in range(3) if robot not in some]
    net = SubsetNet(FOUR, range(3), common=common, seed=seed, faces=[(3, some), (3, rest)])
    for robot in range(3):
        net.propose(robot, b'%d' % robot)
    for face, value in zip(net.faces, (b'one thing', b'another thing'), strict=True):
        net.propose_at(face, value)
    return net


@pytest.mark.slow
@pytest.mark.parametrize('common', [True, False], ids=IDS[:2])
def test_equivocating_proposer_gets_at_most_one_value_included(common: bool) -> None:
    seen = set()
    for seed in range(40):
        random = Random(seed)
        net = two_faced(common, seed, random)
        net.run(shuffled(random))
        seen.add(net.hold_to_the_promise()[3])
    assert seen <= {None, b'one thing', b'another thing'} and len(seen) > 1, seen


@pytest.mark.parametrize('common', [True, False], ids=IDS[:2])
def test_missing_value_is_pulled_from_peers(common: bool) -> None:
    for seed in range(12):
        random = Random(seed)
        net = full(FOUR, common, seed)
        # Every piece to robot 0 is lost, and half of those to robot 1.
        net.waiting = [
            (sender, seat, message)
            for sender, seat, message in net.waiting
            if isinstance(message, Statement)
            or not (seat.index == 0 or (seat.index == 1 and random.getrandbits(1)))
        ]
        net.run(shuffled(random))
        net.hold_to_the_promise()


# -- reboots --------------------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize(('thresholds', 'common'), VARIANTS, ids=IDS)
@settings(max_examples=40)
@given(
    order=st.lists(st.integers(0, 200), max_size=150),
    reboots=st.lists(st.tuples(st.integers(0, 80), st.integers(0, 6)), max_size=8),
    seed=st.integers(0, 1000),
)
def test_restart_at_any_point_preserves_votes_and_termination(
    thresholds: QuorumSizes,
    common: bool,
    order: list[int],
    reboots: list[tuple[int, int]],
    seed: int,
) -> None:
    net = full(thresholds, common, seed)
    left = sorted(reboots)
    steps = 0

    def reboot() -> None:
        nonlocal steps
        steps += 1
        while left and left[0][0] <= steps:
            net.reboot(left.pop(0)[1] % thresholds.robots)

    net.run(chosen(order), reboot)
    net.hold_to_the_promise()


@pytest.mark.slow
@pytest.mark.parametrize('common', [True, False], ids=IDS[:2])
def test_restarts_with_equivocating_liar_preserve_agreement(common: bool) -> None:
    for seed in range(40):
        random = Random(seed)
        net = two_faced(common, seed, random)
        left = [6]

        def reboot(net: SubsetNet = net, random: Random = random, left: list[int] = left) -> None:
            if left[0] and random.random() < 0.05:
                left[0] -= 1
                net.reboot(random.randrange(3))

        net.run(shuffled(random), reboot)
        net.hold_to_the_promise()


@pytest.mark.parametrize(('thresholds', 'common'), VARIANTS, ids=IDS)
def test_full_restart_after_completion_yields_same_vector(
    thresholds: QuorumSizes, common: bool
) -> None:
    for seed in range(6):
        net = full(thresholds, common, seed)
        net.run(shuffled(Random(seed)))
        vector = net.hold_to_the_promise()
        for robot in range(thresholds.robots):
            net.reboot(robot)
        net.run(shuffled(Random(seed + 100)))
        assert net.hold_to_the_promise() == vector


def test_second_input_after_restart_raises_if_first_was_sent() -> None:
    net = full(FOUR, True, 1)
    net.reboot(0)
    with pytest.raises(AgreementInvariantError) as error:
        net[0].propose(b'second')
    assert str(error.value) == 's/1: a second input'


# -- one robot ------------------------------------------------------------------------------------


def alone(thresholds: QuorumSizes = FOUR, me: int = 0) -> CommonSubset:
    rules = SubsetRules(names(thresholds.robots), me, thresholds, PIECES, None)
    return CommonSubset(rules, 's', 1, Random(1))


def votes(kind: StatementKind, round_: int, value: int, *about: int) -> Statement:
    return Statement('s', 1, False, votes=((kind, round_, value, mask_of(about)),))


def test_remaining_inputs_are_voted_out_only_after_n_minus_f_are_accepted() -> None:
    robot = alone()
    for about, expected in ((0, []), (1, []), (2, [3])):
        for sender in (1, 2):
            assert robot.receive(sender, votes(StatementKind.END, 0, 1, about))
        against = [
            proposer
            for proposer in range(4)
            if (StatementKind.SUPPORT, 0, 0) in robot.statements.votes(proposer)
        ]
        assert against == expected, about


def test_vector_waits_for_value_of_accepted_input() -> None:
    robot = alone()
    pieces = alone(me=3).propose(b'late')
    for about in range(3):
        for sender in (1, 2):
            robot.receive(sender, votes(StatementKind.END, 0, 0 if about == 0 else 1, about))
    for sender in (1, 2):
        robot.receive(sender, votes(StatementKind.END, 0, 1, 3))
    assert robot.vector is None and robot.missing_pieces() == []
    root = PIECES.root_hash(pieces[0])
    assert root is not None
    for sender in (1, 2, 3):
        robot.receive(sender, Statement('s', 1, False, readies=((3, root),)))
    # The hash is known but the value is missing, and no robot has claimed to hold it yet.
    assert robot.missing_pieces() == [(3, root, (), 0)]
    robot.receive_piece(3, pieces[0])
    assert robot.inputs[3] == b'late' and robot.missing_pieces() == []


def test_rejected_inputs_are_not_requested() -> None:
    robot = alone()
    root = b'x' * DIGEST_BYTES
    for sender in (1, 2):
        robot.receive(sender, Statement('s', 1, False, echoes=((3, root),)))
    assert robot.missing_pieces() == [(3, root, (), 0b0110)]
    for sender in (1, 2):
        robot.receive(sender, votes(StatementKind.END, 0, 0, 3))
    assert robot.missing_pieces() == []


@pytest.mark.parametrize(('value', 'text'), [(b'x' * 65, 's/1: an input of 65 bytes')])
def test_an_input_that_is_too_long_is_refused(value: bytes, text: str) -> None:
    robot = alone()
    with pytest.raises(AgreementInvariantError) as error:
        robot.propose(value)
    assert str(error.value) == text and not robot.proposed
    assert robot.propose(b'x' * 64)


def test_messages_about_unknown_robots_are_ignored() -> None:
    robot = alone()
    before = robot.statements.full_statement(False)
    root = b'x' * DIGEST_BYTES
    beyond = mask_of([4, 255])
    assert robot.receive(
        1,
        Statement(
            's',
            1,
            False,
            ((4, root),),
            ((255, root),),
            ((StatementKind.SUPPORT, 0, 1, beyond), (StatementKind.END, 0, 1, beyond)),
            ((9, 2, b'share'),),
        ),
    )
    piece = replace(PIECES.split('s', 1, 0, b'v')[0], proposer=200)
    assert robot.receive_piece(1, piece)
    assert robot.pieces(200, root, ()) == ()
    assert robot.statements.full_statement(False) == before


@pytest.mark.parametrize(
    'pair',
    [
        (
            Statement('s', 1, False, echoes=((1, b'a'),)),
            Statement('s', 1, False, echoes=((1, b'b'),)),
        ),
        (
            Statement('s', 1, False, readies=((1, b'a'),)),
            Statement('s', 1, False, readies=((1, b'b'),)),
        ),
        (votes(StatementKind.AUX, 0, 0, 1, 2), votes(StatementKind.AUX, 0, 1, 2, 3)),
    ],
    ids=['echoes', 'readies', 'votes'],
)
def test_conflicting_statements_for_one_slot_are_detected(
    pair: tuple[Statement, Statement],
) -> None:
    robot = alone()
    assert robot.receive(1, pair[0]) and robot.receive(1, pair[0])
    assert not robot.receive(1, pair[1])
    assert robot.receive(2, pair[1])


def settled_alone() -> CommonSubset:
    """Return robot 0 after it has decided all agreements without receiving any END."""
    robots = names(4)
    coin = IdealCommonCoin(robots[0], 1, 1)
    robot = CommonSubset(SubsetRules(robots, 0, FOUR, PIECES, coin), 's', 1, Random(1))
    robot.propose(b'0')
    roots = []
    for proposer in range(4):
        (piece,) = PIECES.split('s', 1, proposer, b'%d' % proposer)
        if proposer:
            robot.receive_piece(proposer, piece)
        roots.append((proposer, PIECES.root_hash(piece)))
    for sender in (1, 2):
        robot.receive(sender, Statement('s', 1, False, echoes=tuple(roots), readies=tuple(roots)))
    for kind in (StatementKind.SUPPORT, StatementKind.AUX):
        for sender in (1, 2):
            robot.receive(sender, votes(kind, 0, 1, 0, 1, 2, 3))
    assert robot.vector == (b'0', b'1', b'2', b'3')
    return robot


def test_support_is_still_relayed_after_local_decision() -> None:
    robot = settled_alone()
    assert not robot.is_finished
    for sender in (1, 2):
        assert (StatementKind.SUPPORT, 0, 0) not in robot.statements.votes(2)
        robot.receive(sender, votes(StatementKind.SUPPORT, 0, 0, 2))
    assert (StatementKind.SUPPORT, 0, 0) in robot.statements.votes(2)


def test_subset_finishes_at_2f_plus_1_ENDs_for_every_agreement() -> None:
    robot = settled_alone()
    robot.receive(1, votes(StatementKind.END, 0, 1, 0, 1, 2, 3))
    robot.receive(2, votes(StatementKind.END, 0, 1, 0, 1, 2))
    assert not robot.is_finished
    robot.receive(3, votes(StatementKind.END, 0, 1, 3))
    assert robot.is_finished


def test_coin_name_is_unique_per_agreement_and_round() -> None:
    places = list(product(('', 's', 's1', '1'), (1, 11), (0, 1, 11), (0, 1, 11)))
    assert len({coin_name(*place) for place in places}) == len(places)
