"""Tests of binary agreement with a common coin: each rule, and all inputs against all liars."""

from __future__ import annotations

from collections.abc import Callable
from itertools import product
from random import Random

from agreement_liars import STRATEGIES, play
from agreement_net import (
    ABOUT,
    BinaryNet,
    IdealCoin,
    chosen,
    coin_of,
    common,
    first_in_first_out,
    share_of,
    shuffled,
)
from hypothesis import given, settings
from hypothesis import strategies as st
import pytest

from swarm_consensus.features.agreed.protocol.binary import BinaryAgreement
from swarm_consensus.features.agreed.protocol.coin import fixed_coin
from swarm_consensus.features.agreed.protocol.messages import StatementKind
from swarm_consensus.features.agreed.protocol.quorum import QuorumSizes
from swarm_consensus.features.agreed.protocol.rounds import ROUNDS_AHEAD
from swarm_consensus.features.agreed.protocol.statements import OwnStatements

FOUR = QuorumSizes(4, 1, True)
SEVEN = QuorumSizes(7, 2, True)
BOTH = 3
END = (StatementKind.END, 0, 1)


class Robot:
    """Robot 0 of a swarm, which receives messages only from the test."""

    def __init__(
        self,
        thresholds: QuorumSizes = FOUR,
        coin: Callable[[int], int] = lambda round_: 1,
        **seams: object,
    ) -> None:
        self.statements = OwnStatements('s', 1, thresholds.robots)
        self.node = BinaryAgreement(
            thresholds, 0, ABOUT, self.statements, IdealCoin(0, thresholds.faults, coin), **seams
        )

    def hear(self, kind: StatementKind, round_: int, value: int, *senders: int) -> None:
        for sender in senders:
            assert self.node.receive(sender, kind, round_, value)

    def said(self, kind: StatementKind, round_: int = 0) -> list[int]:
        return [value for k, r, value in self.statements.votes(ABOUT) if (k, r) == (kind, round_)]

    @property
    def shares(self) -> list[int]:
        return [round_ for _, round_, _ in self.statements.full_statement(False).shares]


# -- the rules, one at a time ---------------------------------------------------------------------


@pytest.mark.parametrize('thresholds', [FOUR, SEVEN])
def test_SUPPORT_is_relayed_at_f_plus_1_supporters(thresholds: QuorumSizes) -> None:
    robot = Robot(thresholds)
    robot.node.propose(0)
    for sender in range(1, thresholds.faults + 1):
        robot.hear(StatementKind.SUPPORT, 0, 1, sender)
        assert robot.said(StatementKind.SUPPORT) == [0]
    robot.hear(StatementKind.SUPPORT, 0, 1, thresholds.faults + 1)
    assert robot.said(StatementKind.SUPPORT) == [0, 1]


@pytest.mark.parametrize('thresholds', [FOUR, SEVEN])
def test_AUX_is_sent_at_2f_plus_1_supporters(thresholds: QuorumSizes) -> None:
    robot = Robot(thresholds)
    robot.node.propose(1)
    # The robot's own support counts towards the 2f + 1.
    for sender in range(1, 2 * thresholds.faults):
        robot.hear(StatementKind.SUPPORT, 0, 1, sender)
        assert robot.said(StatementKind.AUX) == []
    robot.hear(StatementKind.SUPPORT, 0, 1, 2 * thresholds.faults)
    assert robot.said(StatementKind.AUX) == [1]


def test_AUX_is_sent_only_for_first_accepted_value() -> None:
    robot = Robot()
    robot.node.propose(0)
    robot.hear(StatementKind.SUPPORT, 0, 0, 1, 2)
    robot.hear(StatementKind.SUPPORT, 0, 1, 1, 2, 3)
    assert robot.said(StatementKind.AUX) == [0] and robot.said(StatementKind.SUPPORT) == [0, 1]


def test_AUX_is_not_counted_until_its_value_is_accepted() -> None:
    robot = Robot()
    robot.node.propose(1)
    robot.hear(StatementKind.SUPPORT, 0, 1, 1, 2)
    robot.hear(StatementKind.AUX, 0, 1, 1)
    robot.hear(StatementKind.AUX, 0, 0, 2)
    assert robot.node.round == 0
    robot.hear(StatementKind.SUPPORT, 0, 0, 2, 3)
    # Both values were seen, so round 1 starts with the coin's value, 1.
    assert (robot.node.round, robot.said(StatementKind.SUPPORT, 1)) == (1, [1])


