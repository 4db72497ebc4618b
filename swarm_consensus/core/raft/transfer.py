"""
Transfer layer: hands leadership to another robot (thesis 3.10).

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

from collections.abc import Callable
from random import Random
from typing import Any

from swarm_consensus.core.raft.config import HANDOVER_TIMEOUTS, HANDOVER_TIMEOUTS_MAX, RaftConfig
from swarm_consensus.core.raft.effects import Send, TransferEnd, TransferResult
from swarm_consensus.core.raft.entry import Restored
from swarm_consensus.core.raft.messages import Message, TimeoutNow
from swarm_consensus.core.raft.progress import Flow, FollowerProgress
from swarm_consensus.core.raft.quorum import halves
from swarm_consensus.core.raft.snapshots import Snapshots
from swarm_consensus.core.raft.status import Drop, Role


class Transfer(Snapshots):
    """
    Layer that runs leadership transfers, one at a time.

    :ivar _target: intended leader; '' if there is none. It is kept after stepping down until the
        new leader is known, so that the outcome can be reported.
    :ivar _asked: whether the transfer was requested, rather than triggered by priority.
    :ivar _transferring: at the leader, whether a transfer is in progress and blocks proposals.
    :ivar _transfer_due: tick at which the transfer ends as TIMEOUT.
    :ivar _urged_at: tick at which TimeoutNow was last sent.
    :ivar _urged: whether this leader sent a TimeoutNow in this term. It stays set after an abort,
        because the message may arrive late and still trigger an election.
    :ivar _handover_at: at the leader, the earliest tick for a priority handover;
        `_handover_timeouts` is the number of election timeouts between attempts.
    :ivar _may_succeed: callback that approves a priority handover to a voter.
    """

    def __init__(self, config: RaftConfig, restored: Restored, random: Random) -> None:
        self._target = ''
        self._asked = False
        self._transferring = False
        self._transfer_due = 0
        self._urged_at = 0
        self._urged = False
        self._handover_at = 0
        self._handover_timeouts = HANDOVER_TIMEOUTS
        self._transfer_results: list[TransferResult] = []
        self._may_succeed: Callable[[str], bool] = lambda _: True
        super().__init__(config, restored, random)

    def _make_handlers(self) -> dict[type[Message], Callable[[Any], None]]:
        return super()._make_handlers() | {TimeoutNow: self._on_timeout_now}

    def _on_new_term(self) -> None:
        if self._transferring:
            # This robot stepped down; wait to see whether the target is elected.
            self._transferring = False
            self._transfer_due = self._now + self._config.election_ticks
        self._urged = False
        super()._on_new_term()

    def _on_leader_known(self) -> None:
        if self._target:
            reached = self._leader == self._target
            self._end_transfer(TransferEnd.DONE if reached else TransferEnd.OTHER_LEADER)
        super()._on_leader_known()

    # -- at the leader --------------------------------------------------------------------------

    def _transfer(self, target: str) -> None:
        """Start a transfer, or report why it is not possible."""
        self._dirty = True
        if self._role is not Role.LEADER:
            self._transfer_results.append(TransferResult(target, TransferEnd.NOT_LEADER))
            return
        if self._transferring and target in ('', self._target):
            self._asked = True
            return
        target = target or self._best_target()
        if not self._can_lead(target):
            self._transfer_results.append(TransferResult(target, TransferEnd.NO_TARGET))
            return
        if self._transferring:
            self._end_transfer(TransferEnd.REPLACED)
        self._start(target, asked=True)
        if target == self._robot:
            self._end_transfer(TransferEnd.DONE)

    def _can_lead(self, target: str) -> bool:
        """Return whether a robot is a voter that has not lost its log."""
        p = self._progress.get(target)
        return any(target in half for half in halves(self._membership)) and not (p and p.lost)

    def _take_membership(self) -> None:
        super()._take_membership()
        self._check_target()

    def _note_loss(self, p: FollowerProgress, token: str, round_: int = 0) -> bool:
        noted = super()._note_loss(p, token, round_)
        self._check_target()
        return noted

    def _check_target(self) -> None:
        """Abort the transfer if its target can no longer lead."""
        if self._transferring and not self._can_lead(self._target):
            self._end_transfer(TransferEnd.NO_TARGET)

    def _start(self, target: str, asked: bool) -> None:
        self._target = target
        self._asked = asked
        self._transferring = True
        self._transfer_due = self._now + self._config.election_ticks
        self._urged_at = self._now - self._config.heartbeat_ticks

    def _best_target(self) -> str:
        """Return the most up-to-date reachable voter, or '' if there is none."""
        fit = self._heard_voters()
        return max(fit, key=lambda p: (p.match, p.priority)).robot if fit else ''

    def _heard_voters(self) -> list[FollowerProgress]:
        since = self._now - self._config.election_ticks
        return [p for p in self._followers if p.heard > since and self._can_lead(p.robot)]

    def _heirs(self) -> list[FollowerProgress]:
        """Return the reachable voters that have all committed entries."""
        commit = self._log.commit
        if commit < self._term_start:
            return []
        return [p for p in self._heard_voters() if p.flow is Flow.REPLICATE and p.match >= commit]

    def _become_leader(self) -> None:
        super()._become_leader()
        self._handover_timeouts = HANDOVER_TIMEOUTS
        self._put_handover_off()

    def _put_handover_off(self) -> None:
        self._handover_at = self._now + self._handover_timeouts * self._config.election_ticks

    def _tick_leader(self) -> None:
        super()._tick_leader()
        # Check only at heartbeats, when followers report their state and traffic is due anyway.
        if self._beat and self._now >= self._handover_at and not self._transferring:
            self._hand_over_by_rank()

    def _hand_over_by_rank(self) -> None:
        """Start a transfer to the eligible voter with the highest priority above this robot's."""
        fit = [p for p in self._heirs() if p.priority > self._config.priority]
        fit.sort(key=lambda p: (p.priority, p.match), reverse=True)
        heir = next((p.robot for p in fit if self._may_succeed(p.robot)), '')
        if heir:
            self._start(heir, asked=False)
            self._handover_timeouts = min(2 * self._handover_timeouts, HANDOVER_TIMEOUTS_MAX)
            self._put_handover_off()

    def _end_transfer(self, end: TransferEnd) -> None:
        self._transfer_results.append(TransferResult(self._target, end, self._asked))
        self._target = ''
        self._transferring = False
        # Held proposals can now proceed.
        self._dirty = True

    def _tick_transfer(self) -> None:
        """Abort a transfer that takes too long."""
        if self._now >= self._transfer_due:
            self._end_transfer(TransferEnd.TIMEOUT)

    def _accept(self, p: FollowerProgress, index: int) -> None:
        super()._accept(p, index)
        if p.robot == self._target:
            self._dirty = True

    def _flush_leader(self) -> None:
        super()._flush_leader()
        if self._transferring:
            self._urge()

    def _urge(self) -> None:
        """Send TimeoutNow to the target once its log has caught up."""
        p = self._progress.get(self._target)
        if p is None or p.match < self._log.last_index:
            return
        if self._now - self._urged_at >= self._config.heartbeat_ticks:
            self._urged_at = self._now
            self._urged = True
            self._out.append(Send((self._target,), TimeoutNow(self._term, self._robot)))

    # -- at the target --------------------------------------------------------------------------

    def _on_timeout_now(self, message: TimeoutNow) -> None:
        if not self._follow(message.term, message.leader, 0):
            return
        if not self._may_campaign:
            self._drop(Drop.UNASKED)
            return
        # Skip the pre-vote: the leader has verified that this robot can win.
        self._campaign(pre=False, transfer=True)
