"""
Mutation tests: each classic mistake is injected in turn and must be detected.

A mutation replaces one method for one test. test_storm.py checks that the unmodified code passes.
"""

from __future__ import annotations

from collections.abc import Callable
from types import SimpleNamespace

from agreement_storm import FIVE_CRASH, FOUR, SEVEN, storm
import pytest
import test_attack
import test_binary
import test_broadcast
import test_graded
import test_subset
import test_the_end

from swarm_consensus.features.agreed.protocol import statements as statements_module
from swarm_consensus.features.agreed.protocol.binary import BinaryAgreement
from swarm_consensus.features.agreed.protocol.broadcast import ReliableBroadcast
from swarm_consensus.features.agreed.protocol.graded import NEITHER, GradedAgreement
from swarm_consensus.features.agreed.protocol.messages import Statement, StatementKind
from swarm_consensus.features.agreed.protocol.quorum import QuorumSizes
from swarm_consensus.features.agreed.protocol.statements import OwnStatements
from swarm_consensus.features.agreed.protocol.subset import CommonSubset

SEEDS_MAX = 1000
Patch = pytest.MonkeyPatch


def count(monkeypatch: Patch, name: str, wrong: Callable[[QuorumSizes], int]) -> None:
    """Replace a quorum size in all rules."""
    monkeypatch.setattr(QuorumSizes, name, property(wrong))


# -- quorum sizes ----------------------------------------------------------------------------------


def f_robots_are_believed(monkeypatch: Patch) -> None:
    count(monkeypatch, 'one_honest', lambda t: max(1, t.faults))


def two_f_supporters_make_a_side_possible(monkeypatch: Patch) -> None:
    count(monkeypatch, 'honest_majority', lambda t: 2 * t.faults)


