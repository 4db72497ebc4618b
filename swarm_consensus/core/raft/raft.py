"""
The Raft state machine of one robot, and its usage.

    raft = Raft(config, restored, random)
    loop:
        raft.tick() / raft.receive(message) / raft.propose(...) / raft.read(...)   # any number
        while (effects := raft.take_effects()) is not None:
            ...  # carry out, in the order written in effects.py
            raft.persisted(*effects.persist.end)  # once it is durable, if it has an end

State changes only in these calls. Batching inputs before `take_effects` gives fewer, larger
messages; calling it after every input gives the lowest latency.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable

from swarm_consensus.core.raft.effects import Effects, Send
from swarm_consensus.core.raft.entry import Membership
from swarm_consensus.core.raft.messages import Message
from swarm_consensus.core.raft.outsiders import Outsiders
from swarm_consensus.core.raft.quorum import quorum_size
from swarm_consensus.core.raft.status import Drop, LogConflict, RaftStatus, Role

_LEADER = Role.LEADER


class Raft(Outsiders):
    """
    One robot's Raft instance.

    :param restored: state loaded from storage; `Restored()` for a new robot.
    :param random: source of election timeouts and read numbers. Its sequence must differ between
        robots and between boots.
    :raises InvariantError: `restored` has gaps or decreasing terms.
    :raises ConfigError: the restored snapshot is larger than snapshot_bytes_max.
    """

    def tick(self) -> None:
        """Advance time by one tick."""
        self._now += 1
        if self._role is _LEADER:
            self._tick_leader()
        else:
            self._tick_election()
        if self._target:
            self._tick_transfer()
        if self._proposal_due:
            self._tick_proposals()
        if self._read_due:
            self._tick_reads()
        if self._changes:
            self._tick_changes()

    def pass_time(self, ticks: int) -> None:
        """Advance time by several ticks; a faster equivalent of repeated `tick` calls."""
        if ticks > 1:
            # No timer fires during these ticks, so skip them.
            idle = min(ticks, self.idle_ticks()) - 1
            self._now += idle
            ticks -= idle
        for _ in range(ticks):
            self.tick()

    def idle_ticks(self) -> int:
        """
        Return the number of ticks (at least 1) until a timer could fire.

        Every tick must still be delivered; this is how many may be batched.
        """
        waits = self._proposals or self._reads or self._changes or self._pieces_due
        if self._dirty or waits or self._founding or self._learners.waiting:
            return 1
        due = self._beat_at if self._role is _LEADER else self._timer + self._timeout
        if self._target:
            due = min(due, self._transfer_due)
        return max(1, due - self._now)

    def receive(self, message: Message) -> None:
        """Process a peer's message. Invalid messages are counted and dropped, never raised."""
        handler = self._handlers.get(type(message))
        if handler is None:
            self._drop(Drop.MALFORMED)
        else:
            handler(message)

    def propose(self, request_id: str, data: bytes, deadline_ticks: int = 0) -> None:
        """
        Propose a command; a ProposalResult follows by the deadline.

        :param request_id: unique across all robots and boots. Repeating a pending ID has no effect
            and yields one result.
        :param deadline_ticks: ticks until it fails as UNKNOWN, or as NO_QUORUM if it never left
            this robot; 0 uses config.proposal_ticks.
        """
        self._propose(request_id, data, self._deadline(deadline_ticks))

    def settle(self, request_id: str, index: int, term: int) -> None:
        """
        Report that the state machine applied a proposal, finishing it as committed.

        This call is optional. It avoids retrying a forwarded proposal if the leader's response was
        lost. Unknown IDs are ignored.
        """
        self._settle(request_id, index, term)

    def read(self, request_id: str, deadline_ticks: int = 0) -> None:
        """
        Request a linearizable read; a ReadResult follows by the deadline.

        :param request_id: unique among this robot's pending reads.
        :param deadline_ticks: ticks until the read is refused; 0 uses config.proposal_ticks.
        """
        self._read(request_id, self._deadline(deadline_ticks))

    def transfer(self, target: str = '') -> None:
        """
        Transfer leadership (leader only); a TransferResult follows.

        Meanwhile, proposals wait at their origin. The transfer takes at most election_ticks, or one
        round trip if the target is reachable and caught up.

        :param target: a voter, or '' for the reachable voter with the longest log. During a
            transfer, this robot's name cancels it, and '' or the same target has no effect. A
            target with lower priority than another voter later hands over again (config.priority).
        """
        self._transfer(target)

    def ask_before_handover(self, may_succeed: Callable[[str], bool]) -> None:
        """
        Set a callback that approves each priority-based handover.

        :param may_succeed: returns whether a voter may take over now; if not, it is called again at
            the next heartbeat.
        """
        self._may_succeed = may_succeed

    def heirs(self) -> tuple[str, ...]:
        """Return the voters that could take over immediately; () if this is not the leader."""
        return tuple(p.robot for p in self._heirs()) if self._role is _LEADER else ()

    def silent(self, ticks: int) -> tuple[str, ...]:
        """
        Return the followers that have not responded for `ticks` ticks.

        Followers with a contradicting log are excluded: they would ignore any other leader too.
        """
        return tuple(
            p.robot
            for p in self._followers
            if self._now - p.heard >= ticks and p.robot not in self._contradictions
        )

    @property
    def followers(self) -> tuple[str, ...]:
        """All other members if this robot is the leader; otherwise ()."""
        return self._follower_names

    def change(
        self,
        request_id: str,
        voters: Iterable[str],
        learners: Iterable[str],
        deadline_ticks: int = 0,
    ) -> None:
        """
        Change the membership; a ChangeResult follows by the deadline.

        Any robot accepts the request; the leader applies one change at a time. A removed voter may
        become a learner or leave. A new voter must be a learner first and should have caught up. If
        config.voters_max is set, the leader also changes voters automatically.

        :param request_id: unique across all robots and boots; repeating a pending ID has no effect.
        :param voters: the complete new set of voters.
        :param learners: the complete new set of learners.
        :param deadline_ticks: ticks until it fails as UNKNOWN, or as NOT_LEADER if it never left
            this robot; 0 uses config.proposal_ticks.
        """
        self._ask_change(request_id, voters, learners, self._deadline(deadline_ticks))

    def _deadline(self, deadline_ticks: int) -> int:
        ticks = deadline_ticks or self._config.proposal_ticks
        return self._now + (ticks if ticks > 0 else 1)

    def pause(self, appends: bool, pieces: bool) -> None:
        """
        Report which outgoing messages are still queued; see config.append_target_bytes.

        While they are queued, no further appends or proposals are sent, and data that a follower
        lacks is not treated as lost.

        :param appends: whether log messages are queued.
        :param pieces: whether snapshot chunks are queued.
        """
        if (appends, pieces) != (self._paused, self._pieces_paused):
            self._pause(appends, pieces)

    def set_direct(self, direct: bool) -> None:
        """Set whether each recipient of a message costs a packet; see learners.py."""
        if direct != self._direct:
            self._direct = direct
            if self._role is _LEADER:
                self._follow_all()
                self._flush = self._dirty = True

    def persisted(self, index: int, term: int) -> None:
        """
        Report that a `Persist` is durable; call this in batch order.

        :param index: index of its `end`.
        :param term: term of its `end`.
        """
        self._persisted(index, term)

    def sign_of_life(self) -> Send | None:
        """
        Return a keep-alive for the leader, for use during a slow disk write.

        It may be sent before anything is durable because it promises nothing: it acknowledges no
        round (on which reads and leases depend) and no entries. Returns None if there is no leader.
        """
        return self._sign_of_life()

    def snapshot(self, index: int, data: bytes) -> None:
        """
        Provide a snapshot of the state at `index`, so that the log can be compacted.

        The next batch persists it; until then the stored log remains. The caller chooses when to
        take snapshots. The call has no effect at the current snapshot's index, or at an older one
        while a leader's snapshot awaits delivery.

        :param index: index of an entry delivered as committed, or of an installed snapshot.
        :param data: the state; must be byte-identical on all robots at this index.
        :raises InvariantError: `index` has not been delivered, or is older than the current
            snapshot.
        :raises ConfigError: `data` is larger than snapshot_bytes_max; nothing was changed.
        """
        self._compact(index, data)

    def take_effects(self) -> Effects | None:
        """Return the next batch of work, or None when there is nothing to do."""
        if not self._dirty:
            return None
        self._dirty = False
        if self._changes and self._leader:
            self._flush_changes()
        if self._role is _LEADER:
            if self._held:
                self._flush_proposals()
            if self._reads_held or self._reads_remote:
                self._flush_reads_leader()
            self._flush_leader()
            if self._pieces_now:
                self._flush_pieces_leader()
        elif self._leader:
            if self._held:
                self._flush_proposals()
            if self._reads_ask:
                self._flush_reads_follower()
            self._flush_follower()
            if self._incoming is not None or self._pieces_ack is not None:
                self._flush_pieces_follower()
        if self._reads_ready:
            self._release_reads()
        install = self._take_install() if self._install is not None else None
        log = self._log
        persist = log.save(self._take_hard_state() if self._hard_state_changed else None)
        committed = log.hand_out() if log.handed < log.commit else ()
        send_now, send_after = self._send_now, self._send_after
        reads, results, transfers = self._read_results, self._results, self._transfer_results
        changes = self._change_results
        seldom = bool(reads or transfers or changes)
        if not (send_now or persist or send_after or committed or results or seldom):
            return None
        effects = Effects(
            tuple(send_now),
            persist,
            tuple(send_after),
            committed,
            tuple(reads) if seldom else (),
            tuple(results),
            tuple(transfers) if seldom else (),
            tuple(changes) if seldom else (),
            install,
        )
        send_now.clear()
        send_after.clear()
        results.clear()
        if seldom:
            reads.clear()
            transfers.clear()
            changes.clear()
        return effects

    def status(self) -> RaftStatus:
        """Return the local Raft status."""
        log = self._log
        leads = self._role is _LEADER
        match = {p.robot: p.match for p in self._followers}
        if leads:
            match[self._robot] = log.persisted
        return RaftStatus(
            robot=self._robot,
            role=self._role,
            leader=self._leader,
            term=self._term,
            vote=self._vote,
            commit_index=log.commit,
            first_index=log.first_index,
            snapshot_index=log.snapshot_index,
            last_index=log.last_index,
            persisted_index=log.persisted,
            has_quorum=self.has_quorum,
            quorum_size=quorum_size(self._membership),
            membership=self._membership,
            match=match,
            proposals=len(self._proposals),
            reads=len(self._reads),
            transfer=self._target if self._transferring else '',
            drops=dict(self._drops),
            changing=leads and bool(self._settling) or self._membership.joint,
            lost=self._lost,
            contradictions=self.contradictions,
            outside=self.outside,
        )

    # Status properties that are polled every step, so that changes are reported immediately.

    @property
    def has_quorum(self) -> bool:
        """Return whether this robot reaches a quorum, directly or through its leader."""
        return self._quorum_heard() if self._role is _LEADER else self._hears_leader

    @property
    def lost(self) -> str:
        """Return `HardState.lost`."""
        return self._lost

    @property
    def contradictions(self) -> tuple[LogConflict, ...]:
        """Return the contradictions between peers' logs and the local log."""
        return tuple(self._contradictions.values())

    @property
    def role(self) -> Role:
        """This robot's role in the current term."""
        return self._role

    @property
    def leader(self) -> str:
        """Leader of the current term; '' if unknown."""
        return self._leader

    @property
    def term(self) -> int:
        """Latest term seen."""
        return self._term

    @property
    def commit_index(self) -> int:
        """Last entry known to be committed."""
        return self._log.commit

    @property
    def last_index(self) -> int:
        """Index of the last log entry; 0 if there is none."""
        return self._log.last_index

    @property
    def membership(self) -> Membership:
        """Current membership; the same object until it changes."""
        return self._membership

    def meet(self, robot: str) -> None:
        """Accept messages from a robot that is in neither the configuration nor the log."""
        if robot not in self._known:
            self._known |= {robot}
