"""Tests of binary agreement with local coins: each rule, and all inputs against all liars."""

from __future__ import annotations

from itertools import permutations, product
from random import Random

from agreement_liars import STRATEGIES, play
from agreement_net import ABOUT, BinaryNet, chosen, first_in_first_out, graded, shuffled
from hypothesis import given, settings
from hypothesis import strategies as st
import pytest

from swarm_consensus.features.agreed.protocol.graded import NEITHER, GradedAgreement
from swarm_consensus.features.agreed.protocol.messages import StatementKind
from swarm_consensus.features.agreed.protocol.quorum import QuorumSizes
from swarm_consensus.features.agreed.protocol.statements import OwnStatements

FOUR = QuorumSizes(4, 1, True)
SEVEN = QuorumSizes(7, 2, True)
THREE_CRASH = QuorumSizes(3, 1, False)
FIVE_CRASH = QuorumSizes(5, 2, False)


class Robot:
    """Robot 0 of a swarm, which receives messages only from the test."""

    def __init__(self, thresholds: QuorumSizes, seed: int = 1) -> None:
        self.statements = OwnStatements('s', 1, thresholds.robots)
        self.node = GradedAgreement(thresholds, 0, ABOUT, self.statements, Random(seed))

    def hear(self, kind: StatementKind, round_: int, value: int, *senders: int) -> None:
        for sender in senders:
            assert self.node.receive(sender, kind, round_, value)

    def said(self, kind: StatementKind, round_: int = 0) -> list[int]:
        return [value for k, r, value in self.statements.votes(ABOUT) if (k, r) == (kind, round_)]


# -- the rules with liars -------------------------------------------------------------------------


def first_half(thresholds: QuorumSizes, *held: int) -> Robot:
    """Return robot 0 with input 0, both values possible, and AUX `held` from robots 1, 2, ..."""
    robot = Robot(thresholds)
    robot.node.propose(0)
    for side in (0, 1):
        robot.hear(StatementKind.SUPPORT, 0, side, *range(1, thresholds.robots))
    for sender, side in enumerate(held, start=1):
        robot.hear(StatementKind.AUX, 0, side, sender)
    return robot


@pytest.mark.parametrize('kind', [StatementKind.SUPPORT, StatementKind.SUPPORT_GRADE])
def test_support_is_relayed_at_f_plus_1_in_both_phases(kind: StatementKind) -> None:
    robot = first_half(SEVEN, 0, 0, 0, 1) if kind is StatementKind.SUPPORT_GRADE else Robot(SEVEN)
    value = 0 if kind is StatementKind.SUPPORT_GRADE else 1
    robot.hear(kind, 0, value, 1, 2)
    assert value not in robot.said(kind)
    robot.hear(kind, 0, value, 3)
    assert value in robot.said(kind)


def test_first_phase_outputs_value_with_n_minus_f_AUX_votes() -> None:
    robot = first_half(SEVEN, 0, 0, 0)
    assert robot.said(StatementKind.SUPPORT_GRADE) == []
    robot.hear(StatementKind.AUX, 0, 0, 4)
    assert robot.said(StatementKind.SUPPORT_GRADE) == [0]


def test_first_phase_outputs_neither_on_mixed_votes() -> None:
    assert first_half(SEVEN, 0, 0, 0, 1).said(StatementKind.SUPPORT_GRADE) == [NEITHER]


def test_first_phase_outputs_only_once() -> None:
    robot = first_half(SEVEN, 0, 0, 0, 1)
    robot.hear(StatementKind.AUX, 0, 0, 5, 6)
    assert robot.said(StatementKind.SUPPORT_GRADE) == [NEITHER]


def test_AUX_is_not_counted_until_its_value_is_accepted() -> None:
    robot = Robot(FOUR)
    robot.node.propose(0)
    robot.hear(StatementKind.SUPPORT, 0, 0, 1, 2)
    robot.hear(StatementKind.AUX, 0, 1, 1)
    robot.hear(StatementKind.AUX, 0, 0, 2)
    assert robot.said(StatementKind.SUPPORT_GRADE) == []
    robot.hear(StatementKind.SUPPORT, 0, 1, 1, 3)
    assert robot.said(StatementKind.SUPPORT_GRADE) == [NEITHER]


