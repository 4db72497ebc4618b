"""Tests that a robot fills each slot only once, across any number of reboots."""

from __future__ import annotations

from random import Random

from agreement_liars import play
from agreement_net import BinaryNet, chosen, coin_of, common, graded, shuffled
from hypothesis import given, settings
from hypothesis import strategies as st
import pytest

from swarm_consensus.features.agreed.protocol.messages import Statement, StatementKind
from swarm_consensus.features.agreed.protocol.quorum import QuorumSizes
from swarm_consensus.features.agreed.protocol.statements import OwnStatements, mask_of, members

FOUR = QuorumSizes(4, 1, True)
SEVEN = QuorumSizes(7, 2, True)
THREE_CRASH = QuorumSizes(3, 1, False)
ONCE = [kind for kind in StatementKind if not kind.allows_several_values]


def test_only_support_kinds_allow_multiple_values() -> None:
    assert {kind for kind in StatementKind if kind.allows_several_values} == {
        StatementKind.SUPPORT,
        StatementKind.SUPPORT_GRADE,
    }


@pytest.mark.parametrize('kind', ONCE)
def test_second_vote_in_a_slot_is_not_sent(kind: StatementKind) -> None:
    statements = OwnStatements('s', 1, 4)
    assert statements.vote(kind, 2, 5, 1) == 1
    assert statements.vote(kind, 2, 5, 0) == 1
    assert statements.take_new().votes == ((kind, 5, 1, mask_of([2])),)
    assert statements.vote(kind, 2, 5, 0) == 1
    assert statements.has_nothing_new and statements.take_new().votes == ()


def test_vote_slots_are_keyed_by_kind_proposer_and_round() -> None:
    statements = OwnStatements('s', 1, 4)
    for place, (kind, proposer, round_) in enumerate(
        [
            (StatementKind.AUX, 0, 0),
            (StatementKind.AUX, 0, 1),
            (StatementKind.AUX, 1, 0),
            (StatementKind.CONF, 0, 0),
        ]
    ):
        assert not statements.has_voted(kind, proposer, round_)
        assert statements.vote(kind, proposer, round_, 1 - place % 2) == 1 - place % 2
        assert statements.has_voted(kind, proposer, round_)


@pytest.mark.parametrize('kind', [StatementKind.SUPPORT, StatementKind.SUPPORT_GRADE])
def test_support_is_sent_once_per_value(kind: StatementKind) -> None:
    statements = OwnStatements('s', 1, 4)
    for _ in range(2):
        for value in (0, 1):
            assert statements.vote(kind, 0, 0, value) == value
    assert statements.take_new().votes == ((kind, 0, 0, b'\x01'), (kind, 0, 1, b'\x01'))
    assert statements.has_voted(kind, 0, 0, 1) and not statements.has_voted(kind, 0, 0, 2)


def test_second_echo_or_ready_returns_first_hash() -> None:
    statements = OwnStatements('s', 1, 4)
    assert statements.echo(0, b'a') == b'a' and statements.echo(0, b'b') == b'a'
    assert statements.ready(0, b'a') == b'a' and statements.ready(0, b'b') == b'a'
    assert statements.echo(1, b'b') == b'b'
    assert (statements.echoed_hash(0), statements.ready_hash(0), statements.ready_hash(1)) == (
        b'a',
        b'a',
        None,
    )
    statement = statements.take_new()
    assert (statement.echoes, statement.readies) == (((0, b'a'), (1, b'b')), ((0, b'a'),))


def test_coin_share_is_sent_once() -> None:
    statements = OwnStatements('s', 1, 4)
    for share in (b'first', b'second'):
        statements.share(0, 2, share)
    assert statements.take_new().shares == ((0, 2, b'first'),) and statements.has_nothing_new


def test_batch_is_ready_once_every_input_has_a_new_vote_until_taken() -> None:
    for say in (
        lambda statements, about: statements.echo(about, b'hash'),
        lambda statements, about: statements.ready(about, b'hash'),
        lambda statements, about: statements.vote(StatementKind.AUX, about, 3, about % 2),
    ):
        statements = OwnStatements('s', 1, 4)
        statements.vote(StatementKind.AUX, 0, 0, 1)
        for about in range(4):
            assert not statements.is_batch_complete
            say(statements, about)
            say(statements, about)
        assert statements.is_batch_complete
        statements.take_new()
        assert not statements.is_batch_complete


def test_outcome_is_announced_once_and_never_overwritten() -> None:
    statements = OwnStatements('s', 1, 4)
    assert not statements.has_unsent_completion
    statements.settle(b'outcome')
    statements.settle(b'other')
    # The outcome triggers no message of its own; it is sent with the next statement.
    assert statements.has_nothing_new and statements.has_unsent_completion
    assert statements.take_new().settled == b'outcome'
    assert not statements.has_unsent_completion
    assert statements.take_new().settled == b''
    assert statements.full_statement(False).settled == b'outcome'


def test_votes_are_merged_by_proposer_and_ordered_by_round() -> None:
    statements = OwnStatements('s', 1, 4)
    for round_, proposer in ((0, 0), (0, 9), (1, 3), (0, 2)):
        statements.vote(StatementKind.AUX, proposer, round_, 1)
    assert statements.take_new().votes == (
        (StatementKind.AUX, 0, 1, mask_of([0, 2, 9])),
        (StatementKind.AUX, 1, 1, mask_of([3])),
    )


