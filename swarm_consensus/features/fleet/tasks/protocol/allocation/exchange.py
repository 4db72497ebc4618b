"""
The exchange of bids between robots.

A robot broadcasts a statement whenever its bids change. Its peers relay the statement after a
random delay, unless enough other robots have relayed it by then. Periodic comparisons of hashes
repair lost messages, and detect robots with different settings.
"""

from __future__ import annotations

from dataclasses import dataclass
from random import Random

from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.tasks.protocol.allocation.board import Board
from swarm_consensus.features.fleet.tasks.protocol.allocation.config import BidderConfig
from swarm_consensus.features.fleet.tasks.protocol.allocation.messages import (
    STATEMENTS_MAX,
    Bids,
    BidsHash,
    BidsKnown,
    BidStatement,
    BidTerms,
    Message,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.terms import TermsBook
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Worker

# Maximum number of robots whose statements are stored; further ones are rejected.
ROBOTS_MAX = 1024
# The largest version that a robot continues from; a message holds 63 bits.
VERSION_MAX = 2**62

_BROADCAST = ()


@value
class AllocationSend:
    """
    A message to send.

    :param to: recipients, never including this robot; () for all robots.
    """

    to: tuple[str, ...]
    message: Message


@dataclass(slots=True)
class _Relay:
    """A statement of another robot that waits to be relayed."""

    due_tick: int
    # Number of copies that were received since the first.
    duplicates: int = 0


class BidExchange:
    """
    Keeps one robot's board equal to those of its peers.

    :param random: source of random delays.
    :ivar terms: the bidding settings of this robot, and those of the peers that differ.
    :ivar refused: number of statements rejected because there were too many robots.
    """

    def __init__(
        self, config: BidderConfig, board: Board, terms: TermsBook, random: Random
    ) -> None:
        self._config = config
        self._board = board
        self._random = random
        self.terms = terms
        self.refused = 0
        self._ticks = 0
        self._compare_at_tick = self._next_comparison()
        # The version of this robot's latest statement; it never decreases.
        self._version = 0
        # This robot's latest statement. None forces the next one, which supersedes the bids of an
        # earlier boot.
        self._published: BidStatement | None = None
        # Pending relays, by the robot that made the statement.
        self._relays: dict[str, _Relay] = {}
        self._sends: list[AllocationSend] = []

    @property
    def pending(self) -> bool:
        """Whether a message waits to be sent or relayed."""
        return bool(self._relays or self._sends)

    def take_sends(self) -> list[AllocationSend]:
        """Return the messages queued since the last call."""
        sends = self._sends
        self._sends = []
        return sends

    def pass_time(self, ticks: int) -> None:
        """Advance time by `ticks`, and start a comparison if one is due."""
        self._ticks += ticks
        if self._config.compare_ticks and self._ticks >= self._compare_at_tick:
            self._compare_at_tick = self._next_comparison()
            if self._board.statements:
                self._send(_BROADCAST, BidsHash(self._board.hash(), self.terms.hash))

    def publish(self, bids: tuple[tuple[str, float], ...], worker: Worker | None) -> None:
        """Broadcast this robot's statement, unless it equals the previous one."""
        before = self._published
        if before is not None and bids == before.bids and worker == before.worker:
            return
        self._version += 1
        self._published = BidStatement(
            robot=self._config.robot,
            incarnation=self._config.incarnation,
            version=self._version,
            bids=bids,
            worker=worker,
        )
        self._board.put(self._published)
        self._send(_BROADCAST, Bids((self._published,)))

    def relay(self) -> None:
        """Relay the statements whose delay has passed."""
        if not self._relays:
            return
        due = [robot for robot, relay in self._relays.items() if relay.due_tick <= self._ticks]
        statements = [self._board.statement(robot) for robot in sorted(due)]
        for robot in due:
            del self._relays[robot]
        self._send_statements(_BROADCAST, [each for each in statements if each is not None])

    def receive(self, sender: str, message: Message) -> bool:
        """Process a message; return whether this robot must compute its bids again."""
        if isinstance(message, Bids):
            changed = False
            for statement in message.statements:
                if self._receive_statement(statement):
                    changed = True
            return changed
        to = (sender,)
        if isinstance(message, BidTerms):
            self.terms.put(sender, message.terms)
            if not message.answer:
                self._send(to, BidTerms(self.terms.own, answer=True))
        elif isinstance(message, BidsHash):
            if self.terms.is_news(sender, message.terms):
                self._send(to, BidTerms(self.terms.own))
            if message.hash != self._board.hash():
                self._send(to, BidsKnown(self._board.known()))
        else:
            self._send_statements(to, self._board.newer_than(message.rows))
            if not message.answer and self._board.lacks(message.rows):
                self._send(to, BidsKnown(self._board.known(), answer=True))
        return False

    def _receive_statement(self, statement: BidStatement) -> bool:
        """Store a statement and schedule its relay; return whether it is new."""
        robot = statement.robot
        if robot == self._config.robot:
            return self._receive_own_statement(statement)
        before = self._board.statement(robot)
        if before is None and len(self._board.statements) >= ROBOTS_MAX:
            self.refused += 1
            return False
        if self._board.put(statement):
            delay_ticks = self._random.randint(0, self._config.relay_ticks)
            self._relays[robot] = _Relay(self._ticks + delay_ticks)
            return True
        relay = self._relays.get(robot)
        if relay is not None and before is not None and before.version == statement.version:
            relay.duplicates += 1
            if self._config.relay_heard and relay.duplicates >= self._config.relay_heard:
                del self._relays[robot]
        return False

    def _receive_own_statement(self, statement: BidStatement) -> bool:
        """Return whether a statement in this robot's name is newer than any that it has sent."""
        if statement.incarnation != self._config.incarnation:
            # An earlier boot is already superseded, and a later one cannot be.
            return False
        if statement.version <= self._version or statement.version > VERSION_MAX:
            return False
        # The next statement supersedes this one, even if the bids have not changed.
        self._version = statement.version
        self._published = None
        return True

    def _send(self, to: tuple[str, ...], message: Message) -> None:
        self._sends.append(AllocationSend(to, message))

    def _send_statements(self, to: tuple[str, ...], statements: list[BidStatement]) -> None:
        for start in range(0, len(statements), STATEMENTS_MAX):
            self._send(to, Bids(tuple(statements[start : start + STATEMENTS_MAX])))

    def _next_comparison(self) -> int:
        """Return a random tick, from half a period to one and a half periods ahead."""
        period_ticks = self._config.compare_ticks
        shortest_ticks = (period_ticks + 1) // 2
        longest_ticks = max(1, 3 * period_ticks // 2)
        return self._ticks + self._random.randint(shortest_ticks, longest_ticks)