def second_half(thresholds: QuorumSizes, *values: int) -> Robot:
    """Return robot 0 after a first half that yielded NEITHER, with `values` now possible."""
    robot = first_half(thresholds, *[0] * (thresholds.responsive - 2), 1)
    for value in values:
        robot.hear(StatementKind.SUPPORT_GRADE, 0, value, *range(1, thresholds.robots))
    return robot


def test_second_phase_votes_for_first_accepted_value() -> None:
    assert second_half(FOUR, 0, NEITHER).said(StatementKind.GRADE) == [0]
    assert second_half(FOUR, NEITHER, 0).said(StatementKind.GRADE) == [NEITHER]


def test_n_minus_f_matching_second_phase_votes_decide() -> None:
    robot = second_half(FOUR, 1)
    robot.hear(StatementKind.GRADE, 0, 1, 1)
    assert robot.node.decision is None
    robot.hear(StatementKind.GRADE, 0, 1, 2)
    assert robot.node.decision == 1 and robot.said(StatementKind.END) == [1]


@pytest.mark.parametrize('thresholds', [FOUR, SEVEN])
def test_fewer_than_n_minus_f_matching_grades_do_not_decide(thresholds: QuorumSizes) -> None:
    robot = second_half(thresholds, 0, NEITHER)
    for sender in range(1, thresholds.responsive - 1):
        robot.hear(StatementKind.GRADE, 0, 0, sender)
    robot.hear(StatementKind.GRADE, 0, NEITHER, thresholds.responsive - 1)
    assert robot.said(StatementKind.GRADE) == [0]
    assert (robot.node.decision, robot.said(StatementKind.SUPPORT, 1)) == (None, [0])


def test_value_seen_in_second_phase_carries_to_next_round() -> None:
    # The coin of round 0 is 1, so 0 can only come from the received GRADE vote.
    robot = second_half(FOUR, NEITHER, 0)
    robot.hear(StatementKind.GRADE, 0, NEITHER, 1)
    robot.hear(StatementKind.GRADE, 0, 0, 2)
    assert (robot.node.round, robot.node.decision) == (1, None)
    assert robot.said(StatementKind.SUPPORT, 1) == [0]


def test_all_neither_uses_two_fixed_coins_then_local_coin() -> None:
    thrown = set()
    for seed in range(20):
        robot = Robot(FOUR, seed)
        robot.node.propose(0)
        for round_, side in enumerate((1, 0, None)):
            for value in (0, 1):
                robot.hear(StatementKind.SUPPORT, round_, value, 1, 2, 3)
            for sender in (1, 2, 3):
                robot.hear(StatementKind.AUX, round_, sender % 2, sender)
            robot.hear(StatementKind.SUPPORT_GRADE, round_, NEITHER, 1, 2, 3)
            robot.hear(StatementKind.GRADE, round_, NEITHER, 1, 2, 3)
            assert robot.node.round == round_ + 1
            gone_on_with = robot.said(StatementKind.SUPPORT, round_ + 1)
            if side is None:
                thrown.update(gone_on_with)
            else:
                assert gone_on_with == [side]
    assert thrown == {0, 1}


def test_neither_is_never_decided_and_END_for_it_is_rejected() -> None:
    robot = second_half(FOUR, NEITHER)
    robot.hear(StatementKind.GRADE, 0, NEITHER, 1, 2, 3)
    assert robot.node.decision is None and robot.said(StatementKind.END) == []
    assert not robot.node.receive(1, StatementKind.END, 0, NEITHER)


def test_END_counts_in_both_phases_of_later_rounds() -> None:
    robot = Robot(SEVEN)
    robot.hear(StatementKind.END, 0, 1, 1, 2)
    robot.node.propose(1)
    robot.hear(StatementKind.SUPPORT, 0, 1, 3, 4)
    assert robot.said(StatementKind.AUX) == [1]
    robot.hear(StatementKind.AUX, 0, 1, 3, 4)
    assert robot.said(StatementKind.SUPPORT_GRADE) == [1]
    robot.hear(StatementKind.SUPPORT_GRADE, 0, 1, 3, 4)
    assert robot.said(StatementKind.GRADE) == [1]
    robot.hear(StatementKind.GRADE, 0, 1, 3)
    assert robot.node.decision is None
    robot.hear(StatementKind.GRADE, 0, 1, 4)
    assert robot.node.decision == 1


