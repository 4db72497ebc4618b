"""
Anti-entropy for one replica: comparing digests, pulling and answering pulls.

A replica detects missing data from a peer's digest and pulls it, so no replica tracks the others'
state. Digests back off while idle and are sent promptly after a change.
"""

from __future__ import annotations

from collections import Counter
from random import Random

from swarm_consensus.core.base.backoff import Backoff
from swarm_consensus.features.shared_state.protocol.config import BACKOFF_MAX, ReplicaConfig
from swarm_consensus.features.shared_state.protocol.context import Context
from swarm_consensus.features.shared_state.protocol.deltas import SPAN_WIRE_BYTES
from swarm_consensus.features.shared_state.protocol.effects import ReplicaSend
from swarm_consensus.features.shared_state.protocol.kinds import Write
from swarm_consensus.features.shared_state.protocol.messages import (
    BUCKETS,
    HASH_BYTES,
    Dots,
    HashRange,
    Pull,
    Pulled,
    StateDigest,
    context_in,
    tabled,
)
from swarm_consensus.features.shared_state.protocol.state import ReplicaState

# Maximum number of pulls answered per tick; the rest are retried by their senders.
ANSWERS_PER_TICK_MAX = 8
_NUMBER_MAX = 2**31
_HASH_MAX = 2 ** (8 * HASH_BYTES) - 1


