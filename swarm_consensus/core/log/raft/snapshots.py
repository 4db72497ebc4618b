"""
Snapshots: log compaction and state transfer to lagging robots (thesis 5).

The caller provides its state at an applied entry, and the log up to there can be discarded. A
follower that needs discarded entries receives the state in chunks and installs it when complete. A
transfer continues even if a newer snapshot exists, as long as the in-memory log follows on from it;
otherwise a robot on a slow link would never finish one.

Chunks have the lowest traffic priority, so entries and heartbeats overtake them, and a follower may
catch up by other means. Any acceptance from the follower ends the transfer. Chunks are sent on
ticks, so followers that respond within the same tick share them.

If a leader continued from an old disk copy (conflicts.py), its snapshot can lie beyond the end of a
log that it contradicts. Only the caller can detect this, because it understands the state.
"""

from __future__ import annotations

from swarm_consensus.core.log.raft.changes import is_valid_membership
from swarm_consensus.core.log.raft.chunks import DIGEST_BYTES, IncomingSnapshot, SnapshotSource
from swarm_consensus.core.log.raft.config import NUMBER_MAX, TRAILING_FACTOR_SENDING
from swarm_consensus.core.log.raft.conflicts import ConflictTracker
from swarm_consensus.core.log.raft.effects import Send
from swarm_consensus.core.log.raft.entry import Snapshot, SnapshotMark
from swarm_consensus.core.log.raft.errors import ConfigError, InvariantError
from swarm_consensus.core.log.raft.following import LogFollower
from swarm_consensus.core.log.raft.messages import SnapshotChunk, SnapshotReply
from swarm_consensus.core.log.raft.progress import Flow, FollowerProgress
from swarm_consensus.core.log.raft.replication import LogReplicator
from swarm_consensus.core.log.raft.state import RaftHost, RaftState
from swarm_consensus.core.log.raft.status import Drop