@pytest.mark.parametrize(
    ('kind', 'value'), [(StatementKind.SUPPORT, 1), (StatementKind.SUPPORT_GRADE, 0)]
)
def test_support_is_relayed_for_past_rounds(kind: StatementKind, value: int) -> None:
    robot = Robot(SEVEN)
    robot.node.propose(0)
    robot.hear(StatementKind.SUPPORT, 0, 0, 1, 2, 3, 4)
    robot.hear(StatementKind.AUX, 0, 0, 1, 2, 3, 4)
    robot.hear(StatementKind.SUPPORT_GRADE, 0, NEITHER, 1, 2, 3, 4)
    robot.hear(StatementKind.GRADE, 0, NEITHER, 1, 2, 3, 4)
    assert robot.node.round == 1
    before = robot.said(kind)
    robot.hear(kind, 0, 1, 1, 2)
    assert robot.said(kind) == before
    robot.hear(kind, 0, 1, 3)
    assert robot.said(kind) == [*before, 1]


# -- the rules with crash faults only --------------------------------------------------------------


def crash_first_half(thresholds: QuorumSizes, *held: int) -> Robot:
    """Return robot 0 with input `held[0]` and the remaining AUX votes from robots 1, 2, ..."""
    robot = Robot(thresholds)
    robot.node.propose(held[0])
    for sender, side in enumerate(held[1:], start=1):
        robot.hear(StatementKind.AUX, 0, side, sender)
    return robot


def test_crash_mode_skips_support_step() -> None:
    robot = crash_first_half(FIVE_CRASH, 1)
    assert robot.said(StatementKind.AUX) == [1] and robot.said(StatementKind.SUPPORT) == []


def test_crash_mode_first_phase_outputs_majority_value() -> None:
    assert crash_first_half(FIVE_CRASH, 1, 1).said(StatementKind.GRADE) == []
    assert crash_first_half(FIVE_CRASH, 1, 1, 1).said(StatementKind.GRADE) == [1]


def test_robot_votes_in_every_round_before_advancing() -> None:
    # Robot 0 crashes after reaching only robot 1, which has no input yet. If robot 1 advanced to
    # round 1 on the other two votes, robot 2 would wait forever for a second vote.
    net = BinaryNet(graded(THREE_CRASH, Random(1)), {0: 0, 1: None, 2: 1})
    net.deliver(lambda sender, to, word: to != 2 and word[1] == 0)
    net.waiting = [entry for entry in net.waiting if entry[0] != 0]
    net.crash(0, Random(1))
    net.run(first_in_first_out)
    net.propose(1, 1)
    net.run(first_in_first_out)
    net.hold_to_the_end()


def test_robot_without_input_decides_from_peer_votes() -> None:
    net = BinaryNet(graded(THREE_CRASH, Random(1)), {0: 1, 1: 1, 2: None})
    net.run(first_in_first_out)
    assert net.hold_to_the_end() == 1


def test_crash_mode_first_phase_outputs_neither_without_majority() -> None:
    assert crash_first_half(FIVE_CRASH, 1, 1, 0).said(StatementKind.GRADE) == [NEITHER]
    # Three of six are not a majority, even though only one robot voted against them.
    assert crash_first_half(QuorumSizes(6, 2, False), 1, 1, 1, 0).said(StatementKind.GRADE) == [
        NEITHER
    ]


@pytest.mark.parametrize(
    ('own', 'grades', 'decision', 'round_', 'gone_on_with'),
    [
        (0, (0, 0), 0, 0, []),
        (0, (0, NEITHER), None, 1, [0]),
        (0, (NEITHER, NEITHER), None, 1, [0]),
        (NEITHER, (0, NEITHER), None, 1, [0]),
        # With only NEITHER, the coin of round 0 is adopted.
        (NEITHER, (NEITHER, NEITHER), None, 1, [1]),
    ],
)
def test_crash_mode_decides_on_f_plus_1_grades_and_adopts_on_one(
    own: int, grades: tuple[int, int], decision: int | None, round_: int, gone_on_with: list[int]
) -> None:
    robot = crash_first_half(FIVE_CRASH, 0, 0, 1 if own == NEITHER else 0)
    assert robot.said(StatementKind.GRADE) == [own]
    robot.hear(StatementKind.GRADE, 0, grades[0], 1)
    assert (robot.node.round, robot.node.decision) == (0, None)
    robot.hear(StatementKind.GRADE, 0, grades[1], 2)
    assert (robot.node.round, robot.node.decision) == (round_, decision)
    assert robot.said(StatementKind.AUX, 1) == gone_on_with


