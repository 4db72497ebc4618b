"""
Reliable broadcast of one robot's value: Bracha, "Asynchronous Byzantine agreement protocols", 1987.

Either all honest robots deliver the same value from the proposer, or none delivers any. A robot
echoes the first value it receives from the proposer. Enough echoes of one value make it *ready*, f
+ 1 ready robots make the others ready, and 2f + 1 deliver the value.

Echoes carry only the value's hash. The proposer sends the value once (DDS multicasts it), in pieces
that can each be verified against the hash. A robot requests missing pieces from the robots that
echoed, one at a time. Traffic is therefore about n times the value size rather than n squared, even
with a faulty proposer: of 2f + 1 ready robots, f + 1 honest ones hold the value.

With crash faults only, no robot sends conflicting values. It suffices that f + 1 robots hold the
value, since one of them survives.

An echo is a promise to hold the value, so the value is persisted before the echo is sent
(agreement.py).
"""

from __future__ import annotations

from hashlib import blake2b

from swarm_consensus.core.base.values import value
from swarm_consensus.features.agreed.protocol.messages import DIGEST_BYTES, PIECES_MAX, Piece
from swarm_consensus.features.agreed.protocol.quorum import QuorumSizes
from swarm_consensus.features.agreed.protocol.statements import OwnStatements


def digest(data: bytes) -> bytes:
    """Return the BLAKE2b hash of bytes, 32 bytes long."""
    return blake2b(data, digest_size=DIGEST_BYTES).digest()


def root_of(size: int, digests: tuple[bytes, ...]) -> bytes:
    """Return the hash of a value, from its size and the hashes of its pieces."""
    return digest(b'swarm_consensus/value/1' + size.to_bytes(8, 'big') + b''.join(digests))