def test_single_value_matching_the_coin_is_decided() -> None:
    robot = Robot()
    robot.node.propose(1)
    robot.hear(StatementKind.SUPPORT, 0, 1, 1, 2)
    robot.hear(StatementKind.AUX, 0, 1, 1)
    assert robot.node.decision is None
    robot.hear(StatementKind.AUX, 0, 1, 2)
    assert robot.node.decision == 1 and robot.said(StatementKind.END) == [1]


def test_single_value_differing_from_the_coin_carries_to_next_round() -> None:
    robot = Robot()
    robot.node.propose(0)
    robot.hear(StatementKind.SUPPORT, 0, 0, 1, 2)
    robot.hear(StatementKind.AUX, 0, 0, 1, 2)
    assert robot.node.decision is None
    assert (robot.node.round, robot.said(StatementKind.SUPPORT, 1)) == (1, [0])


def both_possible(robot: Robot, round_: int) -> None:
    robot.hear(StatementKind.SUPPORT, round_, 0, 1, 2, 3)
    robot.hear(StatementKind.SUPPORT, round_, 1, 1, 2, 3)


def test_coin_share_is_withheld_until_n_minus_f_CONFs() -> None:
    robot = Robot(fixed=lambda round_: None)
    robot.node.propose(0)
    both_possible(robot, 0)
    robot.hear(StatementKind.AUX, 0, 1, 1)
    assert robot.said(StatementKind.CONF) == []
    robot.hear(StatementKind.AUX, 0, 1, 2)
    assert robot.said(StatementKind.CONF) == [BOTH] and robot.shares == []
    robot.hear(StatementKind.CONF, 0, 2, 1)
    assert robot.shares == []
    robot.hear(StatementKind.CONF, 0, 2, 2)
    assert robot.shares == [0]


def test_CONF_contains_seen_values_not_all_accepted_values() -> None:
    robot = Robot(fixed=lambda round_: None)
    robot.node.propose(0)
    both_possible(robot, 0)
    robot.hear(StatementKind.AUX, 0, 0, 1, 2)
    assert robot.said(StatementKind.CONF) == [1]


def test_CONF_is_not_counted_until_its_values_are_accepted() -> None:
    robot = Robot(fixed=lambda round_: None)
    robot.node.propose(1)
    robot.hear(StatementKind.SUPPORT, 0, 1, 1, 2)
    robot.hear(StatementKind.AUX, 0, 1, 1, 2)
    robot.hear(StatementKind.CONF, 0, BOTH, 1)
    robot.hear(StatementKind.CONF, 0, 1, 2)
    assert robot.shares == []
    robot.hear(StatementKind.SUPPORT, 0, 0, 2, 3)
    assert robot.shares == [0]


def test_n_minus_f_single_value_CONFs_decide_despite_own_mixed_CONF() -> None:
    robot = Robot(SEVEN, fixed=lambda round_: None)
    robot.node.propose(1)
    robot.hear(StatementKind.SUPPORT, 0, 1, *range(1, 7))
    robot.hear(StatementKind.SUPPORT, 0, 0, *range(1, 7))
    robot.hear(StatementKind.AUX, 0, 1, 1, 2, 3)
    robot.hear(StatementKind.AUX, 0, 0, 4)
    assert robot.said(StatementKind.CONF) == [BOTH]
    robot.hear(StatementKind.CONF, 0, 2, 1, 2, 3)
    robot.hear(StatementKind.CONF, 0, BOTH, 4)
    for sender in (1, 2):
        robot.node.receive_share(sender, 0, share_of(sender, 0))
    # Four robots saw only 1 and two saw both, so the coin's value is adopted without a decision.
    assert (robot.node.round, robot.node.decision) == (1, None)

    robot = Robot(SEVEN, fixed=lambda round_: None)
    robot.node.propose(1)
    robot.hear(StatementKind.SUPPORT, 0, 1, *range(1, 7))
    robot.hear(StatementKind.SUPPORT, 0, 0, *range(1, 7))
    robot.hear(StatementKind.CONF, 0, 2, 1, 2, 3, 4, 5)
    robot.hear(StatementKind.AUX, 0, 1, 1, 2, 3)
    robot.hear(StatementKind.AUX, 0, 0, 4)
    for sender in (1, 2):
        robot.node.receive_share(sender, 0, share_of(sender, 0))
    assert robot.said(StatementKind.CONF) == [BOTH] and robot.node.decision == 1