@pytest.mark.slow
@given(st.sets(st.integers(0, 255)))
def test_robot_mask_round_trips(robots: set[int]) -> None:
    mask = mask_of(robots)
    assert members(mask) == sorted(robots)
    assert len(mask) == (max(robots) // 8 + 1 if robots else 0)
    # Trailing zero bytes do not change a mask's members.
    assert members(mask + b'\0') == sorted(robots)


acts = st.lists(
    st.one_of(
        st.tuples(
            st.just('vote'),
            st.sampled_from(StatementKind),
            st.integers(0, 3),
            st.integers(0, 2),
            st.integers(0, 2),
        ),
        st.tuples(st.sampled_from(['echo', 'ready']), st.integers(0, 3), st.binary(max_size=2)),
        st.tuples(
            st.just('share'),
            st.integers(0, 3),
            st.integers(0, 2),
            st.binary(min_size=1, max_size=2),
        ),
        st.tuples(st.just('settle'), st.binary(min_size=1, max_size=2)),
        st.tuples(st.just('take_new')),
        st.tuples(st.just('reboot')),
    ),
    max_size=40,
)


def slots_of(statement: Statement) -> dict[tuple[object, ...], object]:
    slots: dict[tuple[object, ...], object] = {}
    for proposer, root in statement.echoes:
        slots['echo', proposer] = root
    for proposer, root in statement.readies:
        slots['ready', proposer] = root
    for kind, round_, value, mask in statement.votes:
        for proposer in members(mask):
            slots[kind, proposer, round_, value if kind.allows_several_values else None] = value
    for proposer, round_, share in statement.shares:
        slots['share', proposer, round_] = share
    return slots


@pytest.mark.slow
@given(acts)
def test_each_slot_is_filled_once_across_restarts(acts: list) -> None:
    statements = OwnStatements('s', 1, 4)
    said: dict[tuple[object, ...], object] = {}
    for name, *arguments in acts:
        if name == 'reboot':
            # A reboot neither resends nor loses any vote.
            kept = statements.full_statement(False)
            statements = OwnStatements('s', 1, 4, kept)
            assert statements.has_nothing_new and slots_of(
                statements.full_statement(False)
            ) == slots_of(kept)
            assert statements.full_statement(True).settled == kept.settled
        elif name == 'take_new':
            fresh = slots_of(statements.take_new())
            assert not fresh.keys() & said.keys()
            said.update(fresh)
        else:
            getattr(statements, name)(*arguments)
        everything = slots_of(statements.full_statement(False))
        assert said.items() <= everything.items()
    for kind, round_, value in statements.votes(1):
        assert statements.has_voted(kind, 1, round_, value)


def test_only_full_statement_can_request_a_resend() -> None:
    statements = OwnStatements('s', 7, 4)
    statements.vote(StatementKind.AUX, 0, 0, 1)
    assert statements.full_statement(True).again and not statements.full_statement(False).again
    assert not statements.take_new().again
    assert (statements.full_statement(True).subject, statements.full_statement(True).epoch) == (
        's',
        7,
    )


# -- agreements across reboots ---------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize(
    ('thresholds', 'kind'),
    [(FOUR, 'common'), (FOUR, 'graded'), (THREE_CRASH, 'graded'), (SEVEN, 'common')],
    ids=['common', 'graded', 'crash', 'common of 7'],
)
@settings(max_examples=60)
@given(
    inputs=st.lists(st.integers(0, 1), min_size=7, max_size=7),
    order=st.lists(st.integers(0, 60), max_size=120),
    reboots=st.lists(st.tuples(st.integers(0, 150), st.integers(0, 6)), max_size=10),
    seed=st.integers(0, 1000),
)
def test_restart_at_any_point_preserves_votes_and_agreement(
    thresholds: QuorumSizes,
    kind: str,
    inputs: list[int],
    order: list[int],
    reboots: list[tuple[int, int]],
    seed: int,
) -> None:
    random = Random(seed)
    make = common(thresholds, coin_of(random)) if kind == 'common' else graded(thresholds, random)
    net = BinaryNet(make, dict(enumerate(inputs[: thresholds.robots])))
    left, steps, decided, next_word = sorted(reboots), 0, set(), chosen(order)
    while net.waiting:
        net.step(next_word)
        steps += 1
        decided |= set(net.decisions.values()) - {None}
        while left and left[0][0] <= steps:
            robot = left.pop(0)[1] % thresholds.robots
            before = net.decisions[robot]
            net.reboot(robot)
            assert before in (None, net.decisions[robot]), 'a decision outlives a reboot'
    assert decided == {net.hold_to_the_end()}


@pytest.mark.slow
def test_restarts_with_liars_preserve_agreement() -> None:
    for seed in range(120):
        random = Random(seed)
        make = graded(FOUR, random) if seed % 2 else common(FOUR, coin_of(random))
        left = [6]

        def reboot(net: BinaryNet, random: Random = random, left: list[int] = left) -> None:
            if left[0] and random.random() < 0.05:
                left[0] -= 1
                net.reboot(random.randrange(3))

        inputs = {robot: random.getrandbits(1) for robot in range(3)}
        strategy = random.choice(['noise', 'against each', 'two faces'])
        play(make, inputs, [3], strategy, random, shuffled(random), between=reboot)


def test_restarted_robot_replays_rounds_and_keeps_its_decision() -> None:
    random = Random(2)
    net = BinaryNet(common(FOUR, coin_of(random)), {0: 1, 1: 1, 2: 1, 3: 0})
    net.run(shuffled(random))
    side = net.hold_to_the_end()
    said = set(net.said)
    for robot in range(4):
        net.reboot(robot)
        assert net.decisions[robot] == side
    net.run(shuffled(random))
    assert net.hold_to_the_end() == side
    assert {word for word in net.said if word[1][0] is StatementKind.END} <= said, (
        'END is said once'
    )
    assert all(net[robot].is_finished for robot in range(4))
