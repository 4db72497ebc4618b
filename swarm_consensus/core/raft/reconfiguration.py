"""
Layer for membership changes by joint consensus (thesis 4.3), one at a time; see `changes.py` for
the pure functions.

The leader appends the joint membership. Once old and new voters commit it, the leader appends the
final membership, and the change is done when that commits. A membership takes effect on a robot as
soon as it is in its log. A leader starts a change only after committing an entry of its own term,
because until then it cannot know whether an older leader's membership entry is void. A new leader
that finds a joint membership completes the change.

A leader that is no longer a voter leads until the change commits, then asks the best voter to
campaign immediately and steps down.

A voter that lost its log has also lost its promises: its vote and its acknowledgements. It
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

from collections.abc import Callable, Iterable
from random import Random
from typing import Any

from swarm_consensus.core.raft.changes import begin, encode_membership, fault, finish, same
from swarm_consensus.core.raft.config import ENTRY_OVERHEAD_BYTES, RaftConfig
from swarm_consensus.core.raft.effects import ChangeEnd, ChangeResult, Send
from swarm_consensus.core.raft.entry import Entry, EntryKind, Membership, Restored
from swarm_consensus.core.raft.messages import (
    ChangeReply,
    ChangeRequest,
    Heartbeat,
    Message,
    TimeoutNow,
)
from swarm_consensus.core.raft.proposals import Proposals
from swarm_consensus.core.raft.quorum import majority
from swarm_consensus.core.raft.status import Drop, Role

# Maximum number of pending changes per robot, and of results a leader caches for retries.
CHANGES_MAX = 16
ENDS_MAX = 1024

_Key = tuple[str, str]


class _Change:
    """
    A pending membership change requested at this robot.

    :ivar term: term of the leader it was sent to; 0 while waiting for a leader.
    """

    __slots__ = ('due', 'learners', 'request_id', 'sent_at', 'term', 'voters')

    def __init__(
        self, request_id: str, voters: tuple[str, ...], learners: tuple[str, ...], due: int
    ) -> None:
        self.request_id = request_id
        self.voters = voters
        self.learners = learners
        self.due = due
        self.term = 0
        self.sent_at = 0


class Changes(Proposals):
    """
    Layer that handles membership changes.

    :ivar _changes: pending changes requested at this robot, by request ID.
    :ivar _change: at the leader, the (origin, request ID) of the change in progress; None if no
        requester is waiting.
    :ivar _change_ends: at the leader, the results of this term's changes, by (origin, request ID).
    :ivar _settling: at the leader, the entry that must commit before the next change: the latest
        membership entry or the term's first entry; 0 if there is none.
    :ivar _leaving: whether the leader must step down because its removal as a voter is committed.
    """

    def __init__(self, config: RaftConfig, restored: Restored, random: Random) -> None:
        self._changes: dict[str, _Change] = {}
        self._change: _Key | None = None
        self._change_ends: dict[_Key, tuple[ChangeEnd, str]] = {}
        self._change_results: list[ChangeResult] = []
        self._settling = 0
        self._leaving = False
        super().__init__(config, restored, random)

    def _make_handlers(self) -> dict[type[Message], Callable[[Any], None]]:
        return super()._make_handlers() | {
            ChangeRequest: self._on_change_request,
            ChangeReply: self._on_change_reply,
        }

    def _on_new_term(self) -> None:
        self._change = None
        self._change_ends = {}
        self._settling = 0
        self._leaving = False
        super()._on_new_term()

    def _on_leader_known(self) -> None:
        for change in list(self._changes.values()):
            if change.term and change.term != self._term:
                # It is unknown whether the previous leader accepted or completed the change.
                self._end_change(change, ChangeEnd.UNKNOWN, 'the leader changed meanwhile')
        super()._on_leader_known()

    def _become_leader(self) -> None:
        super()._become_leader()
        self._settling = self._term_start

    # -- at every robot -------------------------------------------------------------------------

    def _ask_change(
        self, request_id: str, voters: Iterable[str], learners: Iterable[str], due: int
    ) -> None:
        """Queue a membership change."""
        if request_id in self._changes:
            return
        self._dirty = True
        if len(self._changes) >= CHANGES_MAX:
            reason = f'{CHANGES_MAX} changes wait here already'
            self._change_results.append(ChangeResult(request_id, ChangeEnd.BUSY, reason))
            return
        self._changes[request_id] = _Change(request_id, tuple(voters), tuple(learners), due)

    def _end_change(self, change: _Change, end: ChangeEnd, reason: str) -> None:
        del self._changes[change.request_id]
        self._change_results.append(ChangeResult(change.request_id, end, reason))
        self._dirty = True

    def _tick_changes(self) -> None:
        """Expire overdue changes and retry unanswered ones."""
        for change in list(self._changes.values()):
            if self._now >= change.due:
                if change.term:
                    reason = 'it was under way at the deadline'
                    self._end_change(change, ChangeEnd.UNKNOWN, reason)
                else:
                    reason = 'no leader could take it until the deadline'
                    self._end_change(change, ChangeEnd.NOT_LEADER, reason)
            elif self._now - change.sent_at >= self._retry_ticks:
                self._dirty = True

    def _flush_changes(self) -> None:
        """Process the pending changes, or forward them to the leader."""
        for change in list(self._changes.values()):
            if self._role is Role.LEADER:
                self._take_own_change(change)
            elif not change.term or self._now - change.sent_at >= self._retry_ticks:
                change.term = self._term
                change.sent_at = self._now
                request = ChangeRequest(
                    self._term, self._robot, change.request_id, change.voters, change.learners
                )
                self._send_now.append(Send((self._leader,), request))

    def _take_own_change(self, change: _Change) -> None:
        if change.term or self._log.commit < self._term_start:
            return
        change.term = self._term
        key = (self._robot, change.request_id)
        self._answer_change(key, self._take_change(key, change.voters, change.learners))

    def _on_change_reply(self, message: ChangeReply) -> None:
        if not self._is_peer(message.leader):
            return
        change = self._changes.get(message.request_id)
        if message.end not in (ChangeEnd.DONE, ChangeEnd.ILLEGAL, ChangeEnd.BUSY):
            self._drop(Drop.OUT_OF_RANGE)
        elif change is None or not change.term or message.term != change.term:
            self._drop(Drop.STALE)
        elif message.term == self._term and message.leader != self._leader:
            self._drop(Drop.SECOND_LEADER)
        else:
            self._end_change(change, ChangeEnd(message.end), message.reason)

    # -- at the leader --------------------------------------------------------------------------

    def _on_change_request(self, message: ChangeRequest) -> None:
        if not self._is_peer(message.origin):
            return
        if self._role is not Role.LEADER or message.term != self._term:
            # The origin discovers the new term's leader by itself.
            self._drop(Drop.UNASKED)
        elif self._log.commit >= self._term_start:
            # Before the term's first commit, ignore the request; the origin retries.
            key = (message.origin, message.request_id)
            self._answer_change(key, self._take_change(key, message.voters, message.learners))

    def _take_change(
        self, key: _Key, voters: Iterable[str], learners: Iterable[str]
    ) -> tuple[ChangeEnd, str] | None:
        """Start a change; return its result if already known, or None if it is in progress."""
        known = self._change_ends.get(key)
        if known is not None or key == self._change:
            return known
        if self._settling or self._membership.joint:
            return ChangeEnd.BUSY, 'another change is under way'
        if self._transferring:
            return ChangeEnd.BUSY, f'leadership is being handed over to {self._target}'
        if same(self._membership, voters, learners):
            return ChangeEnd.DONE, ''
        reason = fault(self._membership, voters, learners) or self._unfit(tuple(voters))
        if reason:
            return ChangeEnd.ILLEGAL, reason
        self._change = key
        self._begin_change(voters, learners)
        return None

    def _unfit(self, voters: tuple[str, ...]) -> str:
        """Return a readable reason why these voters cannot commit now, or '' if they can."""
        present = [p for p in self._followers if self._now - p.heard < self._patience(p)]
        live = {p.robot for p in present if not p.lost}
        live.add(self._robot)
        heard = [voter for voter in voters if voter in live]
        if len(heard) < majority(len(voters)):
            names = ', '.join(heard) or 'none'
            return f'of {len(voters)} voters only these are there to commit anything: {names}'
        for voter in voters:
            p = self._progress.get(voter)
            if p is not None and p.lost and voter not in self._membership.voters:
                return f'{voter} lost its log and has not caught up as a learner yet'
        return ''

    def _begin_change(self, voters: Iterable[str], learners: Iterable[str]) -> None:
        """Append the first membership of a valid change."""
        losses = [p.lost for p in self._followers if p.lost]
        self._set_membership(begin(self._membership, voters, learners, losses))

    def _set_membership(self, membership: Membership) -> None:
        data = encode_membership(membership)
        index = self._append_own(EntryKind.CONFIG, data)
        self._uncommitted += len(data) + ENTRY_OVERHEAD_BYTES
        self._memberships.append(index, membership)
        self._settling = index
        self._take_membership()

    def _answer_change(self, key: _Key, ended: tuple[ChangeEnd, str] | None) -> None:
        """Report a change's result and cache it for retries."""
        if ended is None:
            return
        end, reason = ended
        self._change_ends[key] = ended
        if len(self._change_ends) > ENDS_MAX:
            del self._change_ends[next(iter(self._change_ends))]
        origin, request_id = key
        if origin != self._robot:
            reply = ChangeReply(self._term, self._robot, request_id, int(end), reason)
            self._send_now.append(Send((origin,), reply))
            self._dirty = True
            return
        change = self._changes.get(request_id)
        if change is not None:
            self._end_change(change, end, reason)

    # -- commit handling ---------------------------------------------------------------------------

    def _on_committed(self, entries: list[Entry]) -> None:
        super()._on_committed(entries)
        if self._settling and self._log.commit >= self._settling:
            self._settle_membership()

    def _settle_membership(self) -> None:
        """Take the next step after a membership is committed."""
        self._settling = 0
        if self._membership.joint:
            self._set_membership(finish(self._membership))
            return
        self._let_go()
        if self._change is not None:
            key, self._change = self._change, None
            self._answer_change(key, (ChangeEnd.DONE, ''))
        self._leaving = not self._is_voter
        # Changes that were waiting for the term's first commit can now proceed.
        self._dirty = True

    def _let_go(self) -> None:
        """Stop tracking removed members and send them the commit of their removal."""
        gone = [name for name in self._follower_names if name not in self._membership.robots]
        if gone:
            farewell = Heartbeat(self._term, self._robot, self._log.commit, 0)
            self._out.append(Send(tuple(gone), farewell))
            self._follow_all()

    def _flush_leader(self) -> None:
        super()._flush_leader()
        if self._leaving:
            target = self._best_target()
            if target:
                self._out.append(Send((target,), TimeoutNow(self._term, self._robot)))
            self._become_follower(self._term, '')

    def _flush_follower(self) -> None:
        if self._lost:
            self._forget_loss()
        super()._flush_follower()

    def _forget_loss(self) -> None:
        """Clear the loss token once the swarm has readmitted this robot as a learner."""
        membership = self._memberships.at(self._log.commit)
        if (
            self._lost in membership.readmitted
            and self._robot not in membership.voters + membership.outgoing
        ):
            self._lost = ''
            self._hard_state_changed = True
