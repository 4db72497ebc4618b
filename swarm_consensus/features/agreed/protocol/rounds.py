"""
Round logic shared by the binary agreements.

**Termination.** A robot that has decided sends END ('TERM' in HoneyBadgerBFT). This counts as its
vote in every round in which it sends no other, and enough ENDs to include an honest robot decide
the value. Peers may still lack a vote in a round that has finished here, so two duties remain until
all honest robots are sure to decide: a robot that decided by a round's rule keeps relaying honest
support, and one that decided from ENDs keeps running rounds.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import Generic, TypeVar

from swarm_consensus.features.agreed.protocol.messages import StatementKind
from swarm_consensus.features.agreed.protocol.quorum import QuorumSizes
from swarm_consensus.features.agreed.protocol.statements import OwnStatements

# Votes more than this many rounds ahead are ignored and received again after catching up. This
# bounds the memory that a Byzantine robot can consume.
ROUNDS_AHEAD = 64

_SUPPORTS = frozenset(kind for kind in StatementKind if kind.allows_several_values)

RoundT = TypeVar('RoundT')


class Rounds(ABC, Generic[RoundT]):
    """
    One robot's state in one binary agreement.

    :param me: index of this robot.
    :param proposer: index of the proposer whose value is voted on; identifies the agreement.
    :param statements: sends this robot's votes; `_restore_votes` restores those from before a
        reboot.
    :param round_type: factory for the per-round state.
    :ivar decision: 0 or 1 once decided.
    :ivar is_finished: whether all honest robots are sure to decide without further help from this
        one.
    :ivar round: the current round, from 0.
    :ivar invalid_share_count: number of invalid coin shares received.
    """

    def __init__(
        self,
        thresholds: QuorumSizes,
        me: int,
        proposer: int,
        statements: OwnStatements,
        round_type: type[RoundT],
    ) -> None:
        self._thresholds = thresholds
        self._me = me
        self._proposer = proposer
        self._statements = statements
        self._round_type = round_type
        self._rounds: dict[int, RoundT] = {}
        self._ended = [0, 0]
        # Whether a round's rule decided locally; only support is sent after that.
        self._through = False
        self.decision: int | None = None
        self.is_finished = False
        self.proposed = False
        self.round = 0
        self.invalid_share_count = 0

    def _restore_votes(self) -> None:
        """Restore the votes from before a reboot; call this last in the constructor."""
        for kind, round_, value in tuple(self._statements.votes(self._proposer)):
            self._record_vote(self._me, kind, round_, value)
            if kind is StatementKind.END:
                self.decision = value
        self._advance()

    # -- input -------------------------------------------------------------------------------------

    def propose(self, side: int) -> None:
        """Set this robot's input; only the first call has an effect."""
        if self.proposed:
            return
        self.proposed = True
        if not self.is_finished and self.round == 0:
            self._begin_round(side)
            self._advance()

    def receive(self, sender: int, kind: StatementKind, round_: int, value: int) -> bool:
        """
        Process another robot's vote.

        :returns: False if the vote contradicts an earlier one from that robot.
        """
        if self.is_finished or round_ > self.round + ROUNDS_AHEAD:
            return True
        if not self._record_vote(sender, kind, round_, value):
            return False
        if kind is StatementKind.END or (round_ == self.round and not self._through):
            self._advance()
        elif kind in _SUPPORTS and round_ <= self.round:
            # A peer may still be in that round and need support from all robots.
            self._relay_late_support(round_, kind)
        return True

    @abstractmethod
    def receive_share(self, sender: int, round_: int, share: bytes) -> None:
        """Process a coin share."""

    # -- received votes ----------------------------------------------------------------------------

    def _round_state(self, round_: int) -> RoundT:
        state = self._rounds.get(round_)
        if state is None:
            state = self._round_type()
            self._rounds[round_] = state
        return state

    def _record_vote(self, sender: int, kind: StatementKind, round_: int, value: int) -> bool:
        """Record a robot's vote; return False if it contradicts an earlier one."""
        bit = 1 << sender
        if kind is not StatementKind.END:
            return self._record_round_vote(round_, kind, value, bit)
        if value > 1 or self._ended[1 - value] & bit:
            return False
        self._ended[value] |= bit
        return True

    @abstractmethod
    def _record_round_vote(self, round_: int, kind: StatementKind, value: int, bit: int) -> bool:
        """Record a vote in a round; return False if it contradicts an earlier one."""

    def _cast_vote(self, kind: StatementKind, round_: int, value: int) -> int:
        """Cast a vote unless its slot is already filled; return the slot's value."""
        said = self._statements.vote(kind, self._proposer, round_, value)
        self._record_vote(self._me, kind, round_, said)
        return said

    # -- the rules ------------------------------------------------------------------------------

    @abstractmethod
    def _begin_round(self, side: int) -> None:
        """Start a round with the given value."""

    @abstractmethod
    def _relay_late_support(self, round_: int, kind: StatementKind) -> None:
        """Relay honest support in a round that has already started."""

    @abstractmethod
    def _advance(self) -> None:
        """Advance as far as the received votes allow."""

    def _adopt_peer_decision(self) -> None:
        """Adopt an honest robot's decision, and finish once all are sure to receive it."""
        honest = self._thresholds.one_honest
        # Without Byzantine faults, END is sent to all robots and one is enough for each.
        sure = self._thresholds.honest_majority if self._thresholds.lies else honest
        for side in (0, 1):
            ended = self._ended[side].bit_count()
            if self.decision is None and ended >= honest:
                self._announce_decision(side)
                ended = self._ended[side].bit_count()
            if ended >= sure:
                self.is_finished = True
                self._rounds.clear()

    def _decide(self, side: int) -> None:
        """Decide by the rule of this round."""
        self._through = True
        self._announce_decision(side)
        self._adopt_peer_decision()

    def _announce_decision(self, side: int) -> None:
        """Record the decision and send END."""
        self.decision = self._cast_vote(StatementKind.END, 0, side)
