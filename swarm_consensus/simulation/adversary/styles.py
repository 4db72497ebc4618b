"""
Strategies by which the adversary orders in-flight messages.

A style assigns every message a *rank*, and delivers a message only when none of lower rank is
pending. A delayed message therefore waits as long as any other progress is possible, with no time
limit.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from random import Random
from typing import NamedTuple

from swarm_consensus.features.agreed.protocol.coin import fixed_coin
from swarm_consensus.features.agreed.protocol.messages import (
    InstanceMessage,
    Piece,
    Statement,
    StatementKind,
)

RANKS = 5


class Flight(NamedTuple):
    """
    An in-flight message.

    :param number: sequence number within the run.
    """

    number: int
    sender: int
    receiver: int
    message: InstanceMessage


class Style:
    """
    The base style, which delivers in random order; subclasses assign ranks.

    :param honest: robots that follow the protocol.
    :param peek: maps (epoch, proposer, round) to the coin's outcome, if the adversary knows it.
    """

    newest_first = False

    def __init__(
        self,
        random: Random,
        robots: int,
        honest: tuple[int, ...],
        peek: Callable[[int, int, int], int | None],
    ) -> None:
        self.random = random
        self.robots = robots
        self.honest = honest
        self.peek = peek
        self.tired = False
        self._flights: list[list[Flight]] = [[] for _ in range(RANKS)]
        self._draw()

    def _draw(self) -> None:
        """Choose the style's random parameters, such as its target robots."""

    def rank(self, flight: Flight) -> int:
        """Return the rank of a message, 0 to RANKS - 1."""
        return 0

    def begin(self, epoch: int) -> None:
        """Handle a robot starting an epoch."""

    def add(self, flight: Flight) -> None:
        """Queue a message for delivery."""
        self._flights[self.rank(flight)].append(flight)

    def pick(self) -> Flight | None:
        """Return the next message to deliver, or None if nothing is in flight."""
        if self.tired:
            return self._any()
        for flights in self._flights:
            if flights:
                if not self.newest_first:
                    self._swap(flights)
                return flights.pop()
        return None

    def lose(self, robot: int, chance: float, heard: bool) -> int:
        """
        Drop random in-flight messages of a robot and return how many.

        :param heard: True to drop messages to the robot, False to drop messages from it.
        """
        lost = 0
        for flights in self._flights:
            kept = [
                flight
                for flight in flights
                if (flight.receiver if heard else flight.sender) != robot
                or self.random.random() >= chance
            ]
            lost += len(flights) - len(kept)
            flights[:] = kept
        return lost

    def __iter__(self) -> Iterator[Flight]:
        """Yield all in-flight messages."""
        for flights in self._flights:
            yield from flights

    def _any(self) -> Flight | None:
        number = sum(map(len, self._flights))
        if not number:
            return None
        at = self.random.randrange(number)
        for flights in self._flights:
            if at < len(flights):
                flights[at], flights[-1] = flights[-1], flights[at]
                return flights.pop()
            at -= len(flights)
        raise AssertionError('the sizes of the ranks do not add up')

    def _swap(self, flights: list[Flight]) -> None:
        at = self.random.randrange(len(flights))
        flights[at], flights[-1] = flights[-1], flights[at]


class NewestFirst(Style):
    """A style that delivers the newest message first (LIFO)."""

    newest_first = True


class StarveLinks(Style):
    """A style that serves some one-way links only when nothing else is pending."""

    def _draw(self) -> None:
        share = self.random.choice([0.2, 0.5])
        self._starved = {
            (sender, receiver)
            for sender in range(self.robots)
            for receiver in range(self.robots)
            if self.random.random() < share
        }
        self.newest_first = self.random.random() < 0.3

    def rank(self, flight: Flight) -> int:
        """Delay messages on starved links."""
        return int((flight.sender, flight.receiver) in self._starved)


