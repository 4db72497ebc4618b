"""
Base layer of the Raft state machine: term, vote, role, time and pending effects.

Each layer subclasses the one below: `Core` (here), `Election`, `Replication`, `Snapshots`,
`Transfer`, `Reads`, `Proposals`, and finally `Raft` with the public API. A layer uses the layers
below it and receives their events by overriding the `_on_...` hooks.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from random import Random
from typing import Any

from swarm_consensus.core.raft.changes import decode_membership
from swarm_consensus.core.raft.config import NUMBER_MAX, TERM_JUMP_MAX, RaftConfig
from swarm_consensus.core.raft.effects import Send
from swarm_consensus.core.raft.entry import Entry, EntryKind, HardState, Membership, Restored
from swarm_consensus.core.raft.errors import InvariantError
from swarm_consensus.core.raft.log import RaftLog
from swarm_consensus.core.raft.memberships import Memberships
from swarm_consensus.core.raft.messages import Message
from swarm_consensus.core.raft.status import Drop, Role


class Core:
    """
    State shared by all layers. The following holds between calls:

    :ivar _term: latest term seen; `_vote` is this robot's vote in it. Changes to either go into the
        next `Persist`, before any message that depends on them.
    :ivar _lost: token for the loss of this robot's log (HardState.lost); '' if there is none.
    :ivar _leader: leader of `_term`, or '' if unknown; equals this robot's name exactly when the
        role is LEADER.
    :ivar _membership: current membership, the latest in `_memberships`, which also stores the
        indexes.
    :ivar _known: robots whose messages are accepted: all configured robots and all that have been
        members since this robot started. Current membership is irrelevant, because either side may
        lag.
    :ivar _now: ticks since start.
    :ivar _timer: tick at which the election timer was reset by leader contact, a granted vote or a
        new campaign.
    :ivar _promised_at: for leases, the tick of the last contact with an earlier term's leader, or
        of the boot, since there may have been contact just before it.
    :ivar _orphaned_at: tick since which no leader is known; valid only if `_leader` is ''.
    :ivar _dirty: whether effects may be pending.
    """

    def __init__(self, config: RaftConfig, restored: Restored, random: Random) -> None:
        self._config = config
        self._robot = config.robot
        self._random = random
        self._log = RaftLog(restored)
        self._term = restored.hard_state.term
        self._vote = restored.hard_state.vote
        self._lost = restored.hard_state.lost
        if self._term < 0 or self._term > NUMBER_MAX:
            raise InvariantError('restored term is out of range', hard_state=restored.hard_state)
        self._hard_state_changed = False
        self._role = Role.FOLLOWER
        self._leader = ''
        mark = None if restored.snapshot is None else restored.snapshot.mark
        self._membership: Membership = config.membership if mark is None else mark.membership
        self._memberships = Memberships(self._log.snapshot_index, self._membership)
        self._known = frozenset(config.membership.robots + config.robots)
        for entry in restored.entries:
            if entry.kind is EntryKind.CONFIG:
                self._restore_membership(entry)
        self._take_membership()
        self._now = 0
        # A robot still in term 0 has never had contact with a leader.
        self._promised_at = 0 if self._term else -config.election_ticks
        self._timer = 0
        self._timeout = 0
        self._orphaned_at = 0
        self._draw_timeout()
        self._dirty = False
        self._send_now: list[Send] = []
        self._send_after: list[Send] = []
        self._drops: dict[Drop, int] = {}
        self._handlers: Mapping[type[Message], Callable[[Any], None]] = self._make_handlers()

    def _restore_membership(self, entry: Entry) -> None:
        membership = decode_membership(entry.data)
        if membership is None:
            raise InvariantError('a restored membership makes no sense', entry=entry)
        self._memberships.append(entry.index, membership)
        self._known |= frozenset(membership.robots)

    def _make_handlers(self) -> dict[type[Message], Callable[[Any], None]]:
        """Return the handlers by message type; each layer adds its own."""
        return {}

    # -- hooks ------------------------------------------------------------------------------

    def _on_new_term(self) -> None:
        """Handle a new role or term, which invalidates the state kept for the old one."""

    def _on_leader_known(self) -> None:
        """Handle the discovery of this term's leader, which may be this robot."""

    def _on_committed(self, entries: list[Entry]) -> None:
        """Handle newly committed entries."""

    # -- role and term ------------------------------------------------------------------------

    def _become_follower(self, term: int, leader: str) -> None:
        """Become a follower in `term` (at least the current one); `leader` is '' if unknown."""
        self._enter(term, Role.FOLLOWER)
        if leader:
            self._set_leader(leader)

    def _enter(self, term: int, role: Role) -> None:
        """Assume a role in a term, clearing the vote if the term is new."""
        if term < self._term:
            raise InvariantError('the term never falls', term=self._term, to=term)
        if term > self._term:
            self._term = term
            self._vote = ''
            self._hard_state_changed = True
        self._role = role
        if self._leader:
            self._orphaned_at = self._now
            self._promised_at = self._timer
        self._leader = ''
        self._timer = self._now
        self._draw_timeout()
        self._dirty = True
        self._on_new_term()

    def _set_leader(self, leader: str) -> None:
        self._leader = leader
        self._timer = self._now
        self._dirty = True
        self._on_leader_known()

    def _draw_timeout(self) -> None:
        """Randomize the election timeout, so that robots do not campaign simultaneously."""
        ticks = self._config.election_ticks
        self._timeout = ticks + self._random.randrange(ticks)

    def _commit_to(self, index: int) -> None:
        entries = self._log.commit_to(index)
        self._dirty = True
        self._on_committed(entries)

    def _take_membership(self) -> None:
        """Adopt the log's latest membership after an append, truncation or snapshot install."""
        self._membership = self._memberships.latest
        self._known |= frozenset(self._membership.robots)

    # -- peers --------------------------------------------------------------------------------

    def _drop(self, reason: Drop) -> None:
        """Count a dropped message."""
        self._drops[reason] = self._drops.get(reason, 0) + 1

    def _is_peer(self, robot: str) -> bool:
        """Return whether the robot is a known peer; count a drop if not."""
        if robot == self._robot:
            self._drop(Drop.OWN_NAME)
            return False
        if robot not in self._known:
            self._drop(Drop.STRANGER)
            return False
        return True

    def _is_term(self, term: int) -> bool:
        """Return whether the term is plausible; count a drop if not."""
        if 0 < term <= min(NUMBER_MAX, self._term + TERM_JUMP_MAX):
            return True
        self._drop(Drop.OUT_OF_RANGE)
        return False

    @property
    def _hears_leader(self) -> bool:
        """Whether this robot leads or had leader contact within the election timeout."""
        if self._role is Role.LEADER:
            return True
        return bool(self._leader) and self._now - self._timer < self._config.election_ticks

    @property
    def _keeps_promise(self) -> bool:
        """
        Whether an earlier term's leader may hold a lease that this robot acknowledged.

        `_hears_leader` covers the current term's leader, but a robot forgets that leader on seeing
        a higher term, which does not end the lease.
        """
        config = self._config
        return (
            config.clock_drift_percent >= 0
            and self._now - self._promised_at < config.election_ticks
        )

    @property
    def _is_voter(self) -> bool:
        """Whether this robot is a voter in the current membership."""
        return self._robot in self._membership.voters or self._robot in self._membership.outgoing

    def _take_hard_state(self) -> HardState:
        self._hard_state_changed = False
        return HardState(self._term, self._vote, self._lost)
