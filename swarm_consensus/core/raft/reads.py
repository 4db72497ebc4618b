"""
Read layer: linearizable reads that bypass the log (ReadIndex, thesis 6.4).

The leader records its commit index and confirms its leadership with a heartbeat round. Any robot
that has applied that index may then serve the read. All pending reads share one round. Reads wait
until the leader has committed an entry of its own term, since only then does it know the commit
index. A follower requests the index from the leader and waits until it has applied it.

With leases (6.4.1), a read needs no round if a quorum answered one that started less than a lease
duration ago. By answering, each robot promised not to vote for one election timeout after receiving
the heartbeat. The promise survives a higher term or a reboot. A candidate chosen by the leader is
exempt, so the first TimeoutNow ends leases for the term, even if the transfer is aborted, because
the message may arrive late. Leases assume bounded clock drift; rounds do not.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from random import Random
from typing import Any

from swarm_consensus.core.raft.config import NUMBER_MAX, RaftConfig
from swarm_consensus.core.raft.deadlines import Deadlines
from swarm_consensus.core.raft.effects import ReadResult, Refusal, Send
from swarm_consensus.core.raft.entry import Restored
from swarm_consensus.core.raft.messages import Message, ReadReply, ReadRequest
from swarm_consensus.core.raft.status import Drop, Role
from swarm_consensus.core.raft.transfer import Transfer


class _Read:
    """
    A local read.

    :ivar deadline: tick at which it expires.
    :ivar asked: whether the read index was requested from a leader.
    """

    __slots__ = ('asked', 'deadline', 'request_id')

    def __init__(self, request_id: str, deadline: int) -> None:
        self.request_id = request_id
        self.deadline = deadline
        self.asked = False


class _Round:
    """Reads that wait for a heartbeat round of this leader to be confirmed."""

    __slots__ = ('index', 'own', 'remote', 'round')

    def __init__(self, round_: int, index: int, own: list[_Read], remote: dict[str, int]) -> None:
        self.round = round_
        self.index = index
        self.own = own
        self.remote = remote


class Reads(Transfer):
    """
    Layer that tracks pending reads.

    :ivar _reads: pending local reads, by request ID.
    :ivar _read_due: pending reads, by deadline.
    :ivar _reads_held: reads waiting for a leader.
    :ivar _reads_asked: at a follower, reads sent to the leader, by request number, oldest first.
    :ivar _reads_asked_at: tick when the leader was last asked.
    :ivar _reads_ask: at a follower, whether to send a request at the next flush.
    :ivar _reads_ready: at a follower, reads paired with the index that must first be committed
        locally.
    :ivar _reads_remote: at the leader, each peer's newest request number. Its response also covers
        that peer's earlier requests.
    :ivar _rounds: at the leader, rounds started for reads, oldest first.
    :ivar _begun: at the leader with leases, unconfirmed rounds and their start ticks.
    :ivar _lease_until: at the leader, the tick at which the lease expires; 0 if there was none.
    """

    def __init__(self, config: RaftConfig, restored: Restored, random: Random) -> None:
        self._reads: dict[str, _Read] = {}
        self._read_due: Deadlines[_Read] = Deadlines()
        self._reads_held: list[_Read] = []
        self._reads_asked: dict[int, list[_Read]] = {}
        self._reads_asked_at = 0
        self._reads_ask = False
        self._reads_ready: list[tuple[int, list[_Read]]] = []
        self._reads_remote: dict[str, int] = {}
        self._rounds: deque[_Round] = deque()
        self._lease_ticks = config.lease_ticks
        self._begun: deque[tuple[int, int]] = deque()
        self._lease_until = 0
        self._read_results: list[ReadResult] = []
        # Start at a random number, so that responses meant for an earlier boot do not match.
        self._read_number = random.getrandbits(40) << 20
        self._retry_ticks = config.retry_ticks or max(2, config.heartbeat_ticks * 3 // 2)
        super().__init__(config, restored, random)

    def _make_handlers(self) -> dict[type[Message], Callable[[Any], None]]:
        return super()._make_handlers() | {
            ReadRequest: self._on_read_request,
            ReadReply: self._on_read_reply,
        }

    def _on_new_term(self) -> None:
        for round_ in self._rounds:
            self._reads_held.extend(round_.own)
        self._rounds.clear()
        self._reads_remote = {}
        self._begun.clear()
        self._lease_until = 0
        super()._on_new_term()

    def _on_leader_known(self) -> None:
        if self._leader == self._robot:
            for reads in self._reads_asked.values():
                self._reads_held.extend(reads)
            self._reads_asked.clear()
        self._reads_ask = bool(self._reads_asked or self._reads_held)
        super()._on_leader_known()

    # -- at every robot -------------------------------------------------------------------------

    def _read(self, request_id: str, deadline: int) -> None:
        """Start a read."""
        if request_id in self._reads:
            return
        self._dirty = True
        if len(self._reads) >= self._config.reads_max:
            self._read_results.append(ReadResult(request_id, 0, Refusal.OVERLOADED))
            return
        read = _Read(request_id, deadline)
        self._reads[request_id] = read
        self._read_due.add(deadline, request_id, read)
        self._reads_held.append(read)
        self._reads_ask = True

    def _tick_reads(self) -> None:
        """Expire overdue reads and retry unanswered ones."""
        due = self._read_due.at(self._now)
        for read in due:
            self._end_read(read, 0, Refusal.TIMEOUT if read.asked else Refusal.NO_QUORUM)
        if due:
            self._forget_ended_reads()
        if self._reads_asked and self._now - self._reads_asked_at >= self._retry_ticks:
            self._reads_ask = self._dirty = True

    def _is_open(self, read: _Read) -> bool:
        return self._reads.get(read.request_id) is read

    def _forget_ended_reads(self) -> None:
        self._reads_held = list(filter(self._is_open, self._reads_held))
        self._reads_asked = {
            number: reads
            for number, reads in self._reads_asked.items()
            if any(map(self._is_open, reads))
        }
        self._reads_ready = [
            (index, reads) for index, reads in self._reads_ready if any(map(self._is_open, reads))
        ]

    def _end_reads(self, index: int, reads: list[_Read]) -> None:
        """Complete the reads that are still pending."""
        for read in reads:
            if self._is_open(read):
                self._end_read(read, index)
        self._dirty = True

    def _end_read(self, read: _Read, index: int, reason: Refusal = Refusal.NONE) -> None:
        """Finish a pending read."""
        del self._reads[read.request_id]
        self._read_due.remove(read.deadline, read.request_id)
        self._read_results.append(ReadResult(read.request_id, index, reason))
        self._dirty = True

    # -- at the leader --------------------------------------------------------------------------

    def _flush_reads_leader(self) -> None:
        """Serve pending reads by lease or with the next heartbeat round, if allowed yet."""
        if self._log.commit < self._term_start:
            return
        for read in self._reads_held:
            read.asked = True
        if self._holds_lease:
            self._serve_reads(self._log.commit, self._reads_held, self._reads_remote)
            self._reads_held, self._reads_remote = [], {}
            return
        round_ = _Round(self._round + 1, self._log.commit, self._reads_held, self._reads_remote)
        self._rounds.append(round_)
        self._reads_held, self._reads_remote = [], {}
        self._round_wanted = True

    @property
    def _holds_lease(self) -> bool:
        return self._now < self._lease_until and not self._transferring and not self._urged

    def _serve_reads(self, index: int, own: list[_Read], remote: dict[str, int]) -> None:
        self._end_reads(index, own)
        for robot, number in remote.items():
            self._send_now.append(Send((robot,), ReadReply(self._robot, number, index)))

    def _begin_round(self) -> None:
        if self._lease_ticks:
            self._begun.append((self._round + 1, self._now))
        super()._begin_round()

    def _take_membership(self) -> None:
        # Earlier rounds were confirmed by a different set of voters.
        self._begun.clear()
        self._lease_until = 0
        super()._take_membership()

    def _on_round_answered(self) -> None:
        rounds, begun = self._rounds, self._begun
        if not rounds and not begun:
            return
        confirmed = self._reached(lambda p: p.round, self._round)
        while begun and begun[0][0] <= confirmed:
            self._lease_until = begun.popleft()[1] + self._lease_ticks
        while rounds and rounds[0].round <= confirmed:
            round_ = rounds.popleft()
            self._serve_reads(round_.index, round_.own, round_.remote)

    def _on_read_request(self, message: ReadRequest) -> None:
        if not self._is_peer(message.origin):
            return
        if not 0 < message.number <= NUMBER_MAX:
            self._drop(Drop.OUT_OF_RANGE)
        elif self._role is not Role.LEADER:
            # The origin retries once it knows the leader.
            self._drop(Drop.UNASKED)
        elif message.number > self._reads_remote.get(message.origin, 0):
            self._reads_remote[message.origin] = message.number
            self._hurry(message.origin)
            self._dirty = True

    # -- at a follower --------------------------------------------------------------------------

    def _flush_reads_follower(self) -> None:
        """Request the read index from the leader for the pending reads."""
        self._reads_ask = False
        if self._reads_held:
            self._read_number += 1
            for read in self._reads_held:
                read.asked = True
            self._reads_asked[self._read_number] = self._reads_held
            self._reads_held = []
        if self._reads_asked:
            self._reads_asked_at = self._now
            # The newest request number also covers the older ones.
            request = ReadRequest(self._robot, self._read_number)
            self._send_now.append(Send((self._leader,), request))

    def _on_read_reply(self, message: ReadReply) -> None:
        if not self._is_peer(message.leader):
            return
        if not 0 <= message.index <= NUMBER_MAX:
            self._drop(Drop.OUT_OF_RANGE)
            return
        # A retry carries the newest number, whose own reads may already have finished.
        answered = [number for number in self._reads_asked if number <= message.number]
        if message.number > self._read_number or not answered:
            self._drop(Drop.STALE)
            return
        for number in answered:
            self._reads_ready.append((message.index, self._reads_asked.pop(number)))
        self._dirty = True

    def _release_reads(self) -> None:
        """Complete the reads whose index is now committed locally."""
        waiting = []
        for index, reads in self._reads_ready:
            if index <= self._log.commit:
                self._end_reads(index, reads)
            else:
                waiting.append((index, reads))
        self._reads_ready = waiting
