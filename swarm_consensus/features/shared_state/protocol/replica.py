"""
One replica of the shared state: local writes, and anti-entropy with the others.

Writes are broadcast immediately, in one delta per step, which suffices if nothing is lost. To
repair losses, each replica periodically sends hashes of its state (`StateDigest`). A replica that
differs pulls from one robot at a time, sending the dots it has seen. It receives the writes it
lacks, and the live hashes of differing key buckets, which reveal removals. Each part of a response
is useful even if the rest is lost.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from random import Random

from swarm_consensus.features.shared_state.protocol.anti_entropy import AntiEntropy
from swarm_consensus.features.shared_state.protocol.config import ReplicaConfig
from swarm_consensus.features.shared_state.protocol.context import Context, Dot
from swarm_consensus.features.shared_state.protocol.deltas import deltas_of
from swarm_consensus.features.shared_state.protocol.effects import (
    Image,
    Own,
    ReplicaEffects,
    ReplicaMetadata,
    ReplicaSend,
    ReplicaWrite,
)
from swarm_consensus.features.shared_state.protocol.ids import age_of, robot_of
from swarm_consensus.features.shared_state.protocol.kinds import REQUEST, SharedKind, Write
from swarm_consensus.features.shared_state.protocol.local_writes import LocalWrites
from swarm_consensus.features.shared_state.protocol.messages import (
    Delta,
    Dots,
    Message,
    Pull,
    StateDigest,
    check,
    tabled,
)
from swarm_consensus.features.shared_state.protocol.settlement import Settlement, settle

# Multiple of its own size limit that a replica accepts from peers, which have the same limit.
FOREIGN_FACTOR = 2


class Replica(LocalWrites):
    """
    The replica of one robot.

    :param boot: incarnation of the robot.
    :param random: source of name nonces and message jitter.
    :param image: the stored state; None if the store is new or lost its contents.
    :ivar state: the CRDT state; modify it only through this class's methods.
    :ivar dropped: number of rejected peer messages, by reason.
    """

    def __init__(
        self, config: ReplicaConfig, boot: int, random: Random, image: Image | None = None
    ) -> None:
        super().__init__(config, boot, random, image)
        self.dropped: Counter[str] = Counter()
        self._settlement = None if image is None else image.metadata.settlement
        self._next_settlement: Settlement | None = None
        self._lost: list[Write] = []
        self._void: list[Write] = []
        # Unpersisted changes and their flush deadline; local writes are persisted before sending.
        self._unkept: dict[Dot, Write | None] = {}
        self._metadata_changed = False
        self._flush_tick: int | None = None
        self._must_keep = False
        self._ticks = 0
        self._peers = AntiEntropy(config, random, self.state, self.dropped)

    # -- status ------------------------------------------------------------------------------------

    @property
    def settlement(self) -> Settlement | None:
        """Return the settlement record of the current level; None at level 0."""
        return self._settlement

    @property
    def ready(self) -> bool:
        """
        Return whether the replica is ready for writes.

        A replica without an ID first synchronizes with its peers; otherwise its first write would
        be concurrent with all earlier writes. It waits at most `listen_ticks`; the caller enforces
        the wait.
        """
        return bool(self._own) or self._peers.in_step or self._ticks >= self.config.listen_ticks

    @property
    def used(self) -> bool:
        """Return whether this replica knows of any write, local or remote."""
        return bool(self.level or self.state.context.rows)

    @property
    def ticks_until_due(self) -> int:
        """Return the number of ticks (at least 1) until a timer could fire."""
        due = self._peers.ticks_until_due(self.used)
        if self._flush_tick is not None:
            due = min(due, self._flush_tick - self._ticks)
        return max(1, due)

    def _changed_here(self) -> None:
        """Mark the state to be persisted before sending, and schedule a digest."""
        self._must_keep = True
        self._metadata_changed = True
        self._peers.changed()

    # -- peers -------------------------------------------------------------------------------------

    def pass_time(self, ticks: int) -> bool:
        """
        Advance time by several ticks; a faster equivalent of repeated `tick` calls.

        :returns: whether effects may be pending.
        """
        if self.used or self._peers.busy:
            for _ in range(ticks):
                self.tick()
            return True
        self._ticks += ticks
        self._peers.rest(ticks)
        return self._flush_tick is not None

    def tick(self) -> None:
        """Advance time by one tick."""
        self._ticks += 1
        self._peers.tick(self.used)

    def on_peer_reconnected(self) -> None:
        """Schedule a digest soon, because a peer or this robot has reconnected."""
        self._peers.changed()

    def heard_level(self, level: int) -> None:
        """Record the peers' level before this replica starts writing."""
        self._heard_level = max(level, self._heard_level or 0)

    def receive(self, sender: str, message: Message, now_ms: int) -> None:
        """
        Process a peer's message; invalid ones are counted and dropped.

        :param now_ms: the robot's clock in milliseconds; may run backward.
        """
        problem = check(message)
        if problem:
            self.dropped[problem] += 1
        elif isinstance(message, Delta):
            self._join(message, now_ms)
        elif isinstance(message, StateDigest):
            self.heard_level(message.level)
            if self._peers.compare(sender, message):
                # The peer has seen all of this replica's writes.
                for name, own in self._own.items():
                    self._note_heard(name, own.last)
                self._is_known_there(sender)
        elif isinstance(message, Pull):
            context = self._peers.answer(sender, message)
            if context is not None:
                for name in self._own:
                    self._note_heard(name, context.rows.get(name, 0))
                if not self._is_ahead(context):
                    self._is_known_there(sender)
        elif isinstance(message, Dots):
            if message.level <= self.level:
                gone = self._peers.gone_there(message)
                self.state.remove(gone)
                if gone:
                    self._grown()
        elif self._peers.pulled(sender, message) and self._next_settlement is not None:
            if message.level == self._next_settlement.level:
                self._adopt(self._next_settlement)

    def _note_heard(self, name: str, sequence: int) -> None:
        own = self._own[name]
        heard = min(own.last, max(own.heard, sequence))
        if heard != own.heard:
            self._own[name] = Own(name, own.last, heard)
            self._metadata_changed = True

    def _join(self, delta: Delta, now_ms: int) -> None:
        config = self.config
        state = self.state
        latest = longest = 0
        for write in delta.writes:
            latest = max(latest, write[5])
            longest = max(longest, len(write[6]))
        if not self._clock.observe(latest, now_ms):
            self.dropped['CLOCK_AHEAD'] += 1
        if longest > config.value_bytes_max:
            self.dropped['OVERSIZE'] += 1
        elif delta.writes and state.size > FOREIGN_FACTOR * config.bytes_max:
            self.dropped['FULL'] += 1
        elif state.context.size + len(delta.writers) + len(delta.spans) > config.rows_max:
            self.dropped['ROWS'] += 1
        elif state.join(delta):
            self._grown()
            requests = [write for write in delta.writes if write[1] == REQUEST]
            self._look_for_doubled((write[0], write[2]) for write in requests)
            # A robot that has lost its store receives its own requests from the peers.
            if any(robot_of(delta.writers[write[3]]) == config.robot for write in requests):
                self._must_recount = True
            if self._own:
                self._check_own()

    def _grown(self) -> None:
        """Schedule a deferred flush after receiving remote changes."""
        self._metadata_changed = True
        if self._flush_tick is None:
            self._flush_tick = self._ticks + self.config.flush_ticks
        self._peers.changed()

    def _check_own(self) -> None:
        """
        Take a new name if a peer has seen dots under this one that were not created here.

        The store was restored from an older copy, the name was settled, or a peer is faulty.
        Another write under this name could be mistaken for an existing one.
        """
        if self._is_ahead(self.state.context):
            self._rename()

    def _is_ahead(self, context: Context) -> bool:
        """Return whether the context has dots under the last name that this store lacks."""
        name = self._last_name
        own = self._own.get(name)
        return own is not None and (context.rows.get(name, 0) > own.last or name in context.gaps)

    def _is_known_there(self, sender: str) -> None:
        """Record that a peer has no dots of this robot beyond those in the store."""
        # Wait for listen_ticks, since an earlier boot's messages may still be in flight.
        if self._unsure and self._ticks >= self.config.listen_ticks:
            self._unsure.discard(sender)

    # -- settling ---------------------------------------------------------------------------------

    def propose(self, is_gone: Callable[[str], bool]) -> Settlement | None:
        """
        Return the settlement for the next level, or None if there is nothing to settle.

        :param is_gone: returns whether a robot has departed.
        """
        if not self.used:
            return None
        name = self.name or self._rename()
        return settle(self.state.context, self._settlement, name, is_gone)

    def settled(self, settlement: Settlement) -> None:
        """Process an agreed settlement record; older ones are ignored."""
        newest = self._next_settlement
        if settlement.level <= self.level or (
            newest is not None and settlement.level <= newest.level
        ):
            return
        problem = settlement.problem()
        if problem:
            self.dropped[problem] += 1
            return
        self._next_settlement = settlement
        self.heard_level(settlement.level)
        self._try_to_adopt()

    def _try_to_adopt(self) -> None:
        settlement = self._next_settlement
        if settlement is not None and settlement.joins(self.state.context):
            self._adopt(settlement)

    def _adopt(self, settlement: Settlement) -> None:
        """Adopt a level: prune the settled replicas and reissue our voided writes."""
        context = self.state.context
        again: list[Write] = []
        gone: list[Write] = []
        for writer in {*context.rows, *self.state.writers()}:
            if not settlement.settles(writer):
                continue
            final = settlement.final(writer)
            own = self._own.get(writer)
            for write in self.state.writes_by(writer):
                if final is not None and write[4] > final:
                    gone.append(write)
                    ours = robot_of(writer) == self.config.robot
                    (again if ours else self._void).append(write)
                elif final is None and own is not None and write[4] > own.heard:
                    gone.append(write)
                    # A total has replaced confirmed writes, and never counts twice.
                    is_total = write[1] == SharedKind.COUNTER and write[2]
                    (again if is_total else self._lost).append(write)
        for writer in [w for w in context.rows if settlement.settles(w)]:
            context.drop(writer)
        context.level = settlement.level
        for writer in settlement.kept:
            context.rows.setdefault(writer, 0)
        self.state.remove(gone)
        for name in [name for name in self._own if settlement.settles(name)]:
            del self._own[name]
        # Voided and lost writes were removed from the state, so do not send them.
        for write in gone:
            self._said.pop((write[3], write[4]), None)
        self._settlement, self._next_settlement = settlement, None
        self._changed_here()
        self._write_again(sorted(again, key=lambda write: (age_of(write[3]), write[4])))
        self._must_recount = True

    # -- effects ----------------------------------------------------------------------------------

    def take_effects(self) -> ReplicaEffects | None:
        """Return the pending effects, or None if there are none."""
        self._try_to_adopt()
        if self._doubled and self.ready:
            self._take_back()
        if self._must_recount:
            self._recount_requests()
        self._unkept.update(self.state.take_news())
        said, self._said = self._said, {}
        send: list[ReplicaSend] = []
        if said:
            writes = [write for write in said.values() if write is not None]
            removed = [dot for dot, write in said.items() if write is None]
            for delta in deltas_of(writes, removed, self.config.message_bytes_max):
                send.append(ReplicaSend(delta))
        send += self._peers.take()
        changed = tuple(self.state.take_touched())
        lost, self._lost = tuple(self._lost), []
        void, self._void = tuple(self._void), []
        keep = None
        if self._must_keep or (self._flush_tick is not None and self._ticks >= self._flush_tick):
            keep = self._take_keep()
        if keep is None and not send and not changed and not lost and not void:
            return None
        return ReplicaEffects(keep, tuple(send), changed, lost, void)

    def _take_keep(self) -> ReplicaWrite | None:
        self._flush_tick = None
        self._must_keep = False
        if not self._unkept and not self._metadata_changed:
            return None
        self._metadata_changed = False
        unkept, self._unkept = self._unkept, {}
        return ReplicaWrite(tuple(unkept.items()), self._metadata())

    def _metadata(self) -> ReplicaMetadata:
        context: Context = self.state.context
        writers, spans = tabled(list(context.spans()))
        return ReplicaMetadata(
            tuple(self._own.values()), context.level, writers, spans, self._settlement
        )

    def image(self) -> Image:
        """Return the replica's complete persistent state."""
        return Image(self._metadata(), tuple(self.state.writes()))
