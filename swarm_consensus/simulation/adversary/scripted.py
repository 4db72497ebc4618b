"""
A scheduler that scripts the agreement on one robot's value, message by message.

All messages about that value are held back until the script releases them; liars send whatever the
script needs. Once the script ends, the held messages are delivered normally.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from random import Random

from swarm_consensus.core.base.values import value
from swarm_consensus.features.agreed.protocol.broadcast import PieceRules
from swarm_consensus.features.agreed.protocol.messages import (
    InstanceMessage,
    Piece,
    Statement,
    StatementKind,
)
from swarm_consensus.features.agreed.protocol.statements import mask_of
from swarm_consensus.simulation.adversary.coin import Mint
from swarm_consensus.simulation.adversary.robot import SUBJECT
from swarm_consensus.simulation.adversary.styles import Flight, Style
from swarm_consensus.simulation.adversary.words import about

# Key of a single-part message: kind, round, side.
What = tuple[str, int, int]


@value
class Conspiracy:
    """
    The resources that a script needs besides the network.

    :param faults: number of tolerated faults, f.
    :param liars: robots controlled by the script.
    :param names: names of all robots.
    """

    mint: Mint
    faults: int
    liars: tuple[int, ...]
    names: tuple[str, ...]
    pieces: PieceRules


class Scripted(Style):
    """
    Base class of the scripts; statements must be split into single parts.

    :ivar target: robot whose value is attacked.
    :ivar rounds_followed: number of rounds that followed the script.
    """

    def __init__(
        self,
        random: Random,
        robots: int,
        honest: tuple[int, ...],
        peek: Callable[[int, int, int], int | None],
        conspiracy: Conspiracy,
    ) -> None:
        super().__init__(random, robots, honest, peek)
        self.conspiracy = conspiracy
        self.target = random.choice(conspiracy.liars or honest)
        self.rounds_followed = 0
        # The first side that each robot voted for, by (epoch, robot, kind, round).
        self._named: dict[tuple[int, int, str, int], int] = {}
        self._words: dict[int, dict[tuple[int, int, What], list[Flight]]] = {}
        self._scripts: dict[int, Iterator[Flight]] = {}
        self._over: set[int] = set()
        self._forged = 0

    def script(self, epoch: int) -> Iterator[Flight]:
        """Yield the messages of an epoch in delivery order."""
        raise NotImplementedError

    # -- Style interface ---------------------------------------------------------------------------

    def begin(self, epoch: int) -> None:
        """Start the attack on an epoch."""
        if epoch not in self._scripts:
            self._words[epoch] = {}
            self._scripts[epoch] = self.script(epoch)

    def add(self, flight: Flight) -> None:
        """Queue a message, holding back those about the target."""
        epoch = flight.message.epoch
        if about(flight.message) != self.target:
            super().add(flight)
            return
        kind, round_, side = what = _what(flight.message)
        self._named.setdefault((epoch, flight.sender, kind, round_), side)
        if epoch in self._over:
            super().add(flight)
            return
        self.begin(epoch)
        word = flight.sender, flight.receiver, what
        self._words[epoch].setdefault(word, []).append(flight)

    def pick(self) -> Flight | None:
        """Return the next message chosen by the script."""
        for epoch in sorted(self._scripts.keys() - self._over):
            flight = None if self.tired else next(self._scripts[epoch], None)
            if flight is not None:
                return flight
            # The attack on this epoch has failed, or must end.
            self._over.add(epoch)
            for flights in self._words.pop(epoch).values():
                for kept in flights:
                    super().add(kept)
        return super().pick()

    def others(self) -> Iterator[Flight]:
        """Yield all pending messages unrelated to the attack."""
        while (flight := super().pick()) is not None:
            yield flight

    # -- messages ----------------------------------------------------------------------------------

    def said(self, epoch: int, robot: int, kind: StatementKind, round_: int) -> int | None:
        """Return the first side that a robot voted for, or None if it has not voted."""
        return self._named.get((epoch, robot, kind.name, round_))

    def sides(self, epoch: int, kind: StatementKind, round_: int) -> dict[int, int] | None:
        """Return the first vote of every honest robot, or None if any is missing."""
        sides = {robot: self.said(epoch, robot, kind, round_) for robot in self.honest}
        found = {robot: side for robot, side in sides.items() if side is not None}
        return found if len(found) == len(sides) else None

    def take(
        self, epoch: int, senders: Iterable[int], receiver: int, what: What
    ) -> Iterator[Flight]:
        """Yield the matching held messages from `senders` to `receiver`."""
        for sender in senders:
            yield from self._words[epoch].pop((sender, receiver, what), ())

    def forge(self, receiver: int, message: InstanceMessage) -> Iterator[Flight]:
        """Yield a forged message from every liar to one robot."""
        for liar in self.conspiracy.liars:
            yield self.forge_of(liar, receiver, message)

    def forge_of(self, liar: int, receiver: int, message: InstanceMessage) -> Flight:
        """Return a forged message from one liar to one robot."""
        self._forged -= 1
        return Flight(self._forged, liar, receiver, message)

    def vote(
        self,
        epoch: int,
        senders: Iterable[int],
        receiver: int,
        kind: StatementKind,
        round_: int,
        side: int,
    ) -> Iterator[Flight]:
        """Yield the votes of all liars and the given honest robots to one robot."""
        vote = (kind, round_, side, mask_of((self.target,)))
        yield from self.forge(receiver, Statement(SUBJECT, epoch, False, votes=(vote,)))
        yield from self.take(epoch, senders, receiver, (kind.name, round_, side))

    def rest(self, epoch: int, receiver: int, round_: int) -> Iterator[Flight]:
        """Yield all held messages of a round for one robot, in random order."""
        found = [
            word for word in self._words[epoch] if word[1] == receiver and word[2][1] == round_
        ]
        self.random.shuffle(found)
        for word in found:
            yield from self._words[epoch].pop(word, ())

    # -- initial broadcast -------------------------------------------------------------------------

    def value(self, epoch: int, early: list[int], deliverers: list[int]) -> Iterator[Flight]:
        """
        Make some robots deliver the target's value before any robot votes against it.

        :param early: robots that receive the value; f + 1 are enough.
        :param deliverers: those early robots that learn that the value is confirmed.
        """
        if self.target in self.honest:
            for robot in early:
                for place in range(self.conspiracy.pieces.count(1 << 12)):
                    yield from self.take(epoch, [self.target], robot, ('piece', 0, place))
            for robot in deliverers:
                yield from self.take(epoch, early, robot, ('echo', 0, 0))
            return
        rules = self.conspiracy.pieces
        piece = rules.split(SUBJECT, epoch, self.target, b'')[0]
        root = rules.root_hash(piece)
        assert root is not None  # the piece was created by these rules
        link = ((self.target, root),)
        for robot in early:
            yield self.forge_of(self.target, robot, piece)
            yield from self.forge(robot, Statement(SUBJECT, epoch, False, echoes=link))
        for robot in early:
            yield from self.take(epoch, early, robot, ('echo', 0, 0))
        for robot in deliverers:
            yield from self.forge(robot, Statement(SUBJECT, epoch, False, readies=link))
            yield from self.take(epoch, early, robot, ('ready', 0, 0))

    def __iter__(self) -> Iterator[Flight]:
        """Yield all in-flight messages."""
        yield from super().__iter__()
        for kept in self._words.values():
            for flights in kept.values():
                yield from flights


def _what(message: InstanceMessage) -> What:
    """Return the key of a single-part message."""
    if isinstance(message, Piece):
        return 'piece', 0, message.index
    if isinstance(message, Statement):
        for kind, round_, side, _ in message.votes:
            return kind.name, round_, side
        if message.echoes:
            return 'echo', 0, 0
        if message.readies:
            return 'ready', 0, 0
        for _, round_, _ in message.shares:
            return 'share', round_, 0
    return type(message).__name__, 0, 0
