"""Finds the schedules that begin nothing, because their last mission or task does not end."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from datetime import datetime
import shlex

from swarm_consensus.core.base.units import MILLISECOND, MS_PER_S
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.features.fleet.missions.protocol.state import with_missions
from swarm_consensus.features.fleet.schedules.definition import next_after
from swarm_consensus.features.fleet.schedules.finding_kinds import SCHEDULE_STUCK
from swarm_consensus.features.fleet.schedules.protocol.table import (
    OverlapPolicy,
    ScheduleRow,
    is_running,
)
from swarm_consensus.features.fleet.schedules.settings import SchedulesSettings


class StuckRuns:
    """A run is stuck once two later occurrences and `schedules_stuck_after` have passed."""

    def __init__(self, core: Core) -> None:
        self._state = with_missions(core.state)
        self._stuck_ms = core.config.of(SchedulesSettings).schedules_stuck_after_ns // MILLISECOND
        # The time of each run that holds up its schedule.
        self._begun_ms: dict[str, int] = {}

    def findings(self, rows: Sequence[ScheduleRow]) -> Iterator[Finding]:
        """Yield a finding for each stuck run; this robot must be able to compute all `rows`."""
        held_up = [
            row
            for row in rows
            if row.spec.overlap is not OverlapPolicy.ALLOW_ALL and is_running(self._state, row.last)
        ]
        self._begun_ms = {x.last: self._begun_ms.get(x.last) or _begun_ms(x) for x in held_up}
        for row in held_up:
            begun_ms = self._begun_ms[row.last]
            second_ms = next_after(row.spec, next_after(row.spec, begun_ms))
            if row.passed_ms >= max(second_ms, begun_ms + self._stuck_ms):
                kind = 'task' if row.last in self._state.tasks.live else 'mission'
                yield SCHEDULE_STUCK.finding(
                    f"schedule {row.name} begins nothing, since its {kind} '{row.last}' has not "
                    'ended',
                    f'end it with `swarm {kind}s cancel {shlex.quote(row.last)}`, or raise '
                    '`schedules_stuck_after`',
                    about=row.last,
                )


def _begun_ms(row: ScheduleRow) -> int:
    """Return the time in the id of the last run. A triggered one has none, and counts from now."""
    _, _, time_text = row.last.rpartition('@')
    try:
        return round(datetime.fromisoformat(time_text).timestamp() * MS_PER_S)
    except ValueError:
        return row.passed_ms
