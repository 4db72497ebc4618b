"""
Executes Raft's effects: persist, send, apply and notify the callers.

The order is defined in core/raft/effects.py. The log is paused while the disk is full.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from swarm_consensus.core.base.reasons import TOO_LARGE
from swarm_consensus.core.decisions.types import Decision, Status
from swarm_consensus.core.loop.feature_loader import FeatureSet
from swarm_consensus.core.loop.forgetting import Forgetting
from swarm_consensus.core.loop.leadership_transfers import LeadershipTransfers
from swarm_consensus.core.loop.snapshot_taker import SnapshotTaker
from swarm_consensus.core.loop.state_limits import StateLimits
from swarm_consensus.core.loop.voter_changes import VoterChanges
from swarm_consensus.core.raft.effects import (
    Effects,
    ProposalOutcome,
    ProposalResult,
    ReadResult,
    Refusal,
)
from swarm_consensus.core.raft.entry import Entry, EntryKind, Snapshot
from swarm_consensus.core.raft.status import Role
from swarm_consensus.core.runtime.core import Core
from swarm_consensus.core.runtime.formats import NEWEST_FORMAT, Formats
from swarm_consensus.core.runtime_types.events import Notice, Output
from swarm_consensus.core.state.commands import (
    AnyCommand,
    ForgetCommand,
    KeyValueCommand,
    TimeCommand,
    format_of,
)
from swarm_consensus.core.state.replicated import Applied, Event, ReplicatedState
from swarm_consensus.core.state.snapshots import (
    NewerSnapshotError,
    SnapshotError,
    continues,
    restore_state,
)
from swarm_consensus.core.storage.errors import StorageFull
from swarm_consensus.core.subjects.messages import DecisionMade
from swarm_consensus.core.transport.errors import MalformedError
from swarm_consensus.core.transport.frame import TrafficClass

# Enum member lookup is relatively slow, and this code runs for every entry.
_COMMAND = EntryKind.COMMAND
_COMMITTED = ProposalOutcome.COMMITTED
_LEADER = Role.LEADER
# Local changes are a series if their commits are at most this many batching delays apart.
_SERIES_LINGERS = 5
# Place of the log's own features in the step order (`RuntimePart.order`).
_FEATURES_ORDER = 20

REFUSALS = {
    Refusal.OVERLOADED: 'OVERLOADED: too many proposals are under way; try again later',
    Refusal.TOO_LARGE: TOO_LARGE,
    Refusal.TRANSFERRING: 'leadership is being handed over; try again',
    Refusal.NOT_LEADER: 'the robot that was asked does not lead; try again',
    Refusal.NO_QUORUM: 'no leader with a quorum was found in time',
    Refusal.TIMEOUT: 'no answer from the leader in time',
}


class RaftDriver:
    """
    Drives the Raft log of one robot.

    :param features: this robot's features, which are notified of log events.
    :param linger_ns: how long a commit notice may wait during a series of local key-value changes.
    :param in_log_order: whether to publish the decisions of a peer's snapshot in log order.
    :ivar outdated: why this release cannot apply further entries; '' while it can.
    :ivar notice_due_ns: until then, the commit notice may wait for the next append to carry it.
    """

    def __init__(
        self,
        core: Core,
        *,
        formats: Formats,
        transfers: LeadershipTransfers,
        voter_changes: VoterChanges,
        features: FeatureSet,
        linger_ns: int,
        in_log_order: bool,
    ) -> None:
        self._config = core.config
        self._raft = core.raft
        self._raft.host.continues = self._continues
        self._peers = core.members
        links = core.sender.links
        self._raft.host.lossy = links.lossy
        self._raft.host.in_transit = lambda robot, snapshot: links.busy(
            robot, TrafficClass.BULK if snapshot else TrafficClass.LOG
        )
        self._state = core.state
        self._storage = core.storage
        self._sender = core.sender
        self._coordinator = core.coordinator
        self._requests = core.requests
        self._proposals = core.proposals
        self._request_ids = core.request_ids
        self._codec = core.commands
        self._transfers = transfers
        self._voter_changes = voter_changes
        self._lease_clock = core.lease_clock
        self._limits = StateLimits(core)
        self._raft.host.objection = self._limits.objection
        self._snapshots = SnapshotTaker(
            core, self._limits, in_steps=core.behaviour.encodes_state_in_steps
        )
        self._forgetting = Forgetting(core)
        features.add(_FEATURES_ORDER, self._limits, self._snapshots, self._forgetting)
        self._features = features.all
        self._needs_time = features.having('needs_time')
        self._asked_index = -1
        self._time_needed = False
        self._applied = features.having('on_applied')
        self._caught_up = features.having('on_caught_up')
        self._formats = formats
        self.outdated = formats.outdated_reason
        # Live views of the pending requests. Most entries have no local caller, so a lookup is
        # cheaper than a call.
        self._under_way = core.raft.under_way
        self._in_flight = core.coordinator.attempts.in_flight
        self._proposed = core.proposals.pending_ids
        self._commands = core.proposals.commands
        # Effects whose write failed on a full disk; the log is blocked until it succeeds.
        self._held: Effects | None = None
        self._missed_ticks = 0
        # A leader lease expires by ticks, so no tick may be skipped.
        self._leases = core.config.clock_drift_percent >= 0
        # Every lease has expired by then, and the ticks of a long stall would block the loop.
        self._lease_ticks_max = 10 * core.config.election_ticks
        # Bytes applied since the latest snapshot.
        self._applied_bytes = 0
        self._linger_ns = linger_ns
        self._in_log_order = in_log_order
        self._series_until_ns = 0
        self.notice_due_ns = 0

    @property
    def held(self) -> bool:
        """Return whether the log is paused because the disk is full."""
        return self._held is not None

    def pass_time(self, ticks: int, ticks_max: int) -> None:
        """
        Advance Raft's clock.

        :param ticks_max: maximum ticks to apply at once. After a stall (a suspended laptop, a
            blocked disk), messages are still unread, and applying all ticks would trigger a
            needless election. Ignored with leases, which expire by ticks.
        """
        if self._held is not None:
            self._missed_ticks += ticks
            return
        self._raft.set_direct(self._peers.direct)
        self._sender.links.voters = self._raft.membership.voters
        self._raft.pass_time(min(ticks, self._lease_ticks_max if self._leases else ticks_max))

    def _let_missed_time_pass(self) -> None:
        """With leases, give Raft the ticks missed during a full disk; otherwise drop them."""
        missed = self._missed_ticks
        self._missed_ticks = 0
        if self._leases:
            self._raft.pass_time(min(missed, self._lease_ticks_max))

    def move_time(self, now_ns: int) -> bool:
        """Advance committed time if this robot is the leader; return whether it did."""
        leases = self._state.keyvalue.leases
        term = self._raft.term if self._raft.role is _LEADER else 0
        clock = self._lease_clock
        # Only the leader measures time, so followers skip the check.
        needed = term > 0 and self._is_time_needed()
        elapsed_ms = clock.poll(now_ns, term, needed, leases.time_index)
        if not elapsed_ms or self._held is not None:
            return False
        request_id = self._request_ids.new_read()
        command = TimeCommand(request_id, leases.time_index, elapsed_ms)
        clock.on_proposed(request_id, now_ns, elapsed_ms)
        self._raft.propose(request_id, self._codec.encode(command))
        return True

    def _is_time_needed(self) -> bool:
        """Return whether replicated state can expire; only a log entry can change that."""
        if self._asked_index != self._state.index:
            self._asked_index = self._state.index
            self._time_needed = any(each.needs_time() for each in self._needs_time)
        return self._time_needed

    def carry_out(self, now_ns: int, outputs: list[Output]) -> None:
        """Execute Raft's effects in the order required by core/raft/effects.py."""
        sender = self._sender
        while True:
            if sender.budgeted:
                self._raft.pause(
                    sender.has_backlog(TrafficClass.LOG), sender.has_backlog(TrafficClass.BULK)
                )
            effects = self._held or self._raft.take_effects()
            if effects is None:
                return
            if self._held is None:
                for send in effects.send_now:
                    self._sender.offer_raft(send)
            if effects.persist is not None:
                # The leader sends its appends in parallel with its own disk write.
                self._sender.send()
                try:
                    self._storage.write(effects.persist)
                except StorageFull as error:
                    if self._held is None:
                        outputs.append(Notice(f'the log has stopped: {error}', warning=True))
                    self._held = effects
                    return
                if self._held is not None:
                    outputs.append(Notice('disk space is available again; the log resumes'))
                    self._held = None
                    self._let_missed_time_pass()
                if (end := effects.persist.end) is not None:
                    self._raft.persisted(*end)
            for send in effects.send_after:
                self._sender.offer(send.message, send.to)
            if effects.send_after:
                # Send replies before applying entries, so that peers do not wait for that.
                self._sender.send()
            if effects.install is not None:
                self._install(effects.install, now_ns, outputs)
            committed = effects.committed
            changed: Sequence[Event] = ()
            if committed:
                # Before the write, the stored log could still have other entries at these places.
                last = committed[-1]
                self._storage.note_committed(last.index, last.term, self._state.format)
                changed = self._apply_all(committed, now_ns, outputs)
            if self.outdated:
                return
            for read in effects.reads:
                self._read_ended(read, outputs)
            for result in effects.proposals:
                self._proposal_ended(result, now_ns, outputs)
            for change in effects.changes:
                self._voter_changes.on_change_ended(change, outputs)
            for transfer in effects.transfers:
                self._transfers.on_transfer_ended(transfer, outputs)
            for feature in self._caught_up:
                feature.on_caught_up(changed, outputs)

    def hand_over(self) -> None:
        """
        As a leader that shuts down, ask a voter to campaign now; nothing else may follow.

        The leader does not wait. If no voter has its whole log, an election timeout passes first.
        """
        if self._raft.role is not _LEADER or self._held is not None:
            return
        self._raft.transfer()
        effects = self._raft.take_effects()
        for send in effects.send_now if effects else ():
            self._sender.offer_raft(send)
        self._sender.send()

    def _read_ended(self, read: ReadResult, outputs: list[Output]) -> None:
        """Notify all features of the result of a log read."""
        if read.reason is Refusal.NONE:
            for feature in self._features:
                feature.on_read_confirmed(read.request_id, read.index)
            return
        status = _status(read.reason)
        reason = REFUSALS[read.reason]
        for feature in self._features:
            feature.on_read_failed(read.request_id, status, reason, outputs)

    def _install(self, snapshot: Snapshot, now_ns: int, outputs: list[Output]) -> None:
        """Install a snapshot from a peer and report the resulting changes."""
        before = dict(self._state.ledger.in_force)
        restore_state(self._state, snapshot.data)
        self.outdated = self._formats.outdated_reason
        self._applied_bytes = 0
        self._limits.record_size(len(snapshot.data), self._limits.log_bytes)
        self._forgetting.on_forgotten(_forgotten(before, self._state.ledger.in_force), now_ns)
        waiting = (*self._request_ids.pending, *self._proposed)
        for request_id in dict.fromkeys(waiting):
            outcome = self._state.outcome(request_id)
            if outcome is not None:
                self._raft.settle(request_id, self._state.index, self._state.term)
                if request_id in self._in_flight:
                    self._settled(request_id, outcome, now_ns, outputs)
        self._proposals.on_snapshot_installed(now_ns, outputs)
        self._lease_clock.on_time_committed(self._state.keyvalue.leases.time_ms, now_ns)
        for feature in self._features:
            feature.on_snapshot_installed(now_ns, outputs)
        news = [x for name, x in self._state.ledger.in_force.items() if before.get(name) != x]
        if self._in_log_order:
            # Subscribers take a decision with a lower index than the last one for a duplicate.
            news.sort(key=lambda decision: decision.index)
        for decision in news:
            self._decided(decision, now_ns, outputs)

    def _continues(self, entries: Sequence[Entry], snapshot: Snapshot) -> bool | None:
        """
        Return whether a snapshot can be a continuation of the locally committed log.

        None means that it is invalid. Once stored, it would stop the robot at every boot.

        :param entries: entries committed in an earlier boot and not yet applied in this one.
        """
        state = ReplicatedState()
        if self._state.index:
            state.restore(self._state.image())
        for entry in entries:
            # Unreadable entries are reported later, when they are applied.
            command = self._read(entry, state.format, []) if entry.kind is _COMMAND else None
            state.apply(entry.index, entry.term, entry.data, command)
        try:
            return continues(snapshot.data, snapshot.mark.index, state)
        except NewerSnapshotError as error:
            self.outdated = str(error)
        except SnapshotError:
            self._coordinator.dropped['INVALID_SNAPSHOT'] += 1
        return None

    # -- apply --------------------------------------------------------------------------------

    def _apply_all(
        self, entries: Sequence[Entry], now_ns: int, outputs: list[Output]
    ) -> list[Event]:
        """Apply entries, take any due snapshots and return the key changes."""
        # All robots snapshot at the same entries, so a transfer can resume with another leader's
        # chunks.
        every = self._config.snapshot_entries
        bytes_max = self._config.snapshot_log_bytes
        state = self._state
        known = self._commands
        changed: list[Event] = []
        all_local = bool(known)
        for entry in entries:
            data = entry.data
            in_force = state.format
            self._applied_bytes += len(data)
            self._limits.log_bytes += len(data)
            command = None
            if entry.kind is _COMMAND:
                command = (known and known.get(data)) or self._read(entry, in_force, outputs)
            all_local = all_local and type(command) is KeyValueCommand and data in known
            applied = state.apply(entry.index, entry.term, data, command)
            if applied is not None and type(command) is ForgetCommand:
                self._raft.settle(command.request_id, entry.index, entry.term)
                self._forgetting.on_command_applied(command, now_ns)
                self._forgetting.on_forgotten(applied.forgotten, now_ns)
            elif applied is not None:
                changed += applied.events
                self._tell(entry, applied, now_ns, outputs)
                if type(command) is not KeyValueCommand or applied.tasks:
                    for feature in self._applied:
                        feature.on_applied(applied, now_ns, outputs)
            if state.format != in_force:
                self.outdated = self._formats.outdated_reason
            if self.outdated:
                break
            if entry.index % every == 0 or self._applied_bytes >= bytes_max:
                self._applied_bytes = 0
                self._snapshots.begin(now_ns)
        # A program that changes keys one after another sends the next change in a moment. A notice
        # of its own would cost each follower a step just when that change needs the CPU.
        in_series = all_local and now_ns < self._series_until_ns
        self.notice_due_ns = now_ns + self._linger_ns if in_series else 0
        self._series_until_ns = now_ns + _SERIES_LINGERS * self._linger_ns if all_local else 0
        return changed

    def _tell(self, entry: Entry, applied: Applied, now_ns: int, outputs: list[Output]) -> None:
        """Report the outcome of an entry to its callers."""
        request_id = applied.request_id
        outcome = applied.outcome
        if request_id in self._under_way:
            self._raft.settle(request_id, entry.index, entry.term)
        if outcome is not None:
            if applied.fresh and type(outcome) is Decision:
                self._decided(outcome, now_ns, outputs)
            if request_id in self._in_flight:
                self._settled(request_id, outcome, now_ns, outputs)
            if request_id in self._proposed:
                self._proposals.on_applied(request_id, outcome, now_ns, outputs)
        elif applied.fresh:
            # The entry advanced committed time.
            self._lease_clock.on_applied(request_id, entry.index, entry.term)
            self._lease_clock.on_time_committed(self._state.keyvalue.leases.time_ms, now_ns)

    def _decided(self, decision: Decision, now_ns: int, outputs: list[Output]) -> None:
        """Publish a decision from the log, with the locally measured latency."""
        if (answer := self._coordinator.on_committed(decision, now_ns)) is not None:
            outputs.append(DecisionMade(answer))
            self._requests.on_decided(answer, outputs)

    def _settled(
        self, request_id: str, outcome: object, now_ns: int, outputs: list[Output]
    ) -> None:
        """End the proposal of a verdict, and publish why the log has refused it, if it has."""
        if (
            refusal := self._coordinator.attempts.on_applied(request_id, outcome, now_ns)
        ) is not None:
            outputs.append(DecisionMade(refusal))
            self._requests.on_decided(refusal, outputs)

    def _read(self, entry: Entry, in_force: int, outputs: list[Output]) -> AnyCommand | None:
        """
        Decode an entry's command; return None unless all robots can decode it identically.

        :param in_force: the newest format that may be used.
        """
        try:
            command = self._codec.decode(entry.data)
        except MalformedError as error:
            reason = str(error)
        else:
            if in_force >= NEWEST_FORMAT or format_of(command) <= in_force:
                return command
            reason = f'{type(command).__name__} needs a format that the swarm does not use yet'
        # A faulty leader wrote this entry; every robot skips it, regardless of release.
        outputs.append(Notice(f'log entry {entry.index} is unreadable: {reason}', warning=True))
        return None

    def _proposal_ended(self, result: ProposalResult, now_ns: int, outputs: list[Output]) -> None:
        self._request_ids.release(result.request_id)
        self._lease_clock.on_proposal_ended(result.request_id)
        if result.outcome is _COMMITTED:
            # The caller was already answered when the entry was applied.
            return
        if result.outcome is ProposalOutcome.UNKNOWN:
            status = Status.UNKNOWN
            reason = 'the deadline passed before the outcome was known; it may yet be decided'
        else:
            status = _status(result.reason)
            reason = result.objection or REFUSALS[result.reason]
        self._proposals.on_failed(result.request_id, status, reason, now_ns, outputs)
        if status is Status.UNKNOWN and not self._raft.status().has_quorum:
            status = Status.NO_QUORUM
        told = self._coordinator.attempts.on_failed(result.request_id, status, reason, now_ns)
        if told is not None:
            outputs.append(DecisionMade(told))
            if result.objection:
                self._requests.on_decided(told, outputs)


def _forgotten(before: Mapping[str, Decision], after: Mapping[str, Decision]) -> Iterator[str]:
    """Yield the subjects that have no decision any more, or whose revisions have started again."""
    for subject, old in before.items():
        new = after.get(subject)
        if new is None or (new.index != old.index and new.revision <= old.revision):
            yield subject


def _status(reason: Refusal) -> Status:
    return Status.NO_QUORUM if reason in (Refusal.NO_QUORUM, Refusal.TIMEOUT) else Status.REFUSED
