"""
Activities: run by one robot at a time, finished once, and retried where allowed.

If an attempt times out or its robot is lost, its progress is unknown. The author's `Delivery`
policy decides what happens next, and the history records it.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Protocol

from swarm_consensus.features.fleet.missions.protocol.activity_policy import (
    ANY_ROBOT,
    ROBOT_ACTIVITY,
    Delivery,
)
from swarm_consensus.features.fleet.missions.protocol.events import (
    ActivityCancelled,
    ActivityCompleted,
    ActivityFailed,
    ActivityLost,
    ActivityScheduled,
    ActivityStarted,
    ActivityTimedOut,
    Event,
    Timeout,
)
from swarm_consensus.features.fleet.missions.protocol.operations import (
    AttemptHeartbeat,
    EndActivity,
    EndKind,
    MissionResultStatus,
    StartActivity,
)
from swarm_consensus.features.fleet.missions.protocol.rows import (
    Activity,
    ActivityState,
    MissionRow,
)
from swarm_consensus.features.fleet.missions.protocol.timers import TimerKind, Timers

Alive = Callable[[int], bool]

_TIMEOUTS = {
    TimerKind.SCHEDULE_TO_START: Timeout.SCHEDULE_TO_START,
    TimerKind.START_TO_CLOSE: Timeout.START_TO_CLOSE,
    TimerKind.HEARTBEAT: Timeout.HEARTBEAT,
}


class Table(Protocol):
    """Interface to the mission table that owns the activities."""

    timers: Timers
    bounds_each_start: bool

    def record(self, row: MissionRow, event: Event) -> None:
        """Append an event to a mission's history."""

    def touch(self, row: MissionRow) -> None:
        """Mark a mission as changed."""


