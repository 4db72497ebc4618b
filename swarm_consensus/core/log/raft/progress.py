"""
The leader's replication state and flow control for one follower.

A follower starts in PROBE, with one append at a time to find where the logs match. Its first
acceptance moves it to REPLICATE, where appends are pipelined up to a window. Losses revealed by a
rejection or heartbeat response are resent; it returns to PROBE only if the logs may differ. A
follower that needs a compacted entry is in SNAPSHOT and receives no appends until it accepts
something, not necessarily this snapshot.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, field
from enum import Enum

from swarm_consensus.core.log.raft.chunks import OutgoingSnapshot, SnapshotSource


class Flow(Enum):
    """Replication mode of a follower."""

    PROBE = 'probe'
    REPLICATE = 'replicate'
    SNAPSHOT = 'snapshot'


@dataclass(slots=True, eq=False, repr=False)
class FollowerProgress:
    """
    The leader's view of one follower.

    Invariants: 0 <= match < next; match never decreases within a term unless the log is lost.
    """

    robot: str
    next: int  # index of the next entry to send
    heard_at: int  # tick of the follower's last message
    match: int = 0  # last index that is durable at the follower and matches the leader's log
    flow: Flow = Flow.PROBE
    probe_sent: bool = False  # in PROBE, whether an append is awaiting its response
    # In REPLICATE, the last index of each append in flight.
    inflight: deque[int] = field(default_factory=deque)
    # In SNAPSHOT, the current transfer. It is kept for a while afterward, in case what the follower
    # accepted is insufficient.
    outgoing: OutgoingSnapshot | None = None
    resent: int = 0  # highest index sent before the latest retransmission
    sent_commit: int = 0  # commit index last sent
    priority: int = 0  # last reported priority
    lost: str = ''  # last reported HardState.lost; if set, the follower does not count for a quorum
    lost_round: int = 0  # latest heartbeat round when the loss was reported
    round: int = 0  # last heartbeat round that the follower answered
    # A response to this round or a later one shows whether earlier appends arrived; 0 for none.
    mark_round: int = 0
    mark_next: int = 0  # value of `next` when `mark_round` was sent
    mark_match: int = 0  # value of `match` when `mark_round` was sent
    resynced_at: int = -1  # tick at which the follower last asked for its missing entries
    sent_at: int = field(init=False)  # tick of the last append, or last heartbeat to a learner
    answered_at: int = field(init=False)  # tick of the last response to a heartbeat round
    steady_since: int = field(init=False)  # tick since which each check found it reachable

    def __post_init__(self) -> None:
        self.sent_at = self.heard_at
        self.answered_at = self.heard_at
        self.steady_since = self.heard_at

    def on_accepted(self, index: int) -> None:
        """Record that the follower's log is durable and matches ours up to `index`."""
        moved = index > self.match
        if moved:
            self.match = index
        if self.next <= index:
            self.next = index + 1
        if self.flow is Flow.REPLICATE:
            inflight = self.inflight
            while inflight and inflight[0] <= index:
                inflight.popleft()
        elif moved or (index == self.match and self.flow is Flow.PROBE):
            self.become_replicate()

    def on_rejected(self, index: int, next_guess: int, gap: bool) -> bool:
        """
        Record that the follower rejected an append whose previous index is `index`.

        :param next_guess: next index to try.
        :param gap: whether the logs match before `next_guess`, so only lost appends are missing.
        :returns: False for a stale response, which is ignored.
        """
        if index <= self.match:
            # The follower already acknowledged this index. If it keeps rejecting, it has lost its
            # log, and retrying would cause a busy loop.
            return False
        if self.flow is Flow.SNAPSHOT or (self.flow is Flow.PROBE and index != self.next - 1):
            # Only one probe is in flight, and this is not its response.
            return False
        next_index = max(min(index, next_guess), self.match + 1)
        if self.flow is Flow.PROBE or not gap:
            self.become_probe(next_index)
        elif index < self.resent:
            # This responds to an append sent before the retransmission.
            return False
        else:
            self._reset_next(next_index)
        return True

    def on_log_lost(self, token: str, round_: int) -> None:
        """Record that the follower lost its log, and reset its progress."""
        self.lost = token
        self.lost_round = round_
        self.match = 0
        self.become_probe(self.next)

    def become_probe(self, next_index: int) -> None:
        """Switch to one append at a time, starting at `next_index`."""
        self.flow = Flow.PROBE
        self._reset_next(next_index)

    def become_replicate(self) -> None:
        """Start pipelining appends from the first unacknowledged entry."""
        self.flow = Flow.REPLICATE
        self._reset_next(self.match + 1)

    def become_snapshot(self, source: SnapshotSource) -> None:
        """Send a snapshot instead of entries, resuming an earlier transfer if possible."""
        self.flow = Flow.SNAPSHOT
        if self.outgoing is None or self.outgoing.source is not source:
            self.outgoing = OutgoingSnapshot(source)
        self._reset_next(source.index + 1)

    def resend(self) -> None:
        """Resend all unacknowledged entries."""
        self._reset_next(self.match + 1)

    def _reset_next(self, next_index: int) -> None:
        self.resent = max(self.resent, self.next - 1)
        self.next = next_index
        self.probe_sent = False
        self.inflight.clear()
        self.sent_commit = min(self.sent_commit, next_index - 1)
        self.mark_round = 0

    def on_append_sent(self, last_index: int, commit: int) -> None:
        """Record a sent append that ends at `last_index` or is empty."""
        self.sent_commit = commit
        if self.flow is Flow.PROBE:
            self.probe_sent = True
        elif last_index >= self.next:
            self.next = last_index + 1
            self.inflight.append(last_index)

    def mark_send_position(self, round_: int) -> None:
        """Record the send position at the start of a heartbeat round."""
        if not self.mark_round:
            self.mark_round = round_
            self.mark_next = self.next
            self.mark_match = self.match
            if self.outgoing is not None:
                self.outgoing.on_heartbeat_sent()

    def on_heartbeat_reply(self, round_: int, match: int) -> bool:
        """
        Record a heartbeat response; call this after passing its match to `on_accepted`.

        :param match: last matching index that the follower has confirmed since it booted.
        :returns: whether anything must be resent.
        """
        if round_ > self.round:
            self.round = round_
        if not self.mark_round or round_ < self.mark_round:
            return False
        expected = self.mark_next - 1
        restarted = match < self.mark_match
        self.mark_round = 0
        if self.flow is Flow.SNAPSHOT:
            return self.outgoing is not None and self.outgoing.rewind_if_stalled()
        if self.flow is Flow.PROBE:
            again = self.probe_sent
            self.probe_sent = False
            return again
        if restarted:
            # The follower rebooted and cannot commit until a probe confirms that its log matches.
            self.become_probe(self.match + 1)
            return True
        if self.match < expected:
            self.resend()
            return True
        return False