class SnapshotSender:
    """
    Log compaction, and the leader's side of snapshot transfers.

    :ivar due: whether chunks may be due at the next tick; `_flush_due` is set at that tick.
    :ivar _source: the one snapshot being sent to followers; None if there is none.
    :ivar _digests: the digest of the last local snapshot, or b'', by its index.
    """

    def __init__(self, state: RaftState, replicator: LogReplicator) -> None:
        self._state = state
        self._config = state.config
        self._log = state.log
        self._replicator = replicator
        self._tracker = replicator.tracker
        self._digests: dict[int, bytes] = {}
        self.on_role_ending()

    def on_role_ending(self) -> None:
        """Stop sending."""
        self._source: SnapshotSource | None = None
        self.due = False
        self._flush_due = False

    def check_size(self, size: int) -> None:
        """Raise ConfigError if a snapshot of this size could not be sent."""
        if size > self._config.snapshot_bytes_max:
            raise ConfigError(
                f'the state has {size} bytes, more than snapshot_bytes_max '
                f'({self._config.snapshot_bytes_max}); raise it at every robot, or keep less state'
            )

    # -- local snapshots ---------------------------------------------------------------------------

    def compact(self, index: int, data: bytes, digest: bytes) -> None:
        """
        Replace the log up to `index` with the state at that entry.

        The next batch persists it; until then the stored log remains. The caller chooses when to
        take snapshots. The call has no effect at the current snapshot's index, or at an older one
        while a leader's snapshot awaits delivery.

        :param index: index of an entry delivered as committed, or of an installed snapshot.
        :param data: the state; must be byte-identical on all robots at this index.
        :param digest: `digest_of(data)` if it is known; otherwise a transfer computes it.
        :raises InvariantError: `index` has not been delivered, or is older than the current
            snapshot.
        :raises ConfigError: `data` is larger than snapshot_bytes_max; nothing was changed.
        """
        state = self._state
        log = self._log
        self.check_size(len(data))
        if index > log.delivered:
            raise InvariantError(
                'a snapshot must be at an entry that was delivered for applying',
                index=index,
                handed=log.delivered,
            )
        if index == log.snapshot_index:
            return
        if index < log.snapshot_index:
            if state.effects.installed is not None:
                # A leader's newer snapshot is installed but has not reached the caller yet.
                return
            raise InvariantError(
                'a snapshot must not be older than the previous one',
                index=index,
                snapshot_index=log.snapshot_index,
            )
        mark = SnapshotMark(index, log.term(index), state.memberships.at(index))
        log.compact(Snapshot(mark, data), self._first_to_keep(index))
        self._digests = {index: digest}
        state.memberships.compact(index)
        state.dirty = True
        # The snapshot being sent may now be too old.
        self.due = self._source is not None

    def _first_to_keep(self, index: int) -> int:
        """Return the first entry to keep in memory after a snapshot at `index`."""
        trailing = self._config.trailing_entries
        first = index + 1 - trailing
        source = self._source
        if source is None or not any(self._is_receiving(peer) for peer in self._tracker.followers):
            return first
        # Keep the entries after the snapshot being sent, or its receivers would need another one.
        return max(min(first, source.index + 1), index + 1 - TRAILING_FACTOR_SENDING * trailing)

    def _is_receiving(self, peer: FollowerProgress) -> bool:
        return (
            peer.flow is Flow.SNAPSHOT
            and self._state.now - peer.heard_at < self._config.election_ticks
        )

    # -- sending --------------------------------------------------------------------------------

    def start(self, group: list[FollowerProgress]) -> None:
        """Send a snapshot to followers that need entries that are no longer in memory."""
        self._assign_snapshot(group)
        self.due = True

    def _assign_snapshot(self, group: list[FollowerProgress]) -> SnapshotSource:
        """Assign followers the snapshot being sent, or the latest if that one is too old."""
        source = self._source
        snapshot = self._log.snapshot
        if source is None or source.index < self._log.base_index:
            if snapshot is None:
                raise InvariantError(
                    'a snapshot must cover the entries that were removed from the log'
                )
            # The in-memory log no longer follows on from the older snapshot.
            digest = self._digests.get(snapshot.mark.index, b'')
            source = SnapshotSource(snapshot, digest)
            self._source = source
        for peer in group:
            if (
                peer.flow is not Flow.SNAPSHOT
                or peer.outgoing is None
                or peer.outgoing.source is not source
            ):
                peer.become_snapshot(source)
        return source

    def tick(self) -> None:
        """Schedule the chunks that are due."""
        if self.due:
            self.due = False
            self._flush_due = True
            self._state.dirty = True

    def flush(self) -> None:
        """Send the pending snapshot chunks, or release the snapshot if it has no receivers."""
        if not self._flush_due:
            return
        self._flush_due = False
        receivers = []
        for peer in self._tracker.followers:
            if peer.flow is Flow.SNAPSHOT:
                receivers.append(peer)
            else:
                peer.outgoing = None
        if receivers:
            self._send_chunks(self._assign_snapshot(receivers), receivers)
        else:
            self._source = None

    def _send_chunks(self, source: SnapshotSource, receivers: list[FollowerProgress]) -> None:
        """Fill each follower's window; followers at the same offset share a chunk."""
        size = self._config.snapshot_chunk_bytes
        groups: dict[int, list[FollowerProgress]] = {}
        while True:
            for peer in receivers:
                if peer.outgoing is not None and peer.outgoing.can_send(size):
                    groups.setdefault(peer.outgoing.sent, []).append(peer)
            if not groups:
                return
            offset = min(groups)
            receivers = groups.pop(offset)
            self._send_chunk(source, offset, receivers)

    def _send_chunk(
        self, source: SnapshotSource, offset: int, group: list[FollowerProgress]
    ) -> None:
        data = source.data[offset : offset + self._config.snapshot_chunk_bytes]
        mark = source.mark
        chunk = SnapshotChunk(
            term=self._state.term,
            leader=self._state.robot,
            index=mark.index,
            index_term=mark.term,
            membership=mark.membership,
            size=len(source.data),
            digest=source.digest,
            offset=offset,
            data=data,
            log_id=self._state.log_id,
            is_founded=self._state.is_founded,
        )
        self._replicator.send(self._tracker.recipients(group), chunk)
        for peer in group:
            if peer.outgoing is not None:
                peer.outgoing.on_chunk_sent(len(data))

    def on_reply(self, message: SnapshotReply) -> None:
        """Record how much of the snapshot a follower has."""
        state = self._state
        peer = self._tracker.validate_response(message.term, message.follower, message.index)
        if peer is None:
            return
        outgoing = peer.outgoing
        if peer.flow is not Flow.SNAPSHOT or outgoing is None:
            state.count_drop(Drop.STALE)
            return
        source = outgoing.source
        if (message.index, message.digest) != (source.index, source.digest):
            state.count_drop(Drop.STALE)
        elif not 0 <= message.received <= len(source.data):
            state.count_drop(Drop.OUT_OF_RANGE)
        else:
            outgoing.on_reply(message.received, self._config.snapshot_window)
            self.due = True

    def on_heartbeat_reply(self) -> None:
        """Check at the next tick whether chunks were lost or are no longer needed."""
        if self._source is not None:
            self.due = True