def test_fixed_coin_rounds_skip_CONF_and_coin_shares() -> None:
    assert [fixed_coin(round_) for round_ in range(7)] == [1, 0, None, 1, 0, None, 1]
    net = BinaryNet(common(FOUR, coin_of(Random(5))), {0: 0, 1: 1, 2: 0, 3: 1})
    net.run(shuffled(Random(5)))
    rounds = {word[1] for _, word in net.said if word[0] in (None, StatementKind.CONF)}
    assert all(fixed_coin(round_) is None for round_ in rounds)


def up_to_the_coin() -> Robot:
    robot = Robot(SEVEN, fixed=lambda round_: None)
    robot.node.propose(1)
    robot.hear(StatementKind.SUPPORT, 0, 1, 1, 2, 3, 4)
    robot.hear(StatementKind.AUX, 0, 1, 1, 2, 3, 4)
    robot.hear(StatementKind.CONF, 0, 2, 1, 2, 3, 4)
    assert robot.shares == [0] and robot.node.decision is None
    return robot


def test_invalid_coin_share_is_counted_once_and_never_used() -> None:
    robot = up_to_the_coin()
    robot.node.receive_share(5, 0, b'none')
    # Another robot's share is refused too, and a second share from robot 5 is ignored.
    robot.node.receive_share(6, 0, share_of(1, 0))
    robot.node.receive_share(5, 0, b'again')
    assert robot.node.invalid_share_count == 2
    robot.node.receive_share(5, 0, share_of(5, 0))
    robot.node.receive_share(1, 0, share_of(1, 0))
    assert robot.node.decision is None
    robot.node.receive_share(2, 0, share_of(2, 0))
    # The f + 1 = 3 shares are the robot's own and those of robots 1 and 2.
    assert robot.node.decision == 1 and robot.node.invalid_share_count == 2


def test_coin_shares_are_verified_lazily() -> None:
    robot = Robot(SEVEN, fixed=lambda round_: None)
    robot.node.receive_share(6, 0, b'none')
    for sender in (5, 4, 3):
        robot.node.receive_share(sender, 0, share_of(sender, 0))
    assert robot.node.invalid_share_count == 0
    robot.node.propose(1)
    robot.hear(StatementKind.SUPPORT, 0, 1, 1, 2, 3, 4)
    robot.hear(StatementKind.AUX, 0, 1, 1, 2, 3, 4)
    robot.hear(StatementKind.CONF, 0, 2, 1, 2, 3, 4)
    assert robot.node.decision == 1 and robot.node.invalid_share_count == 1


def test_first_coin_share_per_sender_is_kept() -> None:
    # A liar can spoil only its own share, and a stored share cannot be replaced.
    robot = Robot(SEVEN, fixed=lambda round_: None)
    for sender in (1, 2):
        robot.node.receive_share(sender, 0, share_of(sender, 0))
        robot.node.receive_share(sender, 0, b'other')
    robot.node.propose(1)
    robot.hear(StatementKind.SUPPORT, 0, 1, 1, 2, 3, 4)
    robot.hear(StatementKind.AUX, 0, 1, 1, 2, 3, 4)
    robot.hear(StatementKind.CONF, 0, 2, 1, 2, 3, 4)
    assert robot.node.decision == 1 and robot.node.invalid_share_count == 0


# -- END ------------------------------------------------------------------------------------------


def test_f_plus_1_ENDs_decide_and_f_do_not() -> None:
    robot = Robot(SEVEN)
    robot.hear(*END, 1, 2)
    assert robot.node.decision is None
    robot.hear(*END, 1)
    assert robot.node.decision is None, 'one robot counts once'
    robot.hear(*END, 3)
    assert robot.node.decision == 1 and robot.said(StatementKind.END) == [1]


def test_END_counts_as_SUPPORT_AUX_and_CONF_in_later_rounds() -> None:
    robot = Robot(SEVEN, coin=lambda round_: 0, fixed=lambda round_: None)
    robot.hear(*END, 1, 2)
    robot.node.propose(1)
    assert robot.said(StatementKind.SUPPORT) == [1] and robot.said(StatementKind.AUX) == []
    for round_ in (0, 1):
        robot.hear(StatementKind.SUPPORT, round_, 1, 3, 4)
        assert robot.said(StatementKind.AUX, round_) == [1]
        robot.hear(StatementKind.AUX, round_, 1, 3, 4)
        assert robot.said(StatementKind.CONF, round_) == [2]
        robot.hear(StatementKind.CONF, round_, 2, 3, 4)
        assert robot.shares == list(range(round_ + 1))
        for sender in (3, 4):
            robot.node.receive_share(sender, round_, share_of(sender, round_))
        # The coin shows 0, so the robot continues with 1.
        assert robot.said(StatementKind.SUPPORT, round_ + 1) == [1]


