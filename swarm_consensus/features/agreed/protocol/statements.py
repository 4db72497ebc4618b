"""
One robot's outgoing statements in one instance; each slot is filled only once.

All protocol output passes through here. If a slot was already filled, in this boot or an earlier
one, its existing content is used instead of the new one. A robot that reboots midway thus repeats
its rounds without contradicting itself.

**Binding statements.** Echoes and AUX, GRADE and CONF votes depend on message order, so they must
be on disk before they are sent. The rest need not be: a robot may support both values, only one
value can get enough echoes to be ready, END has the same value everywhere, and coin shares are
deterministic.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from swarm_consensus.features.agreed.protocol.messages import (
    Link,
    Share,
    Statement,
    StatementKind,
    Vote,
)

_REPEATING = frozenset(kind for kind in StatementKind if kind.allows_several_values)
_BINDING = frozenset({StatementKind.AUX, StatementKind.CONF, StatementKind.GRADE})
# Placeholder for slots whose key does not include the value.
_ANY = -1

# (kind, proposer, round, value or _ANY) and the value
_VoteSlot = tuple[StatementKind, int, int, int]


class OwnStatements:
    """
    The slots of one robot in one instance.

    :param robots: number of robots in the swarm.
    :param said: statements from before the last reboot.
    :ivar is_batch_complete: whether the new statements complete a step for every robot's input, so
        that waiting to batch more is pointless.
    :ivar needs_persisting: whether any new statement is binding.
    """

    def __init__(
        self, subject: str, epoch: int, robots: int, said: Statement | None = None
    ) -> None:
        self._subject = subject
        self._epoch = epoch
        self._echoes: dict[int, bytes] = {}
        self._readies: dict[int, bytes] = {}
        self._votes: dict[_VoteSlot, int] = {}
        self._shares: dict[tuple[int, int], bytes] = {}
        self._settled = b''
        self._new_echoes: list[Link] = []
        self._new_readies: list[Link] = []
        self._new_votes: list[tuple[StatementKind, int, int, int]] = []
        self._new_shares: list[Share] = []
        self._completion_sent = False
        self._robots = robots
        self._counts: dict[tuple[StatementKind, int], int] = {}
        self.is_batch_complete = False
        self.needs_persisting = False
        if said is not None:
            self._restore(said)

    def _restore(self, said: Statement) -> None:
        self._echoes.update(said.echoes)
        self._readies.update(said.readies)
        for kind, round_, value, mask in said.votes:
            for proposer in members(mask):
                slot = (kind, proposer, round_, value if kind in _REPEATING else _ANY)
                self._votes[slot] = value
        for proposer, round_, share in said.shares:
            self._shares[proposer, round_] = share
        self._settled = said.settled
        self._completion_sent = bool(said.settled)

    # -- sending -----------------------------------------------------------------------------------

    def echo(self, proposer: int, root: bytes) -> bytes:
        """Echo a value; return the echoed hash, which may be from an earlier call."""
        said = self._echoes.get(proposer)
        if said is None:
            said = root
            self._echoes[proposer] = root
            self._new_echoes.append((proposer, root))
            self.needs_persisting = True
            self.is_batch_complete |= len(self._echoes) == self._robots
        return said

    def ready(self, proposer: int, root: bytes) -> bytes:
        """Declare that no other value can be delivered; return the hash in the slot."""
        said = self._readies.get(proposer)
        if said is None:
            said = root
            self._readies[proposer] = root
            self._new_readies.append((proposer, root))
            self.is_batch_complete |= len(self._readies) == self._robots
        return said

    def vote(self, kind: StatementKind, proposer: int, round_: int, value: int) -> int:
        """Vote in the agreement on a proposer; return the value in that slot."""
        slot = (kind, proposer, round_, value if kind in _REPEATING else _ANY)
        said = self._votes.get(slot)
        if said is not None:
            return said
        self._votes[slot] = value
        self._new_votes.append((kind, proposer, round_, value))
        self.needs_persisting |= kind in _BINDING
        count = self._counts.get((kind, round_), 0) + 1
        self._counts[kind, round_] = count
        self.is_batch_complete |= count >= self._robots
        return value

    def share(self, proposer: int, round_: int, share: bytes) -> None:
        """Send this robot's share of a coin."""
        if (proposer, round_) not in self._shares:
            self._shares[proposer, round_] = share
            self._new_shares.append((proposer, round_, share))

    def settle(self, digest: bytes) -> None:
        """Record that the instance is settled locally with this outcome."""
        if not self._settled:
            self._settled = digest

    # -- sent statements ---------------------------------------------------------------------------

    def echoed_hash(self, proposer: int) -> bytes | None:
        """Return the hash that was echoed for a proposer."""
        return self._echoes.get(proposer)

    def ready_hash(self, proposer: int) -> bytes | None:
        """Return the hash that was declared ready for a proposer."""
        return self._readies.get(proposer)

    def has_voted(self, kind: StatementKind, proposer: int, round_: int, value: int = _ANY) -> bool:
        """Return whether a slot is filled; `value` is part of the slot for repeating kinds."""
        return (kind, proposer, round_, value if kind in _REPEATING else _ANY) in self._votes

    def votes(self, proposer: int) -> Iterator[tuple[StatementKind, int, int]]:
        """Yield (kind, round, value) for each vote in the agreement on a proposer."""
        for (kind, about, round_, _), value in self._votes.items():
            if about == proposer:
                yield kind, round_, value

    @property
    def has_nothing_new(self) -> bool:
        """Whether there is nothing new to send, except possibly the completion."""
        return not (self._new_echoes or self._new_readies or self._new_votes or self._new_shares)

    @property
    def new_hashes(self) -> int:
        """Number of unsent echoes and readies, which make up most of a statement's size."""
        return len(self._new_echoes) + len(self._new_readies)

    @property
    def has_unsent_completion(self) -> bool:
        """Whether the instance's completion has yet to be announced."""
        return bool(self._settled) and not self._completion_sent

    def take_new(self, end: bool = True) -> Statement:
        """
        Return a statement with all new items and mark them as sent.

        :param end: whether to also announce completion if the instance is settled.
        """
        settled = b'' if self._completion_sent or not end else self._settled
        statement = Statement(
            subject=self._subject,
            epoch=self._epoch,
            again=False,
            echoes=tuple(self._new_echoes),
            readies=tuple(self._new_readies),
            votes=_grouped(self._new_votes),
            shares=tuple(self._new_shares),
            settled=settled,
        )
        self._new_echoes = []
        self._new_readies = []
        self._new_votes = []
        self._new_shares = []
        self._completion_sent |= bool(settled)
        self.is_batch_complete = False
        self.needs_persisting = False
        return statement

    def full_statement(self, again: bool) -> Statement:
        """
        Return a statement with everything sent in this instance so far.

        :param again: whether to ask the peers to retransmit theirs too.
        """
        return Statement(
            subject=self._subject,
            epoch=self._epoch,
            again=again,
            echoes=tuple(sorted(self._echoes.items())),
            readies=tuple(sorted(self._readies.items())),
            votes=_grouped(
                [
                    (kind, about, round_, value)
                    for (kind, about, round_, _), value in self._votes.items()
                ]
            ),
            shares=tuple((about, round_, share) for (about, round_), share in self._shares.items()),
            settled=self._settled,
        )


def members(mask: bytes) -> list[int]:
    """Return the robots in a bit mask, lowest first."""
    bits = int.from_bytes(mask, 'little')
    indexes = []
    while bits:
        low = bits & -bits
        indexes.append(low.bit_length() - 1)
        bits ^= low
    return indexes


def mask_of(robots: Iterable[int]) -> bytes:
    """Return the shortest bit mask for a set of robots."""
    bits = 0
    for robot in robots:
        bits |= 1 << robot
    return bits.to_bytes((bits.bit_length() + 7) // 8, 'little')


def _grouped(votes: Iterable[tuple[StatementKind, int, int, int]]) -> tuple[Vote, ...]:
    """Merge votes that differ only in the proposer, in round order."""
    groups: dict[tuple[StatementKind, int, int], int] = {}
    for kind, proposer, round_, value in votes:
        key = (kind, round_, value)
        groups[key] = groups.get(key, 0) | 1 << proposer
    return tuple(
        (kind, round_, value, bits.to_bytes((bits.bit_length() + 7) // 8, 'little'))
        for (kind, round_, value), bits in groups.items()
    )
