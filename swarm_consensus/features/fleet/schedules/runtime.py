"""Schedules in a robot's loop: the agreed time, the leader's proposals, the list and findings."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from swarm_consensus.core.base.names import name_refusal
from swarm_consensus.core.base.reasons import EXPIRED
from swarm_consensus.core.base.units import MILLISECOND, MINUTE_S, MS_PER_S, SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.log.proposals import OperationKind
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import Feature, ticks_until
from swarm_consensus.core.loop.interface.findings import first_seen
from swarm_consensus.core.loop.values.answers import local_status
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.radio.guard import Receipt
from swarm_consensus.features.fleet.missions.protocol.state import with_missions
from swarm_consensus.features.fleet.schedules import messages
from swarm_consensus.features.fleet.schedules.definition import next_after
from swarm_consensus.features.fleet.schedules.finding_kinds import (
    SCHEDULE_CLOCK,
    SCHEDULE_FAILED,
    SCHEDULES_INACTIVE,
)
from swarm_consensus.features.fleet.schedules.listing import ScheduleState
from swarm_consensus.features.fleet.schedules.protocol import table
from swarm_consensus.features.fleet.schedules.protocol.clock import (
    TOLERANCE_MS,
    AgreedClock,
    ClockReading,
)
from swarm_consensus.features.fleet.schedules.protocol.table import (
    SCHEDULES_MAX,
    ScheduleAction,
    SchedulePhase,
    ScheduleRow,
    ScheduleStatus,
)
from swarm_consensus.features.fleet.schedules.settings import SchedulesSettings
from swarm_consensus.features.fleet.schedules.stuck_runs import StuckRuns
from swarm_consensus.features.fleet.schedules.task_dates import DateKeeper
from swarm_consensus.features.fleet.tasks.runtime.requests import off_map_text

# A robot reads its wall clock at this interval, and a voter also sends it.
READING_INTERVAL_NS = 2 * SECOND
# The leader checks for due changes at this interval.
CHECK_INTERVAL_NS = SECOND // 2
# A problem is reported after it has lasted this long, since a start or an election also causes it.
PATIENCE_NS = 30 * SECOND
# The list shows this many of the next occurrences of a schedule.
LISTED_OCCURRENCES = 3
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


_Change = table.DefineSchedule | table.UpdateSchedule


class ScheduleFeature(Feature):
    """Keeps the agreed time and, on the leader, proposes what is due."""

    def __init__(self, core: Core) -> None:
        settings = core.config.of(SchedulesSettings)
        self._core = core
        self._stuck_runs = StuckRuns(core)
        # The schedules of this robot's swarm.yaml by name, and their checksum.
        self._file_specs: dict[str, table.ScheduleSpec] = dict(settings.specs)
        self._file_digest = settings.digest
        self._clock = AgreedClock()
        self._dates = DateKeeper(core, self._clock)
        self._reading_due_ns = 0
        self._check_due_ns = 0
        # The names of the schedules for which this robot has a proposal pending; one each.
        self._proposed: set[str] = set()
        # Since when each problem has lasted, by the code of its finding.
        self._problem_since_ns: dict[str, int] = {}
        # The warning for each creation that is under way, by the key of its request.
        self._warnings: dict[int, str] = {}
        self._creation = replace(CHANGE, response=self._creation_response)

    @property
    def _table(self) -> table.ScheduleTable:
        return self._core.state.of(table.ScheduleTable)

    @property
    def _used(self) -> bool:
        return bool(self._file_specs or self._table.rows or self._dates.is_needed)

    def handle(self, request: messages.ScheduleInput, now_ns: int, outputs: list[Output]) -> None:
        """Take the wall clock, list the schedules, or propose a change."""
        core = self._core
        if isinstance(request, messages.WallClockTime):
            time_ms = min(max(request.time_ms, 0), table.TIME_MS_MAX)
            reading = ClockReading(time_ms, self._file_digest)
            self._clock.receive(core.config.robot, reading, now_ns // MILLISECOND)
            if core.config.robot in core.raft.membership.voters:
                core.sender.offer(reading)
        elif isinstance(request, messages.ScheduleListRequest):
            outputs.append(self.listing(request.key, now_ns))
        elif isinstance(new := request.operation, table.DefineSchedule):
            self._warnings[request.key] = self._spec_warning(new.spec)
            refusal = name_refusal(new.name)
            if new.spec.mission:
                refusal = refusal or name_refusal(new.spec.mission, 'the name of the mission')
            core.proposals.request(self._creation, request, now_ns, outputs, refusal)
        else:
            core.proposals.request(CHANGE, request, now_ns, outputs)

    def _spec_warning(self, spec: table.ScheduleSpec) -> str:
        """Return why a schedule's work may never be done, judged by this robot's map and code."""
        if spec.task is not None:
            texts = (off_map_text(self._core, place) for place in spec.task.places)
            return '; '.join(filter(None, texts))
        registry = self._core.arguments.get('missions')
        known = tuple(registry.missions) if registry else ()
        if spec.mission in known:
            return ''
        return (
            f"its missions wait for a robot that has the code '{spec.mission}'; robot "
            f'{self._core.config.robot} has: {", ".join(known) or "none"}'
        )

    def _creation_response(
        self, key: int, status: Status, reason: str, outcome: table.ScheduleOutcome | None
    ) -> Output:
        warning = self._warnings.pop(key, '')
        return CHANGE.response(key, status, reason or warning, outcome)

    def receive(
        self, receipt: Receipt[object], message: ClockReading, now_ns: int, outputs: list[Output]
    ) -> None:
        """Store the reading of a voter's clock."""
        if receipt.sender in self._core.raft.membership.voters:
            self._clock.receive(receipt.sender, message, now_ns // MILLISECOND)

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Read the clock, and propose the due changes if this robot is the leader."""
        if now_ns < self._check_due_ns or not self._used:
            return
        core = self._core
        self._check_due_ns = now_ns + CHECK_INTERVAL_NS
        if now_ns >= self._reading_due_ns:
            self._reading_due_ns = now_ns + READING_INTERVAL_NS
            outputs.append(messages.WallClockQuery())
        self._clock.update(core.raft.membership.voters, now_ns // MILLISECOND)
        if core.raft.leader == core.config.robot and core.raft.has_quorum:
            for change in self._due_changes(now_ns):
                self._propose(change)
        self._dates.check(now_ns)

    def ticks_until_due(self, now_ns: int) -> int:
        """Return the ticks until the next check."""
        due_ns = self._check_due_ns if self._used else None
        return ticks_until(due_ns, now_ns, self._core.config.tick_ns)

    # -- the leader --------------------------------------------------------------------------------

    def _due_changes(self, now_ns: int) -> list[_Change]:
        changes: list[_Change] = []
        # Only a majority's file counts, or a leader with an outdated one would undo changes.
        if 2 * self._clock.votes(self._file_digest) > len(self._core.raft.membership.voters):
            changes += self._file_changes()
        time_ms = self._clock.time_ms(now_ns // MILLISECOND)
        for row in self._table.sorted_rows():
            if (update := self._due_update(row, time_ms)) is not None:
                changes.append(update)
        return changes

    def _propose(self, change: _Change) -> None:
        rows = self._table.rows
        fits = change.name in rows or len(rows) < SCHEDULES_MAX
        if fits and change.name not in self._proposed:
            self._proposed.add(change.name)
            self._core.proposals.propose(CHANGE, change, partial(self._ended, change.name))

    def _ended(self, name: str, outcome: object) -> None:
        self._proposed.discard(name)
        if isinstance(outcome, table.ScheduleOutcome) and outcome.status is ScheduleStatus.DONE:
            # Check again at once, because more may be due after downtime.
            self._check_due_ns = 0

    def _file_changes(self) -> list[_Change]:
        """Return the changes that bring this robot's swarm.yaml into the log."""
        logged = {row.name: row for row in self._table.sorted_rows() if row.from_file}
        changes: list[_Change] = []
        for name, row in logged.items():
            if name not in self._file_specs:
                changes.append(table.UpdateSchedule(name, ScheduleAction.RETIRE, row.revision))
        for name, spec in self._file_specs.items():
            if name not in logged or logged[name].spec != spec:
                changes.append(table.DefineSchedule(name, spec, from_file=True))
        return changes

    def _due_update(self, row: ScheduleRow, time_ms: int | None) -> table.UpdateSchedule | None:
        """Return the update that a schedule needs at the agreed time, or None."""
        update = partial(table.UpdateSchedule, row.name, revision=row.revision)
        if row.buffered and not table.is_running(with_missions(self._core.state), row.last):
            return update(ScheduleAction.FLUSH)
        if time_ms is None or row.phase is SchedulePhase.PAUSED:
            return None
        if row.phase is not SchedulePhase.ACTIVE:
            may_start = _may_start(row, time_ms)
            return update(ScheduleAction.START, time_ms=time_ms) if may_start else None
        upcoming = _upcoming(row, row.passed_ms, count=1)
        if not upcoming.times_ms:
            return None
        (due_ms,) = upcoming.times_ms
        if due_ms > time_ms:
            return None
        oldest_allowed_ms = time_ms - row.spec.catch_up_ms
        if due_ms < oldest_allowed_ms:
            return update(ScheduleAction.MISS, time_ms=oldest_allowed_ms)
        return update(ScheduleAction.OCCUR, time_ms=due_ms)

    # -- the list ----------------------------------------------------------------------------------

    def listing(self, key: int, now_ns: int) -> messages.ScheduleListResponse:
        """Return the schedules."""
        status, reason = local_status(self._core.raft.has_quorum)
        time_ms = self._clock.time_ms(now_ns // MILLISECOND)
        schedules = tuple(self._described(row, time_ms) for row in self._table.sorted_rows())
        return messages.ScheduleListResponse(key, status, reason, schedules)

    def _described(self, row: ScheduleRow, time_ms: int | None) -> ScheduleState:
        paused = row.phase is SchedulePhase.PAUSED
        upcoming = _Upcoming()
        if not paused and time_ms is not None:
            upcoming = _upcoming(row, max(row.passed_ms, time_ms), LISTED_OCCURRENCES)
        return ScheduleState(
            name=row.name,
            when=_times_text(row.spec),
            action=_action_text(row.spec),
            overlap=row.spec.overlap.name.lower(),
            from_file=row.from_file,
            paused=paused,
            upcoming=tuple(each_ms / MS_PER_S for each_ms in upcoming.times_ms),
            last=row.last,
            running=table.is_running(with_missions(self._core.state), row.last),
            buffered=bool(row.buffered),
            started=row.started,
            skipped=row.skipped,
            missed=row.missed,
            failed=row.failed,
            problem=upcoming.problem or row.problem,
        )

    # -- findings ----------------------------------------------------------------------------------

    def findings(self, now_ns: int) -> Iterator[Finding]:
        """Yield what keeps schedules from beginning their work."""
        rows = [row for row in self._table.sorted_rows() if row.phase is not SchedulePhase.PAUSED]
        problems = [*self._file_findings(), *self._clock_findings(rows, now_ns)]
        codes = [each.code for each in problems]
        self._problem_since_ns = first_seen(self._problem_since_ns, codes, now_ns)
        for finding in problems:
            if now_ns - self._problem_since_ns[finding.code] >= PATIENCE_NS:
                yield finding
        unknown_times = {row.name: _upcoming(row, row.passed_ms, count=2).problem for row in rows}
        yield from self._stuck_runs.findings([row for row in rows if not unknown_times[row.name]])
        for row in rows:
            if problem := unknown_times[row.name] or row.problem:
                yield SCHEDULE_FAILED.finding(f'schedule {row.name}: {problem}')

    def _file_findings(self) -> Iterator[Finding]:
        if self._file_changes():
            text = "the schedules of this robot's swarm.yaml are not in force"
            fix = 'give all robots the same file; delete schedules if there are too many'
            yield SCHEDULES_INACTIVE.finding(text, fix)

    def _clock_findings(self, rows: list[ScheduleRow], now_ns: int) -> Iterator[Finding]:
        """Yield at most one problem that the clocks cause for the unpaused schedules in `rows`."""
        time_ms = self._clock.time_ms(now_ns // MILLISECOND)
        if rows and not self._clock.agreed and self._core.raft.has_quorum:
            effect = 'wait' if time_ms is None else 'follow the last agreed time'
            text = f'no majority of the voters agrees on the time, so schedules {effect}'
            yield SCHEDULE_CLOCK.finding(text, 'set their clocks')
        elif self._dates.is_needed and time_ms is None and self._core.raft.has_quorum:
            text = 'no majority of the voters agrees on the time, so tasks may miss their dates'
            yield SCHEDULE_CLOCK.finding(text, 'set their clocks')
        elif time_ms and (ahead := [row for row in rows if _is_ahead(row, time_ms)]):
            passed = table.utc_text(ahead[0].passed_ms)
            text = f'schedule {ahead[0].name} waits, since the clocks went back from {passed}'
            fix = 'set them; if they are right, pause and resume it'
            yield SCHEDULE_CLOCK.finding(text, fix)


def _is_ahead(row: ScheduleRow, time_ms: int) -> bool:
    """Return whether the clocks have gone back, by more than agreeing clocks may differ."""
    return row.passed_ms > time_ms + TOLERANCE_MS


def _may_start(row: ScheduleRow, time_ms: int) -> bool:
    """Return whether a starting or resumed schedule may count from this time."""
    if time_ms >= row.passed_ms:
        return True
    # Turning a schedule back repeats occurrences, so a person must ask for it by resuming it.
    return row.phase is SchedulePhase.RESUMED and _is_ahead(row, time_ms)


class _Upcoming(NamedTuple):
    """The next occurrences of a schedule, or why this robot cannot compute them."""

    times_ms: tuple[int, ...] = ()
    problem: str = ''


def _upcoming(row: ScheduleRow, after_ms: int, count: int) -> _Upcoming:
    times_ms = []
    try:
        for _ in range(count):
            after_ms = next_after(row.spec, after_ms)
            times_ms.append(after_ms)
    except ValueError as error:
        return _Upcoming(problem=str(error))
    return _Upcoming(tuple(times_ms))


def _times_text(spec: table.ScheduleSpec) -> str:
    every_s = spec.every_ms // MS_PER_S
    if not every_s:
        return f'{spec.cron} {spec.time_zone}'
    if every_s % MINUTE_S == 0:
        return f'every {every_s // MINUTE_S} min'
    return f'every {every_s} s'


def _action_text(spec: table.ScheduleSpec) -> str:
    if spec.task is None or not spec.task.places:
        return f'mission {spec.mission}'
    return 'task at ' + ' to '.join(place.title for place in spec.task.places)
