"""
Refuses this robot's proposals that would fill the replicated state, and warns early.

Each table limits its rows, but all tables together may hold more bytes than a snapshot. So the
state is measured, and additions stop well before that. A refused command never enters the log, so
robots need not agree on the measurement.
"""

from __future__ import annotations

from collections.abc import Iterable

from swarm_consensus.core.base.reasons import MEASURING_STATE
from swarm_consensus.core.decide.values.ledger import FULL_FIX
from swarm_consensus.core.decide.values.types import Command
from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.core.health.finding_kinds import (
    DECISIONS_FILLING,
    DECISIONS_FULL,
    STATE_FILLING,
    STATE_FULL,
)
from swarm_consensus.core.log.raft_settings import SNAPSHOT_BYTES_MAX, STATE_BYTES_MAX
from swarm_consensus.core.log.state.commands import AnyCommand
from swarm_consensus.core.log.state.replicated import ReplicatedState
from swarm_consensus.core.loop.interface.features import Feature
from swarm_consensus.core.radio.wire.codec import Codec

# Shares of the limits from which a finding warns.
LEDGER_WARNING_SHARE = 0.5
STATE_WARNING_SHARE = 0.75
_FIX = 'delete keys, schedules or finished missions, or set `keep` for subjects with instances'


class StateLimits(Feature):
    """
    Runtime feature that implements `RaftHost.objection`.

    :param state_bytes: size of the restored snapshot.
    :ivar log_bytes: size of the entries that this boot has applied; `LogApplier` adds to it.
    """

    def __init__(self, state: ReplicatedState, codec: Codec[AnyCommand], state_bytes: int) -> None:
        self._state = state
        self._codec = codec
        self.log_bytes = 0
        # The last measured size of the state, and `log_bytes` at that state.
        self._state_bytes = state_bytes
        self._measured_at_bytes = 0

    def record_size(self, state_bytes: int, log_bytes: int) -> None:
        """Record the size that the state had at a value of `log_bytes`."""
        self._state_bytes = state_bytes
        self._measured_at_bytes = log_bytes

    @property
    def needs_measurement(self) -> bool:
        """Whether the state has changed since it was measured, and may be full."""
        added = self.log_bytes - self._measured_at_bytes
        return added > 0 and self._state_bytes + added >= STATE_BYTES_MAX

    def _is_full(self) -> bool:
        return self._state_bytes >= STATE_BYTES_MAX

    def _may_be_full(self) -> bool:
        # A measurement takes time, during which additions may use half of the reserve.
        reserve = SNAPSHOT_BYTES_MAX - STATE_BYTES_MAX
        added = self.log_bytes - self._measured_at_bytes
        return self._state_bytes + max(0, added - reserve // 2) >= STATE_BYTES_MAX

    def objection(self, data: bytes) -> str:
        """Return why a command of this robot must not enter the log, or ''."""
        state = self._state
        may_be_full = self._may_be_full()
        if not may_be_full and not state.ledger.is_full:
            return ''
        command = self._codec.decode(data)
        # A refusal would tell the caller that the original was not applied.
        if state.is_duplicate(command.request_id):
            return ''
        if isinstance(command, Command) and (reason := state.ledger.capacity_problem(command)):
            return reason
        if not may_be_full or not state.is_addition(command):
            return ''
        if self._is_full():
            return f'the replicated state is full ({self._usage_text()}): {_FIX}'
        return MEASURING_STATE

    def _usage_text(self) -> str:
        return f'last measured at {self._state_bytes >> 20} of {STATE_BYTES_MAX >> 20} MiB'

    def findings(self, now_ns: int) -> Iterable[Finding]:
        """Report the limits that are near or reached."""
        ledger = self._state.ledger
        if ledger.is_full:
            text = f'new subjects are refused: {ledger.usage_text}'
            yield DECISIONS_FULL.finding(text, FULL_FIX, Severity.ERROR, shared=True)
        elif ledger.used_fraction >= LEDGER_WARNING_SHARE:
            text = f'{ledger.usage_text}; at either limit, new subjects are refused'
            yield DECISIONS_FILLING.finding(text, FULL_FIX, shared=True)
        if self._is_full():
            text = f'the replicated state is full ({self._usage_text()}), so additions are refused'
            yield STATE_FULL.finding(text, _FIX, Severity.ERROR)
        elif self._state_bytes >= STATE_WARNING_SHARE * STATE_BYTES_MAX:
            text = f'the replicated state will refuse additions at its limit ({self._usage_text()})'
            yield STATE_FILLING.finding(text, _FIX)