class Activities:
    """Activity handling for the missions in a table."""

    def __init__(self, table: Table) -> None:
        self._table = table

    def apply(
        self, row: MissionRow, asked: StartActivity | EndActivity | AttemptHeartbeat, alive: Alive
    ) -> MissionResultStatus:
        """Apply a robot's report about an attempt."""
        attempt = asked.attempt
        activity = row.activities.get(attempt.activity)
        if (
            attempt.run != row.run
            or activity is None
            or activity.attempt != attempt.attempt
            or activity.state is ActivityState.WAITING
        ):
            return MissionResultStatus.CONFLICT
        number = attempt.activity
        if isinstance(asked, StartActivity):
            if activity.state is not ActivityState.READY:
                return MissionResultStatus.CONFLICT
            if not may_run(row, activity, asked.robot) or not alive(asked.lease):
                return MissionResultStatus.FENCED
            self.begin(row, number, asked.robot, asked.lease)
            return MissionResultStatus.DONE
        if activity.state is not ActivityState.RUNNING:
            return MissionResultStatus.CONFLICT
        if not asked.lease or (activity.robot, activity.lease) != (asked.robot, asked.lease):
            return MissionResultStatus.FENCED
        if isinstance(asked, AttemptHeartbeat):
            activity.beat = asked.details
            if activity.scheduled.heartbeat_ms:
                self._table.timers.arm(
                    row.mission, TimerKind.HEARTBEAT, number, activity.scheduled.heartbeat_ms
                )
            return MissionResultStatus.DONE
        self._ended(row, activity, asked)
        return MissionResultStatus.DONE

    def schedule(self, row: MissionRow, event: ActivityScheduled) -> None:
        """Schedule an activity."""
        row.activities[event.number] = Activity(event)
        if event.schedule_to_start_ms:
            self._table.timers.arm(
                row.mission, TimerKind.SCHEDULE_TO_START, event.number, event.schedule_to_start_ms
            )

    def _await_start(self, row: MissionRow, activity: Activity) -> None:
        """Arm the start timeout for a retry; the robot-reserving activity is exempt."""
        scheduled = activity.scheduled
        bounded = scheduled.schedule_to_start_ms and scheduled.name != ROBOT_ACTIVITY
        if self._table.bounds_each_start and bounded:
            self._table.timers.arm(
                row.mission,
                TimerKind.SCHEDULE_TO_START,
                scheduled.number,
                scheduled.schedule_to_start_ms,
            )

    def begin(self, row: MissionRow, number: int, robot: str, lease: int) -> None:
        """Record that a robot starts an attempt; do nothing if the activity is not ready."""
        activity = row.activities.get(number)
        if activity is None or activity.state is not ActivityState.READY:
            return
        timers = self._table.timers
        mission = row.mission
        scheduled = activity.scheduled
        activity.state = ActivityState.RUNNING
        activity.robot = robot
        activity.lease = lease
        self._table.record(row, ActivityStarted(number, activity.attempt, robot, lease))
        timers.disarm(mission, TimerKind.SCHEDULE_TO_START, number)
        if scheduled.start_to_close_ms:
            timers.arm(mission, TimerKind.START_TO_CLOSE, number, scheduled.start_to_close_ms)
        if scheduled.heartbeat_ms:
            timers.arm(mission, TimerKind.HEARTBEAT, number, scheduled.heartbeat_ms)

    def ask_to_end(self, row: MissionRow, number: int) -> None:
        """Request cancellation of an activity; one that is not running ends immediately."""
        activity = row.activities.get(number)
        if activity is None or activity.cancel_asked:
            return
        activity.cancel_asked = True
        if activity.state is not ActivityState.RUNNING:
            self._drop(row, number)
            self._table.record(row, ActivityCancelled(number))

    def rang(self, row: MissionRow, what: TimerKind, number: int) -> None:
        """Handle an expired timer of an activity."""
        activity = row.activities.get(number)
        if activity is None:
            return
        if what is TimerKind.RETRY:
            activity.state = ActivityState.READY
            self._await_start(row, activity)
            self._table.touch(row)
            return
        timeout = _TIMEOUTS[what]
        final = (
            timeout is Timeout.SCHEDULE_TO_START
            or activity.scheduled.delivery is Delivery.AT_MOST_ONCE
            or self._was_last(activity)
        )
        self._table.record(row, ActivityTimedOut(number, activity.attempt, timeout, final))
        if final:
            self._drop(row, number)
        else:
            activity.repeated = True
            self._again(row, activity, wait=True)

    def lose(self, row: MissionRow, alive: Alive) -> bool:
        """Abort the attempts of lost robots; return whether there were any."""
        lost = [
            activity
            for activity in row.activities.values()
            # A task step runs without a lease.
            if activity.lease
            and activity.state is ActivityState.RUNNING
            and not alive(activity.lease)
        ]
        for activity in lost:
            self._lost(row, activity, wait=False)
        return bool(lost)

    def _lost(self, row: MissionRow, activity: Activity, wait: bool) -> None:
        """Abort an attempt whose progress is unknown."""
        number = activity.scheduled.number
        final = activity.scheduled.delivery is Delivery.AT_MOST_ONCE or self._was_last(activity)
        self._table.record(row, ActivityLost(number, activity.attempt, final))
        if final:
            self._drop(row, number)
        else:
            activity.repeated = True
            self._again(row, activity, wait)

    def _ended(self, row: MissionRow, activity: Activity, asked: EndActivity) -> None:
        record = self._table.record
        number = activity.scheduled.number
        if asked.end is EndKind.COMPLETED:
            self._drop(row, number)
            record(row, ActivityCompleted(number, activity.attempt, asked.result))
        elif asked.end is EndKind.CANCELLED and activity.cancel_asked:
            self._drop(row, number)
            record(row, ActivityCancelled(number))
        elif asked.end is EndKind.UNKNOWN:
            self._lost(row, activity, wait=True)
        else:
            final = self._was_last(activity) or asked.kind in activity.scheduled.retry.final_kinds
            final = final or asked.end is EndKind.STOPPED
            record(row, ActivityFailed(number, activity.attempt, asked.kind, asked.message, final))
            if final:
                self._drop(row, number)
            else:
                self._again(row, activity, wait=True)

    @staticmethod
    def _was_last(activity: Activity) -> bool:
        return activity.cancel_asked or activity.attempt >= activity.scheduled.retry.attempts_max

    def _again(self, row: MissionRow, activity: Activity, wait: bool) -> None:
        number = activity.scheduled.number
        retry = activity.scheduled.retry
        self._disarm(row, number)
        activity.robot = ''
        activity.lease = 0
        wait_ms = retry.backoff_ms(activity.attempt) if wait else 0
        activity.attempt += 1
        activity.state = ActivityState.WAITING if wait_ms else ActivityState.READY
        if wait_ms:
            self._table.timers.arm(row.mission, TimerKind.RETRY, number, wait_ms)
        else:
            self._await_start(row, activity)

    def _drop(self, row: MissionRow, number: int) -> None:
        self._disarm(row, number)
        del row.activities[number]

    def _disarm(self, row: MissionRow, number: int) -> None:
        for what in (*_TIMEOUTS, TimerKind.RETRY):
            self._table.timers.disarm(row.mission, what, number)


def may_run(row: MissionRow, activity: Activity, robot: str) -> bool:
    """Return whether a robot may run an activity of a mission."""
    choice = activity.scheduled.robot
    return choice == ANY_ROBOT or robot == (choice or row.worker)