class StarveRobots(Style):
    """A style that delivers to or from some honest robots only when nothing else is pending."""

    def _draw(self) -> None:
        count = self.random.randint(1, max(1, len(self.honest) // 2))
        starved = self.random.sample(self.honest, count)
        self._deaf = frozenset(starved if self.random.random() < 0.7 else ())
        self._mute = frozenset(starved if self.random.random() < 0.7 or not self._deaf else ())
        self.newest_first = self.random.random() < 0.3

    def rank(self, flight: Flight) -> int:
        """Delay messages to or from a starved robot."""
        return int(flight.receiver in self._deaf) + int(flight.sender in self._mute)


class Halves(Style):
    """A style that splits the honest robots in two and delivers cross traffic last."""

    def _draw(self) -> None:
        shuffled = self.random.sample(self.honest, len(self.honest))
        self._left = frozenset(shuffled[: self.random.randint(1, max(1, len(self.honest) // 2))])
        # Which half is served last when both have cross traffic pending.
        self._later = self.random.random() < 0.5
        self._honest = frozenset(self.honest)

    def rank(self, flight: Flight) -> int:
        """Delay messages between the two halves."""
        left = flight.receiver in self._left
        if flight.sender not in self._honest or (flight.sender in self._left) == left:
            return 0
        return 2 if left == self._later else 1


class HoldTheEnd(Style):
    """A style that delivers the liars' messages first and END votes for one robot last."""

    def _draw(self) -> None:
        self._honest = frozenset(self.honest)
        self._last = self.random.choice(self.honest)

    def rank(self, flight: Flight) -> int:
        """Delay END votes, and longest those sent to one chosen robot."""
        if flight.sender not in self._honest:
            return 0
        message = flight.message
        ends = isinstance(message, Statement) and any(
            kind is StatementKind.END for kind, *_ in message.votes
        )
        return 1 + ends + (ends and flight.receiver == self._last)


class AgainstTheCoin(Style):
    """A style that delivers votes against the coin's outcome first, once it is known."""

    def rank(self, flight: Flight) -> int:
        """Delay votes for the coin's side."""
        message = flight.message
        if flight.sender not in self.honest:
            return 0
        if not isinstance(message, Statement) or not message.votes:
            return 1
        rank = 1
        for kind, round_, value, mask in message.votes:
            if kind is StatementKind.END:
                return 3
            coin = fixed_coin(round_)
            if coin is None:
                bits = int.from_bytes(mask, 'little')
                coin = self.peek(message.epoch, (bits & -bits).bit_length() - 1, round_)
            if coin is not None:
                side = value >> 1 if kind is StatementKind.CONF else value
                rank = max(rank, 2 if side == coin else 0)
        return rank


class SplitVotes(AgainstTheCoin):
    """
    A style that splits the robots' votes and then works against the coin.

    The values of some proposers reach some robots first, and the others only after they have voted
    against them. Votes on these values arrive after all other messages.
    """

    def _draw(self) -> None:
        most = max(1, (self.robots - 1) // 3)
        targets = self.random.randint(1, most)
        self._targets = frozenset(self.random.sample(range(self.robots), targets))
        self._mask = sum(1 << target for target in self._targets)
        late = self.random.randint(1, len(self.honest) - 1)
        self._late = frozenset(self.random.sample(self.honest, late))

    def rank(self, flight: Flight) -> int:
        """Delay messages about the targets."""
        message = flight.message
        if isinstance(message, Piece):
            concerned = message.proposer in self._targets
        elif isinstance(message, Statement):
            for *_, mask in message.votes:
                if int.from_bytes(mask, 'little') & self._mask:
                    return 2 + super().rank(flight) // 2 + (flight.receiver in self._late)
            concerned = any(
                proposer in self._targets for proposer, _ in message.echoes + message.readies
            )
        else:
            concerned = False
        if not concerned:
            return 1
        return 2 if flight.receiver in self._late else 0


class LateValues(Style):
    """A style that delivers hashes before their values."""

    def rank(self, flight: Flight) -> int:
        """Delay all but a few pieces."""
        return int(isinstance(flight.message, Piece) and flight.number % 7 != 0)


STYLES: dict[str, type[Style]] = {
    'random': Style,
    'newest_first': NewestFirst,
    'starve_links': StarveLinks,
    'starve_robots': StarveRobots,
    'halves': Halves,
    'hold_the_end': HoldTheEnd,
    'against_the_coin': AgainstTheCoin,
    'split_votes': SplitVotes,
    'late_values': LateValues,
}
