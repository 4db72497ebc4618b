"""
Leadership transfer to another robot (thesis 3.10).

The leader stops accepting proposals, brings the target's log up to date and asks it to campaign
immediately. Voters respond even while in contact with a leader. If the transfer takes longer than
an election timeout, it is aborted and proposals resume. Until the target is elected, the leader
still replicates, commits and serves reads.

TimeoutNow may be lost, so it is repeated with each heartbeat. A copy that arrives after the target
has campaigned has an older term and is ignored.

A leader also transfers automatically to a higher-priority voter that has all committed entries,
unless the caller knows that the others cannot reach that robot.
"""

from __future__ import annotations

from swarm_consensus.core.base.backoff import Backoff
from swarm_consensus.core.log.raft.config import HANDOVER_TIMEOUTS, HANDOVER_TIMEOUTS_MAX
from swarm_consensus.core.log.raft.effects import TransferEnd, TransferResult
from swarm_consensus.core.log.raft.messages import TimeoutNow
from swarm_consensus.core.log.raft.progress import Flow, FollowerProgress
from swarm_consensus.core.log.raft.quorum import voter_groups
from swarm_consensus.core.log.raft.replication import LogReplicator
from swarm_consensus.core.log.raft.state import RaftHost, RaftState
from swarm_consensus.core.log.raft.status import Role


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
        """Send TimeoutNow with the next flush. The entries in flight usually arrive before it."""
        self.request('')
        self._is_resigning = self.active
        self._timeout_now_at = self._state.now - self._config.heartbeat_ticks

    def request(self, target: str) -> None:
        """Start a transfer, or report why it is not possible."""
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

    def best_target(self) -> str:
        """Return the most up-to-date reachable voter, or '' if there is none."""
        eligible = self._active_voters()
        return max(eligible, key=lambda peer: (peer.match, peer.priority)).robot if eligible else ''

    def _active_voters(self) -> list[FollowerProgress]:
        since = self._state.now - self._config.election_ticks
        followers = self._tracker.followers
        return [peer for peer in followers if peer.heard_at > since and self._can_lead(peer.robot)]

    def candidates(self) -> list[FollowerProgress]:
        """Return the reachable voters that have all committed entries."""
        commit = self._log.commit
        if commit < self._replicator.term_start:
            return []
        return [
            peer
            for peer in self._active_voters()
            if peer.flow is Flow.REPLICATE and peer.match >= commit
        ]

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
        eligible = [peer for peer in self.candidates() if peer.priority > self._config.priority]
        eligible.sort(key=lambda peer: (peer.priority, peer.match), reverse=True)
        successor = next(
            (peer.robot for peer in eligible if self._host.may_succeed(peer.robot)), ''
        )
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
