"""
The state that all components of Raft share: term, role, log, membership, clock and effects.

Components read its fields directly and change them through its methods, which notify the listeners
that `Raft` has connected. The exceptions are `dirty`, `timer_reset_at` and the lists of `effects`.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Container, Sequence
from dataclasses import dataclass

from swarm_consensus.core.log.raft.changes import decode_membership
from swarm_consensus.core.log.raft.config import NUMBER_MAX, TERM_JUMP_MAX, RaftConfig
from swarm_consensus.core.log.raft.effects import (
    ChangeResult,
    Effects,
    ProposalResult,
    ReadResult,
    Send,
    TransferResult,
)
from swarm_consensus.core.log.raft.entry import (
    UNNAMED_LOG_ID,
    Entry,
    EntryKind,
    HardState,
    Restored,
    Snapshot,
)
from swarm_consensus.core.log.raft.errors import InvariantError
from swarm_consensus.core.log.raft.log import RaftLog
from swarm_consensus.core.log.raft.memberships import Memberships
from swarm_consensus.core.log.raft.status import Drop, LogConflict, Role

_Listeners = Sequence[Callable[[], None]]


@dataclass(slots=True, eq=False, repr=False)
class RaftHost:
    """
    What Raft asks its caller, and the values of `set_sending_paused`.

    :ivar in_transit: returns whether the link to a robot is still delivering appends (or, with
        True, snapshot chunks). These are not resent.
    :ivar lossy: live view of the robots with lossy links.
    :ivar continues: takes the undelivered committed entries and a leader's snapshot, and returns
        whether the snapshot can continue the same log, or None if its data is invalid.
    :ivar may_succeed: returns whether a voter reaches enough robots to take over; if not, it is
        called again at the next heartbeat.
    :ivar opening_command: takes the last index of a new leader's log, and returns the command with
        which its term begins, or b'' for a no-op entry.
    :ivar leaving: the voters that must be replaced at once, and the learners that cannot do that.
    :ivar out_of_service: the robots that vote only if no other robot can.
    :ivar usual_voters: the robots that get their votes back once they are stable.
    :ivar on_voters_chosen: is called on the leader when a request changes the voters.
    :ivar objection: returns why the data of a local proposal is refused, or ''.
    :ivar on_conflict: is called whenever a peer's log proves to differ; it must not call Raft.
    """

    in_transit: Callable[[str, bool], bool] = lambda robot, snapshot: False
    lossy: Container[str] = ()
    continues: Callable[[Sequence[Entry], Snapshot], bool | None] = lambda entries, snapshot: True
    may_succeed: Callable[[str], bool] = lambda robot: True
    appends_paused: bool = False
    chunks_paused: bool = False
    opening_command: Callable[[int], bytes] = lambda last_index: b''
    leaving: Container[str] = ()
    out_of_service: Container[str] = ()
    usual_voters: Collection[str] = ()
    on_voters_chosen: Callable[[tuple[str, ...]], None] = lambda voters: None
    objection: Callable[[bytes], str] = lambda data: ''
    on_conflict: Callable[[LogConflict], None] = lambda conflict: None


@dataclass(frozen=True, slots=True, eq=False, repr=False)
class RaftListeners:
    """
    The components' handlers for each change of the shared state, in calling order.

    :ivar on_role_ending: called before the role or term changes, even if the role stays the same.
    :ivar on_leader_known: called when the term's leader becomes known; `on_elected` follows if it
        is this robot.
    """

    on_role_ending: _Listeners = ()
    on_leader_known: _Listeners = ()
    on_elected: _Listeners = ()
    on_membership: _Listeners = ()
    on_committed: Sequence[Callable[[list[Entry]], None]] = ()
    on_installed: _Listeners = ()


class EffectsBuffer:
    """
    The next `Effects`. Components append to the lists, which are never replaced.

    :ivar installed: a leader's snapshot that has replaced the log since the last batch.
    """

    def __init__(self, log: RaftLog) -> None:
        self._log = log
        self.send_now: list[Send] = []
        self.send_after: list[Send] = []
        self.read_results: list[ReadResult] = []
        self.proposal_results: list[ProposalResult] = []
        self.transfer_results: list[TransferResult] = []
        self.change_results: list[ChangeResult] = []
        self.installed: Snapshot | None = None

    def take_batch(self, hard_state: HardState | None) -> Effects | None:
        """
        Return and clear the pending effects, or None if there are none.

        :param hard_state: term and vote, if they must be persisted.
        """
        log = self._log
        install = self.installed
        self.installed = None
        persist = log.take_unsaved(hard_state)
        committed = log.take_committed() if log.delivered < log.commit else ()
        send_now = self.send_now
        send_after = self.send_after
        results = self.proposal_results
        reads = self.read_results
        transfers = self.transfer_results
        changes = self.change_results
        rare = reads or transfers or changes
        if not (send_now or persist or send_after or committed or results or rare):
            return None
        effects = Effects(
            send_now=tuple(send_now),
            persist=persist,
            send_after=tuple(send_after),
            committed=committed,
            reads=tuple(reads),
            proposals=tuple(results),
            transfers=tuple(transfers),
            changes=tuple(changes),
            install=install,
        )
        for pending in (send_now, send_after, reads, results, transfers, changes):
            if pending:
                pending.clear()
        return effects


class RaftState:
    """
    State shared by the components. The following holds between calls:

    :ivar term: latest term seen; `vote` is this robot's vote in it. Changes to either go into the
        next `Persist`, before any message that depends on them.
    :ivar lost: token for the loss of this robot's log (HardState.lost); '' if there is none.
    :ivar leader: leader of `term`, or '' if unknown; equals this robot's name exactly when the role
        is LEADER.
    :ivar membership: current membership, the latest in `memberships`.
    :ivar known_robots: robots whose messages are accepted: all configured robots and all that have
        been members since this robot started. Current membership is irrelevant, because either side
        may lag.
    :ivar now: ticks since start.
    :ivar timer_reset_at: tick at which the election timer was reset by leader contact, a granted
        vote or a new campaign.
    :ivar is_halted: see `Raft.set_halted`.
    :ivar dirty: whether effects may be pending.
    """

    def __init__(self, config: RaftConfig, restored: Restored) -> None:
        self.config = config
        self.robot = config.robot
        self.log = RaftLog(restored)
        self.term = restored.hard_state.term
        self.vote = restored.hard_state.vote
        self.lost = restored.hard_state.lost
        if self.term < 0 or self.term > NUMBER_MAX:
            raise InvariantError('restored term is out of range', hard_state=restored.hard_state)
        self.hard_state_changed = False
        self.role = Role.FOLLOWER
        self.leader = ''
        self.is_halted = False
        self.now = 0
        self.timer_reset_at = 0
        self.drops: dict[Drop, int] = {}

        self.dirty = False
        self.effects = EffectsBuffer(self.log)
        self.listeners = RaftListeners()

        mark = None if restored.snapshot is None else restored.snapshot.mark
        self.membership = config.membership if mark is None else mark.membership
        self.memberships = Memberships(self.log.snapshot_index, self.membership)
        self.known_robots = frozenset(config.membership.robots + config.robots)
        for entry in restored.entries:
            if entry.kind is EntryKind.CONFIG:
                self._restore_membership(entry)
        self.adopt_membership()

    def _restore_membership(self, entry: Entry) -> None:
        membership = decode_membership(entry.data)
        if membership is None:
            raise InvariantError('a restored membership is invalid', entry=entry)
        self.memberships.append(entry.index, membership)
        self.known_robots |= frozenset(membership.robots)

    # -- role and term ------------------------------------------------------------------------

    def enter_role(self, term: int, role: Role, leader: str = '') -> None:
        """Assume a role in a term, clearing the vote if the term is new."""
        if term < self.term:
            raise InvariantError('the term must not decrease', term=self.term, to=term)
        _notify(self.listeners.on_role_ending)
        if term > self.term:
            self.term = term
            self.vote_for('')
        self.role = role
        self.leader = leader
        self.timer_reset_at = self.now
        self.dirty = True
        if leader:
            _notify(self.listeners.on_leader_known)
        if role is Role.LEADER:
            _notify(self.listeners.on_elected)

    def become_follower(self, term: int, leader: str = '') -> None:
        """Become a follower in `term` (at least the current one); `leader` is '' if unknown."""
        self.enter_role(term, Role.FOLLOWER, leader)

    def vote_for(self, candidate: str) -> None:
        """Set this term's vote."""
        self.vote = candidate
        self.hard_state_changed = True

    def mark_log_lost(self) -> None:
        """Record that this robot has lost its log."""
        self.lost = f'{self.robot}:{self.config.incarnation}'
        self.hard_state_changed = True
        self.dirty = True

    def clear_loss_token(self) -> None:
        """Clear the token for the loss of this robot's log."""
        self.lost = ''
        self.hard_state_changed = True

    def take_hard_state(self) -> HardState:
        """Return the state to persist, and clear `hard_state_changed`."""
        self.hard_state_changed = False
        return HardState(self.term, self.vote, self.lost)

    @property
    def has_leader_contact(self) -> bool:
        """Whether this robot leads or had leader contact within the election timeout."""
        if self.role is Role.LEADER:
            return True
        return bool(self.leader) and self.now - self.timer_reset_at < self.config.election_ticks

    # -- log and membership -------------------------------------------------------------------

    @property
    def log_id(self) -> int:
        """The id of the log (identity.py); 0 if it is empty."""
        if not self.log.last_index or not self.config.new_log_id:
            return 0
        return self.membership.log_id or UNNAMED_LOG_ID

    @property
    def is_founded(self) -> bool:
        """Whether the log is known to be committed, so that no other log may replace it."""
        log_id = self.log_id
        if log_id <= UNNAMED_LOG_ID:
            return log_id == UNNAMED_LOG_ID
        # A power failure can lose the commit index. A second membership also proves a commit.
        return self.log.highest_commit > 0 or self.memberships.latest_index > 1

    def commit_to(self, index: int) -> list[Entry]:
        """Advance the commit index and return the newly committed entries."""
        entries = self.log.commit_to(index)
        self.dirty = True
        for listener in self.listeners.on_committed:
            listener(entries)
        return entries

    def install_snapshot(self, snapshot: Snapshot) -> None:
        """Replace the log with a leader's snapshot."""
        self.log.install(snapshot)
        self.memberships.reset(snapshot.mark.index, snapshot.mark.membership)
        self.adopt_membership()
        self.effects.installed = snapshot
        _notify(self.listeners.on_installed)

    def adopt_membership(self) -> None:
        """Adopt the log's latest membership after an append, truncation or snapshot install."""
        self.membership = self.memberships.latest
        self.known_robots |= frozenset(self.membership.robots)
        _notify(self.listeners.on_membership)

    @property
    def is_voter(self) -> bool:
        """Whether this robot is a voter in the current membership."""
        return self.robot in self.membership.voters or self.robot in self.membership.outgoing

    # -- peers --------------------------------------------------------------------------------

    def count_drop(self, reason: Drop) -> None:
        """Count a dropped message."""
        self.drops[reason] = self.drops.get(reason, 0) + 1

    def is_peer(self, robot: str) -> bool:
        """Return whether the robot is a known peer; count a drop if not."""
        if robot == self.robot:
            self.count_drop(Drop.OWN_NAME)
            return False
        if robot not in self.known_robots:
            self.count_drop(Drop.STRANGER)
            return False
        return True

    def is_valid_term(self, term: int) -> bool:
        """Return whether the term is plausible; count a drop if not."""
        if 0 < term <= min(NUMBER_MAX, self.term + TERM_JUMP_MAX):
            return True
        self.count_drop(Drop.OUT_OF_RANGE)
        return False


def _notify(listeners: _Listeners) -> None:
    for listener in listeners:
        listener()
