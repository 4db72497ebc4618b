"""
Leadership transfer to another robot (thesis 3.10).

The leader stops accepting proposals, brings the target's log up to date and asks it to campaign
immediately. Voters respond even while in contact with a leader. If the transfer takes longer than
an election timeout, it is aborted and proposals resume. Until the target is elected, the leader
still replicates, commits and serves reads.

TimeoutNow may be lost, so it is repeated with each heartbeat. A copy that arrives after the target
has campaigned has an older term and is ignored.

Each rule that moves the lead has a `Motive`, and takes its successor from `rank_successors`:

    motive    rule                                     successor
    REQUEST   a request without a target, a shutdown,  the longest log; it need not be caught up
              or the removal of the leader's vote
    PRIORITY  `transfer_by_priority`                   the highest priority above the leader's
    REACH     core/members/leader/reach.py             any priority; a survey finds the best reach
    SPEED     core/members/leader/placement.py         at least the leader's priority, and staying
                                                       in service; a survey finds the fastest

The rules cannot undo each other, because they have an order: reach, then priority, then speed. A
successor for PRIORITY or SPEED must reach as many robots as the leader (`RaftHost.may_succeed`). A
person may name any voter; that choice overrides speed for the term, but not reach or priority.
"""

from __future__ import annotations

from enum import Enum

from swarm_consensus.core.base.backoff import Backoff
from swarm_consensus.core.log.raft.config import HANDOVER_TIMEOUTS, HANDOVER_TIMEOUTS_MAX
from swarm_consensus.core.log.raft.effects import TransferEnd, TransferResult
from swarm_consensus.core.log.raft.messages import TimeoutNow
from swarm_consensus.core.log.raft.progress import Flow
from swarm_consensus.core.log.raft.quorum import voter_groups
from swarm_consensus.core.log.raft.replication import LogReplicator
from swarm_consensus.core.log.raft.state import RaftHost, RaftState
from swarm_consensus.core.log.raft.status import Role


class Motive(Enum):
    """Why the lead moves."""

    REQUEST = 'request'
    PRIORITY = 'priority'
    REACH = 'reach'
    SPEED = 'speed'


