"""
Applies committed entries, and the snapshots of peers, to the replicated state.

`RaftDriver` calls `apply_entries`. `ReplicatedState.apply` (core/log/state/replicated.py) passes a
proposed verdict to `Ledger.apply`. `LogResults` (log_results.py) then gives the decision to
`DecisionCoordinator.on_committed`, and publishes the answer.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence

from swarm_consensus.core.decide.runtime.forgetting import Forgetting
from swarm_consensus.core.decide.values.types import Command, Decision
from swarm_consensus.core.log.raft.entry import Entry, EntryKind, Snapshot
from swarm_consensus.core.log.runtime.log_results import LogResults
from swarm_consensus.core.log.runtime.snapshot_taker import SnapshotTaker
from swarm_consensus.core.log.runtime.state_limits import StateLimits
from swarm_consensus.core.log.state.commands import (
    AnyCommand,
    ForgetCommand,
    KeyValueCommand,
    is_skipped,
)
from swarm_consensus.core.log.state.replicated import Event, ReplicatedState, new_state
from swarm_consensus.core.log.state.snapshots import (
    NewerSnapshotError,
    SnapshotError,
    is_continuation,
    restore_state,
)
from swarm_consensus.core.log.state.storage_format import ApplyRules, newer_format_reason
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.feature_loader import FeatureSet
from swarm_consensus.core.loop.values.events import Notice, Output
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.radio.wire.errors import MalformedError

# Enum member lookup is relatively slow, and this code runs for every entry.
_COMMAND = EntryKind.COMMAND
# Local changes are a series if their commits are at most this many batching delays apart.
_SERIES_LINGERS = 5


class LogApplier:
    """
    The only writer of a running robot's replicated state.

    :ivar commit_notice_due_ns: until then, the commit notice may wait for an append to carry it.
    """

    def __init__(
        self,
        core: Core,
        features: FeatureSet,
        *,
        decoder: LogDecoder,
        results: LogResults,
        limits: StateLimits,
        snapshots: SnapshotTaker,
        forgetting: Forgetting,
    ) -> None:
        self._config = core.config
        self._raft = core.raft
        self._state = core.state
        self._own_commands = core.proposals.commands
        self._observers = features.with_hook('on_applied')
        self._command_observers = features.with_hook('inspect_command')
        self._decoder = decoder
        self._results = results
        self._limits = limits
        self._snapshots = snapshots
        self._forgetting = forgetting
        self._bytes_since_snapshot = 0
        self._linger_ns = core.config.linger_ns
        self._series_until_ns = 0
        self.commit_notice_due_ns = 0

    def apply_entries(
        self, entries: Sequence[Entry], now_ns: int, outputs: list[Output]
    ) -> list[Event]:
        """Apply entries, take any due snapshots, and return the events of the key-value store."""
        # All robots snapshot at the same entries, so a transfer can resume with another leader's
        # chunks.
        every = self._config.snapshot_entries
        bytes_max = self._config.snapshot_log_bytes
        state = self._state
        own_commands = self._own_commands
        changed: list[Event] = []
        all_local = bool(own_commands)
        for entry in entries:
            data = entry.data
            rules = state.rules
            self._bytes_since_snapshot += len(data)
            self._limits.log_bytes += len(data)
            command = None
            if entry.kind is _COMMAND:
                command = own_commands.get(data) if own_commands else None
                if command is None:
                    command = self._decoder.decode_command(entry, rules, outputs)
            all_local = all_local and type(command) is KeyValueCommand and data in own_commands
            applied = state.apply(entry.index, entry.term, data, command)
            if applied is not None and type(command) is ForgetCommand:
                self._raft.on_proposal_applied(command.request_id, entry.index, entry.term)
                self._forgetting.on_forget_applied(command, now_ns)
                self._forgetting.on_forgotten(applied.forgotten, now_ns)
            elif applied is not None and command is not None:
                changed += applied.events
                for feature in self._command_observers:
                    feature.inspect_command(command, applied, now_ns, outputs)
                self._results.on_entry_applied(entry, applied, now_ns, outputs)
                if type(command) is not KeyValueCommand or applied.records:
                    # A decision is no reason to load or wake a feature.
                    is_decision = type(command) is Command and not applied.records
                    for feature in self._observers:
                        if not (is_decision and feature.dormant):
                            feature.on_applied(applied, now_ns, outputs)
            if state.rules is not rules:
                self._decoder.check_format()
            if self._decoder.outdated_reason:
                break
            if entry.index % every == 0 or self._bytes_since_snapshot >= bytes_max:
                self._bytes_since_snapshot = 0
                self._snapshots.begin(now_ns)
        # During a burst of local writes, delay the commit notice so that the next append carries
        # it. A separate notice would cost each follower a step while that write needs the CPU.
        in_series = all_local and now_ns < self._series_until_ns
        self.commit_notice_due_ns = now_ns + self._linger_ns if in_series else 0
        self._series_until_ns = now_ns + _SERIES_LINGERS * self._linger_ns if all_local else 0
        return changed

    def install_snapshot(self, snapshot: Snapshot, now_ns: int, outputs: list[Output]) -> None:
        """Install a snapshot from a peer and report the resulting changes."""
        before = dict(self._state.ledger.in_force)
        restore_state(self._state, snapshot.data)
        self._decoder.check_format()
        self._bytes_since_snapshot = 0
        self._limits.record_size(len(snapshot.data), self._limits.log_bytes)
        self._forgetting.on_forgotten(
            _forgotten_subjects(before, self._state.ledger.in_force), now_ns
        )
        self._results.on_snapshot_installed(now_ns, outputs)
        decisions = [
            new for name, new in self._state.ledger.in_force.items() if before.get(name) != new
        ]
        # Subscribers take a decision with a lower index than the last one for a duplicate.
        decisions.sort(key=lambda decision: decision.index)
        for decision in decisions:
            self._results.publish_decision(decision, now_ns, outputs)


class LogDecoder:
    """
    Decodes entries and checks snapshots, as far as this release knows their format.

    :param dropped: counts the invalid snapshots.
    :ivar outdated_reason: why this release cannot apply further entries; '' while it can.
    """

    def __init__(
        self, state: ReplicatedState, codec: Codec[AnyCommand], dropped: Counter[str]
    ) -> None:
        self._state = state
        self._codec = codec
        self._dropped = dropped
        self.outdated_reason = newer_format_reason(state.format)

    def check_format(self) -> None:
        """Update `outdated_reason` after the format of the log has changed."""
        self.outdated_reason = newer_format_reason(self._state.format)

    def decode_command(
        self, entry: Entry, rules: ApplyRules, outputs: list[Output]
    ) -> AnyCommand | None:
        """Decode an entry's command; return None if every robot skips it."""
        try:
            command = self._codec.decode(entry.data)
        except MalformedError as error:
            reason = str(error)
        else:
            if not is_skipped(command, rules):
                return command
            reason = f'{type(command).__name__} was logged before its format'
        # A faulty leader wrote this entry; every robot skips it, regardless of release.
        outputs.append(Notice(f'log entry {entry.index} is unreadable: {reason}', warning=True))
        return None

    def is_continuation(self, entries: Sequence[Entry], snapshot: Snapshot) -> bool | None:
        """
        Return whether a snapshot can be a continuation of the locally committed log.

        None means that it is invalid. Once stored, it would stop the robot at every boot.

        :param entries: entries committed in an earlier boot and not yet applied in this one.
        """
        state = new_state()
        if self._state.index:
            state.restore(self._state.image())
        for entry in entries:
            # Unreadable entries are reported later, when they are applied.
            command = (
                self.decode_command(entry, state.rules, []) if entry.kind is _COMMAND else None
            )
            state.apply(entry.index, entry.term, entry.data, command)
        try:
            return is_continuation(snapshot.data, snapshot.mark.index, state)
        except NewerSnapshotError as error:
            self.outdated_reason = str(error)
        except SnapshotError:
            self._dropped['INVALID_SNAPSHOT'] += 1
        return None


def _forgotten_subjects(
    before: Mapping[str, Decision], after: Mapping[str, Decision]
) -> Iterator[str]:
    """Yield the subjects that have no decision any more, or whose revisions have started again."""
    for subject, old in before.items():
        new = after.get(subject)
        if new is None or (new.index != old.index and new.revision <= old.revision):
            yield subject