def test_END_is_not_counted_in_addition_to_senders_vote_in_same_round() -> None:
    robot = Robot(SEVEN)
    robot.node.propose(1)
    robot.hear(StatementKind.SUPPORT, 0, 1, 1, 2, 3, 4)
    robot.hear(StatementKind.SUPPORT, 0, 0, 1, 2, 3, 4)
    robot.hear(StatementKind.AUX, 0, 0, 1, 2)
    robot.hear(*END, 1, 2)
    robot.hear(StatementKind.AUX, 0, 1, 3, 4)
    # Robots 1 and 2 sent AUX 0, and robots 0, 3 and 4 sent AUX 1, so nothing is decided.
    assert (robot.node.round, robot.node.decision) == (1, None)


def test_f_ENDs_do_not_trigger_SUPPORT() -> None:
    robot = Robot(SEVEN)
    robot.hear(*END, 1, 2)
    robot.node.propose(0)
    assert robot.said(StatementKind.SUPPORT) == [0]
    robot.hear(StatementKind.SUPPORT, 0, 1, 3)
    assert robot.said(StatementKind.SUPPORT) == [0, 1]


# -- contradictory and invalid votes ---------------------------------------------------------------


@pytest.mark.parametrize(
    ('first', 'second'),
    [
        ((StatementKind.AUX, 0, 0), (StatementKind.AUX, 0, 1)),
        ((StatementKind.CONF, 3, 1), (StatementKind.CONF, 3, 2)),
        ((StatementKind.CONF, 3, 3), (StatementKind.CONF, 3, 2)),
        ((StatementKind.END, 0, 0), (StatementKind.END, 0, 1)),
    ],
)
def test_conflicting_vote_is_detected_and_first_vote_is_kept(
    first: tuple[StatementKind, int, int], second: tuple[StatementKind, int, int]
) -> None:
    robot = Robot()
    assert robot.node.receive(1, *first)
    assert robot.node.receive(1, *first)
    assert not robot.node.receive(1, *second)
    assert robot.node.receive(1, *first)
    assert robot.node.receive(2, *second)


def test_SUPPORT_for_both_values_is_not_a_contradiction() -> None:
    robot = Robot()
    assert robot.node.receive(1, StatementKind.SUPPORT, 0, 0) and robot.node.receive(
        1, StatementKind.SUPPORT, 0, 1
    )


@pytest.mark.parametrize(
    'word',
    [
        (StatementKind.SUPPORT, 0, 2),
        (StatementKind.AUX, 0, 2),
        (StatementKind.AUX, 0, 3),
        (StatementKind.CONF, 0, 0),
        (StatementKind.SUPPORT_GRADE, 0, 0),
        (StatementKind.GRADE, 0, 1),
        (StatementKind.END, 0, 2),
        (StatementKind.END, 0, 3),
    ],
)
def test_invalid_vote_is_rejected_without_state_change(
    word: tuple[StatementKind, int, int],
) -> None:
    robot = Robot()
    robot.node.propose(0)
    before = robot.statements.full_statement(False)
    assert not any(robot.node.receive(sender, *word) for sender in (1, 2, 3))
    assert robot.statements.full_statement(False) == before and robot.node.decision is None


def test_votes_for_far_future_rounds_are_not_stored() -> None:
    robot = Robot()
    robot.node.propose(1)
    for round_ in (ROUNDS_AHEAD, ROUNDS_AHEAD + 1, 10_000):
        assert robot.node.receive(1, StatementKind.AUX, round_, 0)
        robot.node.receive_share(1, round_, b'none')
    assert not robot.node.receive(1, StatementKind.AUX, ROUNDS_AHEAD, 1)
    # This would be a contradiction if the earlier vote had been stored.
    assert robot.node.receive(1, StatementKind.AUX, ROUNDS_AHEAD + 1, 1)


# -- late robots ----------------------------------------------------------------------------------


