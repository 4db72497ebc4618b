"""
Mutations that each inject one bug into the agreement protocol for one test.

They are applied by monkeypatching, so swarm_consensus needs no hooks for them.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest

from swarm_consensus.features.agreed.protocol import subset
from swarm_consensus.features.agreed.protocol.binary import BinaryAgreement
from swarm_consensus.features.agreed.protocol.broadcast import ReliableBroadcast
from swarm_consensus.features.agreed.protocol.graded import GradedAgreement
from swarm_consensus.features.agreed.protocol.messages import StatementKind
from swarm_consensus.features.agreed.protocol.quorum import QuorumSizes
from swarm_consensus.features.agreed.protocol.statements import OwnStatements
from swarm_consensus.features.agreed.protocol.subset import CommonSubset
from swarm_consensus.simulation.adversary.robot import Disk

Mutation = Callable[[pytest.MonkeyPatch], None]

# Each mutation must be caught within this many seeds.
SEEDS_MAX = 2_000


def too_few_echoes(patch: pytest.MonkeyPatch) -> None:
    """Send READY after f + 1 echoes, so two values from one liar can be accepted."""
    patch.setattr(QuorumSizes, 'echo', property(lambda self: self.faults + 1))


def deliver_what_one_honest_robot_is_ready_for(patch: pytest.MonkeyPatch) -> None:
    """Deliver after f + 1 READY messages, which other robots may never receive."""
    original = ReliableBroadcast._advance

    def advance(self: ReliableBroadcast) -> None:
        original(self)
        if self.delivered is None and self._thresholds.lies:
            for root, mask in self._ready.items():
                held = self._values.get(root)
                if mask.bit_count() > self._thresholds.faults and held and not held.missing:
                    self.delivered, self.delivered_root = held.value, root

    patch.setattr(ReliableBroadcast, '_advance', advance)


def nobody_gets_ready_by_others(patch: pytest.MonkeyPatch) -> None:
    """Do not send READY after f + 1 READY messages, so only some robots deliver."""
    original = ReliableBroadcast._send_ready_if_due

    def get_ready(self: ReliableBroadcast) -> None:
        ready, self._ready = self._ready, {}
        try:
            original(self)
        finally:
            for root, mask in self._ready.items():
                ready[root] = ready.get(root, 0) | mask
            self._ready = ready

    patch.setattr(ReliableBroadcast, '_send_ready_if_due', get_ready)


def values_from_anybody(patch: pytest.MonkeyPatch) -> None:
    """Accept a value from any sender as the proposer's value."""
    patch.setattr(ReliableBroadcast, '_is_attested', lambda self, root: True)


def no_confirmation(patch: pytest.MonkeyPatch) -> None:
    """Omit CONF, as in the published version, so the adversary can track the coin forever."""
    patch.setattr(BinaryAgreement, '_confirm_sides', lambda self, at: at.saw)


def decide_against_the_coin(patch: pytest.MonkeyPatch) -> None:
    """Decide a value if it is the only one seen, regardless of the coin."""
    original = BinaryAgreement._advance

    def advance(self: BinaryAgreement) -> None:
        at = self._round_state(self.round)
        self._update_possible_sides(at)
        if self.decision is None and at.saw in (1, 2):
            self._through = True
            self._announce_decision(at.saw >> 1)
        original(self)

    patch.setattr(BinaryAgreement, '_advance', advance)


def one_end_is_enough(patch: pytest.MonkeyPatch) -> None:
    """Adopt the decision of a single robot, which may be a liar."""
    original = BinaryAgreement._record_vote

    def note(
        self: BinaryAgreement, sender: int, kind: StatementKind, round_: int, value: int
    ) -> bool:
        held = original(self, sender, kind, round_, value)
        if held and kind is StatementKind.END and self.decision is None and sender != self._me:
            self._announce_decision(value)
        return held

    patch.setattr(BinaryAgreement, '_record_vote', note)


def support_of_one_is_passed_on(patch: pytest.MonkeyPatch) -> None:
    """Relay a value that only one robot supports, even if that robot is a liar."""

    def relay(self: BinaryAgreement, round_: int, at: Any) -> None:
        for side in (0, 1):
            if not at.support[side] >> self._me & 1 and at.support[side]:
                self._cast_vote(StatementKind.SUPPORT, round_, side)

    patch.setattr(BinaryAgreement, '_relay_support', relay)


def vote_against_too_early(patch: pytest.MonkeyPatch) -> None:
    """Vote against the remaining inputs once n - 2f inputs are accepted."""
    original = CommonSubset._advance

    def turn(self: CommonSubset) -> None:
        original(self)
        thresholds = self._rules.thresholds
        ones = [one.decision for one in self._binaries].count(1)
        if self.vector is None and ones >= thresholds.robots - 2 * thresholds.faults:
            for one in self._binaries:
                one.propose(0)
            decisions = [one.decision for one in self._binaries]
            if None not in decisions:
                self._finish(decisions)

    patch.setattr(CommonSubset, '_advance', turn)


