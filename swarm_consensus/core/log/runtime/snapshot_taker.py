"""
Takes snapshots without holding the loop, and so measures the state.

A small state is done at once. A large one is captured at its entry, and then encoded and written a
little in each tick, while the log goes on. A snapshot that is due meanwhile is skipped.
"""

from __future__ import annotations

from collections.abc import Iterable

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.core.health.finding_kinds import SNAPSHOT_FAILED
from swarm_consensus.core.log.raft.chunks import new_digest
from swarm_consensus.core.log.raft.effects import Persist
from swarm_consensus.core.log.raft.entry import SnapshotPart
from swarm_consensus.core.log.raft_settings import SNAPSHOT_BYTES_MAX
from swarm_consensus.core.log.runtime.state_limits import StateLimits
from swarm_consensus.core.log.state.snapshots import STEP_WORK, encode_state_in_steps
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import NEVER, Feature, ticks_until
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.radio.wire.errors import EncodeError
from swarm_consensus.core.radio.wire.stepwise import Steps, advance
from swarm_consensus.core.storage.errors import StorageFull

PART_BYTES = 512 << 10
# Pause between two measurements of a state that may be full.
MEASURE_PAUSE_NS = 10 * SECOND


class SnapshotTaker(Feature):
    """Runtime feature that compacts the log."""

    def __init__(self, core: Core, limits: StateLimits) -> None:
        self._core = core
        self._limits = limits
        # The work in progress; its result is the reason for its failure, or ''.
        self._steps: Steps[str] | None = None
        self._compacts = False
        self._measure_from_ns = core.boot.time_ns
        self._problem = ''

    def begin(self, now_ns: int) -> None:
        """Begin a snapshot of the present state, unless one is in progress."""
        # A measurement in progress serves as the snapshot.
        self._compacts = True
        if self._steps is None:
            self._steps = self._snapshot_steps()
            self._run_next_step(now_ns)

    def on_tick(self, now_ns: int, outputs: list[Output]) -> None:
        """Take the next step, or begin a measurement."""
        if (
            self._steps is None
            and self._limits.needs_measurement
            and now_ns >= self._measure_from_ns
        ):
            self._compacts = False
            self._steps = self._snapshot_steps()
        if self._steps is not None and not self._core.log_writer.paused_by_full_disk:
            self._run_next_step(now_ns)

    def on_snapshot_installed(self, now_ns: int, outputs: list[Output]) -> None:
        """Abandon the snapshot of an older state."""
        self._steps = None
        self._problem = ''

    def ticks_until_due(self, now_ns: int) -> int:
        """Return the number of ticks, at least 1, until there is work."""
        if self._steps is not None:
            return 1
        if not self._limits.needs_measurement:
            return NEVER
        return ticks_until(self._measure_from_ns, now_ns, self._core.config.tick_ns)

    def findings(self, now_ns: int) -> Iterable[Finding]:
        """Report that the last snapshot has failed."""
        if self._problem:
            yield SNAPSHOT_FAILED.finding(
                text=f'the log keeps growing, because no snapshot was taken ({self._problem})',
                fix='free disk space, or make the state smaller: delete keys, or set `keep`',
                severity=Severity.ERROR,
            )

    def _run_next_step(self, now_ns: int) -> None:
        assert self._steps is not None
        try:
            problem = advance(self._steps, STEP_WORK)
        except (EncodeError, StorageFull) as error:
            problem = str(error)
        if problem is not None:
            self._steps = None
            self._measure_from_ns = now_ns + MEASURE_PAUSE_NS
            if self._compacts:
                self._problem = problem

    def _snapshot_steps(self) -> Steps[str]:
        state = self._core.state
        index = state.index
        log_bytes = self._limits.log_bytes
        data = yield from encode_state_in_steps(state)
        self._limits.record_size(len(data), log_bytes)
        if len(data) > SNAPSHOT_BYTES_MAX:
            return (
                f'the state has {len(data)} bytes, but a snapshot is limited to '
                f'{SNAPSHOT_BYTES_MAX}'
            )
        if self._compacts:
            in_parts = len(data) > PART_BYTES
            digest = (yield from self._write_parts(index, data)) if in_parts else b''
            self._core.raft.snapshot(index, data, digest)
        return ''

    def _write_parts(self, index: int, data: bytes) -> Steps[bytes]:
        """Write one part in each step, and return the digest that a transfer needs."""
        digest = new_digest()
        for offset in range(0, len(data), PART_BYTES):
            yield STEP_WORK
            part = SnapshotPart(index, offset, data[offset : offset + PART_BYTES])
            self._core.storage.write(Persist(snapshot_part=part))
            digest.update(part.data)
        yield STEP_WORK
        return digest.digest()