class LeaderTransfer:
    """
    The leader's side of leadership transfers, one at a time.

    :ivar target: intended leader; '' if there is none. It is kept after stepping down until the new
        leader is known, so that the outcome can be reported.
    :ivar active: at the leader, whether a transfer is in progress and blocks proposals.
    :ivar due: tick at which the transfer ends as TIMEOUT.
    :ivar timeout_now_sent: whether this leader sent a TimeoutNow in this term. It stays set after
        an abort, because the message may arrive late and still trigger an election.
    :ivar _timeout_now_at: tick at which TimeoutNow was last sent.
    :ivar _requested: whether the transfer was requested, rather than triggered by priority.
    :ivar _is_resigning: whether TimeoutNow must not wait for the target's log.
    :ivar _handover_at: at the leader, the earliest tick for a priority handover;
        `_handover_timeouts` is the number of election timeouts between attempts.
    """

    def __init__(self, state: RaftState, host: RaftHost, replicator: LogReplicator) -> None:
        self._state = state
        self._config = state.config
        self._log = state.log
        self._host = host
        self._replicator = replicator
        self._tracker = replicator.tracker
        self.target = ''
        self.active = False
        self.timeout_now_sent = False
        self._requested = False
        self._is_resigning = False
        self.due = 0
        self._timeout_now_at = 0
        self._handover_at = 0
        self._handover_timeouts = Backoff(HANDOVER_TIMEOUTS, HANDOVER_TIMEOUTS_MAX)

    def on_role_ending(self) -> None:
        """After stepping down, wait to see whether the target is elected."""
        if self.active:
            self.active = False
            self.due = self._state.now + self._config.election_ticks
        self.timeout_now_sent = False

    def on_leader_known(self) -> None:
        """Report the outcome of the transfer."""
        if self.target:
            reached = self._state.leader == self.target
            self._finish(TransferEnd.DONE if reached else TransferEnd.OTHER_LEADER)

    def resign(self) -> None:
        """Hand over with the next batch, the last one. Entries in flight usually arrive first."""
        self.request('')
        self._is_resigning = self.active
        self._timeout_now_at = self._state.now - self._config.heartbeat_ticks

    def request(self, target: str) -> None:
        """
        Start a transfer; a TransferResult follows within election_ticks.

        :param target: a voter, or '' for the best one. During a transfer, this robot's name cancels
            it, and '' or the same target has no effect.
        """
        state = self._state
        state.dirty = True
        if state.role is not Role.LEADER:
            state.effects.transfer_results.append(TransferResult(target, TransferEnd.NOT_LEADER))
            return
        if self.active and target in ('', self.target):
            self._requested = True
            return
        target = target or self.best_target()
        if not self._can_lead(target):
            state.effects.transfer_results.append(TransferResult(target, TransferEnd.NO_TARGET))
            return
        if self.active:
            self._finish(TransferEnd.REPLACED)
        self._start(target, asked=True)
        if target == state.robot:
            self._finish(TransferEnd.DONE)

    def _can_lead(self, target: str) -> bool:
        """Return whether a robot is a voter that has not lost its log."""
        peer = self._tracker.progress.get(target)
        return any(target in half for half in voter_groups(self._state.membership)) and not (
            peer and peer.lost
        )

    def abort_if_target_ineligible(self) -> None:
        """Abort the transfer if its target can no longer lead."""
        if self.active and not self._can_lead(self.target):
            self._finish(TransferEnd.NO_TARGET)

    def _start(self, target: str, asked: bool) -> None:
        self.target = target
        self._replicator.flush_on_progress_of(target)
        self._requested = asked
        self._is_resigning = False
        self.active = True
        self.due = self._state.now + self._config.election_ticks
        self._timeout_now_at = self._state.now - self._config.heartbeat_ticks

    def rank_successors(self, motive: Motive) -> dict[str, str]:
        """
        Return the voters that could take over, best first; none if this robot does not lead.

        Each maps to the reason why the leader must keep the lead all the same, or to ''.
        """
        since = self._state.now - self._config.election_ticks
        followers = self._tracker.followers
        peers = [peer for peer in followers if peer.heard_at > since and self._can_lead(peer.robot)]
        if motive is Motive.REQUEST:
            peers.sort(key=lambda peer: (-peer.match, -peer.priority))
            return {peer.robot: '' for peer in peers}
        commit = self._log.commit
        if commit < self._replicator.term_start:
            return {}
        peers = [peer for peer in peers if peer.flow is Flow.REPLICATE and peer.match >= commit]
        own = self._config.priority
        if motive is Motive.SPEED:
            return {
                peer.robot: 'its `priority` is higher' if peer.priority < own else ''
                for peer in peers
                if peer.robot not in self._host.leaving
                and peer.robot not in self._host.out_of_service
            }
        if motive is Motive.PRIORITY:
            peers = [peer for peer in peers if peer.priority > own]
            peers.sort(key=lambda peer: (-peer.priority, -peer.match))
        return {peer.robot: '' for peer in peers}

    def best_target(self) -> str:
        """Return the successor for a request that names none, or '' if there is none."""
        return next(iter(self.rank_successors(Motive.REQUEST)), '')

    def on_elected(self) -> None:
        """Restart the wait for a priority handover."""
        self._handover_timeouts.reset()
        self._postpone_handover()

    def _postpone_handover(self) -> None:
        self._handover_at = (
            self._state.now + self._handover_timeouts.delay * self._config.election_ticks
        )

    def transfer_by_priority(self) -> None:
        """Start a transfer to the eligible voter with the highest priority above this robot's."""
        if self.active or self._state.now < self._handover_at:
            return
        successor = next(filter(self._host.may_succeed, self.rank_successors(Motive.PRIORITY)), '')
        if successor:
            self._start(successor, asked=False)
            self._handover_timeouts.double()
            self._postpone_handover()

    def _finish(self, end: TransferEnd) -> None:
        self._state.effects.transfer_results.append(
            TransferResult(self.target, end, self._requested)
        )
        self.target = ''
        self._replicator.flush_on_progress_of('')
        self.active = False
        # Held proposals can now proceed.
        self._state.dirty = True

    def tick(self) -> None:
        """Abort a transfer that takes too long."""
        if self._state.now >= self.due:
            self._finish(TransferEnd.TIMEOUT)

    def flush(self) -> None:
        """Send TimeoutNow to the target once its log has caught up."""
        state = self._state
        peer = self._tracker.progress.get(self.target)
        if peer is None or (peer.match < self._log.last_index and not self._is_resigning):
            return
        if state.now - self._timeout_now_at >= self._config.heartbeat_ticks:
            self._timeout_now_at = state.now
            self.timeout_now_sent = True
            self._replicator.send((self.target,), TimeoutNow(state.term, state.robot))
