"""
Membership changes by joint consensus (thesis 4.3), one at a time; pure functions are in changes.py.

The leader appends the joint membership. Once old and new voters commit it, the leader appends the
final membership, and the change is done when that commits. A membership takes effect on a robot as
soon as it is in its log. A leader starts a change only after committing an entry of its own term,
because until then it cannot know whether an older leader's membership entry is void. A new leader
that finds a joint membership completes the change.

A leader that is no longer a voter leads until the change commits, then asks the best voter to
campaign immediately and steps down.

A voter that lost its log has also forgotten its vote and its acknowledgements. It
therefore never votes and its acknowledgements do not count. To the others it is a failed voter,
which reduces fault tolerance but not safety. It recovers through a change that demotes it to
learner, lists the loss token (HardState.lost) and commits without it. It may then clear the token,
vote on request and be promoted again, for the following reason.

Let X be the lost voter, and Q the robots that stored the change's joint entry of term T: a majority
of the n old voters, excluding X. Any old-voter quorum that includes an old vote of X contains a
majority minus one of the other n - 1, so it shares a robot G other than X with Q. Suppose there is
a first leader after T without the joint entry. G acknowledged the entry before voting, or its term
would have made it reject the entry. So G voted for a log at least as up to date as one with the
entry, and as this leader is the first, its log has the entry: a contradiction. Every leader from T
on therefore has the entry, whatever X voted before the loss. By the same count, these logs contain
the entries committed with X's old acknowledgements: a majority minus one of the others stored them,
and elections up to T were won without a new vote from X. In the next membership X is not a voter. A
candidate that believes otherwise lacks the change, and X does not vote for it once X knows that the
change is committed. An older membership without X as a voter proves none of this, hence the token.

An old acknowledgement from X may reach a leader after the loss was reported. Messages from X
without the token therefore count only after X has answered a later heartbeat without it.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from swarm_consensus.core.base.values import replace
from swarm_consensus.core.log.raft.changes import (
    begin_change,
    change_error,
    has_members,
    leave_joint,
)
from swarm_consensus.core.log.raft.effects import ChangeEnd, ChangeResult, Send
from swarm_consensus.core.log.raft.entry import Entry, Membership
from swarm_consensus.core.log.raft.messages import ChangeReply, ChangeRequest, TimeoutNow
from swarm_consensus.core.log.raft.quorum import majority
from swarm_consensus.core.log.raft.replication import LogReplicator
from swarm_consensus.core.log.raft.state import RaftHost, RaftState
from swarm_consensus.core.log.raft.status import Drop, Role
from swarm_consensus.core.log.raft.transfer import LeaderTransfer

# Maximum number of pending changes per robot, and of results a leader caches for retries.
CHANGES_MAX = 16
ENDS_MAX = 1024
# Each entry repeats the membership, so the first starts of learners are recorded in batches: one in
# as many election timeouts as the swarm has multiples of this number of robots.
ROBOTS_PER_BATCH_TIMEOUT = 10

_Key = tuple[str, str]


@dataclass(slots=True, eq=False, repr=False)
class _Change:
    """A pending membership change requested at this robot."""

    request_id: str
    voters: tuple[str, ...]
    learners: tuple[str, ...]
    due: int
    term: int = 0  # term of the leader it was sent to; 0 while waiting for a leader
    sent_at: int = 0


class Reconfigurer:
    """
    Membership changes requested at this robot, and the change that the leader is making.

    :ivar _changes: pending local changes, by request ID; `pending` is a live view of the IDs.
    :ivar _change: at the leader, the (origin, request ID) of the change in progress; None if no
        requester is waiting.
    :ivar _results: at the leader, the results of this term's changes, by (origin, request ID).
    :ivar pending_index: at the leader, the entry that must commit before the next change: the
        latest membership entry or the term's first entry; 0 if there is none.
    :ivar _busy_until: at the leader, an entry of its own for whose commit requests wait instead of
        being refused: the term's first, or a record of first starts.
    :ivar _batch_at: earliest tick for the next record of learners' first starts.
    :ivar _leaving: whether the leader must step down because its removal as a voter is committed.
    """

    def __init__(
        self, state: RaftState, replicator: LogReplicator, transfer: LeaderTransfer, host: RaftHost
    ) -> None:
        self._host = host
        self._state = state
        self._config = state.config
        self._log = state.log
        self._replicator = replicator
        self._tracker = replicator.tracker
        self._transfer = transfer
        self._changes: dict[str, _Change] = {}
        self.pending = self._changes.keys()
        self.on_role_ending()

    def on_role_ending(self) -> None:
        """Forget the leader's state."""
        self._change: _Key | None = None
        self._results: dict[_Key, tuple[ChangeEnd, str]] = {}
        self.pending_index = 0
        self._busy_until = 0
        self._batch_at = 0
        self._leaving = False

    def on_leader_known(self) -> None:
        """End the changes that were sent to an earlier leader."""
        for change in list(self._changes.values()):
            if change.term and change.term != self._state.term:
                # It is unknown whether the previous leader accepted or completed the change.
                self._end_change(change, ChangeEnd.UNKNOWN, 'the leader changed meanwhile')

    def on_elected(self) -> None:
        """Allow no change until the term's first entry is committed."""
        self.pending_index = self._replicator.term_start
        self._busy_until = self.pending_index

    # -- at every robot -------------------------------------------------------------------------

    def start(
        self, request_id: str, voters: Iterable[str], learners: Iterable[str], due: int
    ) -> None:
        """Queue a membership change."""
        if request_id in self._changes:
            return
        self._state.dirty = True
        if len(self._changes) >= CHANGES_MAX:
            reason = f'{CHANGES_MAX} membership changes are already queued on this robot'
            self._state.effects.change_results.append(
                ChangeResult(request_id, ChangeEnd.BUSY, reason)
            )
            return
        self._changes[request_id] = _Change(request_id, tuple(voters), tuple(learners), due)

    def _end_change(self, change: _Change, end: ChangeEnd, reason: str) -> None:
        del self._changes[change.request_id]
        self._state.effects.change_results.append(ChangeResult(change.request_id, end, reason))
        self._state.dirty = True

    def tick(self) -> None:
        """Expire overdue changes and retry unanswered ones."""
        state = self._state
        for change in list(self._changes.values()):
            if state.now >= change.due:
                if change.term:
                    reason = 'the membership change was under way at the deadline'
                    self._end_change(change, ChangeEnd.UNKNOWN, reason)
                else:
                    reason = 'no leader accepted the membership change before the deadline'
                    self._end_change(change, ChangeEnd.NOT_LEADER, reason)
            elif state.now - change.sent_at >= self._config.retry_after_ticks:
                state.dirty = True

    def flush(self) -> None:
        """Process the pending changes, or forward them to the leader."""
        state = self._state
        for change in list(self._changes.values()):
            if state.role is Role.LEADER:
                self._start_local_change(change)
            elif not change.term or state.now - change.sent_at >= self._config.retry_after_ticks:
                change.term = state.term
                change.sent_at = state.now
                request = ChangeRequest(
                    state.term, state.robot, change.request_id, change.voters, change.learners
                )
                state.effects.send_now.append(Send((state.leader,), request))

    def _start_local_change(self, change: _Change) -> None:
        if change.term or self._log.commit < self._busy_until:
            return
        change.term = self._state.term
        key = (self._state.robot, change.request_id)
        self._report_result(key, self._try_start_change(key, change.voters, change.learners))

    def on_reply(self, message: ChangeReply) -> None:
        """End a change with the leader's result."""
        state = self._state
        if not state.is_peer(message.leader):
            return
        change = self._changes.get(message.request_id)
        if message.end not in (ChangeEnd.DONE, ChangeEnd.ILLEGAL, ChangeEnd.BUSY):
            state.count_drop(Drop.OUT_OF_RANGE)
        elif change is None or not change.term or message.term != change.term:
            state.count_drop(Drop.STALE)
        elif message.term == state.term and message.leader != state.leader:
            state.count_drop(Drop.SECOND_LEADER)
        else:
            self._end_change(change, ChangeEnd(message.end), message.reason)

    # -- at the leader --------------------------------------------------------------------------

    def on_request(self, message: ChangeRequest) -> None:
        """Start a peer's change, or respond with its result."""
        state = self._state
        if not state.is_peer(message.origin):
            return
        if state.role is not Role.LEADER or message.term != state.term:
            # The origin discovers the new term's leader by itself.
            state.count_drop(Drop.UNASKED)
        elif self._log.commit >= self._busy_until:
            # Before that commit, ignore the request; the origin retries.
            key = (message.origin, message.request_id)
            self._report_result(key, self._try_start_change(key, message.voters, message.learners))

    def _try_start_change(
        self, key: _Key, voters: Iterable[str], learners: Iterable[str]
    ) -> tuple[ChangeEnd, str] | None:
        """Start a change; return its result if already known, or None if it is in progress."""
        state = self._state
        known = self._results.get(key)
        if known is not None or key == self._change:
            return known
        if self.pending_index or state.membership.joint:
            return ChangeEnd.BUSY, 'another change is under way'
        if self._transfer.active:
            return ChangeEnd.BUSY, f'leadership is being handed over to {self._transfer.target}'
        if has_members(state.membership, voters, learners):
            return ChangeEnd.DONE, ''
        reason = change_error(state.membership, voters, learners) or self._check_voters_available(
            tuple(voters)
        )
        if reason:
            return ChangeEnd.ILLEGAL, reason
        if set(voters) != set(state.membership.voters):
            self._host.on_voters_chosen(tuple(voters))
        self._change = key
        self.append_change(voters, learners)
        return None

    def _check_voters_available(self, voters: tuple[str, ...]) -> str:
        """Return a readable reason why these voters cannot commit now, or '' if they can."""
        state = self._state
        tracker = self._tracker
        live = {state.robot, *(peer.robot for peer in tracker.followers if tracker.is_live(peer))}
        heard = [voter for voter in voters if voter in live]
        if len(heard) < majority(len(voters)):
            names = ', '.join(heard) or 'none'
            return f'of {len(voters)} voters only these are there to commit anything: {names}'
        for voter in voters:
            peer = tracker.progress.get(voter)
            if peer is not None and peer.lost and voter not in state.membership.voters:
                return f'{voter} lost its log and has not caught up as a learner yet'
        return ''

    def append_change(self, voters: Iterable[str], learners: Iterable[str]) -> None:
        """Append the first membership of a valid change."""
        losses = [peer.lost for peer in self._tracker.followers if peer.lost]
        old = self._state.membership
        new = begin_change(old, voters, learners, losses)
        if self._config.new_log_id:
            added = [robot for robot in new.robots if robot not in old.robots]
            new = replace(new, unstarted=self._without_log([*new.unstarted, *added]))
        self._append_membership(new)

    def record_first_starts(self) -> None:
        """Record the members that now hold the log (identity.py); a voter at once."""
        state = self._state
        membership = state.membership
        if self.pending_index or self._transfer.active or self._leaving:
            return
        is_batch_due = self._replicator.heartbeat_due and state.now >= self._batch_at
        candidates = membership.unstarted
        if not is_batch_due:
            candidates = tuple(robot for robot in membership.voters if robot in candidates)
        if self._without_log(candidates) == candidates:
            return
        timeouts = 1 + len(membership.robots) // ROBOTS_PER_BATCH_TIMEOUT
        self._batch_at = state.now + timeouts * self._config.election_ticks
        unstarted = self._without_log(membership.unstarted)
        self._append_membership(replace(membership, unstarted=unstarted))
        self._busy_until = self.pending_index

    def _without_log(self, robots: Iterable[str]) -> tuple[str, ...]:
        """Return the robots of which no entry is known to be durable."""
        progress = self._tracker.progress

        def has_log(robot: str) -> bool:
            if robot == self._state.robot:
                return self._log.persisted > 0
            return robot in progress and progress[robot].match > 0

        return tuple(robot for robot in robots if not has_log(robot))

    def _append_membership(self, membership: Membership) -> None:
        self.pending_index = self._replicator.append_membership(membership)

    def _report_result(self, key: _Key, ended: tuple[ChangeEnd, str] | None) -> None:
        """Report a change's result and cache it for retries."""
        state = self._state
        if ended is None:
            return
        end, reason = ended
        self._results[key] = ended
        if len(self._results) > ENDS_MAX:
            del self._results[next(iter(self._results))]
        origin, request_id = key
        if origin != state.robot:
            reply = ChangeReply(state.term, state.robot, request_id, int(end), reason)
            state.effects.send_now.append(Send((origin,), reply))
            state.dirty = True
            return
        change = self._changes.get(request_id)
        if change is not None:
            self._end_change(change, end, reason)

    # -- commit handling ---------------------------------------------------------------------------

    def on_committed(self, entries: list[Entry]) -> None:
        """Continue the change whose entry is now committed."""
        if self.pending_index and self._log.commit >= self.pending_index:
            self._on_membership_committed()

    def _on_membership_committed(self) -> None:
        """Take the next step after a membership is committed."""
        state = self._state
        self.pending_index = 0
        if state.membership.joint:
            self._append_membership(leave_joint(state.membership))
            return
        self._drop_removed_members()
        if self._change is not None:
            key = self._change
            self._change = None
            self._report_result(key, (ChangeEnd.DONE, ''))
        self._leaving = not state.is_voter
        # Changes that were waiting for the term's first commit can now proceed.
        state.dirty = True

    def _drop_removed_members(self) -> None:
        """Stop tracking removed members and send them the commit of their removal."""
        state = self._state
        gone = [name for name in self._tracker.names if name not in state.membership.robots]
        if gone:
            self._replicator.send_heartbeat(tuple(gone), self._log.commit, 0)
            self._tracker.track_members()

    def step_down_if_removed(self) -> None:
        """Hand over and step down once this leader's removal as a voter is committed."""
        state = self._state
        if self._leaving:
            target = self._transfer.best_target()
            if target:
                self._replicator.send((target,), TimeoutNow(state.term, state.robot))
            state.become_follower(state.term)