@value
class PieceRules:
    """
    Rules for splitting values into pieces; the same on every robot.

    :param value_bytes_max: maximum size of a value.
    :param piece_bytes: size of every piece but the last.
    :raises ValueError: a value would have too many pieces.
    """

    value_bytes_max: int
    piece_bytes: int

    def __post_init__(self) -> None:
        if not 0 < self.piece_bytes * PIECES_MAX >= self.value_bytes_max:
            raise ValueError(
                f'a value of {self.value_bytes_max} bytes has more than {PIECES_MAX} pieces of '
                f'{self.piece_bytes} bytes; make the pieces larger'
            )

    def count(self, size: int) -> int:
        """Return the number of pieces of a value; an empty value has one."""
        return max(1, -(-size // self.piece_bytes))

    def split(self, subject: str, epoch: int, proposer: int, value: bytes) -> tuple[Piece, ...]:
        """Return the pieces of a value, in order."""
        step = self.piece_bytes
        parts = [value[at : at + step] for at in range(0, max(len(value), 1), step)]
        digests = () if len(parts) == 1 else tuple(map(digest, parts))
        return tuple(
            Piece(
                subject, epoch, proposer, size=len(value), digests=digests, index=index, data=part
            )
            for index, part in enumerate(parts)
        )

    def root_hash(self, piece: Piece) -> bytes | None:
        """Return the hash of the value that a piece belongs to, or None if it is invalid."""
        count = self.count(piece.size)
        if piece.size > self.value_bytes_max or piece.index >= count:
            return None
        last = piece.index == count - 1
        length = piece.size - self.piece_bytes * (count - 1) if last else self.piece_bytes
        if len(piece.data) != length:
            return None
        own = digest(piece.data)
        if count == 1:
            return None if piece.digests else root_of(piece.size, (own,))
        if len(piece.digests) != count or piece.digests[piece.index] != own:
            return None
        if any(len(piece_digest) != DIGEST_BYTES for piece_digest in piece.digests):
            # Digests split at other offsets give the same root hash, but could not verify any
            # piece.
            return None
        return root_of(piece.size, piece.digests)


class _Held:
    """A partly or fully received value."""

    __slots__ = ('digests', 'missing', 'parts', 'size')

    def __init__(self, piece: Piece, count: int) -> None:
        self.size = piece.size
        self.digests = piece.digests
        self.parts: list[bytes | None] = [None] * count
        self.missing = count

    def add(self, piece: Piece) -> None:
        if self.parts[piece.index] is None:
            self.parts[piece.index] = piece.data
            self.missing -= 1

    @property
    def value(self) -> bytes:
        return b''.join(part for part in self.parts if part is not None)


class ReliableBroadcast:
    """
    One robot's state in the broadcast of one proposer's value.

    :param me: index of this robot.
    :param proposer: index of the robot that broadcasts the value.
    :param statements: records and sends this robot's statements.
    :ivar delivered: the value, once every honest robot is certain to receive it.
    :ivar held: the value that this robot echoed; it must be persisted with the echo.
    """

    def __init__(
        self,
        thresholds: QuorumSizes,
        me: int,
        proposer: int,
        statements: OwnStatements,
        rules: PieceRules,
    ) -> None:
        self._thresholds = thresholds
        self._me = me
        self._proposer = proposer
        self._statements = statements
        self._rules = rules
        # Only these values of a proposer matter: the one it sent us, those with enough echoes (each
        # robot echoes once), and the one that honest robots are ready for.
        self._roots_max = 2 + thresholds.robots // thresholds.one_honest
        self._values: dict[bytes, _Held] = {}
        self._offered: bytes | None = None
        self._echoes: dict[int, bytes] = {}
        self._readies: dict[int, bytes] = {}
        self._echoed: dict[bytes, int] = {}
        self._ready: dict[bytes, int] = {}
        self.delivered: bytes | None = None
        self.delivered_root = b''
        self.held: bytes | None = None
        for said, masks, by_robot in (
            (statements.echoed_hash(proposer), self._echoed, self._echoes),
            (statements.ready_hash(proposer), self._ready, self._readies),
        ):
            if said is not None:
                by_robot[me] = said
                masks[said] = 1 << me

    def restore(self, pieces: tuple[Piece, ...]) -> None:
        """Restore the value that this robot held before a reboot."""
        for piece in pieces:
            root = self._rules.root_hash(piece)
            if root is not None:
                self._store_piece(root, piece)
                if self._me == self._proposer:
                    self._offered = root
        self._advance()

    # -- received messages -------------------------------------------------------------------------

    def receive_piece(self, sender: int, piece: Piece) -> bool:
        """
        Process a piece.

        :returns: False if the sender is the proposer and previously sent a different value.
        """
        if self.delivered is not None:
            return True
        root = self._rules.root_hash(piece)
        if root is None:
            return True
        if sender == self._proposer:
            if self._offered is None:
                self._offered = root
            elif self._offered != root:
                return False
        elif not self._is_attested(root):
            # Accept a value only from the proposer, or if enough robots attest to it.
            return True
        self._store_piece(root, piece)
        self._advance()
        return True

    def receive_echo(self, sender: int, root: bytes) -> bool:
        """Process an echo; return False if the sender echoed another value before."""
        return self._record_vote(sender, root, self._echoes, self._echoed)

    def receive_ready(self, sender: int, root: bytes) -> bool:
        """Process a ready; return False if the sender was ready for another value before."""
        return self._record_vote(sender, root, self._readies, self._ready)

    def _record_vote(
        self, sender: int, root: bytes, by_robot: dict[int, bytes], masks: dict[bytes, int]
    ) -> bool:
        before = by_robot.setdefault(sender, root)
        if before != root:
            return False
        masks[root] = masks.get(root, 0) | 1 << sender
        if self.delivered is None:
            self._advance()
        return True

    # -- held and missing pieces -------------------------------------------------------------------

    def missing_pieces(self) -> tuple[bytes, tuple[int, ...], int] | None:
        """
        Return (hash, missing pieces, holder mask) of an attested but incomplete value.

        Return None if nothing is missing. The missing pieces are () until the first piece arrives.
        """
        if self.delivered is not None:
            return None
        roots = [
            root
            for root in sorted(self._echoed.keys() | self._ready.keys())
            if self._is_attested(root)
            and ((held := self._values.get(root)) is None or held.missing)
        ]
        if not roots:
            return None
        root = max(roots, key=self._availability_rank)
        held = self._values.get(root)
        missing = (
            ()
            if held is None
            else tuple(index for index, part in enumerate(held.parts) if part is None)
        )
        return root, missing, self._echoed.get(root, 0) & ~(1 << self._me)

    def pieces(
        self, subject: str, epoch: int, root: bytes, indexes: tuple[int, ...]
    ) -> tuple[Piece, ...]:
        """Return the requested pieces that this robot holds; all if `indexes` is ()."""
        held = self._values.get(root)
        if held is None:
            return ()
        wanted = indexes or range(len(held.parts))
        return tuple(
            Piece(
                subject,
                epoch,
                proposer=self._proposer,
                size=held.size,
                digests=held.digests,
                index=index,
                data=part,
            )
            for index in wanted
            if index < len(held.parts) and (part := held.parts[index]) is not None
        )

    @property
    def holders_of_echoed_value(self) -> int:
        """Mask of the robots that hold the value this robot echoed."""
        root = self._statements.echoed_hash(self._proposer)
        return 0 if root is None else self._echoed.get(root, 0)

    @property
    def has_proposer_value(self) -> bool:
        """Whether a value has been received from the proposer."""
        return self._offered is not None

    # -- the rules ------------------------------------------------------------------------------

    def _is_attested(self, root: bytes) -> bool:
        """Return whether the proposer or at least one honest robot attests to this value."""
        honest = self._thresholds.one_honest
        return (
            self._offered == root
            or self._echoed.get(root, 0).bit_count() >= honest
            or self._ready.get(root, 0).bit_count() >= honest
        )

    def _availability_rank(self, root: bytes) -> tuple[bool, int]:
        """
        Rank how surely responsive robots hold a value; the best is requested first.

        No other robot may hold a value that only its proposer attests to.
        """
        ready = self._ready.get(root, 0).bit_count() >= self._thresholds.one_honest
        return ready, self._echoed.get(root, 0).bit_count()

    def _store_piece(self, root: bytes, piece: Piece) -> None:
        held = self._values.get(root)
        if held is None:
            if len(self._values) >= self._roots_max:
                return
            held = _Held(piece, self._rules.count(piece.size))
            self._values[root] = held
        held.add(piece)

    def _advance(self) -> None:
        mine = self._statements.echoed_hash(self._proposer)
        for root, held in self._values.items():
            if held.missing:
                continue
            if mine is None and self._is_attested(root):
                mine = self._statements.echo(self._proposer, root)
                self._echoes[self._me] = mine
                self._echoed[mine] = self._echoed.get(mine, 0) | 1 << self._me
            if mine == root and self.held is None:
                self.held = held.value
        if self._thresholds.lies:
            self._send_ready_if_due()
            votes = self._ready
            needed = self._thresholds.honest_majority
        else:
            votes = self._echoed
            needed = self._thresholds.one_surviving
        for root, mask in votes.items():
            if mask.bit_count() >= needed:
                complete = self._values.get(root)
                if complete is not None and not complete.missing:
                    self.delivered = complete.value
                    self.delivered_root = root
                    return

    def _send_ready_if_due(self) -> None:
        if self._statements.ready_hash(self._proposer) is not None:
            return
        for root in sorted(self._echoed.keys() | self._ready.keys()):
            if (
                self._echoed.get(root, 0).bit_count() >= self._thresholds.echo
                or self._ready.get(root, 0).bit_count() >= self._thresholds.one_honest
            ):
                said = self._statements.ready(self._proposer, root)
                self._readies[self._me] = said
                self._ready[said] = self._ready.get(said, 0) | 1 << self._me
                return
