"""Schedules in a robot's loop: the agreed time, the leader's proposals, the list and findings."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

from swarm_consensus.core.base.reasons import EXPIRED
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decisions.types import Status
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.runtime.core import Core
from swarm_consensus.core.runtime.features import Feature, ticks_until
from swarm_consensus.core.runtime.findings import first_seen
from swarm_consensus.core.runtime.proposals import OperationKind
from swarm_consensus.core.runtime_types.events import Output
from swarm_consensus.core.transport.guard import Receipt
from swarm_consensus.features.schedules import messages
from swarm_consensus.features.schedules.definition import next_after
from swarm_consensus.features.schedules.listing import ScheduleState
from swarm_consensus.features.schedules.manifest import FORMAT
from swarm_consensus.features.schedules.protocol import table
from swarm_consensus.features.schedules.protocol.clock import (
    TOLERANCE_MS,
    AgreedClock,
    ClockReading,
)
from swarm_consensus.features.schedules.protocol.table import (
    SCHEDULES_MAX,
    ScheduleAction,
    SchedulePhase,
    ScheduleRow,
    ScheduleStatus,
)
from swarm_consensus.features.schedules.settings import SchedulesSettings

READING_NS = 2 * SECOND
CHECK_NS = SECOND // 2
# A start or an election explains a problem for this long.
PATIENCE_NS = 30 * SECOND
OLD = f'schedules need format {FORMAT}, and a robot is absent, has `format_max` or is not updated'
CHANGE = OperationKind(
    command=lambda request_id, op, acked, base: table.ScheduleCommand(request_id, acked, base, op),
    response=messages.ScheduleResponse,
    outcome=table.ScheduleOutcome,
    done=ScheduleStatus.DONE,
    reasons={
        ScheduleStatus.SESSION_EXPIRED: EXPIRED,
        ScheduleStatus.NOT_FOUND: 'there is no such schedule',
        ScheduleStatus.EXISTS: 'a schedule with this name exists; delete it first',
        ScheduleStatus.FULL: 'there are too many schedules; delete one',
        ScheduleStatus.FROM_FILE: 'swarm.yaml defines this schedule; pause it, or remove it there',
        ScheduleStatus.STALE: 'the schedule has changed',
        ScheduleStatus.SKIPPED: 'skipped by the overlap policy: its last mission or task runs on',
        ScheduleStatus.FAILED: 'its mission or task was refused; see `swarm schedules`',
    },
)


class ScheduleFeature(Feature):
    """Keeps the agreed time and, on the leader, proposes what is due."""

    def __init__(self, core: Core) -> None:
        settings = core.config.of(SchedulesSettings)
        self._core, self._file, self._digest = core, dict(settings.specs), settings.digest
        self._clock = AgreedClock()
        self._reading_ns = self._check_ns = 0
        self._proposed: set[str] = set()
        self._since: dict[str, int] = {}

    @property
    def _rows(self) -> dict[str, ScheduleRow]:
        return self._core.state.of(table.ScheduleTable).rows

    @property
    def _used(self) -> bool:
        return bool(self._file or self._rows) and self._core.state.format >= FORMAT

    def handle(self, request: messages.ScheduleInput, now_ns: int, outputs: list[Output]) -> None:
        """Take the wall clock, list the schedules, or propose a change."""
        core = self._core
        if isinstance(request, messages.WallClockTime):
            reading = ClockReading(min(max(request.time_ms, 0), table.TIME_MS_MAX), self._digest)
            self._clock.hear(core.config.robot, reading, now_ns // MILLISECOND)
            if core.config.robot in core.raft.membership.voters:
                core.sender.offer(reading)
        elif isinstance(request, messages.ScheduleListRequest):
            outputs.append(self.listing(request.key, now_ns))
        else:
            refusal = OLD * (core.state.format < FORMAT)
            core.proposals.request(CHANGE, request, now_ns, outputs, refusal)

    def receive(
        self, receipt: Receipt[object], message: ClockReading, now_ns: int, outputs: list[Output]
    ) -> None:
        """Note a voter's clock."""
        if receipt.sender in self._core.raft.membership.voters:
            self._clock.hear(receipt.sender, message, now_ns // MILLISECOND)

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Read the clock, and propose the due changes if this robot is the leader."""
        if now_ns < self._check_ns or not self._used:
            return
        core, self._check_ns = self._core, now_ns + CHECK_NS
        if now_ns >= self._reading_ns:
            self._reading_ns = now_ns + READING_NS
            outputs.append(messages.WallClockQuery())
        voters = core.raft.membership.voters
        self._clock.update(voters, now_ns // MILLISECOND)
        if core.raft.leader != core.config.robot or not core.raft.has_quorum:
            return
        # Otherwise a leader with an outdated file would undo the changes of the others.
        changes = self._file_changes() if 2 * self._clock.votes(self._digest) > len(voters) else []
        time_ms = self._clock.time_ms(now_ns // MILLISECOND)
        changes += filter(None, (self._due(row, time_ms) for _, row in sorted(self._rows.items())))
        for change in changes:
            fits = change.name in self._rows or len(self._rows) < SCHEDULES_MAX
            if fits and change.name not in self._proposed:
                self._proposed.add(change.name)
                core.proposals.propose(CHANGE, change, partial(self._ended, change.name))

    def idle_ticks(self, now_ns: int) -> int:
        """Return the ticks until the next check."""
        return ticks_until(
            self._check_ns if self._used else None, now_ns, self._core.config.tick_ns
        )

    def _ended(self, name: str, outcome: object) -> None:
        self._proposed.discard(name)
        if isinstance(outcome, table.ScheduleOutcome) and outcome.status is ScheduleStatus.DONE:
            # More may be due after downtime.
            self._check_ns = 0

    def _file_changes(self) -> list[table.DefineSchedule | table.UpdateSchedule]:
        """Return the changes that bring this robot's swarm.yaml into the log."""
        logged = {name: row for name, row in sorted(self._rows.items()) if row.from_file}
        gone = [row for name, row in logged.items() if name not in self._file]
        new = [
            (x, spec) for x, spec in self._file.items() if x not in logged or logged[x].spec != spec
        ]
        return [
            *(table.UpdateSchedule(x.name, ScheduleAction.RETIRE, x.revision) for x in gone),
            *(table.DefineSchedule(*each, from_file=True) for each in new),
        ]

    def _due(self, row: ScheduleRow, time_ms: int | None) -> table.UpdateSchedule | None:
        update = partial(table.UpdateSchedule, row.name, revision=row.revision)
        if row.buffered and not table.is_running(self._core.state, row.last):
            return update(ScheduleAction.FLUSH)
        if time_ms is None or row.phase is SchedulePhase.PAUSED:
            return None
        if row.phase is not SchedulePhase.ACTIVE:
            back = row.phase is SchedulePhase.RESUMED and time_ms < row.passed_ms - TOLERANCE_MS
            ready = back or time_ms >= row.passed_ms
            return update(ScheduleAction.START, time_ms=time_ms) if ready else None
        due_ms = next(iter(_upcoming(row, row.passed_ms, 1)[0]), None)
        if due_ms is None or due_ms > time_ms:
            return None
        if due_ms < time_ms - row.spec.catch_up_ms:
            return update(ScheduleAction.MISS, time_ms=time_ms - row.spec.catch_up_ms)
        return update(ScheduleAction.OCCUR, time_ms=due_ms)

    def listing(self, key: int, now_ns: int) -> messages.ScheduleListResponse:
        """Return the schedules."""
        status, reason = Status.DECIDED, ''
        if self._core.state.format < FORMAT:
            status, reason = Status.REFUSED, OLD
        elif not self._core.raft.has_quorum:
            status, reason = Status.NO_QUORUM, 'this robot has no quorum; it may be out of date'
        time_ms = self._clock.time_ms(now_ns // MILLISECOND)
        rows = tuple(self._described(row, time_ms) for _, row in sorted(self._rows.items()))
        return messages.ScheduleListResponse(key, status, reason, rows)

    def _described(self, row: ScheduleRow, time_ms: int | None) -> ScheduleState:
        spec, paused = row.spec, row.phase is SchedulePhase.PAUSED
        count = 0 if paused or time_ms is None else 3
        upcoming, error = _upcoming(row, max(row.passed_ms, time_ms or 0), count)
        seconds = spec.every_ms // 1000
        every = f'every {seconds} s' if seconds % 60 else f'every {seconds // 60} min'
        places = ' to '.join(each.title for each in spec.task.places) if spec.task else ''
        action = f'task at {places}' if places else f'mission {spec.mission}'
        head = row.name, every if seconds else f'{spec.cron} {spec.time_zone}', action
        plan = spec.overlap.name.lower(), row.from_file, paused, tuple(x / 1e3 for x in upcoming)
        last = row.last, table.is_running(self._core.state, row.last), bool(row.buffered)
        counts = row.started, row.skipped, row.missed, row.failed
        return ScheduleState(*head + plan + last + counts, error or row.problem)

    def findings(self, now_ns: int) -> Iterator[Finding]:
        """Yield what keeps schedules from beginning their work."""
        rows = [x for _, x in sorted(self._rows.items()) if x.phase is not SchedulePhase.PAUSED]
        time_ms, lasting = self._clock.time_ms(now_ns // MILLISECOND), {}
        if self._file_changes():
            text = "the schedules of this robot's swarm.yaml are not in force"
            fix = 'give all robots the same file; delete schedules if there are too many'
            lasting['schedules-inactive'] = text, fix if self._used else OLD
        if rows and not self._clock.agreed and self._core.raft.has_quorum:
            effect = 'wait' if time_ms is None else 'follow the last agreed time'
            text = f'no majority of the voters agrees on the time, so schedules {effect}'
            lasting['schedule-clock'] = text, 'set their clocks'
        elif time_ms and (ahead := [x for x in rows if x.passed_ms > time_ms + TOLERANCE_MS]):
            passed = table.utc_text(ahead[0].passed_ms)
            text = f'schedule {ahead[0].name} waits, since the clocks went back from {passed}'
            lasting['schedule-clock'] = text, 'set them; if they are right, pause and resume it'
        self._since = first_seen(self._since, lasting, now_ns)
        for code, (text, fix) in lasting.items():
            if now_ns - self._since[code] >= PATIENCE_NS:
                yield Finding(code, text, fix)
        for row in rows:
            if problem := _upcoming(row, row.passed_ms, 1)[1] or row.problem:
                yield Finding('schedule-failed', f'schedule {row.name}: {problem}')


def _upcoming(row: ScheduleRow, after_ms: int, count: int) -> tuple[list[int], str]:
    """Return the next occurrences, or why this robot cannot compute them."""
    try:
        return [after_ms := next_after(row.spec, after_ms) for _ in range(count)], ''
    except ValueError as error:
        return [], str(error)
