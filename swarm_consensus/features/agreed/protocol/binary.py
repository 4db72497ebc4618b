"""
Byzantine binary agreement with a common coin (Mostefaoui, Moumen, Raynal, PODC 2014).

In each round, every robot supports its bit (SUPPORT, 'BVAL' in the paper). A bit with f + 1
supporters is relayed by all, so a bit that only faulty robots support is never adopted; one with 2f
+ 1 is *possible*. Each robot announces the first possible bit (AUX) and waits for n - f
announcements of possible bits. If it sees only one bit and the coin matches, that bit is decided.
Otherwise it continues with the single bit it saw, or else with the coin.

**CONF.** In the published protocol, one faulty robot that controls message order can block progress
forever: it reads the coin before some robot has fixed its view, and makes that robot see the other
bit (MacBrough 2018; Tholoniat and Gramoli, FRIDA 2019). Before releasing a coin share, each robot
therefore announces what it saw (CONF) and waits for n - f such messages, which fixes the only bit
that any robot can still see alone. The expected number of random rounds is 2. Rounds with a fixed
coin (coin.py) have no secret and skip CONF.

`rounds.py` handles termination and the work that remains after it.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Protocol

from swarm_consensus.features.agreed.protocol.coin import fixed_coin
from swarm_consensus.features.agreed.protocol.messages import StatementKind
from swarm_consensus.features.agreed.protocol.quorum import QuorumSizes
from swarm_consensus.features.agreed.protocol.rounds import ROUNDS_AHEAD, Rounds
from swarm_consensus.features.agreed.protocol.statements import OwnStatements

BOTH = 3


class RoundCoin(Protocol):
    """The coins of one agreement."""

    threshold: int

    def share(self, round_: int) -> bytes:
        """Return this robot's share of the coin of a round."""

    def valid(self, round_: int, sender: int, share: bytes) -> bool:
        """Return whether a robot's share is valid."""

    def value(self, round_: int, shares: dict[int, bytes]) -> int:
        """Return the coin's value, from at least `threshold` valid shares."""


class _Round:
    """State of one round; sets of robots are bit masks."""

    __slots__ = ('aux', 'conf', 'possible', 'refused', 'saw', 'shares', 'support', 'valid')

    def __init__(self) -> None:
        self.support = [0, 0]
        self.possible = 0  # 1: side 0, 2: side 1
        self.aux = [0, 0]
        self.saw = 0  # sides in n - f AUX messages, once known
        self.conf = [0, 0, 0, 0]  # indexed by the sides that the sender saw
        self.shares: dict[int, bytes] = {}
        self.valid: dict[int, bytes] = {}
        self.refused = 0


