"""
Linearizable reads that bypass the log (ReadIndex, thesis 6.4).

The leader records its commit index and confirms its leadership with a heartbeat round. Any robot
that has applied that index may then serve the read. All pending reads share one round. Reads wait
until the leader has committed an entry of its own term, since only then does it know the commit
index. A follower requests the index from the leader and waits until it has applied it.

With leases (6.4.1), a read needs no round if a quorum answered one that started less than a lease
duration ago. By answering, each robot promised not to vote for one election timeout after receiving
the heartbeat. The promise survives a higher term or a reboot. A candidate chosen by the leader is
exempt, so the first TimeoutNow ends leases for the term, even if the transfer is aborted, because
the message may arrive late. The promise also ends when the leader has left (election.py). Leases
assume bounded clock drift; rounds do not.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass
from random import Random

from swarm_consensus.core.log.raft.config import NUMBER_MAX
from swarm_consensus.core.log.raft.deadlines import Deadlines
from swarm_consensus.core.log.raft.effects import ReadResult, Refusal, Send
from swarm_consensus.core.log.raft.messages import ReadReply, ReadRequest
from swarm_consensus.core.log.raft.replication import LogReplicator
from swarm_consensus.core.log.raft.state import RaftState
from swarm_consensus.core.log.raft.status import Drop, Role
from swarm_consensus.core.log.raft.transfer import LeaderTransfer


@dataclass(slots=True, eq=False, repr=False)
class _Read:
    """A local read."""

    request_id: str
    deadline: int  # tick at which it expires
    asked: bool = False  # whether the read index was requested from a leader


@dataclass(slots=True, eq=False, repr=False)
class _Round:
    """Reads that wait for a heartbeat round of this leader to be confirmed."""

    round: int
    index: int
    own: list[_Read]
    remote: dict[str, int]


class ReadTracker:
    """
    Pending reads, and the leader's lease.

    :ivar _reads: pending local reads, by request ID; `pending` is a live view of the IDs.
    :ivar _deadlines: pending reads, by deadline.
    :ivar _queued: reads waiting for a leader.
    :ivar _requested: at a follower, reads sent to the leader, by request number, oldest first.
    :ivar _requested_at: tick when the leader was last asked.
    :ivar _request_due: at a follower, whether to send a request at the next flush.
    :ivar _ready: at a follower, reads paired with the index that must first be committed locally.
    :ivar _remote: at the leader, each peer's newest request number. Its response also covers that
        peer's earlier requests.
    :ivar _rounds: at the leader, rounds started for reads, oldest first.
    :ivar _round_starts: at the leader with leases, unconfirmed rounds and their start ticks.
    :ivar _lease_until: at the leader, the tick at which the lease expires; 0 if there was none.
    """

    def __init__(
        self, state: RaftState, replicator: LogReplicator, transfer: LeaderTransfer, random: Random
    ) -> None:
        self._state = state
        self._config = state.config
        self._log = state.log
        self._replicator = replicator
        self._transfer = transfer
        self._reads: dict[str, _Read] = {}
        self.pending = self._reads.keys()
        self._deadlines: Deadlines[_Read] = Deadlines()
        self._queued: list[_Read] = []
        self._requested: dict[int, list[_Read]] = {}
        self._requested_at = 0
        self._request_due = False
        self._ready: list[tuple[int, list[_Read]]] = []
        self._remote: dict[str, int] = {}
        self._rounds: deque[_Round] = deque()
        self._lease_ticks = self._config.lease_ticks
        self._round_starts: deque[tuple[int, int]] = deque()
        self._lease_until = 0
        # Start at a random number, so that responses meant for an earlier boot do not match.
        self._number = random.getrandbits(40) << 20

    def on_role_ending(self) -> None:
        """Hold the unconfirmed local reads for the next leader, and drop the remote ones."""
        for round_ in self._rounds:
            self._queued.extend(round_.own)
        self._rounds.clear()
        self._remote = {}
        self.end_lease()

    def end_lease(self) -> None:
        """End the lease, and ignore the rounds that would renew it."""
        self._round_starts.clear()
        self._lease_until = 0

    def on_leader_known(self) -> None:
        """Direct the pending reads to the new leader."""
        if self._state.leader == self._state.robot:
            for reads in self._requested.values():
                self._queued.extend(reads)
            self._requested.clear()
        self._request_due = bool(self._requested or self._queued)

    # -- at every robot -------------------------------------------------------------------------

    def start(self, request_id: str, deadline: int) -> None:
        """Start a read."""
        if request_id in self._reads:
            return
        self._state.dirty = True
        if len(self._reads) >= self._config.reads_max:
            self._state.effects.read_results.append(ReadResult(request_id, 0, Refusal.OVERLOADED))
            return
        read = _Read(request_id, deadline)
        self._reads[request_id] = read
        self._deadlines.add(deadline, request_id, read)
        self._queued.append(read)
        self._request_due = True

    def tick(self) -> None:
        """Expire overdue reads and retry unanswered ones."""
        state = self._state
        due = self._deadlines.due_at(state.now)
        for read in due:
            self._end_read(read, 0, Refusal.TIMEOUT if read.asked else Refusal.NO_QUORUM)
        if due:
            self._forget_ended_reads()
        if self._requested and state.now - self._requested_at >= self._config.retry_after_ticks:
            self._request_due = True
            state.dirty = True

    def _is_pending(self, read: _Read) -> bool:
        return self._reads.get(read.request_id) is read

    def _forget_ended_reads(self) -> None:
        self._queued = list(filter(self._is_pending, self._queued))
        self._requested = {
            number: reads
            for number, reads in self._requested.items()
            if any(map(self._is_pending, reads))
        }
        self._ready = [
            (index, reads) for index, reads in self._ready if any(map(self._is_pending, reads))
        ]

    def _end_reads(self, index: int, reads: list[_Read]) -> None:
        """Complete the reads that are still pending."""
        for read in reads:
            if self._is_pending(read):
                self._end_read(read, index)
        self._state.dirty = True

    def _end_read(self, read: _Read, index: int, reason: Refusal = Refusal.NONE) -> None:
        """Finish a pending read."""
        del self._reads[read.request_id]
        self._deadlines.remove(read.deadline, read.request_id)
        self._state.effects.read_results.append(ReadResult(read.request_id, index, reason))
        self._state.dirty = True

    # -- at the leader --------------------------------------------------------------------------

    def flush_leader(self) -> None:
        """Serve pending reads by lease or with the next heartbeat round, if allowed yet."""
        if not (self._queued or self._remote) or self._log.commit < self._replicator.term_start:
            return
        for read in self._queued:
            read.asked = True
        own = self._queued
        remote = self._remote
        self._queued = []
        self._remote = {}
        if self._holds_lease:
            self._serve_reads(self._log.commit, own, remote)
        else:
            round_ = self._replicator.request_round()
            self._rounds.append(_Round(round_, self._log.commit, own, remote))

    @property
    def _holds_lease(self) -> bool:
        transfer = self._transfer
        return (
            self._state.now < self._lease_until
            and not transfer.active
            and not transfer.timeout_now_sent
        )

    def _serve_reads(self, index: int, own: list[_Read], remote: dict[str, int]) -> None:
        self._end_reads(index, own)
        for robot, number in remote.items():
            self._state.effects.send_now.append(
                Send((robot,), ReadReply(self._state.robot, number, index))
            )

    def on_round_started(self) -> None:
        """Record the start of a heartbeat round, from which a lease would run."""
        if self._lease_ticks:
            self._round_starts.append((self._replicator.round, self._state.now))
        # No responses are needed if this robot alone is a quorum.
        self.on_round_answered()

    def on_round_answered(self) -> None:
        """Renew the lease and serve the reads of the rounds that a quorum has answered."""
        rounds = self._rounds
        begun = self._round_starts
        if not rounds and not begun:
            return
        confirmed = self._replicator.tracker.confirmed_round(self._replicator.round)
        while begun and begun[0][0] <= confirmed:
            _, started_at = begun.popleft()
            self._lease_until = started_at + self._lease_ticks
        while rounds and rounds[0].round <= confirmed:
            round_ = rounds.popleft()
            self._serve_reads(round_.index, round_.own, round_.remote)

    def on_request(self, message: ReadRequest) -> None:
        """Queue a peer's request for the read index."""
        state = self._state
        if not state.is_peer(message.origin):
            return
        if not 0 < message.number <= NUMBER_MAX:
            state.count_drop(Drop.OUT_OF_RANGE)
        elif state.role is not Role.LEADER:
            # The origin retries once it knows the leader.
            state.count_drop(Drop.UNASKED)
        elif message.number > self._remote.get(message.origin, 0):
            self._remote[message.origin] = message.number
            self._replicator.skip_batching(message.origin)
            state.dirty = True

    # -- at a follower --------------------------------------------------------------------------

    def flush_follower(self) -> None:
        """Request the read index from the leader for the pending reads."""
        state = self._state
        if not self._request_due:
            return
        self._request_due = False
        if self._queued:
            self._number += 1
            for read in self._queued:
                read.asked = True
            self._requested[self._number] = self._queued
            self._queued = []
        if self._requested:
            self._requested_at = state.now
            # The newest request number also covers the older ones.
            request = ReadRequest(state.robot, self._number)
            state.effects.send_now.append(Send((state.leader,), request))

    def on_reply(self, message: ReadReply) -> None:
        """Record the leader's read index."""
        state = self._state
        if not state.is_peer(message.leader):
            return
        if not 0 <= message.index <= NUMBER_MAX:
            state.count_drop(Drop.OUT_OF_RANGE)
            return
        # A retry carries the newest number, whose own reads may already have finished.
        answered = [number for number in self._requested if number <= message.number]
        if message.number > self._number or not answered:
            state.count_drop(Drop.STALE)
            return
        for number in answered:
            self._ready.append((message.index, self._requested.pop(number)))
        state.dirty = True

    def finish_ready_reads(self) -> None:
        """Complete the reads whose index is now committed locally."""
        if not self._ready:
            return
        waiting = []
        for index, reads in self._ready:
            if index <= self._log.commit:
                self._end_reads(index, reads)
            else:
                waiting.append((index, reads))
        self._ready = waiting
