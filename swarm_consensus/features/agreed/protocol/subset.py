"""
Common subset: all honest robots agree on a vector of at least n - f inputs.

Based on Ben-Or, Kelmer, Rabin (PODC 1994), as in HoneyBadgerBFT (CCS 2016), figure 4. Every robot
broadcasts its input, and one binary agreement per robot decides whether to include it. A robot
votes for each delivered input and, once n - f are included, against the rest. A partially delivered
input is thus included everywhere or nowhere, and no robot waits for an input that may never arrive.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from random import Random

from swarm_consensus.core.base.values import value
from swarm_consensus.features.agreed.protocol.binary import BinaryAgreement
from swarm_consensus.features.agreed.protocol.broadcast import PieceRules, ReliableBroadcast
from swarm_consensus.features.agreed.protocol.coin import CommonCoin, coin_name
from swarm_consensus.features.agreed.protocol.errors import AgreementInvariantError
from swarm_consensus.features.agreed.protocol.graded import GradedAgreement
from swarm_consensus.features.agreed.protocol.messages import Piece, Statement
from swarm_consensus.features.agreed.protocol.quorum import QuorumSizes
from swarm_consensus.features.agreed.protocol.statements import OwnStatements, members


@value
class SubsetRules:
    """
    Settings shared by all of a robot's instances.

    :param robots: all robots, sorted.
    :param me: index of this robot in `robots`.
    :param coin: the common coin; None if each robot uses a local coin.
    """

    robots: tuple[str, ...]
    me: int
    thresholds: QuorumSizes
    pieces: PieceRules
    coin: CommonCoin | None


Binary = BinaryAgreement | GradedAgreement
# Factory for the binary agreement on a proposer.
MakeBinary = Callable[[int, OwnStatements], Binary]


class CommonSubset:
    """
    One robot's state in one common subset instance.

    :param random: source of the local coins.
    :param said: this robot's statements in this instance before a reboot.
    :param held: values held before the reboot, by proposer.
    :param make: factory for the binary agreements, for tests.
    :ivar vector: each robot's input, or None for an excluded one; None until the instance is
        settled.
    """

    def __init__(
        self,
        rules: SubsetRules,
        subject: str,
        epoch: int,
        random: Random,
        said: Statement | None = None,
        held: Mapping[int, bytes] | None = None,
        make: MakeBinary | None = None,
    ) -> None:
        self._rules = rules
        self._subject = subject
        self._epoch = epoch
        self._random = random
        self.statements = OwnStatements(subject, epoch, len(rules.robots), said)
        thresholds = rules.thresholds
        me = rules.me
        robots = range(len(rules.robots))
        self._broadcasts = [
            ReliableBroadcast(thresholds, me, proposer, self.statements, rules.pieces)
            for proposer in robots
        ]
        make = make or self._make_binary_agreement
        self._binaries = [make(proposer, self.statements) for proposer in robots]
        self.vector: tuple[bytes | None, ...] | None = None
        self.proposed = False
        for proposer, content in (held or {}).items():
            self._broadcasts[proposer].restore(
                rules.pieces.split(subject, epoch, proposer, content)
            )
            self.proposed |= proposer == me
        self._advance()

    def _make_binary_agreement(self, proposer: int, statements: OwnStatements) -> Binary:
        rules = self._rules
        if rules.coin is None or not rules.thresholds.lies:
            return GradedAgreement(rules.thresholds, rules.me, proposer, statements, self._random)
        coin = _Coins(rules.coin, rules.robots, self._subject, self._epoch, proposer)
        return BinaryAgreement(rules.thresholds, rules.me, proposer, statements, coin)

    # -- input -------------------------------------------------------------------------------------

    def propose(self, value: bytes) -> tuple[Piece, ...]:
        """
        Submit this robot's input.

        :returns: the pieces to send to all peers.
        :raises AgreementInvariantError: an input was already submitted, or the value is too long.
        """
        me = self._rules.me
        if self.proposed:
            raise AgreementInvariantError(f'{self._subject}/{self._epoch}: a second input')
        if len(value) > self._rules.pieces.value_bytes_max:
            raise AgreementInvariantError(
                f'{self._subject}/{self._epoch}: an input of {len(value)} bytes'
            )
        self.proposed = True
        pieces = self._rules.pieces.split(self._subject, self._epoch, me, value)
        for piece in pieces:
            self._broadcasts[me].receive_piece(me, piece)
        self._advance()
        return pieces

    def receive_piece(self, sender: int, piece: Piece) -> bool:
        """Process a piece; return False if the sender contradicts itself."""
        if self.vector is not None or piece.proposer >= len(self._broadcasts):
            return True
        if sender == self._rules.me and piece.proposer == sender and not self.proposed:
            raise AgreementInvariantError("a robot's own pieces must come from propose()")
        consistent = self._broadcasts[piece.proposer].receive_piece(sender, piece)
        self._advance()
        return consistent

    def receive(self, sender: int, statement: Statement) -> bool:
        """Process a peer's statement; return False if the peer contradicts itself."""
        consistent = True
        robots = len(self._broadcasts)
        for proposer, root in statement.echoes:
            if proposer < robots:
                consistent &= self._broadcasts[proposer].receive_echo(sender, root)
        for proposer, root in statement.readies:
            if proposer < robots:
                consistent &= self._broadcasts[proposer].receive_ready(sender, root)
        # Process votes even after settling, because peers may need support (binary.py).
        for kind, round_, side, mask in statement.votes:
            for proposer in members(mask):
                if proposer < robots:
                    consistent &= self._binaries[proposer].receive(sender, kind, round_, side)
        for proposer, round_, share in statement.shares:
            if proposer < robots:
                self._binaries[proposer].receive_share(sender, round_, share)
        self._advance()
        return consistent

    # -- state -------------------------------------------------------------------------------------

    @property
    def is_finished(self) -> bool:
        """Whether all honest robots are sure to settle without further votes from this one."""
        return self.vector is not None and all(binary.is_finished for binary in self._binaries)

    @property
    def proposer_count(self) -> int:
        """Number of robots known to have submitted an input."""
        return sum(broadcast.has_proposer_value for broadcast in self._broadcasts)

    @property
    def inputs(self) -> tuple[bytes | None, ...]:
        """Return the inputs that have been delivered so far, by robot."""
        return tuple(broadcast.delivered for broadcast in self._broadcasts)

    @property
    def rounds(self) -> int:
        """Return how many rounds the longest of the binary agreements has taken so far."""
        return 1 + max(binary.round for binary in self._binaries)

    @property
    def invalid_share_count(self) -> int:
        """Return the number of invalid coin shares."""
        return sum(binary.invalid_share_count for binary in self._binaries)

    def echoed_value(self, proposer: int) -> bytes | None:
        """Return the value echoed for a proposer; persist it before sending the echo."""
        return self._broadcasts[proposer].held

    def holders_of_own_input(self) -> int:
        """Return the mask of the robots that hold this robot's input."""
        return self._broadcasts[self._rules.me].holders_of_echoed_value

    def missing_pieces(self) -> list[tuple[int, bytes, tuple[int, ...], int]]:
        """Return (proposer, hash, missing pieces, mask of holders) of values that are missing."""
        requests = []
        for proposer, broadcast in enumerate(self._broadcasts):
            if self._binaries[proposer].decision != 0:
                missing = broadcast.missing_pieces()
                if missing is not None:
                    requests.append((proposer, *missing))
        return requests

    def pieces(self, proposer: int, root: bytes, indexes: tuple[int, ...]) -> tuple[Piece, ...]:
        """Return the available pieces of a value; all of them if `indexes` is ()."""
        if proposer >= len(self._broadcasts):
            return ()
        return self._broadcasts[proposer].pieces(self._subject, self._epoch, root, indexes)

    def own_pieces(self) -> tuple[Piece, ...]:
        """Return all pieces of this robot's input."""
        root = self.statements.echoed_hash(self._rules.me)
        return () if root is None else self.pieces(self._rules.me, root, ())

    # -- the rules ------------------------------------------------------------------------------

    def _advance(self) -> None:
        if self.vector is not None:
            return
        for broadcast, binary in zip(self._broadcasts, self._binaries, strict=True):
            if broadcast.delivered is not None and not binary.proposed:
                binary.propose(1)
        decisions = [binary.decision for binary in self._binaries]
        if decisions.count(1) >= self._rules.thresholds.responsive:
            if None in decisions:
                for binary in self._binaries:
                    binary.propose(0)
                decisions = [binary.decision for binary in self._binaries]
            if None not in decisions:
                self._finish(decisions)

    def _finish(self, decisions: list[int | None]) -> None:
        for decision, broadcast in zip(decisions, self._broadcasts, strict=True):
            if decision == 1 and broadcast.delivered is None:
                return
        self.vector = tuple(
            broadcast.delivered if decision == 1 else None
            for decision, broadcast in zip(decisions, self._broadcasts, strict=True)
        )


class _Coins:
    """Adapter that names the common coins of one agreement."""

    __slots__ = ('_coin', '_names', '_robots', 'threshold')

    def __init__(
        self, coin: CommonCoin, robots: tuple[str, ...], subject: str, epoch: int, proposer: int
    ) -> None:
        self._coin = coin
        self._robots = robots
        self._names = (subject, epoch, proposer)
        self.threshold = coin.threshold

    def share(self, round_: int) -> bytes:
        return self._coin.share(coin_name(*self._names, round_))

    def valid(self, round_: int, sender: int, share: bytes) -> bool:
        return self._coin.valid(coin_name(*self._names, round_), self._robots[sender], share)

    def value(self, round_: int, shares: dict[int, bytes]) -> int:
        by_robot = {self._robots[sender]: share for sender, share in shares.items()}
        return self._coin.value(coin_name(*self._names, round_), by_robot)