def half_of_n_plus_f_echoes_are_enough(monkeypatch: Patch) -> None:
    count(monkeypatch, 'echo', lambda t: (t.robots + t.faults) // 2)


def one_robot_fewer_is_waited_for(monkeypatch: Patch) -> None:
    count(monkeypatch, 'responsive', lambda t: t.robots - t.faults - 1)


def all_robots_are_waited_for(monkeypatch: Patch) -> None:
    count(monkeypatch, 'responsive', lambda t: t.robots)


def half_of_the_robots_are_a_majority(monkeypatch: Patch) -> None:
    count(monkeypatch, 'majority', lambda t: t.robots // 2)


def f_holders_are_enough(monkeypatch: Patch) -> None:
    count(monkeypatch, 'one_surviving', lambda t: t.faults)


# -- the agreement by a common coin ---------------------------------------------------------------


def AUX_is_said_for_every_possible_side(monkeypatch: Patch) -> None:  # noqa: N802
    monkeypatch.setattr(
        statements_module, '_REPEATING', statements_module._REPEATING | {StatementKind.AUX}
    )
    original = BinaryAgreement._update_possible_sides

    def look(node: BinaryAgreement, at: object) -> None:
        original(node, at)
        for side in (0, 1):
            if at.possible >> side & 1:
                node._statements.vote(StatementKind.AUX, node._proposer, node.round, side)

    monkeypatch.setattr(BinaryAgreement, '_update_possible_sides', look)


def AUX_is_counted_for_sides_that_are_not_possible(monkeypatch: Patch) -> None:  # noqa: N802
    original = BinaryAgreement._sides_with_quorum

    def look(node: BinaryAgreement, at: object) -> None:
        original_look(node, at)
        if not at.saw:
            at.saw = original(node, at.aux[0], at.aux[1], 0)

    original_look = BinaryAgreement._update_possible_sides
    monkeypatch.setattr(BinaryAgreement, '_update_possible_sides', look)


def CONF_says_what_is_possible(monkeypatch: Patch) -> None:  # noqa: N802
    original = BinaryAgreement._confirm_sides

    def confirmed(node: BinaryAgreement, at: object) -> int:
        saw, at.saw = at.saw, at.possible
        result = original(node, at)
        at.saw = saw
        return result

    monkeypatch.setattr(BinaryAgreement, '_confirm_sides', confirmed)


def CONF_is_left_out(monkeypatch: Patch) -> None:  # noqa: N802
    monkeypatch.setattr(BinaryAgreement, '_confirm_sides', lambda node, at: at.saw)


def what_was_seen_before_CONF_is_gone_on_with(monkeypatch: Patch) -> None:  # noqa: N802
    original = BinaryAgreement._confirm_sides
    monkeypatch.setattr(
        BinaryAgreement, '_confirm_sides', lambda node, at: original(node, at) and at.saw
    )


def a_side_seen_alone_is_decided_without_the_coin(monkeypatch: Patch) -> None:
    original = BinaryAgreement._flip_coin

    def throw(node: BinaryAgreement, at: object) -> int | None:
        side = original(node, at)
        return side if side is None or at.saw == 3 else at.saw >> 1

    monkeypatch.setattr(BinaryAgreement, '_flip_coin', throw)


def every_robot_throws_a_coin_of_its_own(monkeypatch: Patch) -> None:
    original = BinaryAgreement._flip_coin

    def throw(node: BinaryAgreement, at: object) -> int | None:
        side = original(node, at)
        return None if side is None else side ^ (node._me & 1)

    monkeypatch.setattr(BinaryAgreement, '_flip_coin', throw)


def shares_are_not_checked(monkeypatch: Patch) -> None:
    original = BinaryAgreement._flip_coin

    def throw(node: BinaryAgreement, at: object) -> int | None:
        at.valid.update(at.shares)
        return original(node, at)

    monkeypatch.setattr(BinaryAgreement, '_flip_coin', throw)


def a_share_is_given_at_the_begin_of_a_round(monkeypatch: Patch) -> None:
    original = BinaryAgreement._update_possible_sides

    def look(node: BinaryAgreement, at: object) -> None:
        if node._fixed(node.round) is None:
            node._statements.share(node._proposer, node.round, node._coin.share(node.round))
        original(node, at)

    monkeypatch.setattr(BinaryAgreement, '_update_possible_sides', look)


def a_side_is_supported_only_by_those_who_want_it(monkeypatch: Patch) -> None:
    monkeypatch.setattr(BinaryAgreement, '_relay_support', lambda node, round_, at: None)


def END_is_not_counted_in_later_rounds(monkeypatch: Patch) -> None:  # noqa: N802
    original = BinaryAgreement._update_possible_sides

    def look(node: BinaryAgreement, at: object) -> None:
        ended, node._ended = node._ended, [0, 0]
        original(node, at)
        node._ended = ended

    monkeypatch.setattr(BinaryAgreement, '_update_possible_sides', look)


def END_counts_beside_what_the_same_robot_holds_to(monkeypatch: Patch) -> None:  # noqa: N802
    original = BinaryAgreement._update_possible_sides

    def look(node: BinaryAgreement, at: object) -> None:
        for side in (0, 1):
            at.aux[side] |= node._ended[side]
        original(node, at)

    monkeypatch.setattr(BinaryAgreement, '_update_possible_sides', look)


def who_has_decided_is_silent(monkeypatch: Patch) -> None:
    for agreement in (BinaryAgreement, GradedAgreement):
        original = agreement.receive

        def receive(node: object, *word: object, original: Callable[..., bool] = original) -> bool:
            return node.decision is not None or original(node, *word)

        monkeypatch.setattr(agreement, 'receive', receive)


def who_decided_because_others_had_takes_no_further_part(monkeypatch: Patch) -> None:
    for agreement in (BinaryAgreement, GradedAgreement):
        original = agreement._announce_decision

        def end(node: object, side: int, original: Callable[..., None] = original) -> None:
            original(node, side)
            node._through = True

        monkeypatch.setattr(agreement, '_announce_decision', end)


def rounds_that_are_over_here_get_no_support(monkeypatch: Patch) -> None:
    for agreement in (BinaryAgreement, GradedAgreement):
        original = agreement.receive

        def receive(
            node: object,
            sender: int,
            kind: StatementKind,
            round_: int,
            value: int,
            original: Callable[..., bool] = original,
        ) -> bool:
            if kind is not StatementKind.END and round_ < node.round:
                return True
            return original(node, sender, kind, round_, value)

        monkeypatch.setattr(agreement, 'receive', receive)


# -- the agreement by local coins -----------------------------------------------------------------


def more_than_half_bring_a_side_out_also_with_liars(monkeypatch: Patch) -> None:
    original = GradedAgreement._first_half_result

    def first_half(node: GradedAgreement, half: object) -> int | None:
        side = original(node, half)
        zero, one = node._voters_by_value(half)
        if side == NEITHER:
            majority = node._thresholds.majority - 1
            side = 0 if zero.bit_count() >= majority else 1 if one.bit_count() >= majority else 2
        return side

    monkeypatch.setattr(GradedAgreement, '_first_half_result', first_half)


def f_plus_1_words_decide_also_with_liars(monkeypatch: Patch) -> None:
    original = GradedAgreement._try_finish_round

    def second_half(node: GradedAgreement, half: object) -> bool:
        zero, one, neither = node._voters_by_value(half)
        if (zero | one | neither).bit_count() >= node._thresholds.responsive:
            for side, held in ((0, zero), (1, one)):
                if node._thresholds.lies and held.bit_count() >= node._thresholds.one_honest:
                    node._through = True
                    node._announce_decision(side)
                    return True
        return original(node, half)

    monkeypatch.setattr(GradedAgreement, '_try_finish_round', second_half)


def a_side_that_few_have_is_not_gone_on_with(monkeypatch: Patch) -> None:
    original = GradedAgreement._voters_by_value

    def held(node: GradedAgreement, half: object) -> list[int]:
        masks = original(node, half)
        if len(masks) == 3:
            for side in (0, 1):
                if masks[side].bit_count() < node._thresholds.one_surviving:
                    masks[NEITHER] |= masks[side]
                    masks[side] = 0
        return masks

    monkeypatch.setattr(GradedAgreement, '_voters_by_value', held)


def who_has_no_input_yet_leaves_a_round_without_a_word(monkeypatch: Patch) -> None:
    original = GradedAgreement._first_half_result

    def first_half(node: GradedAgreement, half: object) -> int | None:
        if node._thresholds.lies or half.voters >> node._me & 1:
            return original(node, half)
        if half.voters.bit_count() < node._thresholds.responsive:
            return None
        majority = node._thresholds.majority
        sides = [side for side in (0, 1) if half.held[side].bit_count() >= majority]
        return sides[0] if sides else NEITHER

    monkeypatch.setattr(GradedAgreement, '_first_half_result', first_half)


def liars_are_not_filtered(monkeypatch: Patch) -> None:
    original = GradedAgreement._vote_for_supported

    def filter_(node: GradedAgreement, kind: StatementKind, half: object) -> None:
        original(node, kind, half)
        half.possible = [True] * len(half.possible)

    monkeypatch.setattr(GradedAgreement, '_vote_for_supported', filter_)


# -- the broadcast --------------------------------------------------------------------------------


def with_numbers(broadcast: ReliableBroadcast, **wrong: int) -> SimpleNamespace:
    names = (
        'robots',
        'faults',
        'lies',
        'responsive',
        'one_honest',
        'one_surviving',
        'echo',
        'honest_majority',
    )
    right = {name: getattr(broadcast._thresholds, name) for name in names}
    return SimpleNamespace(**{**right, **wrong})


def a_value_is_echoed_before_it_is_here(monkeypatch: Patch) -> None:
    original = ReliableBroadcast._advance

    def advance(rb: ReliableBroadcast) -> None:
        for root in rb._echoed:
            if rb._is_attested(root):
                rb._statements.echo(rb._proposer, root)
        original(rb)

    monkeypatch.setattr(ReliableBroadcast, '_advance', advance)


def f_ready_robots_make_ready(monkeypatch: Patch) -> None:
    original = ReliableBroadcast._send_ready_if_due

    def get_ready(rb: ReliableBroadcast) -> None:
        right, rb._thresholds = rb._thresholds, with_numbers(rb, one_honest=rb._thresholds.faults)
        original(rb)
        rb._thresholds = right

    monkeypatch.setattr(ReliableBroadcast, '_send_ready_if_due', get_ready)


def f_plus_1_ready_robots_deliver(monkeypatch: Patch) -> None:
    original = ReliableBroadcast._advance

    def advance(rb: ReliableBroadcast) -> None:
        right = rb._thresholds
        rb._thresholds = with_numbers(rb, honest_majority=right.faults + 1)
        original(rb)
        rb._thresholds = right

    monkeypatch.setattr(ReliableBroadcast, '_advance', advance)


def ready_robots_make_nobody_ready(monkeypatch: Patch) -> None:
    original = ReliableBroadcast._send_ready_if_due

    def get_ready(rb: ReliableBroadcast) -> None:
        right, rb._thresholds = rb._thresholds, with_numbers(rb, one_honest=99)
        original(rb)
        rb._thresholds = right

    monkeypatch.setattr(ReliableBroadcast, '_send_ready_if_due', get_ready)


def an_echo_counts_for_every_value_that_a_robot_echoes(monkeypatch: Patch) -> None:
    original = ReliableBroadcast._record_vote

    def hear(rb: ReliableBroadcast, sender: int, root: bytes, by_robot: dict, masks: dict) -> bool:
        by_robot.pop(sender, None)
        return original(rb, sender, root, by_robot, masks)

    monkeypatch.setattr(ReliableBroadcast, '_record_vote', hear)


def anybody_may_say_what_the_value_is(monkeypatch: Patch) -> None:
    monkeypatch.setattr(ReliableBroadcast, '_is_attested', lambda rb, root: True)


def the_last_value_of_the_proposer_counts(monkeypatch: Patch) -> None:
    original = ReliableBroadcast.receive_piece

    def receive_piece(rb: ReliableBroadcast, sender: int, piece: object) -> bool:
        if sender == rb._proposer:
            rb._offered = None
        return original(rb, sender, piece)

    monkeypatch.setattr(ReliableBroadcast, 'receive_piece', receive_piece)


def the_smallest_hash_is_asked_for(monkeypatch: Patch) -> None:
    monkeypatch.setattr(ReliableBroadcast, '_availability_rank', lambda rb, root: 0)


def nothing_is_pulled(monkeypatch: Patch) -> None:
    monkeypatch.setattr(ReliableBroadcast, 'missing_pieces', lambda rb: None)


# -- `OwnStatements` and the common subset ---------------------------------------------------------


def a_reboot_forgets_what_was_voted(monkeypatch: Patch) -> None:
    original = OwnStatements._restore

    def recall(statements: OwnStatements, said: Statement) -> None:
        original(statements, said)
        statements._votes.clear()

    monkeypatch.setattr(OwnStatements, '_restore', recall)


def a_reboot_forgets_what_was_echoed(monkeypatch: Patch) -> None:
    original = OwnStatements._restore

    def recall(statements: OwnStatements, said: Statement) -> None:
        original(statements, said)
        statements._echoes.clear()

    monkeypatch.setattr(OwnStatements, '_restore', recall)


def the_rest_is_voted_against_too_early(monkeypatch: Patch) -> None:
    original = CommonSubset._advance

    def turn(subset: CommonSubset) -> None:
        original(subset)
        if [binary.decision for binary in subset._binaries].count(1) >= 2:
            for binary in subset._binaries:
                binary.propose(0)

    monkeypatch.setattr(CommonSubset, '_advance', turn)


def nobody_votes_against_the_rest(monkeypatch: Patch) -> None:
    for agreement in (BinaryAgreement, GradedAgreement):
        original = agreement.propose

        def propose(node: object, side: int, original: Callable[..., None] = original) -> None:
            if side:
                original(node, side)

        monkeypatch.setattr(agreement, 'propose', propose)


def an_input_that_is_in_is_not_waited_for(monkeypatch: Patch) -> None:
    def finish(subset: CommonSubset, decisions: list) -> None:
        subset.vector = subset.inputs

    monkeypatch.setattr(CommonSubset, '_finish', finish)


def an_input_is_in_because_it_came_here(monkeypatch: Patch) -> None:
    original = CommonSubset._finish

    def finish(subset: CommonSubset, decisions: list) -> None:
        original(subset, decisions)
        if subset.vector is not None:
            subset.vector = subset.inputs

    monkeypatch.setattr(CommonSubset, '_finish', finish)


def a_settled_robot_hears_no_votes(monkeypatch: Patch) -> None:
    original = CommonSubset.receive

    def receive(subset: CommonSubset, sender: int, statement: Statement) -> bool:
        return subset.vector is not None or original(subset, sender, statement)

    monkeypatch.setattr(CommonSubset, 'receive', receive)


# -- detection of the mutations --------------------------------------------------------------------

# Random fault injection detects these mutations within SEEDS_MAX seeds.
BY_STORM: list[Callable[[Patch], None]] = [
    all_robots_are_waited_for,
    AUX_is_said_for_every_possible_side,
    every_robot_throws_a_coin_of_its_own,
    shares_are_not_checked,
    a_side_is_supported_only_by_those_who_want_it,
    liars_are_not_filtered,
    a_value_is_echoed_before_it_is_here,
    ready_robots_make_nobody_ready,
    nothing_is_pulled,
    a_reboot_forgets_what_was_voted,
    a_reboot_forgets_what_was_echoed,
    nobody_votes_against_the_rest,
    an_input_that_is_in_is_not_waited_for,
    an_input_is_in_because_it_came_here,
]
# These mutations need many seeds or a targeted attack, so each has a dedicated test.
BY_TEST: list[tuple[Callable[[Patch], None], Callable[[], None]]] = [
    (
        f_robots_are_believed,
        lambda: test_binary.test_SUPPORT_is_relayed_at_f_plus_1_supporters(SEVEN),
    ),
    (
        two_f_supporters_make_a_side_possible,
        lambda: test_binary.test_AUX_is_sent_at_2f_plus_1_supporters(FOUR),
    ),
    (
        half_of_n_plus_f_echoes_are_enough,
        lambda: test_broadcast.test_echo_quorum_triggers_ready(QuorumSizes(5, 1, True), 4),
    ),
    (
        one_robot_fewer_is_waited_for,
        lambda: test_graded.test_phase_outputs_at_most_one_binary_value_for_any_vote_subset(FOUR),
    ),
    (
        half_of_the_robots_are_a_majority,
        lambda: test_graded.test_phase_outputs_at_most_one_binary_value_for_any_vote_subset(
            FIVE_CRASH
        ),
    ),
    (f_holders_are_enough, test_broadcast.test_crash_mode_delivers_value_held_by_f_plus_1_robots),
    (
        AUX_is_counted_for_sides_that_are_not_possible,
        test_binary.test_AUX_is_not_counted_until_its_value_is_accepted,
    ),
    (
        CONF_says_what_is_possible,
        test_binary.test_CONF_contains_seen_values_not_all_accepted_values,
    ),
    (CONF_is_left_out, test_attack.test_CONF_binds_the_value_before_the_first_coin_share),
    (
        what_was_seen_before_CONF_is_gone_on_with,
        lambda: test_attack.test_CONF_defeats_the_attack_for_any_coin(0),
    ),
    (
        a_side_seen_alone_is_decided_without_the_coin,
        test_binary.test_END_counts_as_SUPPORT_AUX_and_CONF_in_later_rounds,
    ),
    (
        a_share_is_given_at_the_begin_of_a_round,
        test_binary.test_coin_share_is_withheld_until_n_minus_f_CONFs,
    ),
    (
        END_is_not_counted_in_later_rounds,
        test_binary.test_END_counts_as_SUPPORT_AUX_and_CONF_in_later_rounds,
    ),
    (
        END_counts_beside_what_the_same_robot_holds_to,
        test_binary.test_END_is_not_counted_in_addition_to_senders_vote_in_same_round,
    ),
    (who_has_decided_is_silent, test_the_end.test_decided_robot_relays_support_for_slower_robot),
    (
        who_decided_because_others_had_takes_no_further_part,
        test_the_end.test_robot_decided_by_ENDs_keeps_participating_in_rounds,
    ),
    (rounds_that_are_over_here_get_no_support, test_binary.test_SUPPORT_is_relayed_for_past_rounds),
    (
        more_than_half_bring_a_side_out_also_with_liars,
        lambda: test_graded.test_phase_outputs_at_most_one_binary_value_for_any_vote_subset(FOUR),
    ),
    (
        f_plus_1_words_decide_also_with_liars,
        lambda: test_graded.test_fewer_than_n_minus_f_matching_grades_do_not_decide(SEVEN),
    ),
    (
        a_side_that_few_have_is_not_gone_on_with,
        lambda: test_graded.test_crash_mode_decides_on_f_plus_1_grades_and_adopts_on_one(
            NEITHER, (0, NEITHER), None, 1, [0]
        ),
    ),
    (
        who_has_no_input_yet_leaves_a_round_without_a_word,
        test_graded.test_robot_votes_in_every_round_before_advancing,
    ),
    (
        f_ready_robots_make_ready,
        lambda: test_broadcast.test_f_plus_1_ready_messages_trigger_ready(FOUR),
    ),
    (
        f_plus_1_ready_robots_deliver,
        lambda: test_broadcast.test_value_is_delivered_at_2f_plus_1_ready_messages(SEVEN),
    ),
    (
        an_echo_counts_for_every_value_that_a_robot_echoes,
        lambda: test_broadcast.test_conflicting_hash_from_one_sender_is_detected_and_first_is_kept(
            'echo'
        ),
    ),
    (
        anybody_may_say_what_the_value_is,
        test_broadcast.test_value_is_requested_only_after_f_plus_1_echoes,
    ),
    (
        the_last_value_of_the_proposer_counts,
        test_broadcast.test_second_value_from_proposer_is_rejected_and_not_echoed,
    ),
    (
        the_smallest_hash_is_asked_for,
        test_broadcast.test_proposers_partial_value_does_not_block_pulling_echoed_value,
    ),
    (
        the_rest_is_voted_against_too_early,
        test_subset.test_remaining_inputs_are_voted_out_only_after_n_minus_f_are_accepted,
    ),
    (
        a_settled_robot_hears_no_votes,
        test_subset.test_support_is_still_relayed_after_local_decision,
    ),
]


@pytest.mark.slow
@pytest.mark.parametrize('mutation', BY_STORM, ids=lambda mutation: mutation.__name__)
def test_injected_mutation_is_detected_under_random_faults(
    mutation: Callable[[Patch], None], monkeypatch: Patch
) -> None:
    mutation(monkeypatch)
    for seed in range(1, SEEDS_MAX + 1):
        try:
            storm(seed)
        except AssertionError as error:
            print(f'seed {seed}: {error}')
            return
    raise AssertionError(f'{SEEDS_MAX} seeds did not catch it')


@pytest.mark.slow
@pytest.mark.parametrize(
    ('mutation', 'test'), BY_TEST, ids=[mutation.__name__ for mutation, _ in BY_TEST]
)
def test_injected_mutation_is_detected_by_its_targeted_test(
    mutation: Callable[[Patch], None], test: Callable[[], None], monkeypatch: Patch
) -> None:
    test()
    mutation(monkeypatch)
    with pytest.raises(AssertionError):
        test()