class SnapshotReceiver:
    """
    The follower's side of snapshot transfers.

    :ivar _refused: digest of a snapshot that failed `RaftHost.continues` and is not installed.
    :ivar _incoming: the snapshot being received.
    :ivar _ack: the pending progress response for `_incoming`.
    """

    def __init__(
        self, state: RaftState, host: RaftHost, follower: LogFollower, conflicts: ConflictTracker
    ) -> None:
        self._state = state
        self._config = state.config
        self._log = state.log
        self._follower = follower
        self._conflicts = conflicts
        self._host = host
        self._refused = b''
        self._incoming: IncomingSnapshot | None = None
        self._ack: SnapshotReply | None = None

    def on_role_ending(self) -> None:
        """Discard the response; the chunks are kept, because the next leader may send the rest."""
        self._ack = None

    def on_elected(self) -> None:
        """Discard the received chunks."""
        self._incoming = None

    def on_chunk(self, message: SnapshotChunk) -> None:
        """Store a chunk, and install the snapshot once it is complete."""
        state = self._state
        if not self._is_well_formed(message):
            return
        log = self._log
        index = message.index
        if message.term >= state.term and message.digest == self._refused:
            if state.is_peer(message.leader) and state.is_valid_term(message.term):
                self._conflicts.ignore_leader(message.leader, message.term, log.highest_commit, 0)
            return
        if message.term >= state.term and not self._conflicts.check_entry(
            message.leader, message.term, index, message.index_term
        ):
            return
        if not self._follower.accept_leader(message.term, message.leader, message.index):
            return
        state.dirty = True
        if index <= log.commit or log.term(index) == message.index_term:
            # The log already has this entry, and a leader's snapshot implies that it is committed.
            self._incoming = None
            self._follower.commit_and_ack(index)
        elif index <= self._follower.matched:
            # This contradicts entries already matched with the same leader.
            state.count_drop(Drop.MALFORMED)
        elif message.size > self._config.snapshot_bytes_max:
            state.count_drop(Drop.TOO_LARGE)
        else:
            self._store_chunk(message)

    def _is_well_formed(self, message: SnapshotChunk) -> bool:
        """Return whether the chunk is well-formed; count a drop if not."""
        if not 0 < message.index <= NUMBER_MAX or not 0 <= message.size <= NUMBER_MAX:
            self._state.count_drop(Drop.OUT_OF_RANGE)
            return False
        end = message.offset + len(message.data)
        if (
            0 < message.index_term <= message.term
            and len(message.digest) == DIGEST_BYTES
            and 0 <= message.offset <= end <= message.size
            and (message.data or not message.size)
        ):
            return True
        self._state.count_drop(Drop.MALFORMED)
        return False

    def _store_chunk(self, message: SnapshotChunk) -> None:
        state = self._state
        incoming = self._incoming
        if incoming is None or not incoming.matches_chunk(message):
            newer = incoming is None or message.term > incoming.term
            if not newer and incoming is not None and message.index <= incoming.mark.index:
                # The chunk belongs to a snapshot that is no longer being sent.
                state.count_drop(Drop.STALE)
                return
            if not is_valid_membership(message.membership):
                state.count_drop(Drop.MALFORMED)
                return
            incoming = IncomingSnapshot(message, self._config.snapshot_window)
            self._incoming = incoming
        incoming.term = message.term
        incoming.add_chunk(message.offset, message.data)
        received = incoming.received
        if incoming.is_complete:
            self._incoming = None
            snapshot = incoming.snapshot()
            log = self._log
            kept = log.slice(log.delivered + 1, log.highest_commit)
            continues = None if snapshot is None else self._host.continues(kept, snapshot)
            if snapshot is not None and continues is not None:
                self._ack = None
                if continues:
                    state.install_snapshot(snapshot)
                    self._follower.commit_and_ack(snapshot.mark.index)
                else:
                    self._refused = message.digest
                    self._conflicts.ignore_leader(
                        message.leader, message.term, log.highest_commit, 0
                    )
                return
            state.count_drop(Drop.MALFORMED)
            received = 0
        self._ack = SnapshotReply(state.term, state.robot, message.index, message.digest, received)

    def flush(self) -> None:
        """Send one response for all received chunks."""
        if self._incoming is not None and self._incoming.mark.index <= self._log.commit:
            # The follower caught up through appends instead.
            self._incoming = None
            self._ack = None
        if self._ack is not None:
            self._state.effects.send_after.append(Send((self._state.leader,), self._ack))
            self._ack = None
