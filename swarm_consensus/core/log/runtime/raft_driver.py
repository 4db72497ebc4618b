"""
Executes Raft's effects: persist, send, apply and notify the callers.

The order is defined in core/log/raft/effects.py. The log is paused while the disk is full.
"""

from __future__ import annotations

from collections.abc import Sequence

from swarm_consensus.core.log.raft.effects import Effects
from swarm_consensus.core.log.raft.status import Role
from swarm_consensus.core.log.runtime.log_applier import LogApplier, LogDecoder
from swarm_consensus.core.log.runtime.log_results import LogResults
from swarm_consensus.core.log.state.commands import TimeCommand
from swarm_consensus.core.log.state.replicated import Event
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.feature_loader import FeatureSet
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.members.leader.leadership_transfers import LeadershipTransfers
from swarm_consensus.core.members.runtime.voter_changes import VoterChanges
from swarm_consensus.core.radio.wire.frame import TrafficClass

# Enum member lookup is relatively slow, and this code runs in every step.
_LEADER = Role.LEADER


class RaftDriver:
    """Gives Raft its ticks, and executes its effects."""

    def __init__(
        self,
        core: Core,
        features: FeatureSet,
        *,
        decoder: LogDecoder,
        applier: LogApplier,
        results: LogResults,
        transfers: LeadershipTransfers,
        voter_changes: VoterChanges,
    ) -> None:
        self._core = core
        self._raft = core.raft
        self._state = core.state
        self._sender = core.sender
        self.decoder = decoder
        self.applier = applier
        self._results = results
        self._transfers = transfers
        self._voter_changes = voter_changes
        self._caught_up_features = features.with_hook('on_commits_applied')
        self._timed_features = features.with_hook('needs_time')
        # The cached result of `_is_time_needed`, and the applied index for which it holds.
        self._time_needed = False
        self._time_needed_index = -1
        # Effects whose write failed on a full disk; the log is blocked until it succeeds.
        self._unwritten: Effects | None = None
        self._missed_ticks = 0
        # A leader lease expires by ticks, so no tick may be skipped.
        self._uses_leases = core.config.clock_drift_percent >= 0
        # Every lease has expired by then, and the ticks of a long stall would block the loop.
        self._lease_ticks_max = 10 * core.config.election_ticks

    def process_effects(self, now_ns: int, outputs: list[Output]) -> None:
        """Execute Raft's effects in the order required by core/log/raft/effects.py."""
        sender = self._sender
        while True:
            if sender.budgeted:
                self._raft.set_sending_paused(
                    sender.has_backlog(TrafficClass.LOG), sender.has_backlog(TrafficClass.BULK)
                )
            effects = self._unwritten or self._raft.take_effects()
            if effects is None:
                return
            if self._unwritten is None:
                for send in effects.send_now:
                    sender.offer_raft(send)
            if effects.persist is not None:
                # The leader sends its appends in parallel with its own disk write.
                sender.send()
                if not self._core.log_writer.write(effects.persist, outputs):
                    self._unwritten = effects
                    return
                if self._unwritten is not None:
                    self._unwritten = None
                    self._pass_missed_ticks()
                if (end := effects.persist.last_index_and_term) is not None:
                    self._raft.on_persisted(*end)
            for send in effects.send_after:
                sender.offer(send.message, send.to)
            if effects.send_after:
                # Send replies before applying entries, so that peers do not wait for that.
                sender.send()
            if effects.committed and self._is_awaited_elsewhere(effects):
                sender.send_commit_notice()
            self._apply_and_notify(effects, now_ns, outputs)
            if self.decoder.outdated_reason:
                return

    def _is_awaited_elsewhere(self, effects: Effects) -> bool:
        """Return whether only followers wait for a commit, and no append will carry it soon."""
        if self._sender.commit_notice is None or effects.proposals:
            return False
        return effects.committed[-1].index == self._raft.last_index

    def _apply_and_notify(self, effects: Effects, now_ns: int, outputs: list[Output]) -> None:
        """Apply the committed entries, and report the requests that have ended."""
        if effects.install is not None:
            self.applier.install_snapshot(effects.install, now_ns, outputs)
        committed = effects.committed
        changed: Sequence[Event] = ()
        if committed:
            # Before the write, the stored log could still have other entries at these places.
            last = committed[-1]
            self._core.storage.note_committed(last.index, last.term)
            changed = self.applier.apply_entries(committed, now_ns, outputs)
        if self.decoder.outdated_reason:
            return
        for read in effects.reads:
            self._results.on_read_ended(read, outputs)
        for result in effects.proposals:
            self._results.on_proposal_ended(result, now_ns, outputs)
        for change in effects.changes:
            self._voter_changes.on_change_ended(change, outputs)
        for transfer in effects.transfers:
            self._transfers.on_transfer_ended(transfer, outputs)
        for feature in self._caught_up_features:
            feature.on_commits_applied(changed, outputs)

    def is_commit_notice_delayed(self) -> bool:
        """Return whether a commit notice waits for the next append; not among many learners."""
        sender = self._sender
        return (
            sender.now_ns < self.applier.commit_notice_due_ns
            and sender.commit_notice is not None
            and not sender.overlay.large
        )

    def hand_over_leadership(self) -> None:
        """
        As a leader that shuts down, ask a voter to campaign now; nothing else may follow.

        The leader does not wait. If that voter fails, the others elect when they see it leave.
        """
        if self._raft.role is not _LEADER or self._unwritten is not None:
            return
        self._raft.transfer.resign()
        effects = self._raft.take_effects()
        for send in effects.send_now if effects else ():
            self._sender.offer_raft(send)
        self._sender.send()

    # -- time --------------------------------------------------------------------------------------

    def pass_time(self, ticks: int, ticks_max: int) -> None:
        """
        Advance Raft's clock.

        :param ticks_max: maximum ticks to apply at once. After a stall (a suspended laptop, a
            blocked disk), messages are still unread, and applying all ticks would trigger a
            needless election. Ignored with leases, which expire by ticks.
        """
        if self._unwritten is not None:
            self._missed_ticks += ticks
            return
        self._sender.links.voters = self._raft.membership.voters
        self._raft.pass_time(min(ticks, self._lease_ticks_max if self._uses_leases else ticks_max))

    def _pass_missed_ticks(self) -> None:
        """With leases, give Raft the ticks missed during a full disk; otherwise drop them."""
        missed = self._missed_ticks
        self._missed_ticks = 0
        if self._uses_leases:
            self._raft.pass_time(min(missed, self._lease_ticks_max))

    def propose_time(self, now_ns: int) -> bool:
        """As the leader, propose to advance committed time if that is due; return if it was."""
        leases = self._state.keyvalue.leases
        term = self._raft.term if self._raft.role is _LEADER else 0
        clock = self._core.lease_clock
        # Only the leader measures time, so followers skip the check.
        needed = term > 0 and self._is_time_needed()
        elapsed_ms = clock.poll(now_ns, term, needed, leases.time_index)
        if not elapsed_ms or self._unwritten is not None:
            return False
        request_id = self._core.request_ids.new_read()
        command = TimeCommand(request_id, leases.time_index, elapsed_ms)
        clock.on_proposed(request_id, now_ns, elapsed_ms)
        self._raft.propose(request_id, self._core.commands.encode(command))
        return True

    def _is_time_needed(self) -> bool:
        """Return whether replicated state can expire; only a log entry can change that."""
        if self._time_needed_index != self._state.index:
            self._time_needed_index = self._state.index
            self._time_needed = any(feature.needs_time() for feature in self._timed_features)
        return self._time_needed
