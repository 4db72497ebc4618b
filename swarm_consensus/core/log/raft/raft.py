"""
The Raft state machine of one robot, and its usage.

    raft = Raft(config, restored, random)
    loop:
        raft.tick() / raft.receive(message) / raft.propose(...) / raft.read(...)   # any number
        while (effects := raft.take_effects()) is not None:
            ...  # carry out, in the order written in effects.py
            raft.on_persisted(*effects.persist.last_index_and_term)  # once durable, unless None

State changes only in these calls. Batching inputs before `take_effects` gives fewer, larger
messages; calling it after every input gives the lowest latency.

`Raft` only routes inputs to its components and fixes their order. Each component owns its fields;
the public ones are read-only for the others. A component calls those created before it, and shares
`RaftState` with all of them. Changes of that state reach it through the listeners in
`_connect_listeners`.

The runtime uses four components directly: `transfer` moves the lead, `elector` takes suspicions of
the leader, `tracker` describes the followers, and `durability` what the peers have acknowledged.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, KeysView
from random import Random
from typing import Any

from swarm_consensus.core.log.raft import messages
from swarm_consensus.core.log.raft.config import RaftConfig
from swarm_consensus.core.log.raft.conflicts import ConflictTracker
from swarm_consensus.core.log.raft.durability import PeerDurabilityTracker
from swarm_consensus.core.log.raft.effects import Effects, Send
from swarm_consensus.core.log.raft.election import Elector
from swarm_consensus.core.log.raft.entry import Membership, Restored
from swarm_consensus.core.log.raft.following import LogFollower
from swarm_consensus.core.log.raft.identity import LogIdentity
from swarm_consensus.core.log.raft.outsiders import Outsiders
from swarm_consensus.core.log.raft.proposals import ProposalIntake, ProposalTracker
from swarm_consensus.core.log.raft.quorum import quorum_size
from swarm_consensus.core.log.raft.reads import ReadTracker
from swarm_consensus.core.log.raft.reconfiguration import Reconfigurer
from swarm_consensus.core.log.raft.replication import LogReplicator
from swarm_consensus.core.log.raft.snapshots import SnapshotReceiver, SnapshotSender
from swarm_consensus.core.log.raft.state import RaftHost, RaftListeners, RaftState
from swarm_consensus.core.log.raft.status import Drop, RaftStatus, Role
from swarm_consensus.core.log.raft.tracker import ProgressTracker
from swarm_consensus.core.log.raft.transfer import LeaderTransfer
from swarm_consensus.core.log.raft.voter_manager import VoterManager

_LEADER = Role.LEADER


class Raft:
    """
    One robot's Raft instance.

    :param restored: state loaded from storage; `Restored()` for a new robot.
    :param random: source of election timeouts and read numbers. Its sequence must differ between
        robots and between boots.
    :param host: the caller's callbacks.
    :raises InvariantError: `restored` has gaps or decreasing terms.
    :raises ConfigError: the restored snapshot is larger than snapshot_bytes_max.
    """

    def __init__(
        self, config: RaftConfig, restored: Restored, random: Random, host: RaftHost | None = None
    ) -> None:
        state = RaftState(config, restored)
        self._state = state
        host = host or RaftHost()
        self.host = host
        self._conflicts = ConflictTracker(state, host)
        self._identity = LogIdentity(state, self._conflicts)
        self._follower = LogFollower(state, self._conflicts)
        self._snapshot_receiver = SnapshotReceiver(state, host, self._follower, self._conflicts)
        self.tracker = ProgressTracker(state)
        self._replicator = replicator = LogReplicator(state, host, self.tracker)
        self._snapshot_sender = SnapshotSender(state, replicator)
        self.transfer = transfer = LeaderTransfer(state, host, replicator)
        self._reads = ReadTracker(state, replicator, transfer, random)
        self._proposals = ProposalTracker(state, host, replicator, transfer)
        self._intake = ProposalIntake(state, replicator, transfer)
        self._changes = Reconfigurer(state, replicator, transfer, host)
        self._voters = VoterManager(state, self.tracker, transfer, self._changes, host)
        self.durability = PeerDurabilityTracker(state, self.tracker, self._follower)
        self._outsiders = Outsiders(state, random)
        self.elector = Elector(state, self._outsiders, self._identity, random)
        self._handlers: dict[type[messages.Message], Callable[[Any], None]] = {
            messages.VoteRequest: self._on_vote_request,
            messages.VoteReply: self._on_vote_reply,
            messages.AppendEntries: self._follower.on_append,
            messages.AppendReply: self._on_append_reply,
            messages.Heartbeat: self._follower.on_heartbeat,
            messages.HeartbeatReply: self._on_heartbeat_reply,
            messages.ProposalForward: self._intake.on_forward,
            messages.ProposalReply: self._proposals.on_reply,
            messages.ReadRequest: self._reads.on_request,
            messages.ReadReply: self._reads.on_reply,
            messages.TimeoutNow: self._on_timeout_now,
            messages.SnapshotChunk: self._snapshot_receiver.on_chunk,
            messages.SnapshotReply: self._snapshot_sender.on_reply,
            messages.ChangeRequest: self._changes.on_request,
            messages.ChangeReply: self._changes.on_reply,
            messages.LogQuery: self._identity.on_query,
            messages.LogReply: self._on_log_reply,
        }
        self._connect_listeners()
        if restored.snapshot is not None:
            self._snapshot_sender.check_size(len(restored.snapshot.data))

    def _connect_listeners(self) -> None:
        """Connect the components to the events of the shared state, in calling order."""
        transfer = self.transfer
        proposals = self._proposals
        requests = (transfer, self._reads, proposals, self._changes)
        receiving = (self._follower, self._snapshot_receiver)
        sending = (self.tracker, self._replicator, self._snapshot_sender)
        # Durability is first, because it records the progress that replication discards.
        ending = (self.durability, *receiving, *sending, *requests, self._outsiders, self.elector)
        # The replicator is first, because it appends the entry that membership changes wait for.
        elected = (self._replicator, self._snapshot_receiver, transfer, self._changes, self._voters)
        self._state.listeners = RaftListeners(
            on_role_ending=[part.on_role_ending for part in ending],
            on_leader_known=[part.on_leader_known for part in (*requests, self.elector)],
            on_elected=[part.on_elected for part in elected],
            on_membership=(
                self.tracker.track_members,
                transfer.abort_if_target_ineligible,
                # Earlier rounds were confirmed by a different set of voters.
                self._reads.end_lease,
                self.durability.on_membership,
            ),
            on_committed=(proposals.on_committed, self._changes.on_committed),
            on_installed=(proposals.on_installed,),
        )

    # -- time ---------------------------------------------------------------------------------

    def tick(self) -> None:
        """Advance time by one tick."""
        state = self._state
        state.now += 1
        if state.role is _LEADER:
            self._replicator.tick()
            self._snapshot_sender.tick()
            # Check only at heartbeats, when followers report their state and traffic is due anyway.
            if self._replicator.heartbeat_due:
                self.transfer.transfer_by_priority()
                if state.config.voters_max:
                    self._voters.check_voters()
        else:
            self.elector.tick()
        if self.transfer.target:
            self.transfer.tick()
        if self._proposals.pending:
            self._proposals.tick()
        if self._reads.pending:
            self._reads.tick()
        if self._changes.pending:
            self._changes.tick()

    def pass_time(self, ticks: int) -> None:
        """Advance time by several ticks; a faster equivalent of repeated `tick` calls."""
        if ticks > 1:
            # No timer fires during these ticks, so skip them.
            idle = min(ticks, self.ticks_until_due()) - 1
            self._state.now += idle
            ticks -= idle
        for _ in range(ticks):
            self.tick()

    def ticks_until_due(self) -> int:
        """
        Return the number of ticks (at least 1) until a timer could fire.

        Every tick must still be delivered; this is how many may be batched.
        """
        state = self._state
        if state.dirty or self._proposals.pending or self._reads.pending or self._changes.pending:
            return 1
        if self._snapshot_sender.due or self._outsiders.waiting or self.tracker.learners.waiting:
            return 1
        due = (
            self._replicator.heartbeat_at
            if state.role is _LEADER
            else state.timer_reset_at + self.elector.timeout
        )
        if self.transfer.target:
            due = min(due, self.transfer.due)
        return max(1, due - state.now)

    # -- messages -----------------------------------------------------------------------------

    def receive(self, message: Any) -> None:
        """Process a peer's message. Invalid messages are counted and dropped, never raised."""
        kind = type(message)
        handler = self._handlers.get(kind)
        if handler is None:
            self._state.count_drop(Drop.MALFORMED)
        elif kind in messages.TAGGED_TYPES and not self._identity.admits(message):
            return
        elif self._state.is_halted and kind not in (messages.LogQuery, messages.LogReply):
            self._state.count_drop(Drop.HALTED)
        else:
            handler(message)

    def _on_log_reply(self, message: messages.LogReply) -> None:
        if (held := self._identity.on_reply(message)) is not None:
            self.receive(held)

    def _on_vote_request(self, message: messages.VoteRequest) -> None:
        if not self._outsiders.on_vote_request(message):
            self.elector.on_vote_request(message)
            self.durability.on_vote_request(message)

    def _on_vote_reply(self, message: messages.VoteReply) -> None:
        self.durability.on_vote_reply(message)
        self.elector.on_vote_reply(message)

    def _on_append_reply(self, message: messages.AppendReply) -> None:
        # Rejections also carry responses to outsiders.
        if message.rejected and self._outsiders.on_rejection(message):
            return
        self._replicator.on_append_reply(message)
        if message.lost:
            self.transfer.abort_if_target_ineligible()

    def _on_heartbeat_reply(self, message: messages.HeartbeatReply) -> None:
        if self._replicator.on_heartbeat_reply(message):
            self._reads.on_round_answered()
        self._snapshot_sender.on_heartbeat_reply()
        if message.lost:
            self.transfer.abort_if_target_ineligible()

    def _on_timeout_now(self, message: messages.TimeoutNow) -> None:
        if self._follower.accept_leader(message.term, message.leader, 0):
            self.elector.on_timeout_now()

    # -- requests -----------------------------------------------------------------------------

    def propose(self, request_id: str, data: bytes, deadline_ticks: int = 0) -> None:
        """
        Propose a command; a ProposalResult follows by the deadline.

        :param request_id: unique across all robots and boots. Repeating a pending ID has no effect
            and yields one result.
        :param deadline_ticks: ticks until it fails as UNKNOWN, or as NO_QUORUM if it never left
            this robot; 0 uses config.proposal_ticks.
        """
        self._proposals.start(request_id, data, self._request_deadline_tick(deadline_ticks))

    def on_proposal_applied(self, request_id: str, index: int, term: int) -> None:
        """
        Report that the state machine applied a proposal, finishing it as committed.

        This call is optional. It avoids retrying a forwarded proposal if the leader's response was
        lost. Unknown IDs are ignored.
        """
        self._proposals.on_applied(request_id, index, term)

    def read(self, request_id: str, deadline_ticks: int = 0) -> None:
        """
        Request a linearizable read; a ReadResult follows by the deadline.

        :param request_id: unique among this robot's pending reads.
        :param deadline_ticks: ticks until the read is refused; 0 uses config.proposal_ticks.
        """
        self._reads.start(request_id, self._request_deadline_tick(deadline_ticks))

    def change_membership(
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
        self._changes.start(
            request_id, voters, learners, self._request_deadline_tick(deadline_ticks)
        )

    def _request_deadline_tick(self, deadline_ticks: int) -> int:
        ticks = deadline_ticks or self._state.config.proposal_ticks
        return self._state.now + (ticks if ticks > 0 else 1)

    # -- reports of the caller ----------------------------------------------------------------

    def set_sending_paused(self, appends: bool, chunks: bool) -> None:
        """
        Report which outgoing messages are still queued; see config.append_target_bytes.

        While they are queued, no further appends or proposals are sent, and data that a follower
        lacks is not treated as lost.

        :param appends: whether log messages are queued.
        :param chunks: whether snapshot chunks are queued.
        """
        host = self.host
        resumed = host.appends_paused and not appends
        host.appends_paused = appends
        host.chunks_paused = chunks
        self._intake.set_sending_paused(appends)
        if resumed:
            self._proposals.on_resumed()
            self._replicator.on_resumed()

    def set_halted(self, is_halted: bool) -> None:
        """Stop or resume taking part. A halted robot only tells others which log it has."""
        state = self._state
        if is_halted != state.is_halted:
            state.is_halted = is_halted
            self._conflicts.ignored_leaders.clear()
            state.become_follower(state.term)

    def resync(self, robot: str) -> None:
        """Report that a robot, possibly this one, may have missed messages. Only a leader acts."""
        if self._state.role is _LEADER:
            self._replicator.resync(robot)

    def add_known_robot(self, robot: str) -> None:
        """Accept messages from a robot that is in neither the configuration nor the log."""
        if robot not in self._state.known_robots:
            self._state.known_robots |= {robot}

    def on_persisted(self, index: int, term: int) -> None:
        """
        Report that a `Persist` is durable; call this in batch order.

        The arguments are its `last_index_and_term`.
        """
        self._replicator.on_persisted(index, term)

    def keep_alive(self) -> Send | None:
        """Return a response for the leader that may be sent during a slow disk write, or None."""
        return self._follower.keep_alive()

    def snapshot(self, index: int, data: bytes, digest: bytes = b'') -> None:
        """Compact the log, given the state at `index`; see `SnapshotSender.compact`."""
        self._snapshot_sender.compact(index, data, digest)

    # -- effects ------------------------------------------------------------------------------

    @property
    def has_effects(self) -> bool:
        """Whether `take_effects` may return work."""
        return self._state.dirty

    def take_effects(self) -> Effects | None:
        """Return the next batch of work, or None when there is nothing to do."""
        state = self._state
        if not state.dirty:
            return None
        state.dirty = False
        if state.leader:
            if self._changes.pending:
                self._changes.flush()
            self._proposals.flush()
            if state.role is _LEADER:
                self._flush_leader()
            else:
                self._reads.flush_follower()
                self._follower.flush()
                self._snapshot_receiver.flush()
        self._reads.finish_ready_reads()
        hard_state = state.take_hard_state() if state.hard_state_changed else None
        return state.effects.take_batch(hard_state)

    def _flush_leader(self) -> None:
        if self._state.membership.unstarted:
            self._changes.record_first_starts()
        self._reads.flush_leader()
        if compacted := self._replicator.flush_appends():
            self._snapshot_sender.start(compacted)
        if self._replicator.flush_heartbeats():
            self._reads.on_round_started()
        if self.transfer.active:
            self.transfer.flush()
        self._changes.step_down_if_removed()
        self._snapshot_sender.flush()

    # -- status -------------------------------------------------------------------------------

    def status(self) -> RaftStatus:
        """Return the local Raft status."""
        state = self._state
        log = self._state.log
        leads = state.role is _LEADER
        match = {peer.robot: peer.match for peer in self.tracker.followers}
        if leads:
            match[state.robot] = log.persisted
        return RaftStatus(
            robot=state.robot,
            role=state.role,
            leader=state.leader,
            term=state.term,
            vote=state.vote,
            commit_index=log.commit,
            first_index=log.first_index,
            snapshot_index=log.snapshot_index,
            last_index=log.last_index,
            persisted_index=log.persisted,
            has_quorum=self.has_quorum,
            quorum_size=quorum_size(state.membership),
            membership=state.membership,
            match=match,
            proposals=len(self._proposals.pending),
            reads=len(self._reads.pending),
            transfer=self.transfer.target if self.transfer.active else '',
            drops=dict(state.drops),
            changing=leads and bool(self._changes.pending_index) or state.membership.joint,
            lost=state.lost,
            outside=self.excluded_by,
        )

    # Status properties that are polled every step, so that changes are reported immediately.

    @property
    def has_quorum(self) -> bool:
        """Return whether this robot reaches a quorum, directly or through its leader."""
        state = self._state
        return (
            self.tracker.is_quorum_active() if state.role is _LEADER else state.has_leader_contact
        )

    def is_idle(self, applied: int) -> bool:
        """Return whether the effects can only be messages, given the caller's applied index."""
        state = self._state
        if applied != state.log.last_index or state.hard_state_changed or self.transfer.target:
            return False
        return not (self._proposals.pending or self._reads.pending or self._changes.pending)

    @property
    def lost_log_token(self) -> str:
        """Return `HardState.lost`."""
        return self._state.lost

    @property
    def founded_log_id(self) -> int:
        """Return the id of the log, or 0 while another log may replace it (identity.py)."""
        return self._state.log_id if self._state.is_founded else 0

    @property
    def role(self) -> Role:
        """This robot's role in the current term."""
        return self._state.role

    @property
    def leader(self) -> str:
        """Leader of the current term; '' if unknown."""
        return self._state.leader

    @property
    def term(self) -> int:
        """Latest term seen."""
        return self._state.term

    @property
    def commit_index(self) -> int:
        """Last entry known to be committed."""
        return self._state.log.commit

    @property
    def leader_commit(self) -> int:
        """Highest commit index heard of; this robot's log may not have reached it."""
        return max(self.commit_index, self._follower.leader_commit)

    @property
    def last_index(self) -> int:
        """Index of the last log entry; 0 if there is none."""
        return self._state.log.last_index

    @property
    def last_term(self) -> int:
        """Term of the last log entry; 0 if there is none."""
        return self._state.log.last_term

    @property
    def membership(self) -> Membership:
        """Current membership; the same object until it changes."""
        return self._state.membership

    @property
    def excluded_by(self) -> str:
        """A robot that holds a log excluding this robot, or '' if there is none."""
        return self._outsiders.excluded_by

    @property
    def pending_proposals(self) -> KeysView[str]:
        """Live view of the request IDs of this robot's pending proposals."""
        return self._proposals.pending