class BinaryAgreement(Rounds[_Round]):
    """
    One robot's state in one binary agreement.

    :param confirm: test seam: False omits CONF, as the published version does.
    :param fixed: test seam: returns the fixed coin of a round.
    """

    def __init__(
        self,
        thresholds: QuorumSizes,
        me: int,
        proposer: int,
        statements: OwnStatements,
        coin: RoundCoin,
        *,
        confirm: bool = True,
        fixed: Callable[[int], int | None] = fixed_coin,
    ) -> None:
        super().__init__(thresholds, me, proposer, statements, _Round)
        self._coin = coin
        self._confirm = confirm
        self._fixed = fixed
        self._restore_votes()

    def receive_share(self, sender: int, round_: int, share: bytes) -> None:
        """Store a coin share; it is validated when the coin is needed."""
        if self.is_finished or not self.round <= round_ <= self.round + ROUNDS_AHEAD:
            return
        state = self._round_state(round_)
        if sender not in state.valid and not state.refused >> sender & 1:
            state.shares.setdefault(sender, share)
            if round_ == self.round:
                self._advance()

    def _record_round_vote(self, round_: int, kind: StatementKind, value: int, bit: int) -> bool:
        state = self._round_state(round_)
        if kind is StatementKind.SUPPORT and value <= 1:
            state.support[value] |= bit
        elif kind is StatementKind.AUX and value <= 1:
            if state.aux[1 - value] & bit:
                return False
            state.aux[value] |= bit
        elif kind is StatementKind.CONF and 1 <= value <= BOTH:
            if any(state.conf[saw] & bit for saw in (1, 2, 3) if saw != value):
                return False
            state.conf[value] |= bit
        else:
            # No honest robot sends this in this protocol variant.
            return False
        return True

    # -- the rules ------------------------------------------------------------------------------

    def _begin_round(self, side: int) -> None:
        self._cast_vote(StatementKind.SUPPORT, self.round, side)

    def _relay_late_support(self, round_: int, kind: StatementKind) -> None:
        self._relay_support(round_, self._rounds[round_])

    def _relay_support(self, round_: int, state: _Round) -> None:
        """Relay any side that at least one honest robot supports."""
        for side in (0, 1):
            if (
                not state.support[side] >> self._me & 1
                and (state.support[side] | self._ended[side]).bit_count()
                >= self._thresholds.one_honest
            ):
                self._cast_vote(StatementKind.SUPPORT, round_, side)

    def _advance(self) -> None:
        self._adopt_peer_decision()
        while not (self._through or self.is_finished):
            state = self._round_state(self.round)
            self._relay_support(self.round, state)
            self._update_possible_sides(state)
            if not state.saw:
                return
            coin = self._fixed(self.round)
            saw = state.saw
            if coin is None:
                if self._confirm:
                    saw = self._confirm_sides(state)
                    if not saw:
                        return
                coin = self._flip_coin(state)
                if coin is None:
                    return
            if saw == BOTH:
                side = coin
            else:
                side = saw >> 1
                if side == coin:
                    self._decide(side)
                    return
            self.round += 1
            self._begin_round(side)

    def _update_possible_sides(self, state: _Round) -> None:
        """Determine which sides are possible, and which have enough AUX messages."""
        for side in (0, 1):
            supporters = (state.support[side] | self._ended[side]).bit_count()
            if supporters >= self._thresholds.honest_majority:
                state.possible |= 1 << side
                if not (state.aux[0] | state.aux[1]) >> self._me & 1:
                    self._cast_vote(StatementKind.AUX, self.round, side)
        if state.saw:
            return
        voted = state.aux[0] | state.aux[1]
        held = [
            (state.aux[side] | self._ended[side] & ~voted) if state.possible >> side & 1 else 0
            for side in (0, 1)
        ]
        state.saw = self._sides_with_quorum(held[0], held[1], 0)

    def _confirm_sides(self, state: _Round) -> int:
        """Send CONF; return the union of the sides that n - f robots saw, or 0."""
        if not (state.conf[1] | state.conf[2] | state.conf[3]) >> self._me & 1:
            self._cast_vote(StatementKind.CONF, self.round, state.saw)
        voted = state.conf[1] | state.conf[2] | state.conf[3]
        alone = [
            (state.conf[1 << side] | self._ended[side] & ~voted)
            if state.possible >> side & 1
            else 0
            for side in (0, 1)
        ]
        return self._sides_with_quorum(
            alone[0], alone[1], state.conf[BOTH] if state.possible == BOTH else 0
        )

    def _sides_with_quorum(self, zero: int, one: int, both: int) -> int:
        """Return the sides backed by n - f robots, a single one if it suffices; else 0."""
        heard = self._thresholds.responsive
        if zero.bit_count() >= heard:
            return 1
        if one.bit_count() >= heard:
            return 2
        return BOTH if (zero | one | both).bit_count() >= heard else 0

    def _flip_coin(self, state: _Round) -> int | None:
        """Send our coin share; return the coin's value once there are enough shares."""
        if share := self._coin.share(self.round):
            self._statements.share(self._proposer, self.round, share)
            state.valid[self._me] = share
        while len(state.valid) < self._coin.threshold and state.shares:
            sender = next(iter(state.shares))
            share = state.shares.pop(sender)
            if self._coin.valid(self.round, sender, share):
                state.valid[sender] = share
            else:
                state.refused |= 1 << sender
                self.invalid_share_count += 1
        if len(state.valid) < self._coin.threshold:
            return None
        return self._coin.value(self.round, state.valid)