def shares_of_coins_are_not_checked(patch: pytest.MonkeyPatch) -> None:
    """Accept every coin share without verifying it."""
    patch.setattr(subset._Coins, 'valid', lambda self, round_, sender, share: True)


def what_was_said_is_not_durable(patch: pytest.MonkeyPatch) -> None:
    """Make a robot forget its sent statements when it reboots."""
    patch.setattr(Disk, 'recall', lambda self, epoch: None)


def a_filled_slot_is_filled_anew(patch: pytest.MonkeyPatch) -> None:
    """Make a rebooted robot send its current vote instead of repeating its earlier one."""
    original = OwnStatements.vote

    def vote(
        self: OwnStatements, kind: StatementKind, proposer: int, round_: int, value: int
    ) -> int:
        said = original(self, kind, proposer, round_, value)
        if said != value:
            self._new_votes.append((kind, proposer, round_, value))
        return value

    patch.setattr(OwnStatements, 'vote', vote)


def an_echo_without_its_value(patch: pytest.MonkeyPatch) -> None:
    """Echo the hash before all pieces have arrived."""
    original = ReliableBroadcast._store_piece

    def keep(self: ReliableBroadcast, root: bytes, piece: Any) -> None:
        original(self, root, piece)
        if self._statements.echoed_hash(self._proposer) is None:
            said = self._statements.echo(self._proposer, root)
            self._echoes[self._me] = said
            self._echoed[said] = self._echoed.get(said, 0) | 1 << self._me

    patch.setattr(ReliableBroadcast, '_store_piece', keep)


def possible_or_not(patch: pytest.MonkeyPatch) -> None:
    """Count votes for a value that only liars may have supported."""
    original = BinaryAgreement._update_possible_sides

    def look(self: BinaryAgreement, at: Any) -> None:
        original(self, at)
        if not at.saw:
            at.saw = self._sides_with_quorum(at.aux[0], at.aux[1], 0)

    patch.setattr(BinaryAgreement, '_update_possible_sides', look)


def a_throw_instead_of_what_came_out(patch: pytest.MonkeyPatch) -> None:
    """With local coins, flip the coin instead of adopting a received value, unless deciding."""

    def second_half(self: GradedAgreement, half: Any) -> bool:
        held = self._voters_by_value(half)
        if (held[0] | held[1] | held[2]).bit_count() < self._thresholds.responsive:
            return False
        lies = self._thresholds.lies
        needed = self._thresholds.responsive if lies else self._thresholds.one_surviving
        for side in (0, 1):
            if held[side].bit_count() >= needed:
                self._through = True
                self._announce_decision(side)
                return True
        self.round += 1
        self._begin_round(self._random.getrandbits(1))
        return True

    patch.setattr(GradedAgreement, '_try_finish_round', second_half)


def one_word_decides(patch: pytest.MonkeyPatch) -> None:
    """With crash faults, decide on one second-half vote, whose sender may have crashed."""
    original = GradedAgreement._try_finish_round

    def second_half(self: GradedAgreement, half: Any) -> bool:
        held = self._voters_by_value(half)
        spoke = (held[0] | held[1] | held[2]).bit_count()
        if not self._thresholds.lies and spoke >= self._thresholds.responsive:
            for side in (0, 1):
                if held[side]:
                    self._through = True
                    self._announce_decision(side)
                    return True
        return original(self, half)

    patch.setattr(GradedAgreement, '_try_finish_round', second_half)


def silent_after_the_end(patch: pytest.MonkeyPatch) -> None:
    """Stop sending after deciding, so another robot may wait for support forever."""
    for machine in (BinaryAgreement, GradedAgreement):
        original = machine._announce_decision

        def end(self: Any, side: int, original: Callable[[Any, int], None] = original) -> None:
            original(self, side)
            self.is_finished = True

        patch.setattr(machine, '_announce_decision', end)


def ask_for_what_the_proposer_alone_has(patch: pytest.MonkeyPatch) -> None:
    """Of a liar's two values, request the one that only the liar vouches for."""
    patch.setattr(
        ReliableBroadcast, '_availability_rank', lambda self, root: (self._offered == root, root)
    )


MUTATIONS: tuple[Mutation, ...] = (
    too_few_echoes,
    deliver_what_one_honest_robot_is_ready_for,
    nobody_gets_ready_by_others,
    values_from_anybody,
    no_confirmation,
    decide_against_the_coin,
    one_end_is_enough,
    support_of_one_is_passed_on,
    possible_or_not,
    vote_against_too_early,
    shares_of_coins_are_not_checked,
    what_was_said_is_not_durable,
    a_filled_slot_is_filled_anew,
    an_echo_without_its_value,
    a_throw_instead_of_what_came_out,
    one_word_decides,
    silent_after_the_end,
    ask_for_what_the_proposer_alone_has,
)
