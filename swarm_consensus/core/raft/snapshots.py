"""
Snapshot layer: log compaction and state transfer to lagging robots (thesis 5).

The caller provides its state at an applied entry, and the log up to there can be discarded. A
follower that needs discarded entries receives the state in chunks and installs it when complete. A
transfer continues even if a newer snapshot exists, as long as the in-memory log follows on from it;
otherwise a robot on a slow link would never finish one.

Chunks have the lowest traffic priority, so entries and heartbeats overtake them, and a follower may
catch up by other means. Any acceptance from the follower ends the transfer. Chunks are sent on
ticks, so followers that respond within the same tick share them.

If a leader continued from an old disk copy (election.py), its snapshot can lie beyond the end of a
log that it contradicts. Only the caller can detect this, because it understands the state.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from random import Random
from typing import Any

from swarm_consensus.core.raft.changes import is_sound
from swarm_consensus.core.raft.chunks import DIGEST_BYTES, IncomingSnapshot, SnapshotSource
from swarm_consensus.core.raft.config import NUMBER_MAX, TRAILING_FACTOR_SENDING, RaftConfig
from swarm_consensus.core.raft.effects import Send
from swarm_consensus.core.raft.entry import Entry, Restored, Snapshot, SnapshotMark
from swarm_consensus.core.raft.errors import ConfigError, InvariantError
from swarm_consensus.core.raft.messages import HeartbeatReply, Message, SnapshotChunk, SnapshotReply
from swarm_consensus.core.raft.progress import Flow, FollowerProgress
from swarm_consensus.core.raft.replication import Replication
from swarm_consensus.core.raft.status import Drop


class Snapshots(Replication):
    """
    Layer for local snapshots and snapshot transfers.

    :ivar continues: caller-provided check that takes the undelivered committed entries and a
        leader's snapshot, and returns whether the snapshot can continue the same log.
    :ivar _refused: digest of a snapshot that failed `continues` and is not installed.
    :ivar _install: a leader's snapshot that is awaiting delivery to the caller.
    :ivar _source: at the leader, the one snapshot being sent to followers; None if there is none.
    :ivar _pieces_due: at the leader, whether chunks may be due at the next tick; `_pieces_now` is
        set at that tick.
    :ivar _incoming: at a follower, the snapshot being received.
    :ivar _pieces_ack: at a follower, the pending progress response for `_incoming`.
    """

    def __init__(self, config: RaftConfig, restored: Restored, random: Random) -> None:
        self.continues: Callable[[Sequence[Entry], bytes], bool] = lambda entries, data: True
        self._refused = b''
        self._install: Snapshot | None = None
        self._source: SnapshotSource | None = None
        self._pieces_due = False
        self._pieces_now = False
        self._incoming: IncomingSnapshot | None = None
        self._pieces_ack: SnapshotReply | None = None
        super().__init__(config, restored, random)
        if restored.snapshot is not None:
            self._check_size(len(restored.snapshot.data))

    def _make_handlers(self) -> dict[type[Message], Callable[[Any], None]]:
        return super()._make_handlers() | {
            SnapshotChunk: self._on_chunk,
            SnapshotReply: self._on_snapshot_reply,
        }

    def _on_new_term(self) -> None:
        self._source = None
        self._pieces_due = self._pieces_now = False
        self._pieces_ack = None
        super()._on_new_term()

    def _become_leader(self) -> None:
        super()._become_leader()
        self._incoming = None

    def _check_size(self, size: int) -> None:
        if size > self._config.snapshot_bytes_max:
            raise ConfigError(
                f'the state has {size} bytes, more than snapshot_bytes_max '
                f'({self._config.snapshot_bytes_max}); raise it at every robot, or keep less state'
            )

    # -- local snapshots ---------------------------------------------------------------------------

    def _compact(self, index: int, data: bytes) -> None:
        """Replace the log up to `index` with the state at that entry."""
        self._check_size(len(data))
        log = self._log
        if index > log.handed:
            raise InvariantError(
                'a snapshot stands at an entry that was handed out', index=index, handed=log.handed
            )
        if index == log.snapshot_index:
            return
        if index < log.snapshot_index:
            if self._install is not None:
                # A leader's newer snapshot is installed but has not reached the caller yet.
                return
            raise InvariantError(
                'a snapshot is not older than the one before',
                index=index,
                snapshot_index=log.snapshot_index,
            )
        mark = SnapshotMark(index, log.term(index), self._memberships.at(index))
        log.compact(Snapshot(mark, data), self._first_to_keep(index))
        self._memberships.compact(index)
        self._dirty = True
        # The snapshot being sent may now be too old.
        self._pieces_due = self._source is not None

    def _first_to_keep(self, index: int) -> int:
        """Return the first entry to keep in memory after a snapshot at `index`."""
        trailing = self._config.trailing_entries
        first = index + 1 - trailing
        source = self._source
        if source is None or not any(self._is_receiving(p) for p in self._followers):
            return first
        # Keep the entries after the snapshot being sent, or its receivers would need another one.
        return max(min(first, source.index + 1), index + 1 - TRAILING_FACTOR_SENDING * trailing)

    def _is_receiving(self, p: FollowerProgress) -> bool:
        return p.flow is Flow.SNAPSHOT and self._now - p.heard < self._config.election_ticks

    # -- sending --------------------------------------------------------------------------------

    def _on_compacted(self, group: list[FollowerProgress]) -> None:
        self._point_at_source(group)
        self._pieces_due = True

    def _point_at_source(self, group: list[FollowerProgress]) -> SnapshotSource:
        """Assign followers the snapshot being sent, or the latest if that one is too old."""
        source, snapshot = self._source, self._log.snapshot
        if source is None or source.index < self._log.base_index:
            if snapshot is None:
                raise InvariantError('what is no more in the log is under a snapshot')
            # The in-memory log no longer follows on from the older snapshot.
            source = self._source = SnapshotSource(snapshot)
        for p in group:
            if p.flow is not Flow.SNAPSHOT or p.outgoing is None or p.outgoing.source is not source:
                p.send_snapshot(source)
        return source

    def _tick_leader(self) -> None:
        super()._tick_leader()
        if self._pieces_due:
            self._pieces_due = False
            self._pieces_now = self._dirty = True

    def _flush_pieces_leader(self) -> None:
        """Send the pending snapshot chunks, or release the snapshot if it has no receivers."""
        self._pieces_now = False
        receivers = self._receivers()
        if receivers:
            self._send_pieces(self._point_at_source(receivers), receivers)
        else:
            self._source = None

    def _receivers(self) -> list[FollowerProgress]:
        """Return the followers receiving a snapshot, and clear the others' transfer state."""
        receivers = []
        for p in self._followers:
            if p.flow is Flow.SNAPSHOT:
                receivers.append(p)
            else:
                p.outgoing = None
        return receivers

    def _send_pieces(self, source: SnapshotSource, receivers: list[FollowerProgress]) -> None:
        """Fill each follower's window; followers at the same offset share a chunk."""
        size = self._config.snapshot_chunk_bytes
        groups: dict[int, list[FollowerProgress]] = {}
        while True:
            for p in receivers:
                if p.outgoing is not None and p.outgoing.wants(size):
                    groups.setdefault(p.outgoing.sent, []).append(p)
            if not groups:
                return
            offset = min(groups)
            receivers = groups.pop(offset)
            self._send_piece(source, offset, receivers)

    def _send_piece(
        self, source: SnapshotSource, offset: int, group: list[FollowerProgress]
    ) -> None:
        data = source.data[offset : offset + self._config.snapshot_chunk_bytes]
        mark = source.mark
        piece = SnapshotChunk(
            self._term,
            self._robot,
            mark.index,
            mark.term,
            mark.membership,
            len(source.data),
            source.digest,
            offset,
            data,
        )
        self._out.append(Send(self._names(group), piece))
        for p in group:
            if p.outgoing is not None:
                p.outgoing.piece_sent(len(data))

    def _on_snapshot_reply(self, message: SnapshotReply) -> None:
        p = self._answering(message.term, message.follower, message.index)
        if p is None:
            return
        outgoing = p.outgoing
        if p.flow is not Flow.SNAPSHOT or outgoing is None:
            self._drop(Drop.STALE)
            return
        source = outgoing.source
        if (message.index, message.digest) != (source.index, source.digest):
            self._drop(Drop.STALE)
        elif not 0 <= message.received <= len(source.data):
            self._drop(Drop.OUT_OF_RANGE)
        else:
            outgoing.answered(message.received, self._config.snapshot_window)
            self._pieces_due = True

    def _on_heartbeat_reply(self, message: HeartbeatReply) -> None:
        super()._on_heartbeat_reply(message)
        if self._source is not None:
            # The reply may show that chunks were lost or are no longer needed.
            self._pieces_due = True

    # -- receiving ------------------------------------------------------------------------------

    def _on_chunk(self, message: SnapshotChunk) -> None:
        if not self._is_sane(message):
            return
        log, index = self._log, message.index
        if message.term >= self._term and message.digest == self._refused:
            if self._is_peer(message.leader) and self._is_term(message.term):
                self._part_from(message.leader, message.term, log.sealed, 0)
            return
        if message.term >= self._term and not self._agrees(
            message.leader, message.term, index, message.index_term
        ):
            return
        if not self._follow(message.term, message.leader, message.index):
            return
        self._dirty = True
        if index <= log.commit or log.term(index) == message.index_term:
            # The log already has this entry, and a leader's snapshot implies that it is committed.
            self._incoming = None
            self._reach(index)
        elif index <= self._matched:
            # This contradicts entries already matched with the same leader.
            self._drop(Drop.MALFORMED)
        elif message.size > self._config.snapshot_bytes_max:
            self._drop(Drop.TOO_LARGE)
        else:
            self._take_piece(message)

    def _is_sane(self, message: SnapshotChunk) -> bool:
        """Return whether the chunk is well-formed; count a drop if not."""
        if not 0 < message.index <= NUMBER_MAX or not 0 <= message.size <= NUMBER_MAX:
            self._drop(Drop.OUT_OF_RANGE)
            return False
        end = message.offset + len(message.data)
        if (
            0 < message.index_term <= message.term
            and len(message.digest) == DIGEST_BYTES
            and 0 <= message.offset <= end <= message.size
            and (message.data or not message.size)
        ):
            return True
        self._drop(Drop.MALFORMED)
        return False

    def _reach(self, index: int) -> None:
        """Commit up to `index`, which is known to match the leader's log, and acknowledge it."""
        commit = self._log.commit
        self._matched = max(self._matched, index, commit)
        self._leader_commit = max(self._leader_commit, index)
        self._follow_commit()
        self._ack = True

    def _take_piece(self, message: SnapshotChunk) -> None:
        incoming = self._incoming
        if incoming is None or not incoming.same(message):
            newer = incoming is None or message.term > incoming.term
            if not newer and incoming is not None and message.index <= incoming.mark.index:
                # The chunk belongs to a snapshot that is no longer being sent.
                self._drop(Drop.STALE)
                return
            if not is_sound(message.membership):
                self._drop(Drop.MALFORMED)
                return
            incoming = self._incoming = IncomingSnapshot(message, self._config.snapshot_window)
        incoming.term = message.term
        incoming.take(message.offset, message.data)
        received = incoming.received
        if incoming.complete:
            self._incoming = None
            snapshot = incoming.snapshot()
            if snapshot is not None:
                self._pieces_ack = None
                log = self._log
                kept = log.slice(log.handed + 1, log.sealed)
                if self.continues(kept, snapshot.data):
                    self._install_snapshot(snapshot)
                else:
                    self._refused = message.digest
                    self._part_from(message.leader, message.term, log.sealed, 0)
                return
            self._drop(Drop.MALFORMED)
            received = 0
        self._pieces_ack = SnapshotReply(
            self._term, self._robot, message.index, message.digest, received
        )

    def _install_snapshot(self, snapshot: Snapshot) -> None:
        """Replace the log with a leader's snapshot."""
        mark = snapshot.mark
        self._log.install(snapshot)
        self._memberships.reset(mark.index, mark.membership)
        self._take_membership()
        self._install = snapshot
        self._on_installed(mark.index)
        self._reach(mark.index)

    def _on_installed(self, index: int) -> None:
        """Handle a snapshot install that skipped the committed entries up to `index`."""

    def _take_install(self) -> Snapshot | None:
        """Return and clear the snapshot that must replace the caller's state."""
        install, self._install = self._install, None
        return install

    def _flush_pieces_follower(self) -> None:
        """Send one response for all received chunks."""
        if self._incoming is not None and self._incoming.mark.index <= self._log.commit:
            # The follower caught up through appends instead.
            self._incoming = self._pieces_ack = None
        if self._pieces_ack is not None:
            self._send_after.append(Send((self._leader,), self._pieces_ack))
            self._pieces_ack = None