class AntiEntropy:
    """
    The part of a replica that detects and repairs differences.

    :param state: the replica's state; read-only here.
    :param dropped: counter of unanswered pulls.
    :ivar in_step: whether this replica has ever fully caught up with a peer.
    """

    def __init__(
        self, config: ReplicaConfig, random: Random, state: ReplicaState, dropped: Counter[str]
    ) -> None:
        self._config = config
        self._random = random
        self._state = state
        self._dropped = dropped
        self._ticks = 0
        self._backoff_ticks = Backoff(config.digest_ticks, BACKOFF_MAX * config.digest_ticks)
        # Spread out the first digests of robots that start together.
        self._digest_tick = random.randrange(config.digest_ticks)
        # Robots whose digest differed, the newest last.
        self._differing: dict[str, None] = {}
        self._pull_tick = 0
        self._number = random.randrange(_NUMBER_MAX)
        # Target of the pending pull, and the tick at which it times out.
        self._asked = ''
        self._timeout_tick = 0
        self._answered = 0
        self._send: list[ReplicaSend] = []
        self.in_step = False

    def take(self) -> list[ReplicaSend]:
        """Return and clear the queued messages."""
        send, self._send = self._send, []
        return send

    def changed(self) -> None:
        """Schedule a digest soon after a change."""
        self._backoff_ticks.reset()
        latest = self._ticks + self._backoff_ticks.delay
        if self._digest_tick > latest:
            self._digest_tick = latest - self._random.randrange(self._backoff_ticks.delay)

    # -- time -------------------------------------------------------------------------------------

    def ticks_until_due(self, used: bool) -> int:
        """Return the number of ticks until the next timer fires."""
        due = []
        if used:
            due.append(self._digest_tick)
        if self._asked:
            due.append(self._timeout_tick)
        elif self._differing:
            due.append(self._pull_tick)
        return min(due, default=self._ticks + BACKOFF_MAX * self._config.digest_ticks) - self._ticks

    @property
    def busy(self) -> bool:
        """Return whether a repair is in progress."""
        return bool(self._asked or self._differing)

    def rest(self, ticks: int) -> None:
        """Skip ticks while the replica is not busy and the shared state is unused."""
        self._ticks += ticks
        self._answered = 0

    def tick(self, used: bool) -> None:
        """Advance one tick; nothing is sent while the shared state is unused."""
        self._ticks += 1
        self._answered = 0
        if used and self._ticks >= self._digest_tick:
            self._tell()
        if self._asked and self._ticks >= self._timeout_tick:
            self._asked = ''
        if self._differing and not self._asked and self._ticks >= self._pull_tick:
            self._pull(self._random.choice(list(self._differing)))

    def _tell(self) -> None:
        self._send.append(ReplicaSend(self._digest()))
        interval = self._backoff_ticks.delay
        spread = self._random.randrange(-(interval // 4), interval // 4 + 1)
        self._digest_tick = self._ticks + max(1, interval + spread)
        self._backoff_ticks.double()

    def _digest(self) -> StateDigest:
        state = self._state
        return StateDigest(state.context.level, state.context_hash(), state.content_hash())

    # -- pulling ----------------------------------------------------------------------------------

    def compare(self, sender: str, digest: StateDigest) -> bool:
        """Process a peer's digest; return whether it matches the local state."""
        if digest == self._digest():
            self._differing.pop(sender, None)
            self.in_step = True
            return True
        if not self._differing:
            # Add jitter, so that replicas that detect a difference together do not all pull
            # together.
            wait = 1 + self._random.randrange(self._config.pull_ticks)
            self._pull_tick = max(self._pull_tick, self._ticks + wait)
        self._differing[sender] = None
        self.changed()
        return False

    def _pull(self, peer: str) -> None:
        state = self._state
        # The peer's next digest shows whether a difference remains.
        self._differing.pop(peer, None)
        self._number = (self._number + 1) % _NUMBER_MAX
        self._asked = peer
        self._timeout_tick = self._ticks + self._config.pull_timeout_ticks
        self._pull_tick = self._ticks + self._config.pull_ticks
        writers, spans = tabled(list(state.context.spans()))
        pull = Pull(self._number, state.context.level, writers, spans, state.bucket_hashes())
        self._send.append(ReplicaSend(pull, peer))

    def pulled(self, sender: str, message: Pulled) -> bool:
        """Process the end of a pull response; return whether it matches the pending pull."""
        if sender != self._asked or message.number != self._number:
            return False
        self._asked = ''
        if message.more:
            self._pull(sender)
        else:
            self.in_step = True
        return True

    def gone_there(self, message: Dots) -> list[Write]:
        """Return the live local writes that the sender has seen and removed."""
        there = context_in(message)
        return [
            write
            for each in message.buckets
            for write in self._state.not_in(each)
            if there.contains(write[3], write[4])
        ]

    # -- answering --------------------------------------------------------------------------------

    def answer(self, sender: str, pull: Pull) -> Context | None:
        """Answer a pull; return the sender's context, or None if rate-limited."""
        if self._answered == ANSWERS_PER_TICK_MAX:
            self._dropped['BUSY'] += 1
            return None
        self._answered += 1
        there = context_in(pull)
        level = self._state.context.level
        pieces, more = 0, False
        for delta in self._state.missing(there, self._config.message_bytes_max):
            more = pieces == self._config.pieces_max
            if more:
                break
            pieces += 1
            self._send.append(ReplicaSend(delta, sender))
        if not more and level <= pull.level:
            more = self._tell_dots(sender, pull)
        # Offer the level only if nothing was missing, because these deltas may be lost.
        lacks = pieces or more
        more = more or (pieces > 0 and level > pull.level)
        self._send.append(ReplicaSend(Pulled(pull.number, more, 0 if lacks else level), sender))
        return there

    def _tell_dots(self, sender: str, pull: Pull) -> bool:
        """Send the live hashes of differing buckets; return whether more buckets remain."""
        ours = self._state.bucket_hashes()
        differing = [
            bucket
            for bucket in range(BUCKETS)
            if ours[(at := bucket * HASH_BYTES) : at + HASH_BYTES]
            != pull.buckets[at : at + HASH_BYTES]
        ]
        if not differing:
            return False
        # Shuffle so that every bucket gets a turn; some differ only because of writes in flight.
        self._random.shuffle(differing)
        writers, spans = tabled(list(self._state.context.spans()))
        room = self._config.message_bytes_max - sum(len(writer) + 3 for writer in writers)
        room -= SPAN_WIRE_BYTES * len(spans)
        told: list[HashRange] = []
        for bucket in differing:
            if room < 4 * SPAN_WIRE_BYTES and told:
                break
            found = self._range(bucket, max(1, room // HASH_BYTES))
            room -= len(found[3]) + SPAN_WIRE_BYTES
            told.append(found)
        dots = Dots(self._state.context.level, writers, spans, tuple(told))
        self._send.append(ReplicaSend(dots, sender))
        return len(told) < len(differing)

    def _range(self, bucket: int, count_max: int) -> HashRange:
        """Return a bucket's hashes, or a random run of `count_max` if there are too many."""
        hashes = self._state.hashes_in(bucket)
        if len(hashes) <= count_max:
            first, last = 0, len(hashes)
        else:
            first = self._random.randrange(len(hashes) - count_max + 1)
            last = first + count_max
        lowest = hashes[first] if first else 0
        highest = hashes[last - 1] if last < len(hashes) else _HASH_MAX
        told = b''.join(each.to_bytes(HASH_BYTES, 'big') for each in hashes[first:last])
        return bucket, lowest, highest, told