# -- results of a half round -----------------------------------------------------------------------


def came_out(thresholds: QuorumSizes, me: int, own: int, heard: list[tuple[int, int]]) -> int:
    """Return the first half's result at a robot with input `own` and the AUX votes `heard`."""
    statements = OwnStatements('s', 1, thresholds.robots)
    node = GradedAgreement(thresholds, me, ABOUT, statements, Random(1))
    node.propose(own)
    if thresholds.lies:
        # Make both values possible, the robot's own value first.
        for side in (own, 1 - own):
            for sender in range(thresholds.robots):
                node.receive(sender, StatementKind.SUPPORT, 0, side)
    for sender, side in heard:
        node.receive(sender, StatementKind.AUX, 0, side)
    kind = StatementKind.SUPPORT_GRADE if thresholds.lies else StatementKind.GRADE
    (value,) = [value for k, r, value in statements.votes(ABOUT) if k is kind]
    return value


@pytest.mark.slow
@pytest.mark.parametrize('thresholds', [FOUR, QuorumSizes(5, 1, True), THREE_CRASH, FIVE_CRASH])
def test_phase_outputs_at_most_one_binary_value_for_any_vote_subset(
    thresholds: QuorumSizes,
) -> None:
    liars = thresholds.faults if thresholds.lies else 0
    honest = range(thresholds.robots - liars)
    for held in product((0, 1), repeat=len(honest)):
        outs = set()
        for me in honest:
            others = [robot for robot in range(thresholds.robots) if robot != me]
            for order in permutations(others, thresholds.responsive - 1):
                # A liar may send a different AUX vote to each robot.
                for lies in product((0, 1), repeat=liars):
                    sides = (*held, *lies)
                    heard = [(robot, sides[robot]) for robot in order]
                    outs.add(came_out(thresholds, me, held[me], heard))
        assert not outs >= {0, 1}, held
        assert outs - {NEITHER} <= set(held)


def sides_out_by_round(net: BinaryNet, kind: StatementKind) -> dict[int, set[int]]:
    """Return the values that the first half of each round yielded before any robot decided."""
    sides: dict[int, set[int]] = {}
    for _, (said, round_, value) in net.said:
        if said is StatementKind.END:
            break
        if said is kind and value != NEITHER:
            sides.setdefault(round_, set()).add(value)
    return sides


# -- full runs -------------------------------------------------------------------------------------

ALL = [*STRATEGIES, 'two faces']


@pytest.mark.parametrize('strategy', ALL)
@pytest.mark.parametrize('inputs', list(product((0, 1), repeat=3)))
def test_four_robots_with_one_liar_agree_for_all_inputs(
    inputs: tuple[int, ...], strategy: str
) -> None:
    for seed in range(8):
        random = Random(f'{seed} {inputs} {strategy}')
        net = play(
            graded(FOUR, random),
            dict(enumerate(inputs)),
            [3],
            strategy,
            random,
            shuffled(random),
            random.sample(range(3), seed % 3),
        )
        if len(set(inputs)) == 1:
            assert net.hold_to_the_end() == inputs[0], seed
        sides = sides_out_by_round(net, StatementKind.SUPPORT_GRADE)
        assert all(len(out) == 1 for out in sides.values()), (seed, sides)


@pytest.mark.parametrize('strategy', ALL)
def test_seven_robots_with_two_liars_end_in_agreement(strategy: str) -> None:
    for seed in range(8):
        random = Random(f'{seed} {strategy}')
        inputs = {robot: random.getrandbits(1) for robot in range(5)}
        slow = random.sample(range(5), seed % 4)
        play(graded(SEVEN, random), inputs, [5, 6], strategy, random, shuffled(random), slow)