def test_SUPPORT_is_relayed_for_past_rounds() -> None:
    robot = Robot(SEVEN)
    robot.node.propose(0)
    robot.hear(StatementKind.SUPPORT, 0, 0, 1, 2, 3, 4)
    robot.hear(StatementKind.AUX, 0, 0, 1, 2, 3, 4)
    assert robot.node.round == 1 and robot.said(StatementKind.SUPPORT) == [0]
    robot.hear(StatementKind.SUPPORT, 0, 1, 1, 2)
    assert robot.said(StatementKind.SUPPORT) == [0]
    robot.hear(StatementKind.SUPPORT, 0, 1, 3)
    assert robot.said(StatementKind.SUPPORT) == [0, 1]
    # A finished round gets no other votes.
    robot.hear(StatementKind.SUPPORT, 0, 1, 4, 5)
    assert robot.said(StatementKind.AUX) == [0]


def test_lagging_robot_catches_up_on_all_rounds() -> None:
    net = BinaryNet(common(FOUR, coin_of(Random(3))), {0: 0, 1: 1, 2: 1, 3: 0})
    net.deliver(lambda sender, to, word: to != 3 and sender != 3)
    assert net[3].round == 0
    net.run(first_in_first_out)
    net.hold_to_the_end()


def test_robot_without_input_participates_and_decides() -> None:
    net = BinaryNet(common(FOUR, coin_of(Random(4))), {0: 1, 1: 1, 2: 1, 3: None})
    net.run(shuffled(Random(4)))
    assert net.hold_to_the_end() == 1


def test_second_input_is_ignored() -> None:
    robot = Robot()
    robot.node.propose(0)
    robot.node.propose(1)
    assert robot.said(StatementKind.SUPPORT) == [0]


# -- full runs -------------------------------------------------------------------------------------


@pytest.mark.parametrize('strategy', [*STRATEGIES, 'two faces'])
@pytest.mark.parametrize('inputs', list(product((0, 1), repeat=3)))
def test_four_robots_with_one_liar_agree_for_all_inputs(
    inputs: tuple[int, ...], strategy: str
) -> None:
    for seed in range(8):
        random = Random(f'{seed} {inputs} {strategy}')
        make = common(FOUR, coin_of(random))
        net = play(make, dict(enumerate(inputs)), [3], strategy, random, shuffled(random))
        if len(set(inputs)) == 1:
            assert net.hold_to_the_end() == inputs[0], seed


@pytest.mark.parametrize('inputs', list(product((0, 1), repeat=4)))
def test_four_honest_robots_agree_for_all_inputs(inputs: tuple[int, ...]) -> None:
    for seed in range(4):
        random = Random(f'{seed} {inputs}')
        play(
            common(FOUR, coin_of(random)),
            dict(enumerate(inputs)),
            [],
            'silence',
            random,
            shuffled(random),
        )


@pytest.mark.parametrize('strategy', [*STRATEGIES, 'two faces'])
def test_seven_robots_with_two_liars_end_in_agreement(strategy: str) -> None:
    for seed in range(8):
        random = Random(f'{seed} {strategy}')
        inputs = {robot: random.getrandbits(1) for robot in range(5)}
        play(common(SEVEN, coin_of(random)), inputs, [5, 6], strategy, random, shuffled(random))


@pytest.mark.slow
@settings(max_examples=80)
@given(
    inputs=st.tuples(*[st.integers(0, 1)] * 3),
    strategy=st.sampled_from([*STRATEGIES, 'two faces']),
    order=st.lists(st.integers(0, 50), max_size=120),
    seed=st.integers(0, 1000),
)
def test_four_robots_agree_under_any_message_order(
    inputs: tuple[int, ...], strategy: str, order: list[int], seed: int
) -> None:
    random = Random(seed)
    make = common(FOUR, coin_of(random))
    play(make, dict(enumerate(inputs)), [3], strategy, random, chosen(order))


def test_unanimous_input_is_decided_in_round_with_matching_fixed_coin() -> None:
    for side, rounds in ((1, 0), (0, 1)):
        random = Random(side)
        inputs = dict.fromkeys(range(4), side)
        net = play(common(FOUR, coin_of(random)), inputs, [], 'silence', random, shuffled(random))
        assert net.hold_to_the_end() == side
        assert max(net[robot].round for robot in inputs) == rounds
        assert all(word[0] is not None for _, word in net.said), 'no share was needed'
