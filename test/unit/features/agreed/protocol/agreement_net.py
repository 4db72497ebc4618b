"""
Single-threaded simulation of one binary agreement, with an arbitrary delivery order.

A word is the smallest message: one vote or one coin share. Every word from an honest robot
eventually reaches every other robot once, in an order that the test chooses. A liar is either a
seat whose words reach only some robots (`faces`), or a test that injects words.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from random import Random

from swarm_consensus.features.agreed.protocol.binary import BinaryAgreement
from swarm_consensus.features.agreed.protocol.graded import GradedAgreement
from swarm_consensus.features.agreed.protocol.messages import Statement, StatementKind
from swarm_consensus.features.agreed.protocol.quorum import QuorumSizes
from swarm_consensus.features.agreed.protocol.statements import OwnStatements, members

ABOUT = 0
# This only affects how long a `OwnStatements` waits to batch similar votes.
ROBOTS = 7
Binary = BinaryAgreement | GradedAgreement
Make = Callable[[int, OwnStatements], Binary]
# (kind, round, value), or (None, round, share)
Word = tuple[StatementKind | None, int, int | bytes]
# Maps the number of pending words to the index of the one to deliver next.
Order = Callable[[int], int]


class IdealCoin:
    """A common coin whose outcomes the test chooses, and which needs f + 1 shares."""

    def __init__(self, me: int, faults: int, sides: Callable[[int], int]) -> None:
        self.threshold = faults + 1
        self._me = me
        self._sides = sides

    def share(self, round_: int) -> bytes:
        return share_of(self._me, round_)

    def valid(self, round_: int, sender: int, share: bytes) -> bool:
        return share == share_of(sender, round_)

    def value(self, round_: int, shares: Mapping[int, bytes]) -> int:
        assert len(shares) >= self.threshold
        assert all(self.valid(round_, sender, share) for sender, share in shares.items())
        return self._sides(round_)


def share_of(robot: int, round_: int) -> bytes:
    return f'{robot}/{round_}'.encode()


def first_in_first_out(waiting: int) -> int:
    return 0


def chosen(numbers: Iterable[int]) -> Order:
    """Return an order that follows `numbers` (from Hypothesis), then first in, first out."""
    rest = iter(numbers)
    return lambda waiting: next(rest, 0) % waiting


def shuffled(random: Random) -> Order:
    return random.randrange


def words_of(statement: Statement) -> list[Word]:
    """Return the words of a statement that concern this agreement."""
    votes: list[Word] = [
        (kind, round_, value)
        for kind, round_, value, mask in statement.votes
        if ABOUT in members(mask)
    ]
    return votes + [(None, round_, share) for about, round_, share in statement.shares]


class Seat:
    """A robot, or one face of a liar."""

    def __init__(self, index: int, make: Make, audience: Sequence[int]) -> None:
        self.index = index
        self.audience = audience
        self.make = make
        self.statements = OwnStatements('s', 1, ROBOTS)
        self.node = make(index, self.statements)


class BinaryNet:
    """
    A simulated network with the robots and the words in flight.

    :param honest: input of each honest robot; None if it has none yet.
    :param faces: (index, input, audience) of each liar seat, which follows the protocol towards its
        audience.
    """

    def __init__(
        self,
        make: Make,
        honest: Mapping[int, int | None],
        faces: Iterable[tuple[int, int, Sequence[int]]] = (),
    ) -> None:
        self.make = make
        self.inputs = dict(honest)
        # Late inputs, by robot.
        self.late: dict[int, int] = {}
        self.robots = {index: Seat(index, make, tuple(honest)) for index in honest}
        self.faces = [Seat(index, make, audience) for index, _, audience in faces]
        self.waiting: list[tuple[int, Seat, Word]] = []
        self.slots: dict[tuple[object, ...], object] = {}
        self.said: list[tuple[int, Word]] = []
        # Decisions of robots that crashed afterwards.
        self.acted_on: list[int] = []
        for face, (_, side, _) in zip(self.faces, faces, strict=True):
            face.node.propose(side)
            self.flush(face)
        for index, side in honest.items():
            if side is not None:
                self.propose(index, side)

    def __getitem__(self, index: int) -> Binary:
        return self.robots[index].node

    # -- events ------------------------------------------------------------------------------------

    def propose(self, index: int, side: int) -> None:
        self.inputs[index] = side
        self[index].propose(side)
        self.flush(self.robots[index])

    def propose_late(self, random: Random) -> None:
        """Propose one late input at random, or as soon as no words are pending."""
        if self.late and (not self.waiting or random.random() < 0.03):
            index, side = self.late.popitem()
            if index in self.robots:
                self.propose(index, side)

    def flush(self, seat: Seat) -> None:
        """Send the pending words of a seat."""
        if seat.statements.has_nothing_new:
            return
        words = words_of(seat.statements.take_new())
        self._post(seat, words)

    def _post(self, seat: Seat, words: list[Word]) -> None:
        honest = self.robots.get(seat.index) is seat
        for word in words:
            if honest:
                self._hold_to_slots(seat.index, word)
                self.said.append((seat.index, word))
                self.waiting += [(seat.index, face, word) for face in self.faces]
            self.waiting += [
                (seat.index, self.robots[listener], word)
                for listener in seat.audience
                if listener != seat.index
            ]

    def _hold_to_slots(self, index: int, word: Word) -> None:
        kind, round_, value = word
        slot = (
            index,
            kind,
            round_,
            value if kind is not None and kind.allows_several_values else None,
        )
        assert self.slots.setdefault(slot, value) == value, f'two words in one slot: {slot}'

    def lie(self, liar: int, word: Word, listeners: Iterable[int]) -> None:
        """Queue a word from a liar for `listeners`."""
        self.waiting += [(liar, self.robots[listener], word) for listener in listeners]

    def tell(self, sender: int, listener: int, word: Word) -> bool:
        """Deliver a word immediately, bypassing the queue."""
        return self._arrive(sender, self.robots[listener], word)

    def _arrive(self, sender: int, seat: Seat, word: Word) -> bool:
        kind, round_, value = word
        consistent = True
        if kind is None:
            seat.node.receive_share(sender, round_, value)
        else:
            consistent = seat.node.receive(sender, kind, round_, value)
        self.flush(seat)
        return consistent

    def step(self, order: Order) -> None:
        """Deliver one pending word."""
        at = order(len(self.waiting))
        sender, seat, word = self.waiting.pop(at)
        consistent = self._arrive(sender, seat, word)
        assert consistent or sender not in self.robots, f'{sender} said {word}'

    def run(self, order: Order, words_max: int = 100_000) -> None:
        """Deliver all pending words."""
        for _ in range(words_max):
            if not self.waiting:
                return
            self.step(order)
        raise AssertionError(f'no end after {words_max} words')

    def deliver(self, wanted: Callable[[int, int, Word], bool]) -> int:
        """Deliver the words that match `wanted`, including replies; return their number."""
        count = 0
        while True:
            at = next(
                (
                    at
                    for at, (sender, seat, word) in enumerate(self.waiting)
                    if wanted(sender, seat.index, word)
                ),
                None,
            )
            if at is None:
                return count
            count += 1
            self.step(lambda waiting, at=at: at)

    def reboot(self, index: int) -> None:
        """Restart a robot from its own votes; it and its peers then resend everything."""
        old = self.robots[index]
        said = old.statements.full_statement(False)
        # Words in flight to the robot are lost, and resent below.
        self.waiting = [entry for entry in self.waiting if entry[1] is not old]
        old.statements = OwnStatements('s', 1, ROBOTS, said)
        old.node = self.make(index, old.statements)
        side = self.inputs[index]
        if side is not None:
            old.node.propose(side)
        self._post(old, words_of(said))
        self.flush(old)
        for other in (*self.robots.values(), *self.faces):
            if other is not old and index in other.audience:
                for word in words_of(other.statements.full_statement(False)):
                    self.waiting.append((other.index, old, word))

    def crash(self, index: int, random: Random) -> None:
        """Stop a robot permanently; its last words reach only some peers."""
        gone = self.robots.pop(index)
        if gone.node.decision is not None:
            self.acted_on.append(gone.node.decision)
        for seat in (*self.robots.values(), *self.faces):
            seat.audience = [listener for listener in seat.audience if listener != index]
        self.waiting = [
            (sender, seat, word)
            for sender, seat, word in self.waiting
            if seat is not gone and (sender != index or random.getrandbits(1))
        ]

    # -- results -----------------------------------------------------------------------------------

    @property
    def decisions(self) -> dict[int, int | None]:
        return {index: seat.node.decision for index, seat in self.robots.items()}

    def hold_to_agreement(self) -> None:
        """Assert that honest robots decide the same value, and that it was an honest input."""
        decided = {side for side in self.decisions.values() if side is not None}
        assert len(decided) <= 1, self.decisions
        assert decided <= set(self.inputs.values()), (self.inputs, self.decisions)

    def hold_to_the_end(self) -> int:
        """Assert that all robots decided the same value, and return it."""
        self.hold_to_agreement()
        assert None not in self.decisions.values(), (self.decisions, self.where())
        return next(iter(self.decisions.values()))

    def where(self) -> str:
        return ', '.join(
            f'{index}: round {seat.node.round}, {seat.node.decision}'
            for index, seat in self.robots.items()
        )


def common(thresholds: QuorumSizes, sides: Callable[[int], int], **seams: object) -> Make:
    """Return a factory of agreements whose common coin shows `sides`."""
    return lambda me, statements: BinaryAgreement(
        thresholds, me, ABOUT, statements, IdealCoin(me, thresholds.faults, sides), **seams
    )


def graded(thresholds: QuorumSizes, random: Random) -> Make:
    """Return a factory of agreements that use local coins."""
    return lambda me, statements: GradedAgreement(
        thresholds, me, ABOUT, statements, Random(random.getrandbits(64))
    )


def coin_of(random: Random) -> Callable[[int], int]:
    """Return a random coin that is fixed for each round once it is read."""
    shown: dict[int, int] = {}
    return lambda round_: shown.setdefault(round_, random.getrandbits(1))