@pytest.mark.parametrize('thresholds', [THREE_CRASH, FIVE_CRASH])
def test_crash_mode_agrees_for_all_inputs_and_crash_points(thresholds: QuorumSizes) -> None:
    robots = range(thresholds.robots)
    for inputs in product((0, 1), repeat=thresholds.robots):
        for seed in range(6):
            random = Random(f'{seed} {inputs}')
            net = BinaryNet(graded(thresholds, random), dict(enumerate(inputs)))
            crashing = random.sample(robots, random.randint(0, thresholds.faults))
            last_word = {robot: random.randrange(60) for robot in crashing}
            words = 0
            while net.waiting:
                for robot in [robot for robot, last in last_word.items() if last <= words]:
                    del last_word[robot]
                    net.crash(robot, random)
                if net.waiting:
                    net.step(shuffled(random))
                words += 1
            assert {*net.acted_on, net.hold_to_the_end()} == {net.hold_to_the_end()}, (seed, inputs)
            if len(set(inputs)) == 1:
                assert net.hold_to_the_end() == inputs[0], seed
            sides = sides_out_by_round(net, StatementKind.GRADE)
            assert all(len(out) == 1 for out in sides.values()), (seed, sides)


@pytest.mark.slow
@settings(max_examples=80)
@given(
    inputs=st.tuples(*[st.integers(0, 1)] * 3),
    strategy=st.sampled_from(ALL),
    order=st.lists(st.integers(0, 50), max_size=120),
    seed=st.integers(0, 1000),
)
def test_four_robots_agree_under_any_message_order(
    inputs: tuple[int, ...], strategy: str, order: list[int], seed: int
) -> None:
    random = Random(seed)
    play(graded(FOUR, random), dict(enumerate(inputs)), [3], strategy, random, chosen(order))


def test_unanimous_input_is_decided_in_first_round() -> None:
    for thresholds, side in product((FOUR, SEVEN, THREE_CRASH, FIVE_CRASH), (0, 1)):
        random = Random(side)
        inputs = dict.fromkeys(range(thresholds.robots), side)
        net = BinaryNet(graded(thresholds, random), inputs)
        net.run(shuffled(random))
        assert net.hold_to_the_end() == side
        assert {net[robot].round for robot in inputs} == {0}


# -- contradictory and invalid votes ---------------------------------------------------------------


@pytest.mark.parametrize(
    ('first', 'second'),
    [
        ((StatementKind.AUX, 0, 0), (StatementKind.AUX, 0, 1)),
        ((StatementKind.GRADE, 2, 0), (StatementKind.GRADE, 2, 1)),
        ((StatementKind.GRADE, 2, NEITHER), (StatementKind.GRADE, 2, 1)),
        ((StatementKind.END, 0, 0), (StatementKind.END, 0, 1)),
    ],
)
def test_conflicting_vote_is_detected_and_first_vote_is_kept(
    first: tuple[StatementKind, int, int], second: tuple[StatementKind, int, int]
) -> None:
    robot = Robot(FOUR)
    assert robot.node.receive(1, *first)
    assert not robot.node.receive(1, *second)
    assert robot.node.receive(1, *first)
    assert robot.node.receive(2, *second)


@pytest.mark.parametrize(
    'word',
    [
        (StatementKind.SUPPORT, 0, 2),
        (StatementKind.AUX, 0, 2),
        (StatementKind.CONF, 0, 1),
        (StatementKind.SUPPORT_GRADE, 0, 3),
        (StatementKind.GRADE, 0, 3),
        (StatementKind.END, 0, 2),
    ],
)
def test_invalid_vote_is_rejected_without_state_change(
    word: tuple[StatementKind, int, int],
) -> None:
    robot = Robot(FOUR)
    robot.node.propose(0)
    before = robot.statements.full_statement(False)
    assert not any(robot.node.receive(sender, *word) for sender in (1, 2, 3))
    assert robot.statements.full_statement(False) == before and robot.node.decision is None


def test_local_coin_agreement_ignores_coin_shares() -> None:
    robot = Robot(FOUR)
    robot.node.propose(0)
    before = robot.statements.full_statement(False)
    robot.node.receive_share(1, 0, b'share')
    assert robot.statements.full_statement(False) == before and robot.node.invalid_share_count == 0


def test_lagging_robot_catches_up() -> None:
    random = Random(3)
    net = BinaryNet(graded(FOUR, random), {0: 0, 1: 1, 2: 1, 3: 0})
    net.deliver(lambda sender, to, word: to != 3 and sender != 3)
    assert net[3].round == 0 and net[3].decision is None
    net.run(first_in_first_out)
    net.hold_to_the_end()
