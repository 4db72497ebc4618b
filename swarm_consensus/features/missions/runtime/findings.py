"""The findings about missions, which every robot derives from the replicated state."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.runtime.core import Core
from swarm_consensus.core.runtime.findings import acknowledged, and_more, first_seen
from swarm_consensus.features.missions.protocol.activity_policy import (
    ANY_ROBOT,
    ROBOT_ACTIVITY,
    SEARCH_ACTIVITY,
    TASK_ACTIVITY,
)
from swarm_consensus.features.missions.protocol.events import MissionFailed, MissionStatus
from swarm_consensus.features.missions.protocol.rows import ActivityState
from swarm_consensus.features.missions.runtime.requests import (
    SEARCH_NEEDS_UPDATE,
    TASK_NEEDS_UPDATE,
)
from swarm_consensus.features.missions.settings import MissionSettings

STALLED_NS = 30 * SECOND
# More attempts than the default policy makes.
ATTEMPTS_MAX = 5
# An attempt that has run for this long no longer counts as part of a series of failures.
ATTEMPT_MS = 60_000


class MissionFindings:
    """Finds failed and stalled missions. Timers, signals and running steps are no stall."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._activities_max = core.config.of(MissionSettings).mission_activities_max
        self._since_ns: dict[tuple[str, int, int, str], int] = {}

    def findings(self, now_ns: int) -> Iterator[Finding]:
        """Yield the current findings."""
        state = self._core.state
        seen = acknowledged(state, 'mission-failed')
        # The failure of a child is an exception in its parent, which may handle it.
        failed = [
            row
            for row in state.missions.rows()
            if row.ended > seen and row.status is MissionStatus.FAILED and not row.parent
        ]
        if failed:
            row = max(failed, key=lambda each: each.ended)
            end = row.history[-1].event
            why = f'{end.kind}: {end.message}' if isinstance(end, MissionFailed) else ''
            why = why.partition('\n')[0][:200]
            yield Finding(
                'mission-failed',
                f"mission '{row.mission}' failed: {why}" + and_more(len(failed), 'mission'),
                'see `swarm missions show`; then run `swarm acknowledge mission-failed`',
                shared=True,
                event=row.ended,
            )
        blocked = () if self._core.interlock.stopped else self._blocked()
        self._since_ns = first_seen(self._since_ns, blocked, now_ns)
        stalled = {
            x[0]: x[-1] for x, at_ns in self._since_ns.items() if now_ns - at_ns >= STALLED_NS
        }
        if stalled:
            first = min(stalled)
            yield Finding(
                'mission-stalled',
                f"mission '{first}' is stalled: {stalled[first]}"
                + and_more(len(stalled), 'mission'),
                'see `swarm missions show`; start a robot that can continue it, or cancel it',
                shared=True,
            )

    def _blocked(self) -> Iterator[tuple[str, int, int, str]]:
        """Yield the mission, run, step and reason of everything that cannot proceed now."""
        state = self._core.state
        rows = state.missions.running.values()
        steps = [(row, each) for row in rows for each in row.activities.values()]
        running = [each for _, each in steps if each.state is ActivityState.RUNNING]
        names = {each.scheduled.name for each in running}
        load = Counter(each.robot for each in running if each.robot)
        full = {robot for robot, count in load.items() if count >= self._activities_max}
        busy = ROBOT_ACTIVITY in names or any(x.holders for x in state.tasks.live.values())
        for row in rows:
            if row.status is MissionStatus.NONDETERMINISTIC:
                yield row.mission, row.run, 0, 'its code differs from its history'
            elif not row.lease:
                yield row.mission, row.run, 0, f"no robot runs its code '{row.name}'"
        for row, activity in steps:
            step, why = activity.scheduled, ''
            ready, robot = activity.state is ActivityState.READY, step.robot or row.worker
            if step.name == ROBOT_ACTIVITY:
                if ready and activity.attempt > 1:
                    why = 'its robot is paused or out of reach'
                elif ready and not busy:
                    why = 'no robot on duty suits it'
            elif step.name == TASK_ACTIVITY:
                why = TASK_NEEDS_UPDATE if ready else ''
            elif step.name == SEARCH_ACTIVITY:
                why = SEARCH_NEEDS_UPDATE if ready else ''
            elif activity.attempt > ATTEMPTS_MAX and (
                activity.state is not ActivityState.RUNNING
                or state.missions.time_ms - row.history[-1].time_ms < ATTEMPT_MS
            ):
                why = f"the step '{step.name}' keeps failing"
            elif ready and robot == ANY_ROBOT and not (full or step.name in names):
                why = f"no robot starts the step '{step.name}'"
            elif ready and robot not in (ANY_ROBOT, *full):
                why = f"{robot} does not start the step '{step.name}'"
            if why and row.lease:
                yield row.mission, row.run, step.number, why
