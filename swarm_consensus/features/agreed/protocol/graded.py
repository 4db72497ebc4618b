"""
Binary agreement with local coins, for swarms without keys (Ben-Or, PODC 1983).

A round has two halves. The first yields the value that n - f robots vote for, or *neither*; at most
one value can result. The second distributes that result:

- if n - f robots report the value, it is decided;
- any robot that receives the value adopts it for the next round;
- if all report neither, each robot flips its own coin.

Once a robot decides a value, all others adopt it, so they decide in the next round.

**With Byzantine faults** (n >= 3f + 1), both halves use the filter of MMR14, section 3: a value
sent only by faulty robots never becomes *possible*, and robots vote only for possible values. The
second half has three values (0, 1 and 'neither') and is filtered the same way, since the paper's
binary value broadcast works for any number of values. No signatures are needed.

**With crash faults only** (n >= 2f + 1), no filter is needed: the first half yields a value that a
majority of all robots vote for, and f + 1 votes in the second half decide it.

See `rounds.py` for termination and the duties after a decision.

Unanimous inputs take one round. Otherwise the coins must agree, which takes up to 2^(n - f)
expected rounds against an adversary that reads and reorders all messages, and a few rounds on other
networks: the first two rounds use the same coin at all robots (coin.py).
"""

from __future__ import annotations

from random import Random

from swarm_consensus.features.agreed.protocol.coin import fixed_coin
from swarm_consensus.features.agreed.protocol.messages import StatementKind
from swarm_consensus.features.agreed.protocol.quorum import QuorumSizes
from swarm_consensus.features.agreed.protocol.rounds import Rounds
from swarm_consensus.features.agreed.protocol.statements import OwnStatements

NEITHER = 2


class _Half:
    """State of one half of a round; sets of robots are bit masks."""

    __slots__ = ('held', 'possible', 'support')

    def __init__(self, values: int) -> None:
        self.support = [0] * values
        self.possible = [False] * values
        self.held = [0] * values

    @property
    def voters(self) -> int:
        """Mask of the robots that have voted for any value."""
        spoke = 0
        for held in self.held:
            spoke |= held
        return spoke


class _Round:
    __slots__ = ('came_out', 'first', 'second')

    def __init__(self) -> None:
        self.first = _Half(2)
        self.came_out: int | None = None
        self.second = _Half(3)


_SUPPORTS = {
    StatementKind.SUPPORT: StatementKind.AUX,
    StatementKind.SUPPORT_GRADE: StatementKind.GRADE,
}
_FIRST = frozenset({StatementKind.SUPPORT, StatementKind.AUX})


class GradedAgreement(Rounds[_Round]):
    """
    One robot's state in one binary agreement.

    :param random: source of this robot's local coin.
    """

    def __init__(
        self,
        thresholds: QuorumSizes,
        me: int,
        proposer: int,
        statements: OwnStatements,
        random: Random,
    ) -> None:
        super().__init__(thresholds, me, proposer, statements, _Round)
        self._random = random
        self._restore_votes()

    def receive_share(self, sender: int, round_: int, share: bytes) -> None:
        """Ignore the share; this protocol has no common coin."""

    def _record_round_vote(self, round_: int, kind: StatementKind, value: int, bit: int) -> bool:
        if kind is StatementKind.CONF:
            return False
        state = self._round_state(round_)
        half = state.first if kind in _FIRST else state.second
        if value >= len(half.held):
            return False
        if kind in _SUPPORTS:
            half.support[value] |= bit
            return True
        if half.voters & bit and not half.held[value] & bit:
            return False
        half.held[value] |= bit
        return True

    # -- the rules ------------------------------------------------------------------------------

    def _begin_round(self, side: int) -> None:
        self._cast_vote(
            StatementKind.SUPPORT if self._thresholds.lies else StatementKind.AUX, self.round, side
        )

    def _relay_late_support(self, round_: int, kind: StatementKind) -> None:
        state = self._rounds[round_]
        self._relay_support(
            round_, kind, state.first if kind is StatementKind.SUPPORT else state.second
        )

    def _robots_decided_for(self, value: int) -> int:
        return 0 if value == NEITHER else self._ended[value]

    def _relay_support(self, round_: int, kind: StatementKind, half: _Half) -> None:
        """Relay any value that at least one honest robot supports."""
        for value in range(len(half.support)):
            supporters = half.support[value] | self._robots_decided_for(value)
            if (
                not half.support[value] >> self._me & 1
                and supporters.bit_count() >= self._thresholds.one_honest
            ):
                self._cast_vote(kind, round_, value)

    def _vote_for_supported(self, kind: StatementKind, half: _Half) -> None:
        """Mark values with enough honest support as possible, and vote for the first."""
        if not self._thresholds.lies:
            half.possible = [True] * len(half.possible)
            return
        self._relay_support(self.round, kind, half)
        for value in range(len(half.support)):
            supporters = half.support[value] | self._robots_decided_for(value)
            if supporters.bit_count() >= self._thresholds.honest_majority:
                half.possible[value] = True
                if not half.voters >> self._me & 1:
                    self._cast_vote(_SUPPORTS[kind], self.round, value)

    def _voters_by_value(self, half: _Half) -> list[int]:
        """Return the mask of voters for each value, counting only possible values."""
        spoke = half.voters
        return [
            held | self._robots_decided_for(value) & ~spoke if half.possible[value] else 0
            for value, held in enumerate(half.held)
        ]

    def _advance(self) -> None:
        self._adopt_peer_decision()
        while not (self._through or self.is_finished):
            state = self._round_state(self.round)
            self._vote_for_supported(StatementKind.SUPPORT, state.first)
            if state.came_out is None:
                state.came_out = self._first_half_result(state.first)
                if state.came_out is None:
                    return
                kind = StatementKind.SUPPORT_GRADE if self._thresholds.lies else StatementKind.GRADE
                self._cast_vote(kind, self.round, state.came_out)
            self._vote_for_supported(StatementKind.SUPPORT_GRADE, state.second)
            if not self._try_finish_round(state.second):
                return

    def _first_half_result(self, half: _Half) -> int | None:
        """Return the result of the first half, or None if too few robots have voted."""
        zero, one = self._voters_by_value(half)
        if (zero | one).bit_count() < self._thresholds.responsive:
            return None
        if not half.voters >> self._me & 1:
            # This robot has no input yet (crash mode only; Byzantine mode votes for a filtered
            # value). Peers may need our vote, because a crashed robot's vote reaches only some of
            # them.
            return None
        needed = self._thresholds.responsive if self._thresholds.lies else self._thresholds.majority
        if zero.bit_count() >= needed:
            return 0
        return 1 if one.bit_count() >= needed else NEITHER

    def _try_finish_round(self, half: _Half) -> bool:
        """Finish the round if enough robots have voted; return whether it finished."""
        zero, one, neither = self._voters_by_value(half)
        if (zero | one | neither).bit_count() < self._thresholds.responsive:
            return False
        needed = (
            self._thresholds.responsive if self._thresholds.lies else self._thresholds.one_surviving
        )
        for side, held in ((0, zero), (1, one)):
            if held.bit_count() >= needed:
                self._decide(side)
                return True
        if one:
            side = 1
        elif zero:
            side = 0
        else:
            coin = fixed_coin(self.round)
            side = self._random.getrandbits(1) if coin is None else coin
        self.round += 1
        self._begin_round(side)
        return True
