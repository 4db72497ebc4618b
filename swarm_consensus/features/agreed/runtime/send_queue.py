"""The messages that wait for a robot's airtime allowance; they are already on disk."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from swarm_consensus.core.base.airtime import take_packet
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.features.agreed.protocol.effects import AgreementSend
from swarm_consensus.features.agreed.protocol.messages import Message, Statement

# Limit of the bytes that wait for one address. The protocol retransmits what is dropped.
QUEUE_BYTES_MAX = 1 << 20

Address = tuple[str, ...]


class SendQueue:
    """
    One queue for each address; () is the address of all robots.

    :param frame_bytes: size of the messages that fit into one packet.
    :param is_needed: returns whether a queued message is still worth sending.
    """

    def __init__(self, frame_bytes: int, is_needed: Callable[[Message], bool]) -> None:
        self._frame_bytes = frame_bytes
        self._is_needed = is_needed
        # The size of each message, oldest first. A retransmission merges with its waiting twin.
        self._queues: dict[Address, dict[Message, int]] = {}
        self._bytes: dict[Address, int] = {}

    @property
    def broadcast_bytes(self) -> int:
        """The size of the messages that wait for all robots."""
        return self._bytes.get((), 0)

    @property
    def next_receiver(self) -> Address:
        """The single robot whose messages have waited longest; () if there is none."""
        return next(filter(None, self._queues), ())

    def put(self, send: AgreementSend) -> bool:
        """Queue a message; return False if the queue is full."""
        if self._bytes.get(send.to, 0) >= QUEUE_BYTES_MAX:
            return False
        queue = self._queues.setdefault(send.to, {})
        for part, size in self._parts(send.message, may_split=not send.to):
            if part not in queue:
                queue[part] = size
                self._bytes[send.to] = self._bytes.get(send.to, 0) + size
        return True

    def _parts(self, message: Message, may_split: bool) -> Iterator[tuple[Message, int]]:
        """
        Yield a message and its size, or the parts of a statement that exceeds a packet.

        A statement for one robot stays whole, since the outbox lets it replace the previous one.
        """
        size = len(MESSAGES.encode(message))
        if may_split and size > self._frame_bytes and isinstance(message, Statement):
            if halves := _halves(message):
                for half in halves:
                    yield from self._parts(half, may_split)
                return
        yield message, size

    def take_frame(self, to: Address) -> tuple[list[Message], int]:
        """Remove the oldest messages that fill a packet, or one larger; return them, and bytes."""
        queue = self._queues.pop(to)
        waiting = self._bytes.pop(to)
        unneeded: list[Message] = []

        def needed() -> Iterator[Message]:
            for message in queue:
                if self._is_needed(message):
                    yield message
                else:
                    unneeded.append(message)

        messages = take_packet(needed(), queue.__getitem__, self._frame_bytes)
        total = sum(map(queue.pop, messages))
        waiting -= total + sum(map(queue.pop, unneeded))
        if queue:
            # The address moves to the end, so that the receivers take turns.
            self._queues[to] = queue
            self._bytes[to] = waiting
        return messages, total


def _halves(statement: Statement) -> tuple[Statement, ...]:
    """Split the hashes and shares of a statement in two; return () if there are too few."""
    echoes = statement.echoes
    readies = statement.readies
    shares = statement.shares
    first = (len(echoes) + len(readies) + len(shares)) // 2
    if not first:
        return ()
    first_readies = max(0, first - len(echoes))
    first_shares = max(0, first_readies - len(readies))
    return (
        replace(
            statement,
            echoes=echoes[:first],
            readies=readies[:first_readies],
            shares=shares[:first_shares],
        ),
        Statement(
            statement.subject,
            statement.epoch,
            again=False,
            echoes=echoes[first:],
            readies=readies[first_readies:],
            shares=shares[first_shares:],
        ),
    )
