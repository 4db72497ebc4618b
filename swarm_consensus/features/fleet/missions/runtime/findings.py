"""The findings about missions, which every robot derives from the replicated state."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
import shlex
from typing import NamedTuple

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.findings import acknowledged, and_more, first_seen
from swarm_consensus.features.fleet.missions.finding_kinds import MISSION_FAILED, MISSION_STALLED
from swarm_consensus.features.fleet.missions.protocol.activity_policy import (
    ANY_ROBOT,
    ROBOT_ACTIVITY,
    SEARCH_ACTIVITY,
    TASK_ACTIVITY,
)
from swarm_consensus.features.fleet.missions.protocol.events import MissionFailed, MissionStatus
from swarm_consensus.features.fleet.missions.protocol.rows import (
    Activity,
    ActivityState,
    MissionRow,
)
from swarm_consensus.features.fleet.missions.protocol.state import with_missions
from swarm_consensus.features.fleet.missions.settings import MissionSettings

STALLED_NS = 30 * SECOND
# More attempts than the default policy makes.
ATTEMPTS_MAX = 5
# An attempt that has run for this long no longer counts as part of a series of failures.
ATTEMPT_MS = 60_000


class _Blockage(NamedTuple):
    """Why a step cannot proceed now; without a step, why the mission's code cannot."""

    mission: str
    run: int
    step: int | None
    reason: str


class _Workload(NamedTuple):
    """
    The running work, which may explain why a ready step has to wait.

    :param step_names: the names of the running steps.
    :param full_robots: the robots that run as many steps as they may.
    :param robots_busy: whether a mission or a task holds any robot.
    """

    step_names: set[str]
    full_robots: set[str]
    robots_busy: bool


class MissionFindings:
    """Finds failed and stalled missions. Timers, signals and running steps are no stall."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._state = with_missions(core.state)
        self._activities_max = core.config.of(MissionSettings).mission_activities_max
        self._since_ns: dict[_Blockage, int] = {}

    def findings(self, now_ns: int) -> Iterator[Finding]:
        """Yield the current findings."""
        state = self._state
        seen = acknowledged(state.keyvalue, MISSION_FAILED.code)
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
            yield MISSION_FAILED.finding(
                f"mission '{row.mission}' failed: {why}" + and_more(len(failed), 'mission'),
                f'see `swarm missions show {shlex.quote(row.mission)}`; then run '
                '`swarm acknowledge mission-failed`',
                about=row.mission,
                shared=True,
                event=row.ended,
            )
        blocked = () if self._core.interlock.paused else self._blocked()
        self._since_ns = first_seen(self._since_ns, blocked, now_ns)
        stalled = {
            blockage.mission: blockage.reason
            for blockage, since_ns in self._since_ns.items()
            if now_ns - since_ns >= STALLED_NS
        }
        if stalled:
            first = min(stalled)
            yield MISSION_STALLED.finding(
                f"mission '{first}' is stalled: {stalled[first]}"
                + and_more(len(stalled), 'mission'),
                f'see `swarm missions show {shlex.quote(first)}`; start a robot that can '
                'continue it, or cancel it',
                about=first,
                shared=True,
            )

    def _blocked(self) -> Iterator[_Blockage]:
        """Yield everything that cannot proceed now."""
        rows = self._state.missions.running.values()
        for row in rows:
            if row.status is MissionStatus.NONDETERMINISTIC:
                yield _Blockage(row.mission, row.run, None, 'its code differs from its history')
            elif not row.lease:
                yield _Blockage(row.mission, row.run, None, f"no robot runs its code '{row.name}'")
        workload = self._workload()
        for row in rows:
            if not row.lease:
                continue
            for activity in row.activities.values():
                if reason := self._step_problem(row, activity, workload):
                    yield _Blockage(row.mission, row.run, activity.scheduled.number, reason)

    def _workload(self) -> _Workload:
        state = self._state
        running = [
            activity
            for row in state.missions.running.values()
            for activity in row.activities.values()
            if activity.state is ActivityState.RUNNING
        ]
        names = {activity.scheduled.name for activity in running}
        load = Counter(activity.robot for activity in running if activity.robot)
        full = {robot for robot, count in load.items() if count >= self._activities_max}
        busy = ROBOT_ACTIVITY in names or bool(state.tasks.held())
        return _Workload(step_names=names, full_robots=full, robots_busy=busy)

    def _step_problem(self, row: MissionRow, activity: Activity, workload: _Workload) -> str:
        """Return why a step cannot proceed, or '' if it can, or only waits for its turn."""
        name = activity.scheduled.name
        if name in (TASK_ACTIVITY, SEARCH_ACTIVITY):
            # The log starts these steps, and tasks and searches have their own findings.
            return ''
        if name != ROBOT_ACTIVITY and self._keeps_failing(row, activity):
            return f"the step '{name}' keeps failing"
        if activity.state is not ActivityState.READY:
            return ''
        if name == ROBOT_ACTIVITY:
            return _why_robot_step_waits(activity, workload)
        robot = activity.scheduled.robot or row.worker
        if robot == ANY_ROBOT:
            waits_its_turn = bool(workload.full_robots) or name in workload.step_names
            return '' if waits_its_turn else f"no robot starts the step '{name}'"
        if robot in workload.full_robots:
            return ''
        return f"{robot} does not start the step '{name}'"

    def _keeps_failing(self, row: MissionRow, activity: Activity) -> bool:
        if activity.attempt <= ATTEMPTS_MAX:
            return False
        if activity.state is not ActivityState.RUNNING:
            return True
        return self._state.missions.time_ms - row.history[-1].time_ms < ATTEMPT_MS


def _why_robot_step_waits(activity: Activity, workload: _Workload) -> str:
    """Return why a ready step that reserves a robot has not started; '' if it will."""
    if activity.attempt > 1:
        return 'its robot is paused or out of reach'
    return '' if workload.robots_busy else 'no robot on duty suits it'
