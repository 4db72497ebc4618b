"""
Gives the log the agreed time whenever the limits of a task have fallen behind its dates.

The log's clock pauses without a leader, so this robot starts no task with dates until it has the
agreed time, and the task's limits fit that time.
"""

from __future__ import annotations

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.log.proposals import OperationKind
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.features.fleet.dispatch.messages import DispatchResponse
from swarm_consensus.features.fleet.dispatch.protocol.dates import corrected_limits
from swarm_consensus.features.fleet.dispatch.protocol.table import (
    DispatchCommand,
    DispatchResult,
    DispatchTable,
)
from swarm_consensus.features.fleet.schedules.protocol.clock import AgreedClock
from swarm_consensus.features.fleet.tasks.protocol.book import is_too_late
from swarm_consensus.features.fleet.tasks.protocol.operations import TaskResultStatus
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord
from swarm_consensus.features.fleet.tasks.protocol.state import with_tasks
from swarm_consensus.features.fleet.tasks.runtime.date_check import DateCheck

# If the voters' clocks do not agree within this time, tasks start by the log's clock.
AGREEMENT_WAIT_NS = 30 * SECOND
# The other robots leave a correction to the leader for this long; it may lack the agreed time.
LEADER_WAIT_NS = 3 * SECOND

_CLOCK = OperationKind(
    command=lambda request_id, clock_ms, acked, base: DispatchCommand(
        request_id, acked, base, None, clock_ms
    ),
    response=DispatchResponse,
    outcome=DispatchResult,
    done=TaskResultStatus.DONE,
    reasons={},
)


class DateKeeper:
    """One robot's part of `features/fleet/dispatch/protocol/dates.py`."""

    def __init__(self, core: Core, clock: AgreedClock) -> None:
        self._core = core
        self._clock = clock
        self._is_proposed = False
        # When this robot first had a quorum and a task with dates.
        self._needed_since_ns: int | None = None
        # Since when a limit has been late, while this robot had a quorum.
        self._late_since_ns: int | None = None
        core.shared(DateCheck).may_start = self._may_start

    @property
    def _table(self) -> DispatchTable:
        return self._core.state.of(DispatchTable)

    @property
    def is_needed(self) -> bool:
        """Whether a task has dates."""
        return bool(self._table.dated)

    def check(self, now_ns: int) -> None:
        """Propose the agreed time if that moves a limit."""
        core = self._core
        if not (self.is_needed and core.raft.has_quorum):
            self._late_since_ns = None
            return
        if self._needed_since_ns is None:
            self._needed_since_ns = now_ns
        clock_ms = self._clock.time_ms(now_ns // MILLISECOND)
        if not clock_ms or not self._table.late_limits(core.state, clock_ms):
            self._late_since_ns = None
            return
        if self._late_since_ns is None:
            self._late_since_ns = now_ns
        is_leader = core.raft.leader == core.config.robot
        is_due = is_leader or now_ns - self._late_since_ns >= LEADER_WAIT_NS
        if is_due and not self._is_proposed:
            self._is_proposed = True
            core.proposals.propose(_CLOCK, clock_ms, self._on_ended)

    def _on_ended(self, outcome: object) -> None:
        self._is_proposed = False

    def _may_start(self, record: TaskRecord, now_ns: int) -> bool:
        """Return whether the limits of a task are up to date, and allow its start."""
        row = self._table.dated.get(record.name)
        if row is None:
            return True
        state = with_tasks(self._core.state)
        log_ms = state.keyvalue.leases.time_ms
        if is_too_late(record.task, log_ms):
            return False
        clock_ms = self._clock.time_ms(now_ns // MILLISECOND)
        if clock_ms is None:
            since_ns = self._needed_since_ns
            return since_ns is not None and now_ns - since_ns >= AGREEMENT_WAIT_NS
        return not any(corrected_limits({row.task: row}, state.tasks, log_ms, clock_ms))
